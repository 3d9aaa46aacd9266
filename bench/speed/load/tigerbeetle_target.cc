// Executes requests through TigerBeetle's C client, which the user supplies.
//
// A hold is a pending transfer. A capture posts it, and a linked transfer moves the fee. A refund
// reverses both, after one request has looked up the captures of all refunds in the batch.
#include <future>
#include <stdexcept>
#include <vector>

#include "base/assert.h"
#include "speed/load/target.h"

#ifdef CASBOOK_WITH_TIGERBEETLE
#include <tb_client.h>

namespace casbook::load {
namespace {

constexpr size_t kEventsMax = 8189;  // in one request

// All callers share one client, which combines their concurrent requests into batches.
class SharedClient {
 public:
  explicit SharedClient(const std::string& addresses) {
    const uint8_t cluster[16] = {};
    if (tb_client_init(&client_, cluster, addresses.data(), addresses.size(), 0, complete) !=
        TB_INIT_SUCCESS)
      throw std::runtime_error("cannot start TigerBeetle's client for " + addresses);
  }
  ~SharedClient() { tb_client_deinit(&client_); }
  SharedClient(const SharedClient&) = delete;
  SharedClient& operator=(const SharedClient&) = delete;

  // Sends one request, and waits for its results.
  template <class Output, class Event>
  std::vector<Output> call(TB_OPERATION operation, std::vector<Event>& events) {
    CASBOOK_ASSERT(!events.empty() && events.size() <= kEventsMax);
    std::promise<std::string> promise;
    std::future<std::string> reply = promise.get_future();
    tb_packet_t packet{};
    packet.operation = operation;
    packet.data = events.data();
    packet.data_size = events.size() * sizeof(Event);
    packet.user_data = &promise;
    if (tb_client_submit(&client_, &packet) != TB_CLIENT_OK)
      throw std::runtime_error("TigerBeetle's client is closed");
    const std::string bytes = reply.get();
    if (packet.status != TB_PACKET_OK)
      throw std::runtime_error("a packet ended with the status " + std::to_string(packet.status));
    std::vector<Output> results(bytes.size() / sizeof(Output));
    bytes.copy(reinterpret_cast<char*>(results.data()), results.size() * sizeof(Output));
    return results;
  }

 private:
  // Takes over the promise, because the caller may return before set_value() does.
  static void complete(uintptr_t, tb_packet_t* packet, uint64_t, const uint8_t* reply,
                       uint32_t reply_bytes) {
    auto promise = std::move(*static_cast<std::promise<std::string>*>(packet->user_data));
    const auto* const start = reinterpret_cast<const char*>(reply);
    promise.set_value(std::string(start, start + reply_bytes));
  }

  tb_client_t client_{};
};

tb_uint128_t to_number(Uuid id) { return tb_uint128_t{id.high} << 64 | id.low; }

bool has_fee(const Request& request) {
  return request.kind == Kind::capture || request.kind == Kind::refund;
}

Status judge_transfer(uint32_t status) {
  if (status == TB_CREATE_TRANSFER_CREATED) return Status::done;
  if (status == TB_CREATE_TRANSFER_EXISTS) return Status::replayed;
  if (status == TB_CREATE_TRANSFER_EXCEEDS_CREDITS ||
      status == TB_CREATE_TRANSFER_ID_ALREADY_FAILED)
    return Status::refused;
  throw std::runtime_error("a transfer ended with the status " + std::to_string(status));
}

class TigerBeetleTarget final : public Target {
 public:
  explicit TigerBeetleTarget(std::shared_ptr<SharedClient> client) : client_(std::move(client)) {}

  void execute(std::span<const Request> requests, std::span<Answer> answers) override {
    CASBOOK_ASSERT(!requests.empty() && requests.size() == answers.size());
    if (is_read(requests[0].kind)) {
      for (size_t i = 0; i < requests.size(); ++i) answers[i] = {Status::done, read(requests[i])};
      return;
    }
    if (requests[0].kind != Kind::pay) look_up_originals(requests);
    for (size_t first = 0; first < requests.size();)
      first += create_transfers(requests.subspan(first), answers.subspan(first));
  }

 private:
  void look_up_originals(std::span<const Request> requests) {
    std::vector<tb_uint128_t> ids;
    for (const Request& request : requests)
      if (request.kind == Kind::refund) ids.push_back(to_number(request.original));
    if (!ids.empty()) look_up(std::move(ids));
  }

  std::vector<tb_transfer_t> look_up(std::vector<tb_uint128_t> ids) {
    auto found = client_->call<tb_transfer_t>(TB_OPERATION_LOOKUP_TRANSFERS, ids);
    if (found.size() != ids.size()) throw std::runtime_error("an earlier transfer is missing");
    return found;
  }

