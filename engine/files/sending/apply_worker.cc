#include "files/sending/apply_worker.h"

#include <set>
#include <thread>

#include "service/asked_to_write.h"
#include "service/requests/refusal_codes.h"
#include "support/notices.h"

namespace casbook::files {

namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr size_t kUnconfirmedStepsMax = 4096;

struct PreparedStep {
  AnsweredStep answered;
  Step step;
  std::vector<service::NamedRequest> requests;
};

class Worker {
 public:
  Worker(const ApplySetting& setting, client::CommandBook& book)
      : setting_(setting), plan_(setting.plan), book_(book) {}

  // Progress: each round confirms a row, or uses up patience. A gateway's client has already waited
  // for a new leader.
  Result<void> run() {
    for (;; std::this_thread::sleep_for(milliseconds(1))) {
      rules_ = book_.begin_pipelines();
      prepared_.resize(rules_.steps_max);
      auto done = send_rest();
      if (auto confirmed = confirm(); done) done = std::move(confirmed);
      if (done || !client::is_change_of_leader(done.error().code) || !book_.local()) return done;
      if (steady_clock::now() >= deadline() || !service::await_leading(*book_.local(), deadline()))
        return done;
    }
  }

 private:
  bool is_stopping() const { return setting_.board.flags().stopping.load_relaxed() != 0; }

  Result<void> send_rest() {
    steps_read_ = setting_.board.progress().steps;
    SpoolReader steps(plan_.steps.file(), setting_.board.progress().offset, plan_.steps.bytes());
    while (!steps.is_at_end() && !is_stopping()) {
      const auto count = prepare(steps);
      if (!count) return count.error();
      for (auto rest = std::span(prepared_).first(*count); !rest.empty() && !is_stopping();
           rest = rest.subspan(answers_.size()))
        if (auto sent = send(rest.first(count_independent_steps(rest))); !sent) return sent;
      if (unconfirmed_.size() < kUnconfirmedStepsMax) continue;
      if (auto confirmed = confirm(); !confirmed) return confirmed;
    }
    return {};
  }

  // Returns how many elements of prepared_ it has filled.
  Result<size_t> prepare(SpoolReader& steps) {
    size_t count = 0;
    while (count < prepared_.size() && !steps.is_at_end() && !is_stopping()) {
      const auto bytes = steps.next();
      if (!bytes) return bytes.error();
      if (plan_.is_known_replay(steps_read_++)) continue;
      PreparedStep& next = prepared_[count];
      next.step.decode(*bytes);
      next.answered = {steps_read_, steps.offset(), next.step.rows.size()};
      if (next.step.is_rejected()) continue;
      ++count;
      const auto made = make_requests(next.step, plan_.form.header, plan_.ledgers, next.requests);
      if (!made) return made.error();
      // A void without an ID of its own takes no guard.
      if (next.requests[0].has_own_id())
        next.requests[0].guards.assign(setting_.guards.begin(), setting_.guards.end());
    }
    return count;
  }

  // Between groups, a row that spends what an earlier row credits must wait for that row's receipt.
  size_t count_independent_steps(std::span<const PreparedStep> steps) const {
    if (!rules_.keeps_order && plan_.form.header.has_steps()) return 1;
    if (rules_.keeps_order) return steps.size();
    std::set<std::string> credited;
    for (size_t i = 0; i < steps.size(); ++i) {
      const auto& postings = steps[i].requests[0].postings;
      if (credited.contains(postings.front().account.value.canonical().text())) return i;
      credited.insert(postings.back().account.value.canonical().text());
    }
    return steps.size();
  }

  // Afterwards answers_ has an element for each step that is done, and at least one.
  Result<void> send(std::span<PreparedStep> steps) {
    pipeline_.clear();
    answers_.clear();
    for (PreparedStep& step : steps) pipeline_.emplace_back(step.requests);
    book_.submit_pipeline(pipeline_, answers_);
    const auto may_be_sent = [this](const Result<Receipt>& answer) {
      return is_answer(answer) || answer.error().code == Code::outcome_unknown ||
             answer.error().code == Code::undone;
    };
    if (std::ranges::any_of(answers_, may_be_sent))
      setting_.board.flags().has_sent.store_relaxed(1);
    for (size_t i = 0; i < answers_.size(); ++i) {
      if (!is_answer(answers_[i])) return answers_[i].error();
      const Result<Receipt>& answer = answers_[i];
      AnsweredStep& step = unconfirmed_.emplace_back(steps[i].answered);
      step.position = answer ? answer->position : Position{answer.error().position};
      step.is_replayed = answer && answer->replayed;
      if (answer) continue;
      const bool is_open =
          service::is_refusal_code(answer.error().code) && !service::is_declined(answer.error());
      step.code = is_open ? Code::outcome_unknown : answer.error().code;
      step.detail = describe_refusal(answer.error(), steps[i].requests);
    }
    return rules_.needs_confirmation ? Result<void>() : confirm();
  }

  bool is_answer(const Result<Receipt>& answer) const {
    if (answer) return true;
    const Code code = answer.error().code;
    // A gateway's user may lack the permission for some rows only. A refused login is another
    // matter.
    if (code == Code::no_permission) return !book_.local() && book_.check_answered();
    return is_about_row(answer.error()) && !client::is_change_of_leader(code) &&
           !client::has_lost_lease(code);
  }

  // Puts the answers that reach the level on the board. The other rows are as if never sent.
  Result<void> confirm() {
    Result<void> done;
    for (const AnsweredStep& step : unconfirmed_) {
      if (rules_.needs_confirmation)
        done = book_.confirm(step.position,
                             std::chrono::ceil<milliseconds>(deadline() - steady_clock::now()));
      if (done) done = setting_.board.note(step);
      if (!done) break;
      deadline_.reset();
    }
    unconfirmed_.clear();
    return done;
  }

  // Returns when patience ends: it runs from the first wait after the last answer.
  steady_clock::time_point deadline() {
    if (!deadline_) deadline_ = steady_clock::now() + setting_.patience;
    return *deadline_;
  }

  const ApplySetting& setting_;
  const Plan& plan_;
  uint64_t steps_read_ = 0;
  client::CommandBook& book_;
  client::PipelineRules rules_;
  std::vector<PreparedStep> prepared_;
  std::vector<client::RequestStep> pipeline_;
  std::vector<Result<Receipt>> answers_;
  std::vector<AnsweredStep> unconfirmed_;
  std::optional<steady_clock::time_point> deadline_;
};

}  // namespace

Result<void> run_apply_worker(const ApplySetting& setting) {
  const auto book = setting.open_book();
  auto done = book ? Worker(setting, **book).run() : book.error();
  if (done) return done;
  if (client::has_lost_lease(done.error().code) ||
      (setting.is_remote && (!book || done.error().error_number == 0))) {
    // The rows that are left count as unanswered, never as refused.
    notify_user("the worker process has stopped: " + done.error().message());
    return {};
  }
  if (!client::is_change_of_leader(done.error().code)) return done;
  setting.board.flags().lost_leader.store_relaxed(1);
  return {};
}

}  // namespace casbook::files
