#include "service/history/account_history.h"

#include "api/book_impl.h"
#include "api/held_balances.h"
#include "api/refusal.h"
#include "base/assert.h"
#include "book/accounts/reading.h"
#include "history/account_page.h"
#include "history/balances.h"
#include "log/incarnations.h"
#include "log/log_reader.h"

namespace casbook::service {

namespace {

Result<AccountHistory> read_from_ring(const api::Core& core, Account account,
                                      history::Range records, uint32_t count_max) {
  constexpr uint32_t kRingTriesMax = 10;
  for (uint32_t tries = 1;; ++tries) {
    auto lines = book::read_history(core.store, core.tables, account, {records.first}, count_max);
    if (!lines && lines.error().code == Code::overrun && tries < kRingTriesMax) continue;
    if (!lines) return lines.error();
    // The reader skips what the ring loses, but only until it has found a payment.
    uint64_t first_read = log::log_floor(core.store);
    if (!lines->empty()) first_read = std::min(first_read, lines->front().payment.position.lsn());
    AccountHistory history{std::move(*lines), {}};
    if (records.first < first_read) history.gaps.push_back({records.first, first_read - 1});
    return history;
  }
}

Result<AccountHistory> read_from_disk(const std::shared_ptr<api::Core>& core, Account account,
                                      history::Range rest, uint32_t count_max) {
  history::Timeline timeline(core);
  if (auto opened = timeline.open(history::Timeline::Tail::omitted); !opened) return opened.error();
  AccountHistory history;
  for (const history::Range& run : std::vector(timeline.runs())) {
    if (rest.is_empty() || history.lines.size() >= count_max) break;
    if (run.last < rest.first) continue;
    if (rest.first < run.first) history.gaps.push_back({rest.first, run.first - 1});
    const auto page =
        history::read_account_lines(timeline, {.account = account,
                                               .records = history::intersect(run, rest),
                                               .lines_max = count_max - history.lines.size(),
                                               .must_stop = [] { return false; }});
    if (!page) return page.error();
    history.lines.insert(history.lines.end(), page->lines.begin(), page->lines.end());
    rest.first = std::min(run.last, rest.last) + 1;
  }
  for (HistoryLine& line : history.lines)
    line.payment.incarnation = log::incarnation_if_settled(core->store, line.payment.position);
  return history;
}

}  // namespace

api::HeldBalances read_held(const std::shared_ptr<api::Core>& core,
                            std::span<const Account> accounts, Position at) {
  if (auto recent = api::read_held_in_ring(*core, accounts, at)) return std::move(*recent);
  api::HeldBalances held;
  if (history::Timeline timeline(core); timeline.open(history::Timeline::Tail::omitted))
    if (const auto then = history::find_balances(timeline, accounts, at.lsn()))
      for (const AccountBalance& one : then->accounts) held[one.account.index] = one.held;
  return held;
}

Result<AccountHistory> read_account_history(const Book& book, Account account, Position from,
                                            uint32_t count_max) {
  const auto core = BookAccess::core_of(book);
  const history::Range records = history::intersect(
      history::find_account_records(*core, account.index), {from.lsn(), UINT64_MAX});
  const bool is_journaled = log::is_journaled(core->store);
  if (records.is_empty()) return api::read_in(*core, Result(AccountHistory{}));
  const bool may_be_in_ring = !is_journaled || records.first >= log::log_floor(core->store);
  auto history =
      may_be_in_ring ? read_from_ring(*core, account, records, count_max) : Code::overrun;
  if (is_journaled && !(history && history->gaps.empty()))
    history = read_from_disk(core, account, records, count_max);
  if (history && history->gaps.empty())
    api::add_held_balances(*core, account, history->lines, [&](Position at) {
      return read_held(core, {&account, 1}, at)[account.index];
    });
  return api::read_in(*core, std::move(history));
}

std::string describe_omissions(const AccountHistory& history) {
  CASBOOK_ASSERT(!history.gaps.empty());
  std::string text;
  for (const history::Range& gap : history.gaps) {
    text += text.empty() ? "this host does not have the records " : ", and ";
    text += std::to_string(gap.first) + " to " + std::to_string(gap.last);
  }
  return text + ", which may include payments of this account";
}

}  // namespace casbook::service
