#include "gateway/commands/call.h"

#include "api/live_resize.h"
#include "api/refusal.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/limits/admission.h"
#include "log/incarnations.h"
#include "log/log_reader.h"
#include "log/terms.h"

namespace casbook::gateway {

uint64_t Call::deadline_ms() const {
  return client.postponed_ms.value_or(service.loop.now_ms()) + wait_policy.timeout.count();
}

Error Call::refuse_without_login(std::string_view line) {
  CASBOOK_ASSERT(!client.user);
  if (!client.is_over_quota && flat)
    return base::error_of(Code::no_permission,
                          "the gateway requires a login. Put the password into REDISCLI_AUTH");
  if (!client.is_over_quota) return redis_error(line);
  client.is_closing = true;
  ++service.counters.connections_refused;
  return too_many_connections();
}

Result<void> Call::enter_to_change(Effect effect) { return enter(effect, true); }

Result<void> Call::enter_to_read(std::optional<Position> after) {
  auto entered = enter(Effect::reads, !after && !client.accepts_stale_reads);
  if (!entered || !after || after->value == 0) return entered;
  return await_position(*after);
}

Error Call::postpone(Error if_overdue) {
  file = nullptr;
  is_postponed = service.loop.now_ms() < deadline_ms();
  return if_overdue;
}

Error Call::sleep_until(uint64_t time_ms) {
  client.postponed_ms.reset();
  client.job.reset();
  client.retry_ms = time_ms;
  client.is_asleep = true;
  file = nullptr;
  is_postponed = true;
  return {.code = Code::wait_timeout};
}

Error Call::leave_to_loop() {
  CASBOOK_ASSERT(worker);
  file = nullptr;
  is_postponed = true;
  is_left_to_loop = true;
  return {.code = Code::wait_timeout};
}

Result<void> Call::enter(Effect effect, bool needs_leader) {
  if (worker && slot) return leave_to_loop();
  if (!client.is_admitted && !try_admit_at_once(*this))
    if (auto admitted = admit(*this); !admitted) return admitted;
  BookFile* const current = worker ? worker->file : service.file();
  if (!current || current->has_moved()) {
    if (needs_leader && service.topology.is_cluster()) return Code::not_leader;
    return base::error_of(Code::book_moved,
                          current ? "" : base::cause_of(service.attached.error()));
  }
  if (client.pinned_incarnation != 0 && client.pinned_incarnation != service.make_pin(*current))
    return redis_error("TRYAGAIN the book was restored or replaced after the login",
                       Code::io_error);
  if (effect != Effect::reads && api::is_being_resized(current->core())) return Code::book_closed;
  if (!is_between_groups)
    if (auto member = check_membership(*this, effect == Effect::reads); !member) return member;
  if (auto own = check_route(*this); !own) return own;
  is_forwarded = needs_leader && (client.step || !current->leads());
  if (is_forwarded && worker) return leave_to_loop();
  if (is_forwarded && !client.step && !may_forward(*this)) return Code::not_leader;
  if (auto done = await_forwarded_payments(*this, is_forwarded && effect == Effect::pays); !done)
    return done;
  forwarded_before = client.forwarded.size();
  if (current->core().has_diverged()) return api::diverged(current->core());
  const Level best = current->best_level(), level = wait_policy.level.value_or(best);
  // What is durable already can be read without a daemon.
  if (effect != Effect::reads || level != best)
    if (auto given = api::check_level(current->core(), level); !given) return given;
  file = current;
  needs_confirmation = needs_leader && current->is_replicated() && !is_forwarded;
  condition = {.level = level, .effect = effect, .deadline_ms = deadline_ms()};
  return effect == Effect::reads ? catch_up(*this) : Result<void>();
}

Result<void> Call::await_position(Position position) {
  const commit::Store& store = file->core().store;
  // Read this before checking that the position was not undone, since a later term can reuse LSNs.
  const Position last = log::last_position(store);
  // A deposed leader may have records of its own at that LSN, and cannot judge a later term.
  const bool can_judge = !file->is_replicated() || position.term() <= last.term();
  if (can_judge && log::standing_of(store, position) == log::Standing::undone) return Code::undone;
  if (can_judge && position.lsn() <= last.lsn()) return {};
  return postpone(base::error_of(Code::wait_timeout, "this host has not reached position " +
                                                         std::to_string(position.value) + " yet"));
}

}  // namespace casbook::gateway
