// Each thread keeps the entries of its own locks, so no mutex is needed, and they end with it.
#include <algorithm>
#include <list>

#include <pthread.h>

#include <casbook/client_lock.h>

#include "base/assert.h"
#include "base/error.h"
#include "client/calls/holding.h"

namespace casbook::client {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds kOrderedTryWait{100};
constexpr milliseconds kLockReleaseTime{1000};
// A thread that never unlocks its lost locks keeps no more of them.
constexpr size_t kLostEntriesMax = 64;

// One call that has locked.
struct LockEntry {
  LockEntry(const Client& its_client, const std::stop_token& its_lock, const HeldLease& its_lease)
      : client(&its_client),
        lock(its_lock),
        lease(its_lease),
        fences(its_lease.fences()),
        on_destruction(its_lock, [this] { lease.release_soon(); }) {}
  LockEntry(const LockEntry&) = delete;
  LockEntry& operator=(const LockEntry&) = delete;
  ~LockEntry() { lease.release_soon(); }

  bool has_any(std::span<const std::string> names) const {
    return std::ranges::find_first_of(fences, names, {}, &Fence::lease) != fences.end();
  }

  const Client* const client;
  const std::stop_token lock;
  const HeldLease lease;
  const std::vector<Fence> fences;
  const LossSignal::Callback on_destruction;
  const base::ForkMark mark;
  bool is_from_blocking_call = false;
  bool is_loss_known = false;
};
using LockEntries = std::list<LockEntry>;

// Returns this thread's entries, oldest first. Unlike a thread_local, they outlast the destructors
// of the program's thread-local and static objects, which may still unlock.
LockEntries& find_own_entries() {
  static const pthread_key_t key = [] {
    pthread_key_t made{};
    if (pthread_key_create(&made, [](void* own) { delete static_cast<LockEntries*>(own); }) != 0)
      throw_bad_access(base::error_of(Code::no_memory, "there is no key for thread-local storage"));
    return made;
  }();
  auto* own = static_cast<LockEntries*>(pthread_getspecific(key));
  if (own == nullptr) {
    auto made = std::make_unique<LockEntries>();
    if (pthread_setspecific(key, made.get()) != 0) throw std::bad_alloc();
    own = made.release();
  }
  own->remove_if(
      [](const LockEntry& one) { return one.lock.stop_requested() || one.mark.is_forked(); });
  return *own;
}

template <class Predicate>
LockEntries::iterator find_last_entry(LockEntries& entries, const Predicate& matches) {
  const auto found = std::find_if(entries.rbegin(), entries.rend(), matches);
  return found == entries.rend() ? entries.end() : std::prev(found.base());
}

std::vector<std::string> sort_names(std::vector<std::string> names) {
  std::ranges::sort(names);
  return names;
}

Error describe_loss(const HeldLease& lost) {
  std::string names;
  for (const Fence& fence : lost.fences()) names += (names.empty() ? "" : ", ") + fence.lease;
  return base::error_of(Code::lease_expired, names + " is " + lease_state_name(lost.state()));
}

}  // namespace

LeaseLock::LeaseLock(Client& client, std::vector<std::string> names, LockOptions options)
    : client_(client), names_(sort_names(std::move(names))), options_(std::move(options)) {}

LeaseLock::~LeaseLock() { std::stop_source(destroyed_).request_stop(); }

void LeaseLock::lock() {
  const bool is_locked = try_lock_for(kNoEnd);
  CASBOOK_ASSERT(is_locked);
  find_own_entries().back().is_from_blocking_call = true;
}

// std::lock() blocks on one lock, tries the others, and after a failure begins again with the busy
// one. Here the thread that holds the earliest name waits, and the others give way to it at once.
bool LeaseLock::try_lock() {
  LockEntries& entries = find_own_entries();
  const auto first = find_last_entry(entries, std::mem_fn(&LockEntry::is_from_blocking_call));
  const bool is_in_order =
      first != entries.end() && !names_.empty() && first->fences[0].lease < names_[0];
  return try_lock_for(is_in_order ? kOrderedTryWait : milliseconds(0));
}

bool LeaseLock::try_lock_for(std::chrono::duration<double> wait, const std::stop_token& stop) {
  const auto bounded = std::clamp<std::chrono::duration<double>>(wait, {}, kLeaseTtlMax);
  AcquireLock request{names_, options_.ttl, std::chrono::ceil<milliseconds>(bounded),
                      options_.value};
  LockEntries& entries = find_own_entries();
  const auto overlaps = [&](const LockEntry& one) {
    return !one.is_loss_known && one.client == &client_ && one.has_any(names_);
  };
  if (entries.size() > kLostEntriesMax) entries.remove_if(std::mem_fn(&LockEntry::is_loss_known));
  for (const LockEntry& one : entries)
    if (overlaps(one))
      request.held.insert(request.held.end(), one.fences.begin(), one.fences.end());

  const Resolved<HeldLease> outcome = client_.call(std::move(request), {}, stop);
  if (outcome) {
    entries.emplace_back(client_, destroyed_.get_token(), *outcome);
    return true;
  }
  if (outcome.must_retry() || outcome.error().code == Code::lease_held) return false;
  for (LockEntry& one : entries) one.is_loss_known |= overlaps(one) && has_ended(one.lease.state());
  throw_bad_access(outcome.error());
}

Result<void> LeaseLock::unlock_and_check() {
  LockEntries& entries = find_own_entries();
  const auto own = find_last_entry(
      entries, [lock = destroyed_.get_token()](const LockEntry& one) { return one.lock == lock; });
  if (own == entries.end()) return Code::lease_missing;
  const HeldLease held = own->lease;
  const bool had_ended = has_ended(held.state());
  std::ignore = client_.call(ReleaseLease{held}, kLockReleaseTime);
  entries.erase(own);
  const LeaseState state = held.state();  // By URL, only the release may show a revocation.
  if (had_ended || (has_ended(state) && state != LeaseState::released)) return describe_loss(held);
  return {};
}

// The first entry of the latest grant lasts until the last unlock().
HeldLease LeaseLock::lease() const {
  const LockEntry* current = nullptr;
  for (const LockEntry& one : find_own_entries())
    if (one.lock == destroyed_.get_token() && (!current || current->is_loss_known)) current = &one;
  if (!current) throw_bad_access({Code::lease_missing});
  return current->lease;
}

}  // namespace casbook::client
