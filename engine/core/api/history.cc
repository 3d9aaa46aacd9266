// The history of an account, and old payments, as Book promises them.
#include <algorithm>

#include "api/book_impl.h"
#include "api/forward/book_reads.h"
#include "api/held_balances.h"
#include "api/history_client.h"
#include "api/payment_search.h"
#include "api/refusal.h"
#include "book/accounts/reading.h"
#include "log/incarnations.h"
#include "log/log_reader.h"

namespace casbook {

namespace api {

namespace {

void complete_lines(const Core& core, Account account, std::vector<HistoryLine>& lines) {
  add_held_balances(core, account, lines, [&](Position at) {
    auto held = ask_held(core, {&account, 1}, at, StatementOptions{}.timeout);
    return held ? (*held)[account.index] : std::nullopt;
  });
  for (HistoryLine& line : lines) {
    book::add_ledgers(core.store, core.tables, line.payment);
    line.payment.incarnation = log::incarnation_if_settled(core.store, line.payment.position);
  }
}

struct FetchedPage {
  StatementPage page;
  Position end;  // the last record that the daemon considered
};

Result<FetchedPage> ask_page(const Core& core, Account account, const StatementOptions& options) {
  const auto reply = ask_history(
      core,
      {.kind = options.newest_first ? HistoryKind::newest_first : HistoryKind::oldest_first,
       .position = options.cursor,
       .account = account.index,
       .from_ms = options.from_ms.value_or(HistoryRequest::kNoTime),
       .to_ms = options.to_ms.value_or(HistoryRequest::kNoTime),
       .count_max = options.count_max},
      options.timeout);
  if (!reply) return reply.error();
  FetchedPage asked{{.next = reply->next}, reply->end};
  std::vector<HistoryLine>& lines = asked.page.lines;
  lines.reserve(std::min<size_t>(options.count_max, reply->records.size() / log::kRecordHeadWords));
  const auto read = read_reply(*reply, [&](const log::Record& record) {
    const auto known = static_cast<ptrdiff_t>(lines.size());
    book::append_history(core.tables, record, account, lines);
    if (options.newest_first) std::reverse(lines.begin() + known, lines.end());
  });
  if (!read) return read.error();
  return asked;
}

Result<void> check_statement(const StatementOptions& options) {
  constexpr int64_t kTimeMsMax = int64_t{1} << 48;
  if (options.count_max == 0 || options.count_max > kStatementLinesMax)
    return base::bad_argument("count_max: expected 1 to " + std::to_string(kStatementLinesMax));
  for (const auto& time_ms : {options.from_ms, options.to_ms})
    if (time_ms && (*time_ms < 0 || *time_ms > kTimeMsMax))
      return base::bad_argument("from_ms, to_ms: expected milliseconds since 1970");
  if (options.from_ms && options.to_ms && *options.to_ms <= *options.from_ms)
    return base::bad_argument("to_ms: expected a later time than from_ms");
  return {};
}

// Returns whether the account may have a payment from `lsn` on whose record has left the ring.
bool reaches_beyond_ring(const Core& core, Account account, uint64_t lsn) {
  const auto version_of = [&](commit::Unit unit, uint32_t word) {
    return Position{commit::peek_word(core.store, unit, word).version}.lsn();
  };
  const uint64_t opened = version_of(core.tables.profile(account.index), book::kOpenedMs);
  const uint64_t changed = version_of(core.tables.account(account.index), book::kAvailable);
  const uint64_t first = std::max(lsn, opened + 1);
  return first <= changed && first < log::log_floor(core.store);
}

Error explain_overrun(const Core& core, const Error& cause) {
  const Position last = log::last_position(core.store);
  const Position oldest = Position::of(last.term(), log::log_floor(core.store));
  return {.code = Code::overrun,
          .position = oldest.value,
          .detail =
              "earlier payments of the account have left the record ring, which begins at "
              "position " +
              std::to_string(oldest.value) + ". " + base::cause_of(cause)};
}

// Each round reads the rest from the ring, or moves `from` forward by a page from the daemon.
Result<std::vector<HistoryLine>> read_whole_history(const Core& core, Account account,
                                                    Position from, uint32_t count_max) {
  if (account.index >= core.tables.account_count()) return Code::account_missing;
  const int64_t until_ns =
      base::monotonic_ns() + StatementOptions{}.timeout.count() * base::kNsPerMs;
  std::vector<HistoryLine> lines;
  // The first record is no payment. A cursor without a term tells the daemon that this is no
  // statement.
  uint64_t next_lsn = std::max<uint64_t>(from.lsn(), 2);
  while (lines.size() < count_max) {
    const auto left = static_cast<uint32_t>(count_max - lines.size());
    if (!reaches_beyond_ring(core, account, next_lsn)) {
      auto rest = book::read_history(core.store, core.tables, account, {next_lsn}, left);
      // The ring may have moved on before the first record was read.
      if (!rest && rest.error().code != Code::overrun) return rest;
      if (rest && !reaches_beyond_ring(core, account, next_lsn)) {
        lines.insert(lines.end(), rest->begin(), rest->end());
        break;
      }
    }
    const std::chrono::milliseconds timeout((until_ns - base::monotonic_ns()) / base::kNsPerMs);
    const auto asked = ask_page(core, account,
                                {.cursor = {next_lsn - 1},
                                 .count_max = std::min(left, kStatementLinesMax),
                                 .timeout = timeout});
    if (!asked) return explain_overrun(core, asked.error());
    lines.insert(lines.end(), asked->page.lines.begin(), asked->page.lines.end());
    const Position last = asked->page.next != Position{} ? asked->page.next : asked->end;
    next_lsn = std::max(next_lsn, last.lsn() + 1);
  }
  complete_lines(core, account, lines);
  return lines;
}

}  // namespace

}  // namespace api

Result<std::vector<HistoryLine>> Book::history(Account account, Position from,
                                               uint32_t count_max) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  if (core->handles.is_stale(account)) return api::refuse_stale(*core, account);
  return api::read_in(*core, api::read_whole_history(*core, account, from, count_max));
}

Result<StatementPage> Book::statement(Account account, const StatementOptions& options) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  if (auto sound = api::check_statement(options); !sound) return sound.error();
  if (core->handles.is_stale(account)) return api::refuse_stale(*core, account);
  if (auto known = api::read_in(*core, core->accounts.info(account)); !known) return known.error();
  auto asked = api::read_in(*core, api::ask_page(*core, account, options));
  if (!asked) return asked.error();
  if (options.newest_first) std::ranges::reverse(asked->page.lines);
  api::complete_lines(*core, account, asked->page.lines);
  if (options.newest_first) std::ranges::reverse(asked->page.lines);
  core->handles.stamp(asked->page.lines);
  return std::move(asked->page);
}

Result<PaymentInfo> Book::find_payment(const PaymentId& id, Position at,
                                       std::chrono::milliseconds timeout) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto search = [&]() -> Result<PaymentInfo> {
    const auto core = impl_->view();
    if (core->is_forked()) return Code::forked;
    return api::read_in(*core, api::find_payment(*core, id, at, timeout));
  };
  auto found = search();
  if (found || found.error().code != Code::payment_missing || !impl_->view()->store.is_replicated())
    return found;
  const auto current = api::confirm_current(*this, timeout);
  return current ? search() : current.error();
}

}  // namespace casbook