  // Executes as many requests as fit into one of TigerBeetle's, and returns their number.
  size_t create_transfers(std::span<const Request> requests, std::span<Answer> answers) {
    transfers_.clear();
    size_t count = 0;
    while (count < requests.size() && transfers_.size() + has_fee(requests[count]) < kEventsMax)
      add_request(requests[count++]);
    const auto results =
        client_->call<tb_create_transfer_result_t>(TB_OPERATION_CREATE_TRANSFERS, transfers_);
    size_t next = 0;
    for (size_t i = 0; i < count; ++i) {
      answers[i] = {judge_transfer(results.at(next).status)};
      next += has_fee(requests[i]) ? 2 : 1;  // A fee that fails makes the linked transfer fail.
    }
    return count;
  }

  void add_request(const Request& request) {
    const tb_uint128_t id = to_number(request.id);
    tb_transfer_t& transfer = add_transfer(id, request.from, request.to, request.cents);
    if (request.kind == Kind::hold) {
      transfer.flags = TB_TRANSFER_PENDING;
      transfer.timeout = kHoldTtl.count();
    } else if (request.kind == Kind::capture) {
      transfer.flags = TB_TRANSFER_POST_PENDING_TRANSFER | TB_TRANSFER_LINKED;
      transfer.pending_id = to_number(request.original);
      add_transfer(id + 1, request.to, kFeeAccount, kFeeCents);
    } else if (request.kind == Kind::refund) {
      transfer.flags = TB_TRANSFER_LINKED;
      std::swap(transfer.debit_account_id, transfer.credit_account_id);
      add_transfer(id + 1, kFeeAccount, request.to, kFeeCents);
    }
  }

  tb_transfer_t& add_transfer(tb_uint128_t id, uint32_t from, uint32_t to, uint64_t cents) {
    transfers_.push_back({.id = id,
                          .debit_account_id = from,
                          .credit_account_id = to,
                          .amount = cents,
                          .ledger = 1,
                          .code = 1});
    return transfers_.back();
  }

  int64_t read(const Request& request) {
    if (request.kind == Kind::lookup)
      return static_cast<int64_t>(look_up({to_number(request.id)})[0].amount);
    if (request.kind == Kind::statement) {
      std::vector<tb_account_filter_t> filter{{.account_id = request.from,
                                               .limit = kStatementLines,
                                               .flags = TB_ACCOUNT_FILTER_DEBITS |
                                                        TB_ACCOUNT_FILTER_CREDITS |
                                                        TB_ACCOUNT_FILTER_REVERSED}};
      return std::ssize(client_->call<tb_transfer_t>(TB_OPERATION_GET_ACCOUNT_TRANSFERS, filter));
    }
    CASBOOK_ASSERT(request.kind == Kind::balance);
    std::vector<tb_uint128_t> ids{request.from};
    const auto account = client_->call<tb_account_t>(TB_OPERATION_LOOKUP_ACCOUNTS, ids).at(0);
    return static_cast<int64_t>(account.credits_posted - account.debits_posted);
  }

  std::shared_ptr<SharedClient> client_;
  std::vector<tb_transfer_t> transfers_;
};

void create_accounts(SharedClient& client, uint32_t account_count) {
  std::vector<tb_account_t> accounts;
  for (uint32_t number = 1; number <= account_count; ++number) {
    accounts.push_back({.id = number, .ledger = 1, .code = 1});
    if (number == kEmptyAccount) accounts.back().flags = TB_ACCOUNT_DEBITS_MUST_NOT_EXCEED_CREDITS;
    if (accounts.size() < kEventsMax && number < account_count) continue;
    const auto results =
        client.call<tb_create_account_result_t>(TB_OPERATION_CREATE_ACCOUNTS, accounts);
    for (const auto& result : results)
      if (result.status != TB_CREATE_ACCOUNT_CREATED && result.status != TB_CREATE_ACCOUNT_EXISTS)
        throw std::runtime_error("an account got the status " + std::to_string(result.status));
    accounts.clear();
  }
}

}  // namespace

Connector make_tigerbeetle_connector(const std::string& addresses, uint32_t account_count) {
  const auto client = std::make_shared<SharedClient>(addresses);
  create_accounts(*client, account_count);
  return [=] { return std::make_unique<TigerBeetleTarget>(client); };
}

}  // namespace casbook::load
#else
namespace casbook::load {

Connector make_tigerbeetle_connector(const std::string&, uint32_t) {
  throw std::runtime_error("this build lacks TigerBeetle's client; see scripts/bench --help");
}

}  // namespace casbook::load
#endif
