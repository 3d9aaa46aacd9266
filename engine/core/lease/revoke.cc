// Revokes a lease with two commits for each holder. The first asks the holder to release it, and
// limits its deadline to the grace period. The second evicts the holder.
//
// Crash windows:
// - V1 Only some holders of a shared lease were asked. The caller must revoke again.
// - V2 A holder was asked but not evicted. Its lease expires, and the next grant ends its token.
#include <time.h>

#include "base/error.h"
#include "base/sleep.h"
#include "lease/arguments.h"
#include "lease/leases.h"

namespace casbook::lease {

namespace {

template <class T>
bool has_left(const Result<T>& answer) {
  return !answer && (answer.error().code == Code::lease_missing ||
                     answer.error().code == Code::lease_superseded);
}

}  // namespace

Result<Position> Leases::mark_revoking(const Moment& at, const Lease& lease, int64_t grace_end_ns) {
  Slot slot;
  if (auto held = read_held(at, lease, slot); !held) return held.error();
  const int64_t end = std::min(grace_end_ns, slot.latest_deadline());
  slot.put(kTraits, slot[kTraits] | kRevokingBit);
  slot.rewrite(kGraceEnd, static_cast<uint64_t>(end));
  if (end < slot.deadline()) slot.put_deadline(end, std::min(end, at.now_ns));
  commit::WriteSet set;
  slot.add_to(set);
  note_text(set, slot.name());
  return commit(at, set, commit::Kind::lease_revoke);
}

Result<Revoked> Leases::request_release(log::LogWriter& writer, std::string_view name,
                                        const RevokeOptions& options) {
  if (auto ok = check_name(name); !ok) return ok.error();
  if (options.grace.count() < 0 || options.grace > kLeaseTtlMax)
    return base::bad_argument("grace: expected 0 to 100 years");
  std::vector<Lease> holders;
  Code if_none = Code::lease_missing;
  table_.for_each_holder(table_.key_of(name), &writer.executor(), [&](const Slot& slot) {
    if_none = Code::lease_superseded;
    if (!options.token || slot.lease().token == *options.token) holders.push_back(slot.lease());
  });
  Revoked revoked;
  const int64_t end = deadline_after(base::boot_clock_ns(), options.grace);
  for (const Lease& lease : holders) {
    const auto asked = retry_conflicts([&] { return mark_revoking({writer}, lease, end); });
    if (!asked && !has_left(asked)) return asked.error();
    if (!asked) {
      if_none = asked.error().code;
      continue;
    }
    base::fault_point(base::FaultPoint::lease_revoke_asked);
    revoked.asked.push_back(lease);
    revoked.position = *asked;
  }
  if (revoked.asked.empty()) return if_none;
  return revoked;
}

Result<Revoked> Leases::revoke(log::LogWriter& writer, std::string_view name,
                               const RevokeOptions& options) {
  auto revoked = request_release(writer, name, options);
  if (!revoked) return revoked;
  // Progress: every holder's deadline is within the grace period.
  for (size_t next = 0; next < revoked->asked.size();) {
    const Lease& lease = revoked->asked[next];
    const Moment at{writer};
    Slot slot;
    if (!read_held(at, lease, slot)) {
      revoked->position = std::max(revoked->position, Position{slot.version()});
      revoked->taken += slot.has_revoked(lease.token);
      ++next;
    } else if (owners_.has_lapsed(slot, at.now_ns)) {
      const auto evicted = vacate(at, slot, commit::Kind::lease_evict);
      if (!evicted && !is_conflict(evicted)) return evicted.error();
    } else {
      if (auto ok = check_wait(options.stop); !ok) return ok.error();
      base::sleep_ns(std::min(kLookNs, slot.deadline() - at.now_ns));
    }
  }
  return revoked;
}

}  // namespace casbook::lease
