// Moves a book to a new file with other limits. The book is closed and copied. The remaining
// steps depend on how it is kept:
//
// - Without a journal, the new file takes the name (arena::replace()), open in the next term.
// - With a journal, a checkpoint of the new file is written beside it. The old file retires, the
//   checkpoint replaces the journal (journal::install()), and the new file takes the name. It stays
//   closed until a daemon resumes it.
// - A running daemon does the same, but shuts the book only once the new file is allocated, and
//   then serves that file (lone_host.cc). For a cluster, see group_resize.h.
//
// A process that has the book open never gets a receipt for a commit that comes after the copy. It
// follows a served book to the new file (api/live_resize.h), and is answered book_moved otherwise.
// Crash windows:
//   Z0 a served book is sealed, perhaps not journaled to its end: the next daemon resumes it
//   Z1 the book is quarantined, nothing else: lift that, and resize again
//   Z2 as C4 (arena/create.cc): resize again
//   Z3 the checkpoint is not marked yet: the next daemon removes it, and serves the book as it was
//   Z4 the old file has retired, the mark is not there: the next daemon builds the book as it was
//   Z5 marked: the next daemon finishes the installation, and builds the book from that
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include <casbook/book.h>

namespace casbook::api {
struct Core;
}
namespace casbook::arena {
struct CreateRequest;
}
namespace casbook::journal {
class Storage;
}

namespace casbook::daemon {

// The limits of CreateOptions. An absent one keeps its value.
struct NewLimits {
  std::optional<uint64_t> accounts{}, payments{}, leases{}, ledgers{};
  std::optional<uint64_t> sessions{}, records{};
  std::optional<uint64_t> holds{};
  bool operator==(const NewLimits&) const = default;
};

using AskDaemon = std::function<Result<void>(bool is_replicated)>;
// Resizes a book, which needs memory for both files at once. Calls `ask` if a daemon has to do the
// work. These errors leave the book unchanged: bad_argument if a limit is too small, backpressure
// if a subscriber has unread records, book_closed if the daemon was killed, quarantined, damaged,
// and the errors of creating a book, of the journal and of `ask`.
Result<void> resize_or_ask(const std::string& directory, const std::string& book,
                           const NewLimits& limits, const AskDaemon& ask);

// The steps by which the daemon of a single host leaves the book to a resize.
struct ServiceSteps {
  // Seals the term and journals all of it.
  std::function<Result<void>()> shut_book;
  // Stops writing the journal, which is about to be replaced.
  std::function<void()> leave_journal;
};
// Resizes for the serving daemon, which must take no checkpoint meanwhile. An error does not undo
// the steps that have run, and the file may have retired (Z4, Z5).
Result<void> resize_served(const std::shared_ptr<api::Core>& core,
                           const arena::CreateRequest& request, journal::Storage& storage,
                           const ServiceSteps& steps);

}  // namespace casbook::daemon
