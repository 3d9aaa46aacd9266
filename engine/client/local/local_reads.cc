#include "client/local/local_reads.h"

#include "api/history_client.h"
#include "api/refusal.h"
#include "book/accounts/reading.h"
#include "client/calls/answer_views.h"
#include "client/calls/resolution.h"
#include "log/log_reader.h"
#include "service/requests/hold_page.h"

namespace casbook::client {

namespace {

HoldView view_hold(const HoldInfo& hold, const AccountInfo& account) {
  HoldView view{
      hold.id.value.text(), account.id.value.text(), account.ledger, account.scale,  hold.state,
      hold.amount,          hold.captured,           hold.code,      hold.placed_ms, hold.ended_ms};
  if (hold.remaining) view.remaining = std::max(*hold.remaining, std::chrono::milliseconds(0));
  return printable(std::move(view));
}

// The effects of a payment, each with the index of its account.
using Effects = std::span<const std::pair<uint32_t, const HistoryLine*>>;

// Reads each ledger only once for a page of payments.
class PaymentViewer {
 public:
  explicit PaymentViewer(const api::Core& core) : core_(core) {}

  Result<PaymentView> view(const PaymentInfo& payment, Effects effects);

 private:
  // The pointer is valid until the next call.
  Result<const LedgerInfo*> find_ledger_of(uint32_t account);
  std::string name_account(uint32_t account) const { return core_.accounts.id_at(account).text(); }

