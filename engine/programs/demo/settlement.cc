#include "demo/settlement.h"

#include <chrono>
#include <vector>

#include "demo/traffic.h"

namespace casbook::demo {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds kTtl{kLeaseTtlMs};
constexpr int64_t kRenewAfterNs = kLeaseTtlMs * kMs / 3;
constexpr int64_t kShiftNs = 200 * kMs;  // at one desk
constexpr int64_t kIdleUs = 1'000;
constexpr int64_t kNoticeUs =
    50;  // stands for what a payout takes beside the book: a message, a file
constexpr Amount kPayoutMin = 500'00;

class Worker {
 public:
  Worker(const Setting& setting, uint32_t index, const Book& book, Session session)
      : setting_(setting),
        index_(index),
        board_(setting.records.board().workers[index]),
        journal_(setting.records.payouts[index]),
        book_(book),
        session_(std::move(session)) {}

  int run() {
    board_.desk_1.store(0);
    wait_for_start(setting_.records.board(), board_.vitals.pulse);
    if (!settle_unfinished()) return 1;
    // Its own desks come first, so two workers seldom meet.
    for (uint64_t turn = index_ * (kDesks / kWorkers); !is_stopping(); ++turn) {
      if (!work_desk(turn % kDesks)) return 1;
      board_.vitals.pulse.add();
    }
    return 0;
  }

 private:
  bool is_stopping() const { return setting_.records.board().stopping.load() != 0; }

  bool fail(const char* what, const Error& error) const {
    return demo::fail("worker " + std::to_string(index_ + 1) + ": " + what, error) == 0;
  }

  // The payout that a killed predecessor had no answer to: the same id again.
  bool settle_unfinished() {
    const uint64_t count = board_.payouts.load();
    if (count == 0) return true;
    Payout& last = journal_[count - 1];
    if (!Answer(last.answer.load()).is_none()) return true;
    const uint64_t desk = last.merchant.load() % kDesks;
    auto grant = session_.wait_acquire(desk_name(desk), {.ttl = kTtl}, milliseconds(5000));
    if (!grant) return fail("waiting for the lease of an unfinished payout", grant.error());
    bool replayed = false;
    if (!send(count - 1, grant->lease, &replayed)) return false;
    if (Answer(last.answer.load()).is_none()) return true;  // The run is over.
    (replayed ? board_.settled_before : board_.settled_again).add();
    return let_go(grant->lease);
  }

  bool work_desk(uint64_t desk) {
    auto grant = session_.try_acquire(desk_name(desk), {.ttl = kTtl});
    if (!grant && code_is_transient(grant.error().code)) {
      sleep_us(100);
      return true;
    }
    if (!grant) return fail("acquire", grant.error());
    board_.token.store(grant->lease.token.value);
    board_.desk_1.store(desk + 1);
    const bool ok = work_shift(desk, grant->lease);
    board_.desk_1.store(0);
    return ok;
  }

  // Rounds over the desk's merchants until the shift is over or the lease is lost.
  bool work_shift(uint64_t desk, const Lease& lease) {
    const int64_t start = monotonic_ns();
    int64_t renewed = start;
    while (monotonic_ns() - start < kShiftNs && !is_stopping()) {
      if (!plan_round(desk)) return false;
      bool lost = false;
      for (const Due& due : round_)
        if (!pay_out(due, lease, lost)) return false;
      if (!lost && monotonic_ns() - renewed > kRenewAfterNs) {
        lost = !session_.renew(lease, kTtl);
        renewed = monotonic_ns();
      }
      if (lost) return true;
      board_.vitals.pulse.add();
      if (round_.empty()) sleep_us(kIdleUs);
    }
    return let_go(lease);
  }

  bool let_go(const Lease& lease) {
    auto released = session_.release(lease);
    const bool ok = released || released.error().code == Code::lease_superseded ||
                    released.error().code == Code::lease_missing;
    return ok || fail("release", released.error());
  }

  struct Due {
    uint64_t merchant;
    Amount amount;
  };

  // Who has something coming now.
  bool plan_round(uint64_t desk) {
    round_.clear();
    const auto& merchants = setting_.economy.merchants;
    for (uint64_t m = desk; m < merchants.size(); m += kDesks) {
      auto pending = book_.balance(merchants[m].pending);
      if (!pending) return fail("balance", pending.error());
      if (pending->available >= kPayoutMin) round_.push_back({m, pending->available});
    }
    board_.to_pay.store(round_.size());
    return true;
  }

