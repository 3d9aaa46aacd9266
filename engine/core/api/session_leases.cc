// The calls of a session that change leases.
#include "api/forward/lease_forwarding.h"
#include "api/lease_levels.h"
#include "base/quote.h"
#include "base/random_word.h"
#include "lease/arguments.h"
#include "lease/step.h"
#include "log/growth.h"
#include "log/log_reader.h"

namespace casbook {

namespace {

// Returns whether the name is held by a lock that moves with its slot: one that a step has granted
// in a sharded deployment.
bool is_slot_lock(const api::Core& core, const lease::Leases& leases, std::string_view name) {
  if (book::SlotTable(core.store).version() == 0 || !lease::check_name(name)) return false;
  lease::Slot slot;
  return leases.table().find(leases.table().key_of(name), nullptr, slot) && slot.has_holder() &&
         (slot[lease::kTraits] & lease::kByStepBit) != 0;
}

// Errors: slot_moving, slot_moved.
Result<void> check_slot_served(const api::Core& core, std::string_view name) {
  book::SlotCheck slots(core.store, core.tables);
  slots.begin();
  return slots.admit_slot(slot_of(name));
}

// Runs a revocation. A slot that is still served afterwards is copied with it. Otherwise the holder
// may go on in another group, and the caller has to revoke it there.
template <class Place, class Revoke>
Result<Revoked> revoke_in_slot(Place& at, std::string_view name, Revoke revoke) {
  if (!is_slot_lock(*at.core, at.leases, name)) return revoke();
  if (auto served = check_slot_served(*at.core, name); !served) return served.error();
  auto revoked = revoke();
  if (auto served = check_slot_served(*at.core, name); !served) return served.error();
  return revoked;
}

bool has_slot_tag(std::string_view name) {
  const size_t opening = name.find('{');
  const size_t closing = name.find('}', opening);
  return closing != std::string_view::npos && closing > opening + 1;
}

// Leaves out the names that have no tag and whose slots have always been in other groups. Each
// group grants those to its own processes. casbook's own locks concern one book.
template <class Place>
[[gnu::noinline]] std::vector<std::string_view> list_slot_names(
    Place& at, std::span<const std::string_view> names) {
  const book::SlotTable table(at.core->store);
  std::vector<std::string_view> kept;
  for (const std::string_view name : names)
    if (has_slot_tag(name) || table.is_own(slot_of(name)) ||
        (table.has_left(slot_of(name)) && !name.starts_with("casbook.")) ||
        is_slot_lock(*at.core, at.leases, name))
      kept.push_back(name);
  return kept;
}

// Fails unless this group serves the slots of the names. It skips invalid names.
[[gnu::noinline]] Result<void> check_names_served(const api::Core& core,
                                                  std::span<const std::string_view> names) {
  for (const std::string_view name : names) {
    if (!lease::check_name(name)) continue;
    const auto served = check_slot_served(core, name);
    if (served) continue;
    Error refusal = served.error();
    if (refusal.code == Code::slot_moved)
      refusal.detail += ". Acquire the lease " + base::quoted(name) +
                        " there, or give its name the {tag} of an account in this group";
    return refusal;
  }
  return {};
}

// Runs an acquisition, and keeps its grants only if this group serves the slots of the names.
//
// A mover fences a slot and then looks for its holders. This function commits the grant and then
// looks at the slot, so at least one of the two sees the other. If the process dies in between, or
// the release fails, no caller has the token and the grant lapses unused.
template <class Place, class Acquire>
auto acquire_in_slots(Place& at, std::span<const std::string_view> names, Acquire acquire) {
  const book::SlotTable table(at.core->store);
  std::vector<std::string_view> slot_names;
  auto grants = [&]() -> decltype(acquire()) {
    if (table.version() != 0) [[unlikely]] {
      slot_names = list_slot_names(at, names);
      names = slot_names;
      if (auto served = check_names_served(*at.core, names); !served) return served.error();
    }
    return acquire();
  }();
  if (!grants || table.version() == 0) [[likely]]
    return grants;
  if (auto served = check_names_served(*at.core, names); !served) {
    const std::span<const Grant> made = api::span_of_grants(*grants);
    // A re-entry adds no holder, and its retry would be replayed if it were undone here.
    if (made[0].count > 1) return grants;
    for (const Grant& grant : made)
      if (!grant.replayed)
        (void)at.leases.release(at.writer, grant.lease, 0, base::wall_clock_ms());
    grants = served.error();
  }
  return grants;
}

// The options of an acquisition that a resize may interrupt: all its attempts share one wait.
class RemainingWait {
 public:
  explicit RemainingWait(const AcquireOptions& options) : options_(options) {}

  const AcquireOptions& as_of(int64_t date_ms) {
    if (!begun_ms_) begun_ms_ = date_ms;
    if (date_ms <= *begun_ms_ || options_.wait.count() <= 0) return options_;
    const std::chrono::milliseconds passed(date_ms - *begun_ms_);
    shortened_.emplace(options_).wait =
        std::max(options_.wait - passed, std::chrono::milliseconds(1));
    return *shortened_;
  }

