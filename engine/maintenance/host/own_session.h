// Lets the daemon commit like a payer, without keeping one of the book's sessions for itself.
#pragma once

#include "api/core.h"
#include "log/log_writer.h"

namespace casbook::daemon {

// Does nothing if all sessions are taken. Payers then make the commits that they need.
template <class Commit>
void commit_in_own_session(const api::Core& core, Commit commit) {
  const auto session = core.attachment->open_session();
  if (!session) return;
  log::LogWriter writer(core.store, *session);
  commit(writer);
  core.attachment->close_session(*session);
}

}  // namespace casbook::daemon
