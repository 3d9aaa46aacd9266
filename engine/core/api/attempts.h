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

}  // namespace casbook::api
