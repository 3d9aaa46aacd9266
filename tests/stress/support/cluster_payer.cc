#include "stress/support/cluster_payer.h"

#include <algorithm>
#include <cstdio>
#include <optional>

#include "api/book_impl.h"
#include "support/child_process.h"

namespace casbook::test_support {
namespace {

using namespace std::chrono_literals;

constexpr auto kPatience = 300ms;
constexpr auto kLeaseTtl = 200ms;
constexpr int64_t kNapUs = 2000;
constexpr int64_t kClusterPauseUs = 300;  // at least
constexpr uint64_t kPaymentsPerGrant = 16;

// What a payer may be told while leaders come and go, beside what it may be told anywhere. It tries
// again.
bool is_to_be_expected(Code code) {
  switch (code) {
    case Code::not_leader:
    case Code::book_moved:
    case Code::lease_held:
    case Code::lease_missing:
    case Code::lease_superseded:
    case Code::lease_expired:
    case Code::ledger_missing:  // opened on a leader, and not here yet
      return true;
    default:
      return workload::is_passing(code);
  }
}

class Payer {
 public:
  Payer(uint32_t host, Book& book, Session session, ClusterTruth& truth)
      : host_(host), book_(book), session_(std::move(session)), truth_(truth) {}

  // Pays while this host leads, or until the book is to be attached anew.
  void run() {
    for (uint64_t turn = 0; truth_.must_stop == 0 && leads(); ++turn) {
      if (!clients_ && !find_accounts()) return;
      const bool goes_on = turn % kPaymentsPerGrant == 0 ? take_lease() : true;
      if (!goes_on || !pay_for(static_cast<uint32_t>(turn % kClients))) return;
    }
  }

 private:
  bool leads() const { return static_cast<bool>(api::check_leading(*BookAccess::core_of(book_))); }
  bool find_accounts() {
    for (int tries = 0; !clients_ && tries < 2; ++tries) {
      if (auto found = workload::Clients::find(book_, kClients))
        clients_ = std::move(*found);
      else if (!workload::Clients::open(session_, kClients))
        return false;
    }
    return clients_.has_value();
  }

  // False: look at the book anew.
  bool pay_for(uint32_t client) {
    workload::ClientJournal& journal = truth_.clients[client];
    const uint64_t number = journal.begin();
    if (number == 0) return true;
    const Result<Receipt> answer = pay(client, number, clients_->payment(client, number));
    if (!answer) return note(answer.error());
    if (!journal.end(number, answer->position)) truth_.note_lie(Lie::two_positions);
    if (leads() && truth_.last_leader.exchange(host_) != host_) ++truth_.leader_changes;
    sleep_us(std::max<int64_t>(kClusterPauseUs, static_cast<int64_t>(truth_.pause_us.load())));
    return true;
  }
  Result<Receipt> pay(uint32_t client, uint64_t number, const Payment& payment) {
    if (kind_of(client) == ClientKind::durable)
      return session_.pay(payment, Level::durable, kPatience);
    auto receipt = session_.pay(payment);
    if (!receipt) return receipt;
    const auto reached = book_.wait(receipt->position, Level::durable, kPatience);
    if (reached) return receipt;
    if (reached.error().code == Code::undone) note_undone(client, number, receipt->position);
    return reached.error();
  }
  void note_undone(uint32_t client, uint64_t number, Position position) {
    const uint64_t index = truth_.undone_count++;
    if (index >= kUndoneMax) return;
    truth_.undone[index].client = client;
    truth_.undone[index].number = number;
    truth_.undone[index].position = position.value;
  }
  bool note(const Error& error) {
    if (error.code == Code::not_leader) ++truth_.not_leader;
    if (error.code == Code::outcome_unknown) ++truth_.unknown;
    if (!is_to_be_expected(error.code)) {
      truth_.note_lie(Lie::not_to_be_expected);
      std::fprintf(stderr, "payer on host %u: %s\n", host_, error.message().c_str());
    }
    return error.code == Code::outcome_unknown || error.code == Code::backpressure;
  }

  // A token is held against those that were durable before it was asked for.
  bool take_lease() {
    const uint64_t known = truth_.token.load();
    const auto grant = session_.try_acquire(
        "chaos", {.ttl = kLeaseTtl, .owner_id = (uint64_t{host_} << 32) + ++attempts_});
    if (!grant) return grant.error().code == Code::lease_held || note(grant.error());
    const Position token = grant->lease.token;
    if (book_.wait(token, Level::durable, kPatience)) {
      if (token.value == known) truth_.note_lie(Lie::token_twice);
      if (token.value < known) truth_.note_lie(Lie::token_fell);
      truth_.token.raise(token.value);
      ++truth_.grants;
    }
    (void)session_.release(grant->lease);
    return true;
  }

  const uint32_t host_;
  Book& book_;
  Session session_;
  ClusterTruth& truth_;
  std::optional<workload::Clients> clients_;
  static inline uint64_t attempts_ = 0;
};

}  // namespace

void pay_on_host(uint32_t host, const std::string& book_name, ClusterTruth& truth) {
  for (; truth.must_stop == 0; sleep_us(kNapUs)) {
    auto book = Book::attach(book_name);
    if (!book) continue;
    auto session = book->open_session(Level::memory);
    if (session) Payer(host, *book, std::move(*session), truth).run();
  }
}

bool await_progress(const ClusterTruth& truth, uint64_t payments, int seconds) {
  std::array<uint64_t, kClients> before;
  for (uint32_t client = 0; client < kClients; ++client)
    before[client] = truth.clients[client].reached();
  return await(
      [&] {
        for (uint32_t client = 0; client < kClients; ++client)
          if (truth.clients[client].reached() < before[client] + payments) return false;
        return true;
      },
      seconds);
}

}  // namespace casbook::test_support