 private:
  const AcquireOptions& options_;
  std::optional<int64_t> begun_ms_;
  std::optional<AcquireOptions> shortened_;
};

}  // namespace

// A faster form of commit(). It reads the date once, passes it to `work`, and never moves the
// result.
template <class Work>
auto Session::Impl::commit_dated(Work work) {
  const int64_t date_ms = base::wall_clock_ms();
  const api::Core& core = *place->core;
  const bool is_direct = !holder && !is_forked() && !core.store.is_replicated() &&
                         !core.has_retired() && core.mapping->name().holds(date_ms);
  const auto commit_later = [&] {
    return commit([&](Place& at) { return work(at, base::wall_clock_ms()); });
  };
  auto answer = is_direct ? work(*place, date_ms) : commit_later();
  if (is_direct && !answer) [[unlikely]] {
    if (answer.error().reason == base::Reason::awaiting_growth ||
        outlast_resize(answer.error().code)) {
      answer = commit_later();
    } else {
      const api::Core& here = *place->core;
      if (api::is_shut(answer.error())) answer = api::why_shut(here, answer.error());
      answer = api::at_its_position(here, api::count_refusal(here, answer.error()));
    }
  }
  return answer;
}

namespace {

// Runs an acquisition in a cluster. `local` makes it on this host.
template <class Local>
[[gnu::noinline]] Result<std::vector<Grant>> acquire_anywhere(SessionAccess::Impl& session,
                                                              const api::AcquireCall& call,
                                                              Local local) {
  const int64_t begun_ns = base::monotonic_ns();
  session.name_holder();
  return session.anywhere(api::timeout_with_wait(call.options.wait), local,
                          [&](const api::CallOptions& options) {
                            return api::forward_acquire(session, call, begun_ns, options);
                          });
}

template <class Local>
[[gnu::noinline]] Result<Grant> acquire_one_anywhere(SessionAccess::Impl& session,
                                                     std::string_view name,
                                                     const AcquireOptions& options,
                                                     std::chrono::milliseconds wait, Local local) {
  api::AcquireCall call{.names = {std::string(name)}, .options = options};
  call.options.wait = wait;
  return api::first_answer(acquire_anywhere(session, call, [&] {
    const Result<Grant> grant = local();
    return grant ? Result(std::vector{*grant}) : grant.error();
  }));
}

// Runs a call that changes a held lease and returns its grant.
template <class Local>
Result<Grant> change_grant(SessionAccess::Impl& session, Local local, const auto& call) {
  return api::change_lease_at_level(session, [&] {
    return session.anywhere(api::kForwardTimeout, local, [&](const api::CallOptions& options) {
      return api::forward_for_grant(session, call, options);
    });
  });
}

template <class Revoke>
Result<Revoked> revoke_anywhere(SessionAccess::Impl& session, const api::RevokeCall& call,
                                Revoke revoke) {
  bool has_begun = false;
  const auto work = [&](SessionAccess::Impl::Place& at) {
    has_begun = true;
    return revoke_in_slot(at, call.name, [&] { return revoke(at); });
  };
  const auto wait = call.evicts ? call.options.grace : std::chrono::milliseconds(0);
  return api::change_lease_at_level(session, [&] {
    return session.anywhere(
        api::timeout_with_wait(wait), [&] { return session.commit(work); },
        [&](api::CallOptions options) {
          options.may_have_run |= has_begun;
          return api::forward_revoke(session, call, options);
        });
  });
}

}  // namespace

Result<Grant> Session::try_acquire(std::string_view lease, const AcquireOptions& options) {
  const auto acquire_here = [&] {
    return impl_->commit_dated([&](Impl::Place& at, int64_t date_ms) {
      return acquire_in_slots(at, {&lease, 1}, [&] {
        return at.leases.try_acquire(at.writer, lease, options, date_ms);
      });
    });
  };
  return api::acquire_at_level(*this, [&] {
    if (!impl_->forwards()) [[likely]]
      return acquire_here();
    return acquire_one_anywhere(*impl_, lease, options, {}, acquire_here);
  });
}

Result<Grant> Session::wait_acquire(std::string_view lease, const AcquireOptions& options) {
  RemainingWait remaining(options);
  const auto acquire_here = [&] {
    return impl_->commit_dated([&](Impl::Place& at, int64_t date_ms) {
      const AcquireOptions& now = remaining.as_of(date_ms);
      return acquire_in_slots(at, {&lease, 1},
                              [&] { return at.leases.acquire(at.writer, lease, now, date_ms); });
    });
  };
  return api::acquire_at_level(*this, [&] {
    if (!impl_->forwards()) [[likely]]
      return acquire_here();
    return acquire_one_anywhere(*impl_, lease, options, options.wait, acquire_here);
  });
}

Result<Grant> Session::wait_acquire(std::string_view lease, const AcquireOptions& options,
                                    std::chrono::milliseconds wait) {
  AcquireOptions waiting = options;
  waiting.wait = wait;
  return wait_acquire(lease, waiting);
}

Result<Grant> Session::Impl::renew_here(const Lease& lease, std::chrono::milliseconds ttl) {
  return commit([&](Place& at) {
    return at.leases.renew(at.writer, at.locate(lease), ttl, base::wall_clock_ms());
  });
}

Result<Grant> Session::renew(const Lease& lease, std::chrono::milliseconds ttl) {
  return change_grant(
      *impl_, [&] { return impl_->renew_here(lease, ttl); }, api::RenewCall{lease, ttl});
}

Result<Released> Session::Impl::release_here(const Lease& lease, uint64_t operation_id) {
  return commit_dated([&](Place& at, int64_t date_ms) {
    return at.leases.release(at.writer, at.locate(lease), operation_id, date_ms);
  });
}

Result<Released> Session::release(const Lease& lease, uint64_t operation_id) {
  const auto release_here = [&] { return impl_->release_here(lease, operation_id); };
  return impl_->anywhere(api::kForwardTimeout, release_here, [&](const api::CallOptions& options) {
    const uint64_t id = operation_id != 0 ? operation_id : base::random_word();
    auto released = impl_->forward(api::ReleaseCall{lease, id}, api::preceding_book(options));
    if (released) released->replayed &= operation_id != 0;
    return released;
  });
}

Result<Grant> Session::set_ttl(const Lease& lease, std::chrono::milliseconds ttl) {
  const auto work = [&](Impl::Place& at) {
    return at.leases.renew(at.writer, at.locate(lease), ttl, base::wall_clock_ms(),
                           lease::Leases::Renewal::exactly);
  };
  return change_grant(
      *impl_, [&] { return impl_->commit(work); }, api::RenewCall{lease, ttl, true});
}

Result<Grant> Session::downgrade(const Lease& lease, uint32_t permits) {
  const auto work = [&](Impl::Place& at) {
    return at.leases.downgrade(at.writer, at.locate(lease), permits);
  };
  const api::SessionEntry entry(impl_->user);
  if (!entry) return Code::session_busy;
  const auto holder = impl_->forwards() ? impl_->name_holder() : arena::HolderName{};
  return change_grant(
      *impl_, [&] { return impl_->commit(work); }, api::DowngradeCall{lease, permits, holder});
}

Result<Position> Session::set_permits(std::string_view lease, uint32_t permits) {
  const auto work = [&](Impl::Place& at) {
    return at.leases.set_permits(at.writer, lease, permits);
  };
  return api::change_lease_at_level(*impl_, [&] {
    return impl_->here_or_forwarded(
        api::kForwardTimeout, [&] { return impl_->commit(work); },
        [&] { return api::PermitsCall{std::string(lease), permits}; });
  });
}

Result<Revoked> Session::request_release(std::string_view lease, const RevokeOptions& options) {
  return revoke_anywhere(*impl_, {std::string(lease), options}, [&](Impl::Place& at) {
    return at.leases.request_release(at.writer, lease, options);
  });
}

Result<Revoked> Session::revoke(std::string_view lease, const RevokeOptions& options) {
  return revoke_anywhere(*impl_, {std::string(lease), options, true}, [&](Impl::Place& at) {
    return at.leases.revoke(at.writer, lease, options);
  });
}

Result<std::vector<Grant>> Session::wait_acquire_all(std::span<const std::string_view> leases,
                                                     const AcquireOptions& options) {
  RemainingWait remaining(options);
  const auto work = [&](Impl::Place& at) -> Result<std::vector<Grant>> {
    const AcquireOptions& now = remaining.as_of(base::wall_clock_ms());
    return acquire_in_slots(at, leases,
                            [&] { return at.leases.acquire_all(at.writer, leases, now); });
  };
  const auto acquire_here = [&] { return impl_->commit(work); };
  return api::acquire_at_level(*this, [&] {
    if (!impl_->forwards()) return acquire_here();
    return acquire_anywhere(*impl_, {{leases.begin(), leases.end()}, true, options}, acquire_here);
  });
}

Result<Position> Session::run_lease_step(const std::function<Result<void>(LeaseStep&)>& work) {
  const auto run_step = [&](Impl::Place& at) -> Result<Position> {
    auto position = lease::retry_conflicts([&]() -> Result<Position> {
      lease::Step step(at.leases, at.writer);
      book::SlotCheck slots(at.core->store, at.core->tables);
      slots.begin();
      // In a cluster these names are keys, and belong to slots.
      const auto admit = [&slots](std::string_view name) {
        return slots.is_member() ? slots.admit_slot(slot_of(name)) : Result<void>();
      };
      const book::SlotTable table(at.core->store);
      if (table.exists()) step.demand({admit, table.unit(0), slots.head().version});
      auto done = step.finish(work(step));
      const bool has_committed = done && done->value != 0;
      return has_committed || table.version() == slots.head().version ? done : lease::kConflict;
    });
    if (position && position->value == 0) return log::last_position(at.core->store);
    return position;
  };
  return api::change_lease_at_level(*impl_, [&] {
    return impl_->anywhere(
        api::kForwardTimeout, [&] { return impl_->commit(run_step); },
        [&](const api::CallOptions& options) { return api::forward_step(*impl_, work, options); });
  });
}

Book Session::share_book() const { return Book(impl_->book); }

}  // namespace casbook
