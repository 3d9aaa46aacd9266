// When each incarnation of a book has last worked for a client, or for one that was reopened from
// it in any process. A server's idle parent and its new workers thus know what its other workers
// have seen, and do not follow a copy that has run beside the book (BookIdentity).
//
// Lock-free. An entry is claimed and its time is raised by one CAS each, so a process that dies at
// any point leaves a valid table.
#pragma once

#include <array>
#include <memory>

#include <sys/mman.h>

#include "arena/os_file.h"
#include "base/atomic.h"

namespace casbook::client {

class WorkingTimes {
 public:
  // The table is in memory that forked children share.
  static Result<std::shared_ptr<WorkingTimes>> create() {
    void* const page = mmap(nullptr, sizeof(WorkingTimes), PROT_READ | PROT_WRITE,
                            MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (page == MAP_FAILED) return arena::os_error(errno, "map", "a page");
    return std::shared_ptr<WorkingTimes>(new (page) WorkingTimes(),
                                         [](WorkingTimes* own) { munmap(own, sizeof *own); });
  }

  // Adds a time of the boot clock, and returns the latest one for this incarnation. If the table is
  // full, a further incarnation has only the caller's own time.
  int64_t merge(uint64_t book, int64_t worked_ns) {
    for (Entry& entry : entries_) {
      if (entry.book.load_acquire() == 0) entry.book.cas_acq_rel(0, book);  // [working-times]
      if (entry.book.load_acquire() != book) continue;                      // [working-times]
      // Progress: a failed exchange means that another client has raised the time.
      while (true) {
        const int64_t seen_ns = entry.worked_ns.load_acquire();  // [working-times]
        if (seen_ns >= worked_ns) return seen_ns;
        entry.worked_ns.cas_acq_rel(seen_ns, worked_ns);  // [working-times] It orders nothing.
      }
    }
    return worked_ns;
  }

 private:
  struct Entry {
    base::PrivateAtomic<uint64_t> book{};
    base::PrivateAtomic<int64_t> worked_ns{};
  };

  std::array<Entry, 256> entries_{};
};

}  // namespace casbook::client
