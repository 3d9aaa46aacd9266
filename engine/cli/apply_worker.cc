#include "cli/apply_worker.h"

#include <chrono>
#include <thread>

#include <casbook/session.h>

#include "cli/apply_leader.h"
#include "cli/exit_code.h"

namespace casbook::cli {

namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

// A follower that holds the ring is waited for, but not for ever: past that, in one worker, rows
// are refused with `backpressure`.
constexpr milliseconds kBackpressureWaitMax{10'000};
constexpr milliseconds kBackpressurePause{1};

constexpr size_t kUnconfirmedRowsMax = 4096;

// In a group an answer counts only when a majority has it: the next leader may lack it otherwise.
struct UnconfirmedRow {
  uint32_t place;
  Position position;  // {}: there is nothing to wait for
  Answer answer;
  Code code{};
  std::string detail{};
};

bool is_of_a_change_of_leader(Code code) {
  return code == Code::not_leader || code == Code::undone || code == Code::outcome_unknown;
}

class Worker {
 public:
  Worker(const ApplySetting& setting, uint32_t worker, const Book& book, Session session)
      : plan_(setting.plan),
        board_(setting.board),
        mine_(setting.board.workers[worker]),
        share_(setting.plan.shares[worker]),
        patience_(setting.patience),
        book_(book),
        session_(std::move(session)),
        handles_(setting.plan.accounts.size()) {}

  // Progress: each round confirms a row, or uses up patience.
  Result<void> run() {
    for (;; std::this_thread::sleep_for(kBackpressurePause)) {
      is_in_group_ = book_.activity().cluster.clustered;
      auto done = send_share();
      if (auto confirmed = confirm(); done) done = std::move(confirmed);
      if (done || !is_of_a_change_of_leader(done.error().code)) return done;
      if (steady_clock::now() >= deadline() || !await_leading(book_, deadline())) {
        board_.control[0].lost_leader.store_relaxed(1);
        return {};
      }
    }
  }

 private:
  Result<void> send_share() {
    for (const uint32_t place : share_) {
      if (board_.control[0].stopping.load_relaxed()) return {};
      if (board_.answers[place].answer() != Answer::none) continue;
      if (auto sent = send(place); !sent) return sent;
      if (unconfirmed_.size() < kUnconfirmedRowsMax) continue;
      if (auto confirmed = confirm(); !confirmed) return confirmed;
    }
    return {};
  }

  Result<void> send(uint32_t place) {
    const PlannedOrder& planned = plan_.orders[place];
    const LedgerInfo& ledger = plan_.ledgers[planned.ledger];
    const Result<Account> accounts[] = {find(planned.debit), find(planned.credit)};
    for (const Result<Account>& account : accounts)
      if (!account && is_of_a_change_of_leader(account.error().code)) return account.error();
    if (is_in_group_ && unconfirmed_.empty()) durable_before_ = book_.durable_position();
    const auto receipt = pay(
        payment_of(planned.order, handle_of(accounts[0], ledger), handle_of(accounts[1], ledger)));
    if (receipt) {
      note({place, receipt->position, receipt->replayed ? Answer::replayed : Answer::executed});
      return {};
    }
    const Error& error = receipt.error();
    if (error.code == Code::not_leader || exit_code_of(error.code) == ExitCode::environment)
      return error;
    note({place, {error.position}, Answer::refused, error.code, detail_of(error)});
    return {};
  }

  void note(UnconfirmedRow&& row) {
    mine_.has_sent.store_relaxed(1);
    if (is_in_group_)
      unconfirmed_.push_back(std::move(row));
    else
      put(row);
  }

  void put(const UnconfirmedRow& row) {
    board_.answers[row.place].put(row.answer, row.code, row.detail);
    mine_.answered.store_relaxed(mine_.answered.load_relaxed() + 1);
    deadline_.reset();
  }

  // Puts the answers that a majority has on the board. The other rows are as if never sent.
  Result<void> confirm() {
    for (const UnconfirmedRow& row : std::exchange(unconfirmed_, {})) {
      // An answer that is replayed may be of a term that wait() no longer knows.
      if (row.position > durable_before_) {
        const auto left = std::chrono::ceil<milliseconds>(deadline() - steady_clock::now());
        if (auto reached = book_.wait(row.position, Level::quorum, left); !reached) return reached;
      }
      put(row);
    }
    return {};
  }

  // Returns when patience ends: it runs from the first wait after the last answer.
  steady_clock::time_point deadline() {
    if (!deadline_) deadline_ = steady_clock::now() + patience_;
    return *deadline_;
  }

  Result<Receipt> pay(const Payment& payment) {
    for (;;) {
      auto receipt = session_.pay(payment);
      const bool is_held_up = !receipt && receipt.error().code == Code::backpressure;
      if (!is_held_up || waited_ >= kBackpressureWaitMax) return receipt;
      std::this_thread::sleep_for(kBackpressurePause);
      waited_ += kBackpressurePause;
    }
  }

  // Only what was found is remembered: an account that is missing may be opened by others.
  Result<Account> find(uint32_t place) {
    Account& known = handles_[place];
    if (known != Account{}) return known;
    auto found = book_.find_account(plan_.accounts[place].id);
    if (found) known = *found;
    return found;
  }

  static std::string detail_of(const Error& error) {
    if (error.code != Code::account_missing || !error.posting) return error.detail;
    return *error.posting == 0 ? "debit account" : "credit account";
  }

  const Plan& plan_;
  const ApplyBoard& board_;
  WorkerBoard& mine_;
  const std::vector<uint32_t>& share_;
  const milliseconds patience_;
  const Book& book_;
  Session session_;
  std::vector<Account> handles_;  // by place in the plan; no account: not found yet
  milliseconds waited_{0};
  bool is_in_group_ = false;
  std::vector<UnconfirmedRow> unconfirmed_;
  Position durable_before_{};  // the first of them was sent
  std::optional<steady_clock::time_point> deadline_;
};

}  // namespace

Result<void> run_apply_worker(const ApplySetting& setting, uint32_t worker) {
  auto book = Book::attach(setting.book, setting.directory);
  if (!book) return book.error();
  auto session = book->open_session();
  if (!session) return session.error();
  return Worker(setting, worker, *book, std::move(*session)).run();
}

}  // namespace casbook::cli
