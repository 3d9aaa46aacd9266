// Reads payments from the history, and filters and sums them there.
#include "service/queries/queries.h"

#include <clocale>
#include <cwctype>

#include "base/visible_text.h"
#include "book/ids/retry_id.h"
#include "book/posting_sums.h"
#include "service/history/account_history.h"
#include "service/history/history_query.h"
#include "service/queries/payment_details.h"
#include "support/amount_text.h"

namespace casbook::service {
namespace {

constexpr size_t kPaymentsInPageMax = 2048;
constexpr size_t kRecordsInPageMax = 262'144;
constexpr size_t kTurnoversInPageMax = 131'072;

std::u32string fold_case(std::string_view text) {
  static const auto unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  std::u32string folded;
  while (!text.empty()) {
    const base::Character next = base::first_character(text);
    const wint_t code = next.bytes ? next.code : static_cast<unsigned char>(text[0]);
    folded += static_cast<char32_t>(unicode ? towlower_l(code, unicode) : std::towlower(code));
    text.remove_prefix(std::max<size_t>(next.bytes, 1));
  }
  return folded;
}

// A first page opens the history anew, so that it has what has become durable meanwhile.
Result<history::BookHistory*> open_history(const Inquiry& in, bool is_first_page) {
  if (auto allowed = in.rights.expect(Right::read); !allowed) return allowed.error();
  KeptHistory& kept = in.history;
  if (kept.opened && !is_first_page) return &*kept.opened;
  auto opened = history::BookHistory::open(kept.book, kept.directory);
  if (!opened) return opened.error();
  return &kept.opened.emplace(std::move(*opened));
}

// Returns the records from which the page is taken.
Result<history::Period> find_rest(history::BookHistory& history, const AskedPeriod& asked,
                                  const std::optional<PeriodCursor>& cursor) {
  if (cursor && (cursor->after_lsn >= cursor->until_lsn || Position{cursor->until_lsn}.term() != 0))
    return base::bad_argument("cursor: expected the field next of an earlier page");
  if (cursor) return history::Period{cursor->after_lsn, cursor->until_lsn};
  for (const auto time_ms : {asked.from_ms, asked.to_ms})
    if (auto checked = check_time(time_ms); !checked) return checked.error();
  const auto bounds = find_period(history, asked);
  if (!bounds) return bounds.error();
  return bounds->gaps.empty() ? Result(bounds->period) : refuse_gap(bounds->gaps);
}

// Ends a page after that record. Returns whether to read on, for the history's sink.
bool end_page(std::optional<PeriodCursor>& next, history::Period period, Position last) {
  if (last.lsn() < period.until) next = {last.lsn(), period.until};
  return false;
}

struct AccountSums {
  Sum debits = 0;
  Sum credits = 0;
};

void add_turnover(const PaymentInfo& payment, std::unordered_map<uint32_t, AccountSums>& sums) {
  if (!payment.executed || !book::is_transfer(payment.kind)) return;
  const auto postings = book::postings_of(payment);
  for (size_t i = 0; i < postings.size(); ++i) {
    const uint32_t index = postings[i].account.index;
    const auto is_same = [index](const Posting& other) { return other.account.index == index; };
    if (std::ranges::any_of(postings.first(i), is_same)) continue;
    const Sum net = book::net_of(postings, index);
    (net < 0 ? sums[index].debits : sums[index].credits) += net < 0 ? -net : net;
  }
}

std::array<uint64_t, 2> split_sum(Sum sum) {
  return {static_cast<uint64_t>(sum), static_cast<uint64_t>(sum >> 64)};
}

AccountMovement describe_movement(const history::Movement& movement, PaymentDescriber& describer) {
  const LogRecord& record = movement.record;
  AccountMovement described{record.kind,         record.position,
                            record.time_ms,      movement.after.available,
                            movement.after.held, !record.linked.empty()};
  for (const PaymentInfo& payment : api::payments_of(record))
    if (const auto line = book::line_of(payment, movement.after.account.index))
      described.lines.push_back(describer.describe(*line));
  return described;
}

}  // namespace

Result<SumTurnover::Answer> execute(const SumTurnover& request, const Inquiry& in) {
  const auto history = open_history(in, !request.cursor);
  auto period = history ? find_rest(**history, request.period, request.cursor) : history.error();
  if (!period) return period.error();
  period->until = std::min(period->until, request.last.lsn());
  SumTurnover::Answer page;
  if (period->until <= period->after) return page;
  std::unordered_map<uint32_t, AccountSums> sums;
  size_t records_left = in.limit(4 * kRecordsInPageMax);
  const auto read = PaymentSearch{}.read(**history, *period, [&](const LogRecord& record) {
    for (const PaymentInfo& payment : api::payments_of(record)) add_turnover(payment, sums);
    const bool has_room = --records_left != 0 && sums.size() < in.limit(kTurnoversInPageMax);
    return has_room || end_page(page.next, *period, record.position);
  });
  if (!read) return read.error();
  for (const auto& [index, sum] : sums) {
    const auto account = in.core.accounts.info({index, 0});
    if (!account) return account.error();
    if (is_listed(*account, request.filter, in.rights))
      page.items.push_back(
          {account->id.value.text(), split_sum(sum.debits), split_sum(sum.credits)});
  }
  return page;
}

Result<MovementPage> execute(const ReadMovements& request, const Inquiry& in) {
  const std::optional<PeriodCursor>& cursor = request.cursor;
  const auto history = open_history(in, !cursor);
  const auto account = history ? find_readable_account(in, request.account) : history.error();
  const auto period = account ? find_rest(**history, request.period, cursor) : account.error();
  if (!period) return period.error();
  // A gateway asks the other groups for an account that can move.
  if (!cursor && in.is_by_name())
    if (auto here = expect_one_owner(**history, account->account, *period); !here)
      return here.error();
  const auto opening = cursor ? AccountBalance{account->account, cursor->available, cursor->held}
                              : read_opening(**history, account->account, *period);
  if (!opening) return opening.error();
  MovementPage page{view_account(*account, {opening->available, opening->held})};
  PaymentDescriber describer(in.book, in.rights);
  const auto read =
      (*history)->read_movements(*opening, *period, [&](const history::Movement& movement) {
        page.items.push_back(describe_movement(movement, describer));
        return page.items.size() < kPaymentsInPageMax ||
               end_page(page.next, *period, movement.record.position);
      });
  if (!read) return explain_past(**history, read.error());
  if (page.next) page.next->available = page.items.back().available;
  if (page.next) page.next->held = page.items.back().held;
  return page;
}

Result<HistoryPage> execute(const ReadHistory& request, const Inquiry& in) {
  const auto account = find_readable_account(in, request.account);
  if (!account) return account.error();
  const auto count =
      static_cast<uint32_t>(std::min<size_t>(request.count, in.limit(kPaymentsInPageMax)));
  const auto history =
      read_account_history(in.book, account->account, request.cursor.value_or(Position{}), count);
  if (!history) return history.error();
  if (!history->gaps.empty()) return refuse_gap(describe_omissions(*history));
  HistoryPage page{view_account(*account, {})};
  PaymentDescriber describer(in.book, in.rights);
  for (const HistoryLine& line : history->lines) page.items.push_back(describer.describe(line));
  if (page.items.size() >= count && page.items.size() < request.count)
    page.next = Position{history->lines.back().payment.position.value + 1};
  return page;
}

Result<SearchPayments::Answer> execute(const SearchPayments& request, const Inquiry& in) {
  const auto history = open_history(in, !request.cursor);
  if (!history) return history.error();
  PaymentSearch search;
  if (!request.id.empty())
    if (auto checked = parse_id("id", request.id, search.id.emplace()); !checked)
      return checked.error();
  if (!request.account.empty()) {
    const auto account = find_readable_account(in, request.account);
    if (!account) return account.error();
    search.account = account->account;
  }
  const auto period = find_rest(**history, request.period, request.cursor);
  if (!period) return period.error();
  const std::u32string reference = fold_case(request.reference);
  const auto is_wanted = [&](const PaymentInfo& payment) {
    if (!payment.executed) return request.wants_refusals && book::may_be_retried(payment);
    return search.takes(payment) && request.code.value_or(payment.code) == payment.code &&
           (reference.empty() || fold_case(payment.reference()).contains(reference));
  };
  SearchPayments::Answer page;
  PaymentDescriber describer(in.book, in.rights);
  size_t records_left = in.limit(kRecordsInPageMax);
  const auto read = search.read(**history, *period, [&](const LogRecord& record) {
    for (const PaymentInfo& payment : api::payments_of(record))
      if (is_wanted(payment) && describer.may_read(payment))
        page.items.push_back(describer.describe(payment));
    const bool has_room = --records_left != 0 && page.items.size() < kPaymentsInPageMax;
    return has_room || end_page(page.next, *period, record.position);
  });
  return read ? Result(std::move(page)) : read.error();
}

Result<api::PaymentSelector> make_selector(const InspectPayment& request) {
  api::PaymentSelector selector{{}, request.position, request.is_recent};
  auto checked = parse_id("payment id", request.id, selector.id);
  if (AccountId payer; checked && !request.payer.empty())
    checked = parse_id("payer", request.payer, payer);
  if (!checked) return checked.error();
  if (request.is_recent && request.position)
    return base::bad_argument("is_recent, position: expected at most one of them");
  if (request.position == Position{}) selector.position.reset();
  selector.slot = slot_of_payer(request.payer);
  return selector;
}

Result<InspectedPayment> execute(const InspectPayment& request, const Inquiry& in) {
  if (auto allowed = in.rights.expect(Right::read); !allowed) return allowed.error();
  const auto selector = make_selector(request);
  if (!selector) return selector.error();
  std::optional<PaymentFinder>& finder = in.history.finder;
  if (!finder) finder.emplace(in.book);
  const auto find_briefly = [&]() -> Result<PaymentReport> {
    const auto found = finder->find(*selector);
    return found ? Result(PaymentReport{*found, {}, std::nullopt}) : found.error();
  };
  const auto report = request.is_brief ? find_briefly() : finder->report(*selector);
  if (!report) return report.error();
  PaymentDescriber describer(in.book, in.rights);
  if (!describer.may_read(report->found.payment)) return in.rights.lacks(Right::read);
  return describer.describe(*report);
}

}  // namespace casbook::service
