#include "client/local/local_reads.h"

#include "api/history_client.h"
#include "api/refusal.h"
#include "client/calls/answer_views.h"
#include "client/calls/resolution.h"
#include "log/log_reader.h"
#include "service/execute/payment_views.h"

namespace casbook::client {

namespace {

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

}  // namespace

Result<PaymentView> LocalReader::read(const FindPayment& request) {
  const auto found = view.find_payment(
      {.id = checked_payment(request.id), .slot = service::slot_of_payer(request.payer)});
  if (!found) return found.error();
  auto payment = service::PaymentViewer(*file.core).view(found->payment);
  if (!payment || payment->postings.empty()) return payment;
  const auto refunded = file.book.refunded(found->payment);
  if (!refunded && !api::lacks_sums(refunded.error())) return refunded.error();
  if (refunded) service::add_refunded(*refunded, *payment);
  return payment;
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
  return service::view_scanned(core, *found);
}

}  // namespace casbook::client
