// Executes requests through TigerBeetle's C client, which the user supplies.
//
// A hold is a pending transfer. A capture posts it, and a linked transfer moves the fee. A refund
// reverses both, after it has looked up the capture. A reference becomes user_data_128.
#include <algorithm>
#include <array>
#include <condition_variable>
#include <cstring>
#include <deque>
#include <future>
#include <mutex>
#include <stdexcept>
#include <vector>

#include "base/assert.h"
#include "speed/load/target.h"

#ifdef CASBOOK_WITH_TIGERBEETLE
#include <tb_client.h>

namespace casbook::load {
namespace {

constexpr size_t kEventsMax = 8189;  // in one request

// Gets the reply to a packet, on the client's thread.
class Receiver {
 public:
  virtual ~Receiver() = default;
  virtual void receive(std::string_view reply) = 0;
};

struct PromisedReply final : Receiver {
  // Takes over the promise, because the caller may return before set_value() does.
  void receive(std::string_view reply) override {
    std::promise<std::string> taken = std::move(promise);
    taken.set_value(std::string(reply));
  }

  std::promise<std::string> promise;
};

void expect_success(const tb_packet_t& packet) {
  if (packet.status != TB_PACKET_OK)
    throw std::runtime_error("a packet ended with the status " + std::to_string(packet.status));
}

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

  // The packet, the events and the receiver must stay in place until the reply arrives.
  template <class Event>
  void submit(tb_packet_t& packet, TB_OPERATION operation, std::span<Event> events,
              Receiver& receiver) {
    CASBOOK_ASSERT(!events.empty() && events.size() <= kEventsMax);
    packet = {};
    packet.operation = operation;
    packet.data = events.data();
    packet.data_size = events.size_bytes();
    packet.user_data = &receiver;
    if (tb_client_submit(&client_, &packet) != TB_CLIENT_OK)
      throw std::runtime_error("TigerBeetle's client is closed");
  }

  // Sends one request, and waits for its results.
  template <class Output, class Event>
  std::vector<Output> call(TB_OPERATION operation, std::vector<Event>& events) {
    PromisedReply receiver;
    std::future<std::string> reply = receiver.promise.get_future();
    tb_packet_t packet;
    submit(packet, operation, std::span(events), receiver);
    const std::string bytes = reply.get();
    expect_success(packet);
    std::vector<Output> results(bytes.size() / sizeof(Output));
    bytes.copy(reinterpret_cast<char*>(results.data()), results.size() * sizeof(Output));
    return results;
  }

 private:
  static void complete(uintptr_t, tb_packet_t* packet, uint64_t, const uint8_t* reply,
                       uint32_t reply_bytes) {
    static_cast<Receiver*>(packet->user_data)
        ->receive({reinterpret_cast<const char*>(reply), reply_bytes});
  }

  tb_client_t client_{};
};

tb_uint128_t to_number(Uuid id) { return tb_uint128_t{id.high} << 64 | id.low; }

using TransferPair = std::array<tb_transfer_t, 2>;

// Returns the part of `pair` that it has filled.
std::span<tb_transfer_t> write_transfers(const Request& request, bool has_reference,
                                         TransferPair& pair) {
  auto& [main, fee] = pair;
  main = {.id = to_number(request.id),
          .debit_account_id = request.from,
          .credit_account_id = request.to,
          .amount = static_cast<uint64_t>(request.cents),
          .user_data_128 = has_reference ? request.order : 0,
          .ledger = 1,
          .code = 1};
  if (request.kind == Kind::hold) {
    main.flags = TB_TRANSFER_PENDING;
    main.timeout = kHoldTtl.count();
  }
  if (!has_fee(request.kind)) return {&main, 1};
  main.flags = TB_TRANSFER_LINKED;
  fee = {.id = main.id + 1,
         .debit_account_id = request.to,
         .credit_account_id = kFeeAccount,
         .amount = kFeeCents,
         .ledger = 1,
         .code = 1};
  if (request.kind == Kind::capture) {
    main.flags |= TB_TRANSFER_POST_PENDING_TRANSFER;
    main.pending_id = to_number(request.original);
  }
  if (request.kind == Kind::refund)
    for (tb_transfer_t& one : pair) std::swap(one.debit_account_id, one.credit_account_id);
  return pair;
}

Status judge_transfer(uint32_t status) {
  if (status == TB_CREATE_TRANSFER_CREATED) return Status::done;
  if (status == TB_CREATE_TRANSFER_EXISTS) return Status::replayed;
  if (status == TB_CREATE_TRANSFER_EXCEEDS_CREDITS ||
      status == TB_CREATE_TRANSFER_ID_ALREADY_FAILED)
    return Status::refused;
  throw std::runtime_error("a transfer ended with the status " + std::to_string(status));
}

struct Slot;

// Takes the answered slots from the client's thread to the caller's.
class Inbox {
 public:
  void add(Slot& slot) {
    const std::lock_guard lock(mutex_);
    if (slots_.empty()) has_slots_.notify_one();
    slots_.push_back(&slot);
  }

