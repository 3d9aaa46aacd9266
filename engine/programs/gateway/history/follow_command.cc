// CASBOOK.FOLLOW: a subscription to durable payments, as a series of requests that wait.
//
// The client keeps the cursor, and the gateway keeps nothing between two requests. So any host can
// continue after a failover, and a client that is slow holds back neither memory nor records.
#include "client/calls/answer_views.h"
#include "gateway/commands/handlers.h"
#include "gateway/commands/options.h"
#include "gateway/history/payment_reply.h"
#include "gateway/history/payment_scan.h"
#include "gateway/locks/blocking_request.h"
#include "gateway/payments/lookups.h"
#include "history/timeline.h"
#include "log/log_reader.h"
#include "service/execute/payment_views.h"
#include "service/requests/validation.h"

namespace casbook::gateway {

namespace {

constexpr size_t kFollowedPaymentsDefault = 100;
constexpr size_t kFollowedPaymentsMax = 1000;

struct FollowRequest {
  Call& call;
  std::optional<Position> cursor{};  // none: from now on
  uint64_t incarnation = 0;
  std::vector<AccountId> accounts{};
  size_t count = kFollowedPaymentsDefault;
  std::chrono::milliseconds wait{};
  bool is_cursor_checked = false;  // by this attempt, against the present file

  PaymentFilter make_filter() const { return {call.client.user, accounts}; }
};

Result<void> parse_cursor(std::string_view word, FollowRequest& into) {
  if (is_keyword(word, "now")) return {};
  const auto cursor = api::parse_follow_cursor(word);
  if (!cursor)
    return bad_word("cursor", "NOW, 0, a position, or the field next of an earlier reply", word);
  into.cursor = cursor->position;
  into.incarnation = cursor->incarnation;
  return {};
}

Result<void> take_followed_account(FollowRequest& into, Words values) {
  return parse_id("ACCOUNT", values[0], into.accounts.emplace_back());
}

Result<void> take_followed_count(FollowRequest& into, Words values) {
  return parse_within("COUNT", values[0], 1, kFollowedPaymentsMax, into.count);
}

Result<void> take_following_wait(FollowRequest& into, Words values) {
  return parse_wait(values[0], into.wait);
}

Result<void> write_followed_page(Call& call, const ScannedPayments& found) {
  auto page = service::view_scanned(call.file->core(), found);
  if (!page) return page.error();
  const auto staleness = call.file->book().staleness();
  Reply& reply = call.reply;
  if (reply.is_flat() && staleness && page->payments.empty())
    return error_to_retry(Code::not_leader, client::host_is_stale().detail);
  if (reply.is_flat()) return answered(reply.answer(*page));
  reply.map(2 + staleness.has_value()).text("next").text(page->next).text("payments");
  write_payments(reply, std::move(page->payments), PaymentForm::event);
  if (staleness) reply.text("stale_ms").integer(staleness->count());
  return {};
}

// A request whose cursor this host has not reached yet has to look for itself.
void subscribe(const FollowRequest& following) {
  constexpr uint64_t kLaggingPollMs = 20;
  Service& service = following.call.service;
  Client& client = following.call.client;
  CASBOOK_ASSERT(client.is_asleep && client.wait);
  if (following.is_cursor_checked)
    client.wait->subscription = service.subscriptions.add(client, following.make_filter());
  else
    client.retry_ms = std::min(client.wait->until_ms, service.loop.now_ms() + kLaggingPollMs);
}

// A subscriber of a sharded deployment names the same accounts to each group.
Result<void> check_followed_accounts(const FollowRequest& following) {
  for (const AccountId& id : following.accounts) {
    const auto account = find_account(following.call, id, Right::read);
    if (!account && account.error().code != Code::slot_moved) return account.error();
  }
  return {};
}

// Answers nil if there is nothing to show and nothing more to read.
Result<void> look_for_payments(FollowRequest& following) {
  Call& call = following.call;
  if (auto entered = call.enter_to_read(Position{}); !entered) return entered;
  const commit::Store& store = call.file->core().store;
  const Position end = history::find_history_end(store);
  const Position after = call.client.followed_to.value_or(following.cursor.value_or(end));
  if (api::is_cursor_undone(store, after, after == following.cursor ? following.incarnation : 0,
                            end))
    return base::error_of(Code::undone, "the cursor is not in this book's history");
  if (after.lsn() > end.lsn()) return answered(call.reply.nil());
  if (!call.client.followed_to)
    if (auto known = check_followed_accounts(following); !known) return known;
  call.client.followed_to = after;
  following.is_cursor_checked = true;
  if (after.lsn() == end.lsn()) return answered(call.reply.nil());
  const bool is_in_ring = after.lsn() + 1 >= log::log_floor(store);
  const PaymentScan scan{call.file->share_core(), following.make_filter(), following.count, after,
                         end.lsn()};
  Service& service = call.service;
  const auto found = call.offload(is_in_ring ? service.ring_jobs : service.subscription_jobs,
                                  std::to_string(service.file_number), [scan, is_in_ring] {
                                    return is_in_ring ? scan_ring(scan) : scan_history(scan);
                                  });
  if (!found) return found.error();
  call.client.job.reset();
  call.client.followed_to = found->last;
  if (found->payments.empty() && is_in_ring && following.wait.count() != 0 &&
      end.lsn() - found->last.lsn() < kRecordsInScanMax)
    return answered(call.reply.nil());
  return write_followed_page(call, *found);
}

Result<void> follow(FollowRequest& following) {
  Call& call = following.call;
  if (!call.user().has(Right::read)) return call.user().lacks(Right::read);
  // It shows only what is settled, so its reply has nothing to wait for.
  call.wait_policy.level = Level::memory;
  if (call.client.wait && call.client.wait->subscription)
    call.service.subscriptions.advance_cursor(*std::exchange(call.client.wait->subscription, {}));
  // The subscriber of a tag waits for a long time, and has to learn that this host is cut off.
  if (call.client.is_tagged && call.service.file() && call.service.file()->book().staleness())
    following.wait = {};
  const WaitRequest request{.time = following.wait, .awaited = Awaited::payment};
  auto done = wait_in_line(call, request, [&](bool) { return look_for_payments(following); });
  if (call.client.is_asleep && call.client.wait) subscribe(following);
  if (!done || !call.reply.is_nil()) return done;
  call.reply.clear();
  if (call.client.followed_to) return write_followed_page(call, {.last = *call.client.followed_to});
  return base::error_of(Code::wait_timeout, "this host has not reached the cursor yet");
}

Result<void> run_follow(Call& call) {
  static constexpr Option<FollowRequest> kOptions[] = {{"account", 1, take_followed_account, true},
                                                       {"count", 1, take_followed_count},
                                                       {"wait", 1, take_following_wait}};
  FollowRequest following{call};
  if (auto parsed = parse_cursor(call.words[1], following); !parsed) return parsed;
  if (auto parsed = parse_options(call.words.subspan(2), kOptions, following); !parsed)
    return parsed;
  return follow(following);
}

constexpr Command kFollowCommands[] = {{"casbook.follow", -2, run_follow}};

}  // namespace

Result<void> run_request(Call& call, const client::FollowPayments& request) {
  FollowRequest following{.call = call, .count = request.count, .wait = request.wait};
  for (const std::string& id : request.accounts)
    following.accounts.push_back(client::checked_account(id));
  const auto parsed = parse_cursor(request.cursor, following);
  return parsed ? follow(following) : parsed;
}

Commands follow_commands() { return kFollowCommands; }

}  // namespace casbook::gateway