  const api::Core& core_;
  std::vector<LedgerInfo> ledgers_;
};

Result<const LedgerInfo*> PaymentViewer::find_ledger_of(uint32_t account) {
  const uint64_t traits = book::peek_traits(core_.store, core_.tables, account);
  if (!(traits & book::kOpened)) return Code::account_missing;
  const auto index = static_cast<uint32_t>(traits & book::kLedgerMask);
  const auto known = std::ranges::find(ledgers_, index, &LedgerInfo::index);
  if (known != ledgers_.end()) return &*known;
  auto ledger = core_.accounts.ledger_at(index);
  if (!ledger) return Code::damaged;
  return &ledgers_.emplace_back(std::move(*ledger));
}

Result<PaymentView> PaymentViewer::view(const PaymentInfo& payment, Effects effects) {
  PaymentView view{
      .id = payment.id.value.text(), .position = payment.position, .time_ms = payment.time_ms};
  if (!payment.executed) view.refusal = payment.refusal;
  if (payment.record_held) {
    view.kind = payment.kind;
    view.related = payment.related.value.text();
    view.reference = payment.reference();
    view.code = payment.code;
    view.user_data = payment.user_data;
    view.user = payment.user();
    if (payment.counterparty.group != 0)
      view.counterparty = payment.counterparty.account.value.text();
  }
  view.postings.reserve(payment.posting_count);
  for (const Posting& posting : book::postings_of(payment)) {
    const uint32_t account = posting.account.index;
    const auto ledger = find_ledger_of(account);
    if (!ledger) return ledger.error();
    view.postings.push_back({posting.side,
                             book::name_party(payment, view.postings.size(), name_account(account)),
                             (*ledger)->name, (*ledger)->scale, posting.amount});
  }
  for (const auto& [account, line] : effects) {
    const auto ledger = find_ledger_of(account);
    if (!ledger) return ledger.error();
    view.effects.push_back({name_account(account), (*ledger)->scale, line->change,
                            line->held_change, line->available_after, line->held_after});
  }
  return printable(std::move(view));
}

// Most pages need few records, so the first request to the daemon is small.
Result<void> collect_history(const api::Core& core, api::PaymentCollector& collector,
                             uint64_t last_lsn, std::chrono::milliseconds timeout) {
  if (!log::is_journaled(core.store)) return api::records_after_cursor_missing();
  if (timeout.count() == 0) return Code::backpressure;
  for (uint64_t count = 256; !collector.is_full() && collector.last().lsn() < last_lsn;
       count = std::min(4 * count, api::kRecordsInScanMax)) {
    const auto reply =
        api::ask_history(core,
                         {.kind = api::HistoryKind::records,
                          .position = collector.last(),
                          .count_max = std::min(count, last_lsn - collector.last().lsn())},
                         timeout);
    if (!reply) return reply.error();
    if (reply->records.empty()) return Code::wait_timeout;
    auto read = api::read_reply(*reply, [&](const log::Record& record) {
      if (!collector.is_full()) collector.take(record);
    });
    if (!read) return read;
  }
  return {};
}

Result<api::ScannedPayments> collect(const api::Core& core, api::PaymentCollector& collector,
                                     Position end, std::chrono::milliseconds timeout) {
  const uint64_t last_lsn = std::min(end.lsn(), collector.last().lsn() + api::kRecordsInScanMax);
  Result<void> read = collector.read_ring(last_lsn);
  if (read && !collector.is_full() && collector.last().lsn() < last_lsn)
    read = collect_history(core, collector, last_lsn, timeout);
  if (!read) return read.error();
  api::ScannedPayments page = collector.finish([&](std::span<const Account> accounts, Position at) {
    auto held = api::ask_held(core, accounts, at, timeout);
    if (!held && is_temporary(held.error()) && log::is_journaled(core.store)) read = held.error();
    return held ? *held : api::HeldBalances{};
  });
  if (!read) return read.error();
  return api::read_in<api::ScannedPayments>(core, std::move(page));
}

book::PayerSlot slot_of_payer(const std::string& payer) {
  return payer.empty() ? std::nullopt : book::PayerSlot(slot_of(checked_account(payer)));
}

}  // namespace

Result<AccountView> LocalReader::read(const ReadAccount& request) {
  const auto info = view.describe_account(request.account);
  const auto balance = info ? file.book.balance(info->account) : info.error();
  if (!balance) return balance.error();
  return printable(AccountView{info->id.value.text(), info->ledger, info->scale, balance->available,
                               balance->held, info->limits, info->code, info->frozen, info->closed,
                               info->opened_ms});
}

Result<HoldView> LocalReader::read(const ReadHold& request) {
  const auto hold =
      api::read_hold(file.book, checked_payment(request.id), slot_of_payer(request.payer));
  const auto account = hold ? file.book.account_info(hold->account) : hold.error();
  if (!account) return account.error();
  return view_hold(*hold, *account);
}

Result<SettingsView> LocalReader::read(const ReadSettings&) {
  const auto settings = file.book.settings();
  if (!settings) return settings.error();
  SettingsView shown;
  for (const Setting& setting : settings->in_force)
    if (!setting.key.starts_with("gateway.user."))
      shown.values.emplace(setting.key, printable(setting.value.value_or("")));
  return shown;
}

Result<HoldList> LocalReader::read(const ListHolds& request) {
  const auto account = view.describe_account(request.account);
  auto holds = account ? file.book.holds(account->account) : account.error();
  if (!holds) return holds.error();
  const service::HoldPage page =
      service::cut_hold_page(std::move(*holds), checked_cursor(request.cursor), request.count);
  HoldList list{.next = format_page_cursor(page.next)};
  for (const HoldInfo& hold : page.holds) list.holds.push_back(view_hold(hold, *account));
  return list;
}

Result<PaymentView> LocalReader::read(const FindPayment& request) {
  const auto found =
      view.find_payment({.id = checked_payment(request.id), .slot = slot_of_payer(request.payer)});
  if (!found) return found.error();
  auto payment = PaymentViewer(*file.core).view(found->payment, {});
  if (!payment || payment->postings.empty()) return payment;
  const auto refunded = file.book.refunded(found->payment);
  if (!refunded && !api::lacks_sums(refunded.error())) return refunded.error();
  for (size_t i = 0; refunded && i < payment->postings.size(); ++i)
    payment->postings[i].refunded = (*refunded)[i];
  return payment;
}

Result<PaymentPage> LocalReader::read(const ReadStatement& request) {
  const auto account = view.describe_account(request.account);
  if (!account) return account.error();
  if (!log::is_journaled(file.core->store))
    return base::error_of(Code::past_missing, "a statement needs a book with a daemon");
  const auto bound = [](int64_t time_ms) {
    return time_ms != 0 ? std::optional(time_ms) : std::nullopt;
  };
  const auto lines = file.book.statement(
      account->account, {bound(request.from_ms), bound(request.to_ms), request.newest_first,
                         checked_cursor(request.cursor), request.count, search_time});
  if (!lines) return lines.error();
  PaymentPage page{.next = format_page_cursor(lines->next)};
  page.payments.reserve(lines->lines.size());
  PaymentViewer viewer(*file.core);
  for (const HistoryLine& line : lines->lines) {
    const std::pair effect(account->account.index, &line);
    auto payment = viewer.view(line.payment, {&effect, 1});
    if (!payment) return payment.error();
    page.payments.push_back(std::move(*payment));
  }
  return page;
}

Result<PaymentPage> LocalReader::follow(const FollowPayments& request, const std::string& cursor) {
  const api::Core& core = *file.core;
  const Position end = api::find_history_end(core.store);
  const auto from = api::parse_follow_cursor(cursor).value_or(api::FollowCursor{end});
  if (api::is_cursor_undone(core.store, from.position, from.incarnation, end))
    return base::error_of(Code::undone, "the cursor is not in this book's history");
  if (from.position.lsn() > end.lsn())
    return base::error_of(Code::wait_timeout, "this host has not reached the cursor yet");
  std::vector<uint32_t> followed;
  for (const std::string& id : request.accounts) {
    const auto account = view.describe_account(id);
    if (!account) return account.error();
    followed.push_back(account->account.index);
  }
  api::PaymentCollector collector(
      core, from.position, request.count, [&](const AccountInfo& account) {
        return followed.empty() || std::ranges::count(followed, account.account.index) != 0;
      });
  const auto found = collect(core, collector, end, search_time);
  if (!found) return found.error();
  if (found->payments.empty() && found->last == end && file.book.staleness())
    return host_is_stale();
  PaymentPage page{.next = api::format_follow_cursor(core.store, found->last)};
  PaymentViewer viewer(core);
  for (const api::ScannedPayment& scanned : found->payments) {
    std::map<uint32_t, const HistoryLine*> lines;
    for (const auto& [index, place] : scanned.lines)
      lines[index] = &found->lines.at(index).at(place);
    const std::vector<Effects::value_type> effects(lines.begin(), lines.end());
    auto payment = viewer.view(scanned.payment, effects);
    if (!payment) return payment.error();
    page.payments.emplace_back(std::move(*payment)).item = scanned.item;
  }
  return page;
}

}  // namespace casbook::client
