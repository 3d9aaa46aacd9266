#include "cli/apply/apply_worker.h"

#include <chrono>
#include <thread>

#include <casbook/session.h>

#include "api/forward/session_forwarding.h"
#include "cli/apply/answered_step.h"
#include "cli/apply/apply_leader.h"
#include "cli/apply/remote_worker.h"
#include "cli/gateway_urls.h"

namespace casbook::cli {

namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

// A follower that holds the ring is waited for, but not for ever: past that, in one worker, rows
// are refused with `backpressure`.
constexpr milliseconds kBackpressureWaitMax{10'000};
constexpr milliseconds kBackpressurePause{1};

constexpr size_t kUnconfirmedStepsMax = 4096;

// Steps are read ahead so that their cache misses overlap. They are still sent and put on the board
// one at a time, so a worker that is killed has lost nothing but the reading.
constexpr size_t kPreparedStepsMax = 8;

struct PreparedStep {
  uint64_t end = 0;  // in the spool
  Step step;
  std::vector<Request> requests;
  std::optional<Result<Receipt>> answer;  // if it was forwarded together with its neighbours

  bool is_plain_payment() const {
    return requests.size() == 1 && requests[0].kind == PaymentKind::payment &&
           requests[0].balanced == BalancedSide::none &&
           requests[0].absent.empty();
  }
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
        worker_(worker),
        patience_(setting.patience),
        chosen_level_(setting.level),
        book_(book),
        session_(std::move(session)),
        finder_(book, setting.book, setting.directory),
        sender_(book, session_, finder_) {}

  // Progress: each round confirms a row, or uses up patience.
  Result<void> run() {
    for (;; std::this_thread::sleep_for(kBackpressurePause)) {
      choose_way();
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
  // The leader sends without a timeout, so that a change of leader brings it back here.
  void choose_way() {
    const ClusterStatus cluster = book_.activity().cluster;
    level_ = chosen_level_.value_or(cluster.clustered ? Level::quorum : Level::memory);
    is_forwarding_ = cluster.forwards && !cluster.leads;
    if (is_forwarding_)
      sender_.set_level({Level::durable, patience_});
    else if (cluster.forwards)
      sender_.set_level({Level::memory, {}});
    prepared_.resize(is_forwarding_ ? api::kPayCallPaymentsMax : kPreparedStepsMax);
  }

  // Pays the plain payments at the front of `steps` by one call.
  void forward_together(std::span<PreparedStep> steps) {
    std::vector<Payment> payments;
    for (size_t i = 0; i < steps.size() && steps[i].is_plain_payment(); ++i)
      payments.push_back(steps[i].requests[0].payment);
    if (payments.size() < 2) return;
    SessionAccess::Impl& session = SessionAccess::impl_of(session_);
    const api::CallPtr call =
        session.caller().submit(api::PayCall{{payments}, true}, {api::deadline_after(patience_)});
    const bool had_sent = mine_.has_sent.load_relaxed() != 0;
    mine_.has_sent.store_relaxed(1);
    session.await(*call);
    if (const auto outcome = call->outcome();
        !outcome && outcome.error().code != Code::outcome_unknown)
      mine_.has_sent.store_relaxed(had_sent ? 1 : 0);
    std::vector<Result<Receipt>> answers(payments.size(), Receipt{});
    api::read_payment_answers(*call, answers);
    for (size_t i = 0; i < answers.size(); ++i) steps[i].answer = std::move(answers[i]);
  }

  Result<void> send_share() {
    SpoolReader steps(plan_.steps.file(), mine_.progress().offset, plan_.steps.bytes());
    while (!steps.is_at_end() && !is_stopping()) {
      size_t count = 0;
      const auto prepared = prepare(steps, count);
      for (size_t i = 0; i < count; ++i) {
        PreparedStep& next = prepared_[i];
        if (!next.answer && is_stopping()) return {};
        if (!next.answer && is_forwarding_)
          forward_together(std::span(prepared_).subspan(i, count - i));
        std::swap(step_, next.step);
        std::swap(requests_, next.requests);
        if (auto sent = send(next.end, next.answer); !sent) return sent;
        if (unconfirmed_.size() < kUnconfirmedStepsMax) continue;
        if (auto confirmed = confirm(); !confirmed) return confirmed;
      }
      if (!prepared) return prepared;
    }
    return {};
  }

  bool is_stopping() const { return board_.control[0].stopping.load_relaxed() != 0; }

  // Fills the first `count` elements of prepared_. An error belongs to the step after them.
  Result<void> prepare(SpoolReader& steps, size_t& count) {
    const auto find = [this](const AccountId& id) { return book_.find_account(id); };
    while (count < prepared_.size() && !steps.is_at_end() && !is_stopping()) {
      const auto bytes = steps.next();
      if (!bytes) return bytes.error();
      if (Step::worker_of(*bytes) != worker_) continue;
      PreparedStep& next = prepared_[count];
      next.end = steps.offset();
      next.answer.reset();
      next.step.decode(*bytes);
      auto made = make_requests(next.step, plan_.form.header, plan_.ledgers, find, next.requests);
      if (!made) return made;
      if (next.requests.size() == 1 && next.requests[0].kind == PaymentKind::payment)
        session_.prefetch(next.requests[0].payment);
      ++count;
    }
    return {};
  }

  Result<void> send(uint64_t end, const std::optional<Result<Receipt>>& answer) {
    if (level_ != Level::memory && unconfirmed_.empty()) durable_before_ = book_.durable_position();
    auto receipt = answer ? take(*answer) : pay();
    if (is_conflict(receipt))
      if (const auto other = make_other_request(step_, requests_))
        if (auto again = sender_.send(*other); !is_conflict(again)) receipt = std::move(again);
    if (!receipt) {
      const Error& error = receipt.error();
      if (is_forwarding_ && error.code == Code::outcome_unknown) mine_.has_sent.store_relaxed(1);
      if (is_of_a_change_of_leader(error.code) || !is_about_row(error)) return error;
    }
    return note(answer_step(end, step_, plan_.form.header, requests_, receipt));
  }

  Result<void> note(AnsweredStep&& step) {
    mine_.has_sent.store_relaxed(1);
    if (level_ == Level::memory) return put(step);
    unconfirmed_.push_back(std::move(step));
    return {};
  }

  Result<void> put(const AnsweredStep& step) {
    if (auto recorded = record_answer(board_, worker_, step); !recorded) return recorded;
    deadline_.reset();
    return {};
  }

  // Puts the answers that reach the level on the board. The other rows are as if never sent.
  Result<void> confirm() {
    for (const AnsweredStep& step : std::exchange(unconfirmed_, {})) {
      // An answer that is replayed may be of a term that wait() no longer knows.
      if (step.position > durable_before_) {
        const auto left = std::chrono::ceil<milliseconds>(deadline() - steady_clock::now());
        if (auto reached = book_.wait(step.position, level_, left); !reached) return reached;
      }
      if (auto noted = put(step); !noted) return noted;
    }
    return {};
  }

  // Returns when patience ends: it runs from the first wait after the last answer.
  steady_clock::time_point deadline() {
    if (!deadline_) deadline_ = steady_clock::now() + patience_;
    return *deadline_;
  }

  Result<Receipt> pay() {
    for (;;) {
      auto receipt = requests_.size() == 1 ? sender_.send(requests_[0]) : pay_list();
      const bool is_held_up = !receipt && receipt.error().code == Code::backpressure;
      if (!is_held_up || waited_ >= kBackpressureWaitMax) return receipt;
      std::this_thread::sleep_for(kBackpressurePause);
      waited_ += kBackpressurePause;
    }
  }

  Result<Receipt> take(const Result<Receipt>& answer) {
    if (answer) return answer;
    if (answer.error().code == Code::backpressure) return pay();
    return sender_.explain(answer.error(), requests_[0].payment);
  }

  Result<Receipt> pay_list() {
    const auto receipts = sender_.send_linked(requests_);
    if (!receipts) return receipts.error();
    return receipts->front();
  }

  const Plan& plan_;
  const ApplyBoard& board_;
  WorkerBoard& mine_;
  const uint32_t worker_;
  const milliseconds patience_;
  const std::optional<Level> chosen_level_;
  const Book& book_;
  Session session_;
  lookup::PaymentFinder finder_;
  Sender sender_;
  std::vector<PreparedStep> prepared_;
  bool is_forwarding_ = false;
  Step step_;
  std::vector<Request> requests_;
  milliseconds waited_{0};
  Level level_ = Level::memory;
  // An answer counts only when it has reached the level. In a cluster the default is a majority,
  // because the next leader may lack it otherwise.
  std::vector<AnsweredStep> unconfirmed_;
  Position durable_before_{};  // the first of them was sent
  std::optional<steady_clock::time_point> deadline_;
};

}  // namespace

Result<void> run_apply_worker(const ApplySetting& setting, uint32_t worker) {
  if (is_url(setting.book)) return run_remote_worker(setting, worker);
  auto book = Book::attach(setting.book, setting.directory);
  if (!book) return book.error();
  auto session = book->open_session();
  if (!session) return session.error();
  return Worker(setting, worker, *book, std::move(*session)).run();
}

}  // namespace casbook::cli
