#include "journal/shortage.h"

#include <cerrno>
#include <thread>

#include "arena/os_file.h"

namespace casbook::journal {

bool Shortage::may_pass(int error_number) const {
  if (error_number == ENOSPC || error_number == EDQUOT) return copies_on_write;
  return error_number == EMFILE || error_number == ENFILE || error_number == EFBIG;
}

int Shortage::wait_out(const std::function<int()>& call) const {
  int failure = call();
  if (!may_pass(failure)) return failure;
  // Progress: the operator's, who lifts the limit or stops the daemon.
  for (; may_pass(failure) && limits.may_wait(); failure = call()) {
    const bool needs_room = failure == ENOSPC || failure == EDQUOT;
    limits.report(
        "journal_waits",
        arena::os_error(failure, "the journal is waiting to write in", directory).detail +
            (needs_room
                 ? ". Free some disk space there. File system snapshots may be holding old blocks"
                 : ""));
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  if (!may_pass(failure)) limits.report("journal_waits", {});
  return failure;
}

}  // namespace casbook::journal