  void take_all(int64_t wait_ns, std::vector<Slot*>& taken) {
    taken.clear();
    std::unique_lock lock(mutex_);
    if (wait_ns > 0)
      has_slots_.wait_for(lock, std::chrono::nanoseconds(wait_ns), [&] { return !slots_.empty(); });
    taken.swap(slots_);
  }

 private:
  std::mutex mutex_;
  std::condition_variable has_slots_;
  std::vector<Slot*> slots_;
};

// Holds a tagged request, which is a packet of its own.
struct Slot final : Receiver {
  Slot(Inbox& destination, uint32_t own_tag) : inbox(destination), tag(own_tag) {}

  void receive(std::string_view reply) override {
    has_result = reply.size() >= sizeof(result);
    if (has_result) std::memcpy(&result, reply.data(), sizeof(result));
    inbox.add(*this);
  }

  Inbox& inbox;
  const uint32_t tag;
  bool has_result = false;
  tb_create_transfer_result_t result{};  // of the first transfer, which a failed fee makes fail
  tb_packet_t packet{};
  tb_uint128_t original = 0;
  std::span<tb_transfer_t> transfers;
  TransferPair pair{};
};

class TigerBeetleTarget final : public Target {
 public:
  TigerBeetleTarget(std::shared_ptr<SharedClient> client, bool has_references)
      : has_references_(has_references), client_(std::move(client)) {}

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

  void submit(const Request& request, uint32_t tag, std::vector<TaggedAnswer>&) override {
    CASBOOK_ASSERT(!is_read(request.kind));
    while (slots_.size() <= tag) slots_.emplace_back(inbox_, slots_.size());
    Slot& slot = slots_[tag];
    slot.transfers = write_transfers(request, has_references_, slot.pair);
    if (request.kind != Kind::refund) return submit_transfers(slot);
    slot.original = to_number(request.original);
    client_->submit(slot.packet, TB_OPERATION_LOOKUP_TRANSFERS, std::span(&slot.original, 1), slot);
  }

  void collect(int64_t wait_ns, std::vector<TaggedAnswer>& answers) override {
    inbox_.take_all(wait_ns, answered_);
    for (Slot* const slot : answered_) {
      expect_success(slot->packet);
      if (!slot->has_result) throw std::runtime_error("a reply is empty");
      if (slot->packet.operation == TB_OPERATION_LOOKUP_TRANSFERS)
        submit_transfers(*slot);
      else
        answers.push_back({slot->tag, {judge_transfer(slot->result.status)}});
    }
  }

 private:
  void submit_transfers(Slot& slot) {
    client_->submit(slot.packet, TB_OPERATION_CREATE_TRANSFERS, slot.transfers, slot);
  }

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
    while (count < requests.size() &&
           transfers_.size() + has_fee(requests[count].kind) < kEventsMax)
      add_request(requests[count++]);
    const auto results =
        client_->call<tb_create_transfer_result_t>(TB_OPERATION_CREATE_TRANSFERS, transfers_);
    size_t next = 0;
    for (size_t i = 0; i < count; ++i) {
      answers[i] = {judge_transfer(results.at(next).status)};
      next +=
          has_fee(requests[i].kind) ? 2 : 1;  // A fee that fails makes the linked transfer fail.
    }
    return count;
  }

  void add_request(const Request& request) {
    TransferPair pair;
    for (const tb_transfer_t& transfer : write_transfers(request, has_references_, pair))
      transfers_.push_back(transfer);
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
      const auto lines = client_->call<tb_transfer_t>(TB_OPERATION_GET_ACCOUNT_TRANSFERS, filter);
      return std::ranges::count_if(lines, [&](const tb_transfer_t& line) {
        return line.debit_account_id == request.from || line.credit_account_id == request.from;
      });
    }
    CASBOOK_ASSERT(request.kind == Kind::balance);
    std::vector<tb_uint128_t> ids{request.from};
    const auto account = client_->call<tb_account_t>(TB_OPERATION_LOOKUP_ACCOUNTS, ids).at(0);
    return static_cast<int64_t>(account.credits_posted - account.debits_posted);
  }

  const bool has_references_;
  std::vector<tb_transfer_t> transfers_;
  Inbox inbox_;
  std::deque<Slot> slots_;  // by tag
  std::vector<Slot*> answered_;
  std::shared_ptr<SharedClient> client_;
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

Connector make_tigerbeetle_connector(const std::string& addresses, uint32_t account_count,
                                     bool has_references) {
  const auto client = std::make_shared<SharedClient>(addresses);
  create_accounts(*client, account_count);
  return [=] { return std::make_unique<TigerBeetleTarget>(client, has_references); };
}

}  // namespace casbook::load
#else
namespace casbook::load {

Connector make_tigerbeetle_connector(const std::string&, uint32_t, bool) {
  throw std::runtime_error("this build lacks TigerBeetle's client; see scripts/bench --help");
}

}  // namespace casbook::load
#endif
