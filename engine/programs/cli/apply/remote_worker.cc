#include "cli/apply/remote_worker.h"

#include <set>

#include "base/assert.h"
#include "cli/apply/answered_step.h"
#include "cli/gateway_urls.h"
#include "cli/remote/remote_book.h"
#include "lookup/message_lock.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

// Each pipeline costs a round trip and a sync.
constexpr size_t kStepsInPipeline = 1024;

class RemoteWorker {
 public:
  RemoteWorker(const ApplySetting& setting, uint32_t worker, RemoteBook& book)
      : setting_(setting), plan_(setting.plan), worker_(worker), book_(book) {}

  // Errors: outcome_unknown if the remaining rows are left without an answer; io_error.
  Result<void> run() {
    WorkerBoard& mine = setting_.board.workers[worker_];
    SpoolReader steps(plan_.steps.file(), mine.progress().offset, plan_.steps.bytes());
    while (!steps.is_at_end() && setting_.board.control[0].stopping.load_relaxed() == 0) {
      if (auto prepared = prepare(steps); !prepared) return prepared;
      for (std::span<const Prepared> rest = pipeline_; !rest.empty();) {
        const size_t count = count_independent_steps(rest);
        if (auto sent = send(rest.first(count)); !sent) return sent;
        rest = rest.subspan(count);
      }
    }
    return {};
  }

 private:
  struct Prepared {
    uint64_t end = 0;  // in the spool
    Step step{};
    std::vector<Request> requests{};
  };

  // The rows of such a file depend on their order, which pipelines to several groups do not keep.
  size_t count_steps_max() const {
    return plan_.form.header.has_steps() && book_.is_sharded() ? 1 : kStepsInPipeline;
  }

  Result<void> prepare(SpoolReader& steps) {
    const auto name = [this](const AccountId& id) { return book_.directory().handle_of(id); };
    const size_t count_max = count_steps_max();
    for (pipeline_.clear(); pipeline_.size() < count_max && !steps.is_at_end();) {
      const auto bytes = steps.next();
      if (!bytes) return bytes.error();
      if (Step::worker_of(*bytes) != worker_) continue;
      Prepared& next = pipeline_.emplace_back(Prepared{steps.offset()});
      next.step.decode(*bytes);
      auto made = make_requests(next.step, plan_.form.header, plan_.ledgers, name, next.requests);
      if (!made) return made;
      if (setting_.message_token == Position{}) continue;
      next.requests[0].guards = {{std::string(lookup::kMessageLease), setting_.message_token}};
    }
    return {};
  }

  // A single worker keeps the order of the file. Between groups, a row that spends what an earlier
  // row credits must therefore wait for that row's receipt.
  size_t count_independent_steps(std::span<const Prepared> steps) const {
    if (!book_.is_sharded() || plan_.shares.size() > 1) return steps.size();
    std::set<uint32_t> credited;
    for (size_t i = 0; i < steps.size(); ++i) {
      const Payment& payment = steps[i].requests.front().payment;
      const auto postings = std::span(payment.postings())
                                .first(std::min(payment.posting_count(), kPaymentPostingsMax));
      for (const Posting& posting : postings)
        if (posting.side == Side::debit && credited.contains(posting.account.index)) return i;
      for (const Posting& posting : postings)
        if (posting.side == Side::credit) credited.insert(posting.account.index);
    }
    return steps.size();
  }

  Result<void> send(std::span<const Prepared> pipeline) {
    std::vector<std::span<const Request>> steps;
    for (const Prepared& prepared : pipeline) steps.emplace_back(prepared.requests);
    auto receipts = book_.send_steps(steps);
    send_other_forms(pipeline, receipts);
    for (size_t i = 0; i < receipts.size(); ++i) {
      if (!receipts[i] && !is_refusal_of_row(receipts[i].error()))
        return Error{.code = Code::outcome_unknown, .detail = describe(receipts[i].error())};
      const Prepared& sent = pipeline[i];
      const AnsweredStep answer =
          answer_step(sent.end, sent.step, plan_.form.header, sent.requests, receipts[i]);
      if (auto recorded = record_answer(setting_.board, worker_, answer); !recorded)
        return recorded;
    }
    return {};
  }

  void send_other_forms(std::span<const Prepared> pipeline, std::span<Result<Receipt>> receipts) {
    std::vector<size_t> places;
    std::vector<Request> others;
    for (size_t i = 0; i < receipts.size(); ++i) {
      if (!is_conflict(receipts[i])) continue;
      auto other = make_other_request(pipeline[i].step, pipeline[i].requests);
      if (!other) continue;
      places.push_back(i);
      others.push_back(std::move(*other));
    }
    if (others.empty()) return;
    std::vector<std::span<const Request>> steps;
    steps.reserve(others.size());
    for (const Request& other : others) steps.emplace_back(&other, 1);
    auto again = book_.send_steps(steps);
    for (size_t i = 0; i < again.size(); ++i)
      if (!is_conflict(again[i])) receipts[places[i]] = std::move(again[i]);
  }

  bool is_refusal_of_row(const Error& error) const {
    // The user may lack the permission for some rows only. A refused login is another matter.
    if (error.code == Code::no_permission) return static_cast<bool>(book_.client().failure());
    return is_about_row(error) && error.code != Code::outcome_unknown &&
           error.code != Code::not_leader && error.code != Code::lease_missing &&
           error.code != Code::lease_superseded;
  }

  static std::string describe(const Error& error) {
    return error.code == Code::outcome_unknown ? error.detail : error.message();
  }

  const ApplySetting& setting_;
  const Plan& plan_;
  const uint32_t worker_;
  RemoteBook& book_;
  std::vector<Prepared> pipeline_;
};

}  // namespace

Result<void> run_remote_worker(const ApplySetting& setting, uint32_t worker) {
  CASBOOK_ASSERT(is_url(setting.book));
  // The rows that are left count as unanswered, never as refused.
  setting.board.workers[worker].has_sent.store_relaxed(1);
  const LevelOptions level{.is_durable = setting.level == Level::durable,
                           .is_quorum = setting.level == Level::quorum,
                           .is_memory = setting.level == Level::memory,
                           .timeout = setting.patience};
  const auto book = RemoteBook::open(setting.book, Access::write, level, setting.remote_book);
  if (book) {
    (*book)->adopt_ledgers(setting.plan.ledgers);
    (*book)->require_all_groups();
  }
  auto done = book ? RemoteWorker(setting, worker, **book).run() : book.error();
  if (done || (book && done.error().code != Code::outcome_unknown)) return done;
  print_error("worker process " + std::to_string(worker) + " has stopped: " + done.error().detail);
  return {};
}

}  // namespace casbook::cli
