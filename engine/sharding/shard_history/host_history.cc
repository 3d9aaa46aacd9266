#include "shard_history/host_history.h"

#include <set>

#include "api/book_impl.h"
#include "api/held_balances.h"
#include "history/index/index.h"
#include "protocol/inheritance.h"
#include "shard_history/history_export.h"
#include "shard_history/left_id_reading.h"

namespace casbook::sharding {

namespace {

Result<void> check_keeper(const api::Core& core, uint32_t group) {
  const book::SlotTable table(core.store);
  if (find_keeper(table, group) == table.own_group()) return {};
  return base::error_of(Code::group_unavailable, "it has not learnt yet that it is an heir");
}

bool is_wanted_by(const FindPayment& request, const PastPayment& use) {
  const uint32_t line = use.find_line(request.account);
  if (line == use.lines.size() || use.lines[line].is_remote) return false;
  if (request.position != 0 && request.position != use.position) return false;
  if (request.attempt != 0 && request.attempt != use.attempt) return false;
  const PaymentInfo info = use.as_info();
  return request.is_of_any_party ? static_cast<bool>(book::check_refundable(info))
                                 : is_refundable_by(info, {line, 0});
}

Result<FoundPayment> ask_history(GroupHistory& history, const FindPayment& request) {
  const auto settles = [&](const PastPayment& use) {
    return is_wanted_by(request, use) && request.is_settled_by(use.find_payer().account);
  };
  const auto uses = history.find_uses(request.id, settles);
  if (!uses) return uses.error();
  const auto only = std::ranges::find_if(uses->payments, settles);
  FoundPayment answer;
  std::set<uint32_t> slots;
  for (const PastPayment& use :
       only == uses->payments.end() ? std::span(uses->payments) : std::span(only, 1)) {
    if (!is_wanted_by(request, use) || !slots.insert(use.find_payer_slot()).second) continue;
    if (use.are_refunds_forgotten && !answer.found.empty()) break;
    auto recorded = describe_recorded(use);
    if (!recorded) return recorded.error();
    answer.found.push_back(std::move(*recorded));
  }
  if (!answer.found.empty() || !uses->may_have_more) return answer;
  return base::error_of(Code::past_missing,
                        "payment " + base::quoted(request.id.text()) + " may be in a gap");
}

Result<PastPayments> ask_history(GroupHistory& history, const FindUses& request) {
  return history.find_uses(request.id, [](const PastPayment&) { return false; });
}

Result<PastPayments> ask_history(GroupHistory& history, const ReadLines& request) {
  if (request.count == 0 || request.count > kStatementLinesMax)
    return base::bad_argument("count: expected 1 to " + std::to_string(kStatementLinesMax));
  auto page = request.after < request.until ? history.answer(request) : PastPayments{};
  if (!page || page->payments.empty()) return page;
  std::vector<HistoryLine> lines;
  for (const PastPayment& payment : page->payments)
    lines.push_back(book::line_of(payment.as_info(), payment.find_line(request.account))
                        .value_or(HistoryLine{}));
  if (request.is_newest_first) std::ranges::reverse(lines);
  const auto last = history.answer(
      ReadPastBalance{request.group, request.account, lines.back().payment.position.lsn()});
  if (!last) return last.error().code == Code::past_missing ? page : last.error();
  api::add_held_balances(lines, last->held);
  if (request.is_newest_first) std::ranges::reverse(lines);
  for (const HistoryLine& line : lines) page->held.push_back(*line.held_after);
  return page;
}

template <class Question>
auto ask_history(GroupHistory& history, const Question& request)
    -> decltype(history.answer(request)) {
  return history.answer(request);
}

}  // namespace

Result<void> TimedHistory::read(history::IndexKey key, history::Range records,
                                const history::Timeline::RecordSink& sink) const {
  bool is_stopped = false;
  auto done =
      history::Index(history.timeline()).read({&key, 1}, records, [&](const log::Record& record) {
        is_stopped = must_stop();
        return !is_stopped && sink(record);
      });
  if (!is_stopped) return done;
  return base::error_of(Code::wait_timeout,
                        "the search of the history did not finish. Retry with a longer timeout");
}

template <class Question>
Result<Answer> HostHistory::answer_question(const Question& question) {
  if constexpr (std::is_same_v<Question, ReadHistoryExport>) {
    return as_answer(read_history_export(*history_, question));
  } else if constexpr (std::is_same_v<Question, ReadLeftIds>) {
    if (auto kept = check_keeper(*core_, question.group); !kept) return kept.error();
    return as_answer(read_left_ids(*history_, question));
  } else if constexpr (requires(GroupHistory& history) { ask_history(history, question); }) {
    if (auto kept = check_keeper(*core_, question.group); !kept) return kept.error();
    const TimedHistory search{*history_, base::monotonic_ns() + timeout_.count() * base::kNsPerMs};
    const bool is_own = question.group == book::SlotTable(core_->store).own_group();
    const auto history =
        is_own ? open_own_history(search) : open_inherited_history(search, question.group);
    return history ? as_answer(ask_history(**history, question)) : history.error();
  } else {
    return Code::bad_argument;
  }
}

Result<Answer> HostHistory::answer(const Request& request) {
  CASBOOK_ASSERT(is_history_request(request));
  if (!history_) {
    auto timeline = std::make_unique<history::Timeline>(core_);
    if (auto opened = timeline->open(); !opened) return opened.error();
    history_.emplace(BookAccess::wrap(core_), std::move(timeline));
  }
  auto answer =
      std::visit([this](const auto& question) { return answer_question(question); }, request);
  // The refunded sums of a file that has been replaced may be old.
  if (core_->has_moved()) return Code::book_moved;
  return answer;
}

}  // namespace casbook::sharding
