// Leases with several holders: L4 of leases.h. Each commit here expects the version at which seat 0
// was read, so what it saw of the other seats afterwards still holds.
#include "lease/arguments.h"
#include "lease/leases.h"

namespace casbook::lease {

[[gnu::noinline]] Result<Grant> Leases::meet_shares(const Moment& at, const Request& request,
                                                    const Slot& own) {
  const AcquireOptions& options = request.options;
  const Shares shares = own.shares();
  uint32_t vacant = shares.seats + 1u;
  int64_t first_deadline = kNever;
  Slot slot;
  for (uint32_t seat = shares.seats; seat >= 1; --seat) {
    if (!table_.find(request.key.at_seat(seat), at.executor(), slot) || !slot.has_holder()) {
      vacant = seat;
      continue;
    }
    first_deadline = std::min(first_deadline, slot.deadline());
    const bool is_ours = owners_.is_repeat(slot, options) ||
                         (options.owner_id != 0 && owners_.is_owner(slot, options));
    if (is_ours && slot.deadline() > at.now_ns) return meet_holder(at, request, slot);
  }
  const bool has_room = options.permits == shares.asked && shares.count < shares.permits;
  // A liveness check costs a system call, so make it only if it can change the result.
  if (!has_room || first_deadline <= at.now_ns)
    if (auto evicted = evict_lapsed_shares(at, request.key); !evicted) return evicted.error();
  if (has_room && !lines_.has_earlier(request.key.hash, request.ticket))
    return grant_share(at, {request.key.at_seat(vacant), options, request.ticket}, own, true);
  // Another caller may have evicted the shares that `own` counts.
  slot.read(store_, at.executor(), own.unit());
  return slot.version() != own.version() ? kConflict : refuse_held(request.key, first_deadline);
}

Result<void> Leases::evict_lapsed_shares(const Moment& at, const Key& key) {
  Result<void> answer;
  table_.for_each_holder(key, at.executor(), [&](Slot& slot) {
    if (slot.seat() == 0 || !owners_.has_lapsed(slot, at.now_ns)) return;
    const auto evicted = vacate(at, slot, commit::Kind::lease_evict);
    answer = evicted ? kConflict : evicted.error().code;
  });
  return answer;
}

// Grants the seat that `request` names. `own` is seat 0 if that `exists`, and otherwise its home.
// The write set has at most 45 entries: 29 for the seat, 14 for seat 0, and two for the homes.
[[gnu::noinline]] Result<Grant> Leases::grant_share(const Moment& at, const Request& request,
                                                    const Slot& own, bool exists) {
  const Key& key = request.key;
  Slot room[4], found;
  Draft draft(room);
  const bool has_seat = table_.find(key, at.executor(), found);
  if (has_seat && found.has_holder()) {
    found.read(store_, at.executor(), own.unit());
    return found.version() == own.version() ? Code::damaged : kConflict;
  }
  if (has_seat) draft.claim(found);
  const auto counter = exists ? &draft.claim(own) : insert(at, draft, key.at_seat(0), own);
  if (!counter) return counter.error();
  const auto seat = has_seat ? &draft.claim(found) : insert(at, draft, key, found);
  if (!seat) return seat.error();
  if (draft.is_torn()) return kConflict;

  Shares shares = (*counter)->shares();
  if (shares.count++ == 0)
    shares.asked = shares.permits = static_cast<uint16_t>(request.options.permits);
  shares.seats = std::max(shares.seats, static_cast<uint16_t>(key.seat));
  (*counter)->put_shares(shares);
  const int64_t deadline = plan_grant(at, **seat, key.name, request.options);
  return with_write_set([&](commit::WriteSet& set) -> Result<Grant> {
    draft.add_to(set);
    return commit_grant(at, set, request, (*seat)->unit(), deadline);
  });
}

Result<void> Leases::uncount_share(const Moment& at, const Slot& seat,
                                   commit::WriteSet& set) const {
  Slot own;
  if (!table_.find(table_.key_of(seat.name()), at.executor(), own) || own.shares().count == 0 ||
      own.unit() == seat.unit()) {
    own.read(store_, at.executor(), seat.unit());
    return own.version() == seat.version() ? Code::damaged : kConflict;
  }
  Shares shares = own.shares();
  --shares.count;
  if (seat.seat() == shares.seats) --shares.seats;
  own.put_shares(shares);
  own.add_to(set);
  return {};
}

Result<Grant> Leases::downgrade(log::LogWriter& writer, const Lease& lease, uint32_t permits) {
  if (auto ok = check_permits(permits, 2); !ok) return ok.error();
  return retry_conflicts([&]() -> Result<Grant> {
    const Moment at{writer};
    Slot own;
    if (auto held = read_held(at, lease, own); !held) return held.error();
    if (own.deadline() <= at.now_ns) return Code::lease_expired;
    if (own.seat() != 0 || own.count() != 1 || own.is_revoking())
      return Error{.code = Code::bad_argument,
                   .detail =
                       "a lease can be downgraded only if it is exclusive, not re-entered and not "
                       "being revoked"};
    const auto left = time_until(own.deadline(), at.now_ns);
    const AcquireOptions options{
        .ttl = left > kLeaseTtlMax ? kNoEnd : std::chrono::ceil<std::chrono::milliseconds>(left),
        .owner_id = own[kOwnerId],
        .detached = own[kHolder] == kDetached,
        .permits = permits,
        .value = own.value()};
    const Key key = table_.key_of(own.name());
    auto grant = grant_share(at, {key.at_seat(1), options, kNoTicket}, own, true);
    if (grant) lines_.call_first(key.hash);
    return grant;
  });
}

Result<Position> Leases::set_permits(log::LogWriter& writer, std::string_view name,
                                     uint32_t permits) {
  if (auto ok = check_name(name); !ok) return ok.error();
  if (auto ok = check_permits(permits, 1); !ok) return ok.error();
  const Key key = table_.key_of(name);
  return retry_conflicts([&]() -> Result<Position> {
    const Moment at{writer};
    Slot own;
    if (!table_.find(key, at.executor(), own) || own.is_free()) return Code::lease_missing;
    if (!own.is_shared()) return Code::lease_held;
    Shares shares = own.shares();
    shares.permits = static_cast<uint16_t>(permits);
    own.put_shares(shares);
    commit::WriteSet set;
    own.add_to(set);
    note_text(set, name);
    auto position = commit(at, set, commit::Kind::lease_change);
    if (position) lines_.call_first(key.hash);
    return position;
  });
}

}  // namespace casbook::lease
