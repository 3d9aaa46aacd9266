// CASBOOK.LOCKS. It reads the whole table of leases, so another thread does the work.
#include "gateway/cluster/routing.h"
#include "gateway/commands/options.h"
#include "gateway/keys/key_access.h"
#include "shared/lease_holders.h"

namespace casbook::gateway {

namespace {

constexpr size_t kListedLocksDefault = 100;
constexpr size_t kListedLocksMax = 1000;

struct LockFilter {
  std::shared_ptr<const User> user;
  uint32_t database = 0;
  std::string prefix{};
  std::optional<std::string> after{};
  size_t count = kListedLocksDefault;
};

// A page never ends between the holders of one key.
Result<std::vector<ListedHolder>> list_holders(const Book& book, const LockFilter& filter) {
  std::vector<ListedHolder> holders = describe_holders(book.leases());
  const auto is_listed = [&](const ListedHolder& holder) {
    return holder.lease.remaining.count() > 0 && holder.lease.owner_alive &&
           holder.database == filter.database && holder.key.starts_with(filter.prefix) &&
           holder.key > filter.after && has_right_over_key(*filter.user, Right::read, holder.key);
  };
  std::erase_if(holders, std::not_fn(is_listed));
  std::ranges::sort(holders, [](const ListedHolder& a, const ListedHolder& b) {
    return std::tie(a.key, a.lease.lease.token) < std::tie(b.key, b.lease.lease.token);
  });
  size_t end = std::min(filter.count, holders.size());
  while (end < holders.size() && holders[end].key == holders[end - 1].key) ++end;
  holders.resize(end);
  return holders;
}

void write_holder(Call& call, const ListedHolder& holder) {
  const LeaseInfo& lease = holder.lease;
  const FencingToken token{epoch_of_key(call.service, lease.name), lease.lease.token};
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(lease.remaining);
  const size_t waiters = std::max<size_t>(lease.waiters, call.service.lock_waits.count(lease.name));
  Reply& reply = call.reply.map(7);
  reply.text("key").text(holder.key);
  reply.text("value").text(holder.value);
  reply.text("token").text(token.text());
  reply.text("ttl_ms").integer(lease.remaining == kNoEndRemaining ? -1 : left.count());
  reply.text("count").integer(holder.count);
  reply.text("permits").integer(lease.permits);
  reply.text("waiters").integer(static_cast<int64_t>(waiters));
}

Result<void> take_lock_prefix(LockFilter& into, Words values) {
  into.prefix = values[0];
  return {};
}

Result<void> take_last_key(LockFilter& into, Words values) {
  into.after = values[0];
  return {};
}

Result<void> take_lock_count(LockFilter& into, Words values) {
  return parse_within("COUNT", values[0], 1, kListedLocksMax, into.count);
}

Result<void> run_locks(Call& call) {
  static constexpr Option<LockFilter> kOptions[] = {
      {"prefix", 1, take_lock_prefix}, {"cursor", 1, take_last_key}, {"count", 1, take_lock_count}};
  LockFilter filter{call.client.user, call.client.database};
  if (auto parsed = parse_options(call.words.subspan(1), kOptions, filter); !parsed) return parsed;
  if (!call.user().has(Right::read) && !call.user().has(Right::lease))
    return call.user().lacks(Right::read);
  if (auto entered = call.enter_to_read(std::nullopt); !entered) return entered;
  const auto holders = call.offload(
      call.service.ring_jobs, std::to_string(call.service.file_number),
      [book = call.file->share_book(), filter] { return list_holders(*book, filter); });
  if (!holders) return holders.error();
  call.reply.array(holders->size());
  for (const ListedHolder& holder : *holders) write_holder(call, holder);
  return {};
}

constexpr Command kLockListingCommands[] = {{"casbook.locks", -1, run_locks}};

}  // namespace

Commands lock_listing_commands() { return kLockListingCommands; }

}  // namespace casbook::gateway
