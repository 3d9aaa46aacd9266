// Gives the gateway's session the stamp and the turn of a request while the object lives.
#pragma once

#include "api/attempts.h"
#include "gateway/commands/call.h"

namespace casbook::gateway {

class LockAttempt {
 public:
  // Precondition: the call has entered the book.
  explicit LockAttempt(const Call& call) {
    Session& session = call.file->session();
    if (call.turn) turn_.emplace(session, call.turn->name, call.turn->arrival);
    if (call.stamp != Position{})
      stamp_.emplace(SessionAccess::impl_of(session).place->writer,
                     log::AttemptStamp{call.stamp, call.slot});
  }

 private:
  std::optional<api::TurnScope> turn_;
  std::optional<book::StampScope> stamp_;
};

}  // namespace casbook::gateway
