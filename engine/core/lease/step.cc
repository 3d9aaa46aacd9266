#include "lease/step.h"

#include "base/error.h"
#include "base/quote.h"
#include "lease/arguments.h"
#include "lease/leases.h"

namespace casbook::lease {

Result<void> check_room_in_step(size_t names) {
  if (names < kLeaseStepNamesMax) return {};
  return base::error_for(base::Reason::step_too_large);
}

Error shared_in_step(std::string_view name) {
  return base::error_of(Code::lease_held, base::quoted(name) + " is shared");
}

Error missing_in_step(std::string_view name) {
  return base::error_of(Code::lease_missing, base::quoted(name));
}

bool Step::accept(const Result<void>& result) {
  if (failure_ && !result) failure_ = result;
  return static_cast<bool>(failure_);
}

Step::Name* Step::open(std::string_view text) {
  if (!accept(check_name(text))) return nullptr;
  for (Name& name : names())
    if (name.key.name == text) return &name;
  if (!accept(check_room_in_step(count_))) return nullptr;
  if (condition_ && !accept(condition_->admit(text))) return nullptr;
  Name& name = names_[count_];
  name.key = leases_.table_.key_of({name.text, text.copy(name.text, sizeof name.text)});
  name.exists = leases_.table_.find(name.key, at_.executor(), name.slot);
  if (name.is_shared() && !accept(leases_.evict_lapsed_shares(at_, name.key))) return nullptr;
  name.is_held = name.is_shared() || (name.exists && name.slot.has_holder() &&
                                      !leases_.owners_.has_lapsed(name.slot, at_.now_ns));
  name.write = Write::none;
  name.deadline_ns = name.slot.deadline();
  ++count_;
  for (const Name& read : names())
    if (commit::read_cell<1>(leases_.store_, *at_.executor(), read.slot.unit()).version !=
        read.slot.version())
      accept(kConflict);
  return failure_ ? &name : nullptr;
}

Step::Name* Step::open_exclusive(std::string_view text) {
  Name* const name = open(text);
  if (!name || !name->is_shared()) return name;
  accept(shared_in_step(text));
  return nullptr;
}

Result<LeaseView> Step::read(std::string_view text) {
  const Name* const name = open(text);
  if (!name && is_conflict(failure_)) return Code::lease_superseded;
  if (!name) return failure_.error();
  LeaseView view;
  view.held = name->is_held;
  view.awaited = leases_.lines_.has_earlier(name->key.hash, leases_.ticket_in(name->key.hash));
  view.version = {name->slot.version()};
  if (!view.held) return view;
  const bool is_new = name->write == Write::grant;
  view.native = !is_new && !(name->slot[kTraits] & kByStepBit);
  if (name->is_shared()) {
    view.shares = name->slot.shares().count;
    return view;
  }
  view.remaining = time_until(name->deadline_ns, at_.now_ns);
  view.value = is_new ? name->granted->value : name->slot.value();
  view.user_tag = is_new ? name->granted->user_tag : name->slot.user_tag();
  if (!is_new) view.lease = name->slot.lease();
  return view;
}

void Step::grant(std::string_view text, std::string_view value, std::chrono::milliseconds ttl) {
  AcquireOptions options{.ttl = ttl,
                         .detached = true,
                         .operation_id = operation_id_,
                         .value = std::string(value),
                         .user_tag = user_tag()};
  accept(check_request(text, options));
  Name* const name = open_exclusive(text);
  if (!name) return;
  name->write = Write::grant;
  name->is_held = true;
  name->deadline_ns = deadline_after(at_.now_ns, ttl);
  name->granted = std::move(options);
}

void Step::set_deadline(std::string_view text, std::chrono::milliseconds ttl) {
  accept(check_ttl(ttl));
  Name* const name = open_exclusive(text);
  if (name && !name->is_held) accept(missing_in_step(text));
  if (!failure_) return;
  name->deadline_ns = deadline_after(at_.now_ns, ttl);
  if (name->write == Write::grant) {
    name->granted->ttl = ttl;
    return;
  }
  name->write = Write::deadline;
  name->deadline_ns = std::min(name->deadline_ns, name->slot.latest_deadline());
}

void Step::release(std::string_view text) {
  Name* const name = open_exclusive(text);
  if (!name) return;
  name->is_held = false;
  name->write = name->exists && name->slot.has_holder() ? Write::release : Write::none;
}

std::optional<Position> Step::find_operation(uint64_t operation_id) {
  CASBOOK_ASSERT(operation_id != 0);
  for (const Name& name : names())
    if (name.is_held && name.slot[kAcquireOperation] == operation_id)
      return name.slot.lease().token;
  for (const Name& name : names())
    if (name.exists && name.slot[kReleaseOperation] == operation_id)
      return Position{name.slot.version()};
  return std::nullopt;
}

std::chrono::nanoseconds Step::remaining_max(std::string_view text) {
  const Name* const name = open(text);
  return time_until(name && name->is_held ? name->slot.latest_deadline() : kNever, at_.now_ns);
}

Result<void> Step::plan(Draft& draft) {
  uint64_t grants = 0, rank = 0;
  for (const Name& name : names()) {
    if (name.exists) draft.claim(name.slot);
    grants += name.write == Write::grant;
  }
  for (Name& name : names()) {
    Slot& read = draft.add(name.slot);
    if (name.write == Write::release) read.put_holder(0);
    if (name.write == Write::release && operation_id_ != 0 && !name.slot.is_revoking()) {
      read.put(kReleaseOperation, operation_id_);
      read.put(kReleasedToken, name.slot.lease().token.value);
      read.put(kReleasedCount, 0);
    }
    if (name.write == Write::deadline) read.put_deadline(name.deadline_ns, at_.now_ns);
    if (name.write != Write::grant) continue;
    const auto slot = name.exists ? &read : leases_.insert(at_, draft, name.key, name.slot);
    if (!slot) return slot.error();
    const uint64_t rank_bits = grants > 1 ? ++rank << kRankShift : 0;
    name.deadline_ns =
        leases_.plan_grant(at_, **slot, name.key.name, *name.granted, traits_ | rank_bits);
    name.place = (*slot)->unit() | rank_bits;
  }
  return draft.is_torn() ? kConflict : Result<void>();
}

// Records the names of the granted leases in cell order, as many as fit in the record.
void Step::note_grants(commit::WriteSet& set) {
  for (const commit::EntryValue& entry : set.entries()) {
    if (entry.word() != kHolder) continue;
    for (const Name& name : names()) {
      if (name.write != Write::grant || (name.place & ~kRankMask) != entry.unit()) continue;
      if (!set.has_room(0, 2 + name.key.name.size() / 8)) return;
      note_text(set, name.key.name);
    }
  }
}

Result<Position> Step::finish(const Result<void>& work) {
  if (!accept(work)) return failure_.error();
  const auto first = std::find_if(names().begin(), names().end(),
                                  [](const Name& name) { return name.write != Write::none; });
  if (first == names().end()) return Position{};
  Slot room[Draft::kSlotsMax];
  Draft draft(room);
  if (auto planned = plan(draft); !planned) return planned.error();
  auto position = with_write_set([&](commit::WriteSet& set) -> Result<Position> {
    draft.add_to(set);
    note_text(set, first->key.name);
    note_text(set, first->write == Write::grant ? first->granted->value : std::string_view());
    if (set.entries().front().unit() != set.entries().back().unit()) note_grants(set);
    if (condition_) set.guard(condition_->unit, condition_->version);
    if (first->write == Write::grant && leases_.must_check_stamp(at_))
      if (auto fresh = leases_.stamp_check_(first->key.name, set); !fresh) return fresh.error();
    base::fault_point(base::FaultPoint::lease_before_step);
    return leases_.commit(at_, set, commit::Kind::lease_change);
  });
  if (!position) return position;
  base::fault_point(base::FaultPoint::lease_after_step);
  for (const Name& name : names())
    if (name.write != Write::none) leases_.lines_.call_first(name.key.hash);
  return position;
}

Result<std::vector<Grant>> Step::acquire_all(std::span<const std::string_view> texts,
                                             const AcquireOptions& options, Ticket ticket) {
  const Owners& owners = leases_.owners_;
  bool is_repeat = true;
  for (const std::string_view text : texts) {
    const Name* const name = open(text);
    if (!name) return failure_.error();
    is_repeat &= name->is_held && owners.is_repeat(name->slot, options);
  }
  for (Name& name : names()) {
    if (is_repeat) break;
    if (name.is_held && options.owner_id != 0 && owners.is_owner(name.slot, options))
      return Code::lease_deadlock;
    if (name.is_held || leases_.lines_.has_earlier(name.key.hash, ticket))
      return leases_.refuse_held(name.key);
    name.write = Write::grant;
    name.granted = options;
  }
  traits_ = 0;
  const auto position = finish();
  if (!position) return position.error();
  std::vector<Grant> grants;
  for (const Name& name : names()) {
    auto grant = is_repeat ? grant_of(name.slot.lease(), name.deadline_ns, name.slot.count(),
                                      {name.slot.version()})
                           : grant_of({name.place, *position}, name.deadline_ns, 1, *position);
    if (!grant) return grant.error();
    grant->replayed = is_repeat;
    grants.push_back(*grant);
  }
  return grants;
}

}  // namespace casbook::lease
