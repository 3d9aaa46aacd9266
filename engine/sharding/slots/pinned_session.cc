#include "slots/pinned_session.h"

#include "api/core.h"
#include "log/log_reader.h"

namespace casbook::sharding {

Result<std::unique_ptr<PinnedSession>> PinnedSession::open(std::shared_ptr<api::Core> core) {
  const auto session = core->attachment->open_session();
  if (!session) return session.error();
  return std::unique_ptr<PinnedSession>(new PinnedSession(std::move(core), *session));
}

PinnedSession::PinnedSession(std::shared_ptr<api::Core> core, uint32_t session)
    : core_(std::move(core)),
      slots_(core_->store),
      writer_(core_->store, session),
      leases_(core_->store, core_->attachment->ref(), &core_->lives),
      crossings_(writer_, core_->tables),
      payer_(*core_, writer_) {}

Result<OrderOutcome> PinnedSession::pay(const Order& order, const AdmitCrossing& admit) {
  book::Guard guards[kPaymentGuardsMax];
  const uint32_t count = std::min(order.payment.guard_count(), kPaymentGuardsMax);
  for (uint32_t i = 0; i < count; ++i) {
    const Lease& lease = order.payment.guards()[i];
    guards[i] = {leases_.table().unit_of(lease), lease::kHolder, lease.token.value};
  }
  return payer_.pay(order, {guards, count}, admit);
}

Result<void> PinnedSession::sync(std::chrono::milliseconds timeout) const {
  if (core_->has_moved()) return Code::book_moved;
  return api::wait_held(*core_, log::last_position(core_->store), api::best_level(*core_), timeout);
}

Result<void> PinnedSession::edit(const std::function<Result<bool>(book::SlotEdit&)>& change) {
  // Progress: another round means a commit on the table.
  for (;;) {
    book::SlotEdit edit(writer_);
    const auto has_changes = change(edit);
    if (!has_changes) return has_changes.error();
    const auto done = *has_changes ? edit.commit() : true;
    if (!done) return done.error();
    if (*done) return {};
  }
}

}  // namespace casbook::sharding
