// The client for payment services, by the book's name or by a gateway's URL. It takes a lease for
// each account, reads the funds, and guards the payment with both leases.
#include <casbook/client.h>

#include "peers/casbook_caller.h"
#include "peers/designs.h"
#include "peers/served_place.h"

namespace casbook::peers {
namespace {

class ClientCaller : public Caller {
 public:
  ClientCaller(client::Client opened, const CasbookPlace& place, const Shape& shape)
      : client_(std::move(opened)), place_(place), shape_(shape) {}

  Answer pay(const Transfer& transfer, const StepHook& hook) override {
    Leases leases;
    const bool has_both = take(transfer.from, transfer.to, leases);
    const Answer answer = has_both ? pay_under(leases, transfer, hook) : Answer::busy;
    give_back(leases);
    return answer;
  }
  bool lock_unlock(uint32_t a, uint32_t b) override {
    Leases leases;
    const bool has_both = take(a, b, leases);
    return give_back(leases) && has_both;
  }
  bool floor_round() override { return true; }
  int64_t funds(uint32_t account) override { return read_funds(account).value_or(-1); }
  bool is_noted(uint64_t id) override { return find_payment(id) == Answer::replayed; }
  // A client cannot count the payments, so a session does that.
  Audit audit() override {
    const auto auditor = CasbookCaller::attach(place_, shape_, nullptr);
    return auditor ? auditor->audit() : Audit{.funds = -1};
  }

 private:
  using Leases = std::vector<client::HeldLease>;

  static std::string name_account(uint32_t account) { return std::to_string(account + 1); }
  std::string name_payment(uint64_t id) const { return casbook_id(place_, id).value.text(); }

  std::optional<int64_t> read_funds(uint32_t account) {
    const auto view = client_.call(client::ReadAccount{name_account(account)});
    if (!view) return std::nullopt;
    return view->available;
  }
  // Returns the answer to a payment for which the funds are missing.
  Answer find_payment(uint64_t id) {
    const auto found = client_.call(client::FindPayment{name_payment(id)});
    if (found.resolution == client::Resolution::unresolved) return Answer::failed;
    return found && !found->refusal ? Answer::replayed : Answer::refused;
  }

  Answer pay_under(const Leases& leases, const Transfer& transfer, const StepHook& hook) {
    hook(Step::locked);
    const auto available = read_funds(transfer.from);
    if (!available) return Answer::busy;
    if (*available < transfer.amount) return find_payment(transfer.id);
    auto payment = client::Transfer::payment(name_payment(transfer.id), "EUR");
    payment.debit(name_account(transfer.from), transfer.amount);
    payment.credit(name_account(transfer.to), transfer.amount);
    for (const client::HeldLease& lease : leases) payment.guard(lease);
    hook(Step::checked);
    hook(Step::half_moved);
    const auto paid = client_.call(std::move(payment));
    if (paid.resolution == client::Resolution::declined) return Answer::busy;
    if (!paid) return Answer::failed;
    if (paid->replayed) return Answer::replayed;
    hook(Step::moved);
    hook(Step::noted);
    return Answer::paid;
  }

  bool take(uint32_t a, uint32_t b, Leases& leases) {
    for (const uint32_t account : {std::min(a, b), std::max(a, b)}) {
      const auto lease =
          client_.call(client::AcquireLease{.name = "a" + std::to_string(account),
                                            .ttl = std::chrono::milliseconds(shape_.ttl_ms),
                                            .wait = std::chrono::milliseconds(shape_.patience_ms)});
      if (!lease) return false;
      leases.push_back(*lease);
    }
    return true;
  }
  bool give_back(Leases& leases) {
    bool has_released_all = true;
    for (; !leases.empty(); leases.pop_back())
      if (!client_.call(client::ReleaseLease{leases.back()})) has_released_all = false;
    return has_released_all;
  }

  client::Client client_;
  const CasbookPlace& place_;
  const Shape& shape_;
};

About describe_client(bool is_by_url) {
  return {.name = is_by_url ? "casbook-client-url" : "casbook-client",
          .group = Group::casbook,
          .form = Form::safe,
          .is_durable = true,
          .uses_ttl = true,
          .store = "the book, and its daemon's journal",
          .work = is_by_url ? "as casbook-client, through a gateway"
                            : "as casbook-lease, by a client that waits until each step is durable",
          .death = is_by_url ? "the leases expire, and their tokens with them"
                             : "the kernel, at once; a stopped holder's leases expire"};
}

class CasbookClient : public Design {
 public:
  explicit CasbookClient(bool is_by_url)
      : Design(describe_client(is_by_url)), is_by_url_(is_by_url) {
    place_.guard = Guard::lease;
  }

  std::unique_ptr<Caller> connect() override {
    auto opened = client::Client::open(is_by_url_ ? served_->gateway_url() : served_->name());
    if (!opened) return nullptr;
    return std::make_unique<ClientCaller>(std::move(*opened), place_, shape());
  }

 private:
  std::string make() override {
    const std::string why = serve_place(shape(), 64, served_, place_);
    return why.empty() && is_by_url_ ? served_->start_gateway() : why;
  }

  const bool is_by_url_;
  std::unique_ptr<bench::ServedBook> served_;
  CasbookPlace place_;
};

}  // namespace

std::unique_ptr<Design> make_casbook_client() { return std::make_unique<CasbookClient>(false); }
std::unique_ptr<Design> make_casbook_client_url() { return std::make_unique<CasbookClient>(true); }

}  // namespace casbook::peers
