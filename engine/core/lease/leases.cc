#include "lease/leases.h"

#include <algorithm>
#include <cstring>

#include "base/error.h"
#include "base/inlining.h"
#include "lease/arguments.h"
#include "log/growth.h"

namespace casbook::lease {

using base::FaultPoint;
using base::Mutant;
using commit::Kind;
using commit::Outcome;
using commit::WriteSet;

void note_text(WriteSet& set, std::string_view text) {
  set.note(text.size());
  uint64_t word = 0;
  for (; text.size() >= sizeof word; text.remove_prefix(sizeof word)) {
    std::memcpy(&word, text.data(), sizeof word);
    set.note(word);
  }
  if (text.empty()) return;
  word = 0;
  for (size_t i = text.size(); i-- > 0;) word = word << 8 | static_cast<uint8_t>(text[i]);
  set.note(word);
}

std::string noted_text(std::span<const uint64_t> notes, uint32_t nth) {
  for (; !notes.empty(); --nth) {
    const size_t bytes = std::min<uint64_t>(notes[0], (notes.size() - 1) * 8);
    if (nth == 0) return {reinterpret_cast<const char*>(notes.data() + 1), bytes};
    notes = notes.subspan(1 + (bytes + 7) / 8);
  }
  return {};
}

Result<Position> Leases::commit(const Moment& at, WriteSet& set, Kind kind) const {
  set.describe(kind, at.date_ms);
  const auto result = at.writer.commit(set);
  if (result.outcome == Outcome::committed) return Position{result.position};
  if (result.outcome == Outcome::conflict) return kConflict;
  return result.outcome == Outcome::sealed ? store_.closed_code() : Code::backpressure;
}

Result<Grant> Leases::try_acquire(log::LogWriter& writer, std::string_view name,
                                  const AcquireOptions& options, int64_t date_ms, Ticket ticket) {
  if (auto ok = check_request(name, options); !ok) return ok.error();
  const Key key = table_.key_of(name);
  const Request request{key, options, std::min(ticket, ticket_in(key.hash))};
  return retry_conflicts([&] { return attempt({writer, date_ms, clock_.read(date_ms)}, request); });
}

[[CASBOOK_FLATTEN]] Result<Grant> Leases::attempt(const Moment& at, const Request& request) {
  const Key& key = request.key;
  Slot slot;
  const bool exists = table_.find(key, at.executor(), slot);
  if (exists && slot.is_shared()) return meet_shares(at, request, slot);
  if (exists && slot.has_holder() && !owners_.has_lapsed(slot, at.now_ns))
    return meet_holder(at, request, slot);
  if (lines_.has_earlier(key.hash, request.ticket)) return refuse_held(key);
  if (request.options.permits != 1)
    return grant_share(at, {key.at_seat(1), request.options, request.ticket}, slot, exists);
  if (!exists) return grant_new_name(at, request, slot);
  const int64_t deadline = plan_grant(at, slot, key.name, request.options);
  return with_write_set([&](WriteSet& set) -> Result<Grant> {
    slot.add_to(set);
    return commit_grant(at, set, request, slot.unit(), deadline);
  });
}

Code Leases::refuse_held(const Key& key, int64_t deadline_ns) {
  obstacle_ = {key.hash, deadline_ns};
  return Code::lease_held;
}

// Repeats the grant, re-enters or refuses.
[[gnu::noinline]] Result<Grant> Leases::meet_holder(const Moment& at, const Request& request,
                                                    Slot& slot) {
  const AcquireOptions& options = request.options;
  const bool is_same_kind = (slot.seat() == 0) == (options.permits == 1);
  if (is_same_kind && owners_.is_repeat(slot, options)) {
    auto grant = grant_of(slot.lease(), slot.deadline(), slot.count(), {slot.version()});
    if (!grant) return kConflict;  // it has expired meanwhile: a new grant
    grant->replayed = true;
    return grant;
  }
  if (options.owner_id == 0 || !owners_.is_owner(slot, options) || slot.is_revoking())
    return refuse_held(request.key, slot.deadline());
  if (!is_same_kind) return Code::lease_deadlock;
  if (may_have_forgotten(slot, kAcquireOperation)) return Code::outcome_unknown;
  const int64_t deadline = std::max(slot.deadline(), deadline_after(at.now_ns, options.ttl));
  const uint64_t count = slot.count() + 1;
  if (count > kLeaseCountMax)
    return base::error_of(Code::book_full,
                          "the owner has re-entered this lease too many times: release it first");
  slot.put_deadline(deadline, at.now_ns);
  slot.put_count(count, slot.user_tag());
  slot.put(kAcquireOperation, options.operation_id);
  return with_write_set([&](WriteSet& set) -> Result<Grant> {
    slot.add_to(set);
    base::fault_point(FaultPoint::lease_before_acquire);
    const auto position = commit(at, set, Kind::lease_acquire);
    if (!position) return position.error().code;
    base::fault_point(FaultPoint::lease_after_acquire);
    return grant_of(slot.lease(), deadline, count, *position);
  });
}

bool Leases::may_have_forgotten(const Slot& slot, uint32_t operation_word) const {
  return first_attempt_ &&
         commit::peek_word(store_, slot.unit(), operation_word).version > first_attempt_->value;
}

// An owner that takes its lease again writes two words: holder and deadline.
int64_t Leases::plan_grant(const Moment& at, Slot& slot, std::string_view name,
                           const AcquireOptions& options, uint64_t traits) const {
  const int64_t deadline = deadline_after(at.now_ns, options.ttl);
  slot.put_holder(owners_.holder_for(options));
  slot.put_deadline(deadline, at.now_ns);
  slot.put(kOwnerId, options.owner_id);
  slot.put(kIncarnation, owners_.incarnation());
  slot.put_count(1, options.user_tag);
  slot.put(kAcquireOperation, options.operation_id);
  if (!options.value.empty()) slot.put_text(name, options.value);
  slot.put(kTraits, traits | options.value.size() << kValueBytesShift |
                          (static_cast<uint64_t>(at.date_ms) & kDateMask));
  return deadline;
}

Result<Grant> Leases::commit_grant(const Moment& at, WriteSet& set, const Request& request,
                                   Unit unit, int64_t deadline_ns) {
  if (must_check_stamp(at))
    if (auto fresh = stamp_check_(request.key.name, set); !fresh) return fresh.error();
  note_text(set, request.key.name);
  if (!request.options.value.empty()) note_text(set, request.options.value);
  base::fault_point(FaultPoint::lease_before_acquire);
  const auto position = commit(at, set, Kind::lease_acquire);
  if (!position) return position.error().code;
  base::fault_point(FaultPoint::lease_after_acquire);
  return grant_of({unit, *position}, deadline_ns, 1, *position,
                  clock_.read_for(deadline_ns, base::wall_clock_ms()));
}

[[gnu::noinline]] Result<Grant> Leases::grant_new_name(const Moment& at, const Request& request,
                                                       const Slot& home) {
  Slot room[2];
  Draft draft(room);
  const auto slot = insert(at, draft, request.key, home);
  if (!slot) return slot.error();
  const int64_t deadline = plan_grant(at, **slot, request.key.name, request.options);
  if (draft.is_torn()) return kConflict;
  return with_write_set([&](WriteSet& set) -> Result<Grant> {
    draft.add_to(set);
    return commit_grant(at, set, request, (*slot)->unit(), deadline);
  });
}

Result<Slot*> Leases::insert(const Moment& at, Draft& draft, const Key& key, const Slot& home) {
  Slot& planned_home = draft.add(home);
  const uint32_t doublings = table_.doublings();
  Slot slot;
  commit::Probe place;
  const auto find_room = [&](bool takes_lapsed) {
    return commit::Reach{}.search(doublings, [&](commit::Probe probe) {
      place = probe;
      const Unit unit = table_.probe(key, probe);
      if (unit == kNoUnit || draft.is_claimed(unit)) return false;
      slot.read(store_, at.executor(), unit);
      return slot.is_free() ||
             (takes_lapsed && slot.has_holder() && owners_.has_lapsed(slot, at.now_ns));
    });
  };
  if (!find_room(false) && !find_room(true))
    return log::refuse_for_room(at.writer, arena::GrowingTable::leases, doublings,
                                "the table of leases is full: enlarge it with casbook resize --leases");
  if (slot.has_holder() && slot.seat() != 0) {
    const auto evicted = vacate(at, slot, Kind::lease_evict);
    return evicted ? kConflict : evicted.error().code;
  }
  const commit::Reach reach{planned_home.planned(kInsertions)};
  planned_home.rewrite(kInsertions, store_.mapping().geometry().grows_in_place
                                        ? reach.including(place).word
                                        : home[kInsertions] + 1);
  Slot& taken = draft.claim(slot);
  taken.put(kKey, key.word());
  taken.put_text(key.name, {});
  return &taken;
}

// The slot is read unless the handle names none.
Result<void> Leases::read_held(const Moment& at, const Lease& lease, Slot& slot) const {
  const Unit unit = table_.unit_of(lease);
  if (unit == kNoUnit) return Code::lease_missing;
  slot.read(store_, at.executor(), unit);
  if (lease.token.value == 0) return Code::lease_missing;
  if (base::mutated(Mutant::release_without_token)) return {};
  if (!slot.has_holder()) return Code::lease_missing;
  if (slot.lease().token != lease.token) return Code::lease_superseded;
  return {};
}

Result<Grant> Leases::renew(log::LogWriter& writer, const Lease& lease,
                            std::chrono::milliseconds ttl, int64_t date_ms, Renewal renewal) {
  if (auto ok = check_ttl(ttl); !ok) return ok.error();
  return retry_conflicts([&]() -> Result<Grant> {
    const Moment at{writer, date_ms};
    Slot slot;
    if (auto held = read_held(at, lease, slot); !held) return held.error();
    if (slot.deadline() <= at.now_ns && !base::mutated(Mutant::renew_expired))
      return Code::lease_expired;
    int64_t deadline = std::min(deadline_after(at.now_ns, ttl), slot.latest_deadline());
    if (renewal == Renewal::at_least) deadline = std::max(deadline, slot.deadline());
    slot.put_deadline(deadline, at.now_ns);
    WriteSet set;
    slot.add_to(set);
    base::fault_point(FaultPoint::lease_before_renew);
    const auto position = commit(at, set, Kind::lease_renew);
    if (!position) return position.error().code;
    base::fault_point(FaultPoint::lease_after_renew);
    if (deadline < slot.deadline()) lines_.call_first(table_.key_of(slot.name()).hash);
    return grant_of(lease, deadline, slot.count(), *position);
  });
}

Result<Released> Leases::release(log::LogWriter& writer, const Lease& lease, uint64_t operation_id,
                                 int64_t date_ms) {
  if (table_.unit_of(lease) == kNoUnit) return Code::lease_missing;
  return retry_conflicts([&] { return attempt_release(writer, lease, operation_id, date_ms); });
}

[[CASBOOK_FLATTEN]] Result<Released> Leases::attempt_release(log::LogWriter& writer,
                                                             const Lease& lease,
                                                             uint64_t operation_id,
                                                             int64_t date_ms) {
  Moment at{writer, date_ms, 0};
  Slot slot;
  const auto held = read_held(at, lease, slot);
  if (operation_id != 0 && slot[kReleaseOperation] == operation_id &&
      slot[kReleasedToken] == lease.token.value)
    return Released{static_cast<uint32_t>(slot[kReleasedCount]), false, true, {slot.version()}};
  if (!held) return held.error().code;
  if (slot[kReleasedToken] == lease.token.value && may_have_forgotten(slot, kReleaseOperation))
    return Code::outcome_unknown;
  at.now_ns = clock_.read_for(slot.deadline(), date_ms);
  const uint32_t count = slot.count() - 1;
  if (operation_id != 0) {
    slot.put(kReleaseOperation, operation_id);
    slot.put(kReleasedToken, lease.token.value);
    slot.put(kReleasedCount, count);
  }
  const auto leave_once = [&] {
    slot.put_count(count, slot.user_tag());
    WriteSet set;
    slot.add_to(set);
    return commit(at, set, Kind::lease_release);
  };
  base::fault_point(FaultPoint::lease_before_release);
  const auto position = count == 0 ? vacate(at, slot, Kind::lease_release) : leave_once();
  if (!position) return position.error().code;
  base::fault_point(FaultPoint::lease_after_release);
  return Released{count, slot.deadline() <= at.now_ns, false, *position};
}

Result<void> Leases::free_abandoned(log::LogWriter& writer, const Lease& lease) {
  return retry_conflicts([&]() -> Result<void> {
    const Moment at{writer};
    Slot slot;
    if (auto held = read_held(at, lease, slot); !held) return held;
    const auto position = vacate(at, slot, Kind::lease_evict);
    return position ? Result<void>() : position.error();
  });
}

Result<Position> Leases::vacate(const Moment& at, Slot& slot, Kind kind) {
  WriteSet set;
  if (kind == Kind::lease_release) {
    slot.rewrite(kHolder, 0);
  } else {
    slot.put_holder(0);
    note_text(set, slot.name());
  }
  slot.add_to(set);
  if (slot.seat() != 0)
    if (auto counted = uncount_share(at, slot, set); !counted) return counted.error().code;
  const auto position = commit(at, set, kind);
  if (!position) return position.error().code;
  lines_.call_first(table_.key_of(slot.name()).hash);
  return *position;
}

namespace {

// A deadline from before this host's boot becomes 1, which has passed too.
uint64_t shift_deadline(int64_t deadline_ns, int64_t shift_ns) {
  int64_t shifted_ns = 0;
  if (__builtin_add_overflow(deadline_ns, shift_ns, &shifted_ns)) shifted_ns = kNever;
  return static_cast<uint64_t>(std::clamp<int64_t>(shifted_ns, 1, kNever - 1));
}

}  // namespace

Result<uint64_t> Leases::restart_ttls(log::LogWriter& writer, uint64_t first, int64_t date_ms, std::optional<int64_t> shift_ns) {
  const Moment at{writer, date_ms};
  WriteSet set;
  uint64_t index = first;
  for (; index < table_.count() && set.entries().size() + 2 <= kEntriesMax; ++index) {
    Slot slot;
    slot.read(store_, at.executor(), table_.at(index));
    if (!slot.has_holder() || slot.deadline() == kNever) continue;
    const uint64_t restarted = static_cast<uint64_t>(base::boot_clock_ns()) + slot[kTtl];
    const auto convert = [&](int64_t ns) { return shift_ns ? shift_deadline(ns, *shift_ns) : restarted; };
    slot.rewrite(kDeadline, convert(slot.deadline()));
    if (slot.is_revoking()) slot.put(kGraceEnd, convert(slot.latest_deadline()));
    slot.add_to(set);
  }
  if (!set.entries().empty())
    if (const auto done = commit(at, set, Kind::lease_renew); !done)
      return is_conflict(done) ? Code::backpressure : done.error().code;
  return index < table_.count() ? index : 0;
}

}  // namespace casbook::lease
