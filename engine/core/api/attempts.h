// Stamps and floors (book/pay/attempt_floors.h) for the calls of a session.
#pragma once

#include "api/session_commit.h"
#include "book/pay/attempt_floors.h"

namespace casbook::api {

// The stamp also applies if the session follows its book into another file.
inline book::StampScope stamp_session(Session& session, const log::AttemptStamp& stamp) {
  return {SessionAccess::impl_of(session).place->writer, stamp};
}

// Commits on this host, at the level `memory`.
inline Result<book::EndedAttempts> end_attempts(Session& session, const PaymentId& id,
                                                book::PayerSlot slot) {
  return SessionAccess::impl_of(session).commit([&](SessionAccess::Impl::Place& at) {
    return book::end_attempts(at.writer, at.core->tables, at.payer.ids(), id, slot);
  });
}

// Ends the earlier attempts to acquire a lease, and frees what they have granted to the owner. An
// attempt commits either before the floor is raised, and is then found, or never.
Result<void> abandon_acquisition(Session& session, std::string_view name, uint64_t owner_id);

// Lets the session act for a waiter of the lease while it lives. See lease/wait_queues.h.
class TurnScope {
 public:
  TurnScope(Session& session, std::string_view name, lease::Arrival arrival)
      : session_(SessionAccess::impl_of(session)) {
    session_.place->leases.act_for_waiter(name, arrival);
  }
  ~TurnScope() { session_.place->leases.act_for_waiter({}, 0); }
  TurnScope(const TurnScope&) = delete;
  TurnScope& operator=(const TurnScope&) = delete;

 private:
  SessionAccess::Impl& session_;
};

}  // namespace casbook::api