  // Goes through the round even when the lease was lost on the way, as one does that does not look:
  // it is the book that refuses.
  bool pay_out(const Due& due, const Lease& lease, bool& lost) {
    if (is_stopping()) return true;
    const uint64_t number = board_.payouts.load();
    if (number == journal_.size()) return true;  // enough payouts for one demonstration
    journal_[number].merchant.store(due.merchant);
    journal_[number].amount.store(static_cast<uint64_t>(due.amount));
    board_.payouts.store(number + 1);
    if (!send(number, lease, nullptr)) return false;
    lost = Answer(journal_[number].answer.load()).is_stale();
    board_.to_pay.store(board_.to_pay.load() - 1);
    sleep_us(kNoticeUs);
    return true;
  }

  // Retries for up to kPatienceNs, and returns the last answer, or nothing if the run ends first.
  std::optional<Result<Receipt>> pay_durably(const Payment& payment) {
    const int64_t deadline_ns = monotonic_ns() + kPatienceNs;
    for (;; sleep_us(kRetryPauseUs)) {
      const bool is_last_attempt = monotonic_ns() > deadline_ns;
      Result<Receipt> answer = session_.pay(payment, kAcknowledgedLevel, kAttemptTimeout);
      board_.vitals.pulse.add();
      if (answer || !code_is_transient(answer.error().code)) return answer;
      if (setting_.records.board().stopping.load()) return std::nullopt;
      if (is_last_attempt) return answer;
      board_.vitals.retries.add();
    }
  }

  // False after an answer that means that the demo is broken.
  bool send(uint64_t number, const Lease& lease, bool* replayed) {
    const Payment payment = payout_payment(setting_, index_, number).guard(lease);
    const uint64_t stops = board_.stops.load();
    const int64_t start = monotonic_ns();
    const std::optional<Result<Receipt>> ended = pay_durably(payment);
    if (!ended) return true;  // The run is over, and the payout stays unanswered.
    const Result<Receipt>& answer = *ended;
    const int64_t end = monotonic_ns();
    // A time in which it was stopped says nothing of the book.
    if (board_.stops.load() == stops)
      board_.vitals.latency.record(static_cast<uint64_t>(end - start));
    const Answer told = Answer::of(answer);
    if (told.is_none()) return fail("payout", answer.error());
    count(told, answer);
    journal_[number].answer.store(told.word());
    if (replayed) *replayed = answer && answer->replayed;
    return true;
  }

  void count(Answer told, const Result<Receipt>& answer) {
    if (told.is_stale())
      (answer.error().code == Code::lease_missing ? board_.missing : board_.superseded).add();
    else
      (told.is_executed() ? board_.vitals.executed : board_.vitals.refused).add();
  }

  const Setting& setting_;
  const uint32_t index_;
  WorkerBoard& board_;
  const SharedArray<Payout>& journal_;
  const Book& book_;
  Session session_;
  std::vector<Due> round_;
};

}  // namespace

std::string desk_name(uint64_t desk) { return "settlement desk " + std::to_string(desk + 1); }

Amount payout_fee(Amount amount) { return amount / 80; }  // 1.25 %

Payment payout_payment(const Setting& setting, uint32_t worker, uint64_t number) {
  const Payout& payout = setting.records.payouts[worker][number];
  const uint64_t index = payout.merchant.load();
  const auto amount = static_cast<Amount>(payout.amount.load());
  const Merchant& merchant = setting.economy.merchants[index];
  return Payment({ExternalId::of_number(worker + 1, number)})
      .debit(merchant.pending, amount)
      .credit(merchant.payout, amount - payout_fee(amount))
      .credit(setting.economy.fees, payout_fee(amount))
      .code(static_cast<uint32_t>(Purpose::payout))
      .user_data(index);
}

int run_worker(const Setting& setting, uint32_t worker) {
  auto book = Book::attach(setting.book, setting.directory);
  if (!book) return fail("worker " + std::to_string(worker + 1), book.error());
  auto session = book->open_session(Level::memory);
  if (!session) return fail("worker " + std::to_string(worker + 1), session.error());
  return Worker(setting, worker, *book, std::move(*session)).run();
}

}  // namespace casbook::demo
