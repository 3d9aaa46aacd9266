// A book in a new file: with other limits, or in the format of this release.
//
//   book shut --everything copied into a new file--> one of
//
//   kept in memory    the new file takes the name (arena::replace()), open in the next term
//   kept by a journal a checkpoint of the new file stands beside the journal --> the old file
//                     retires --> the checkpoint takes the journal's place (journal::install())
//                     --> the new file takes the name, shut until the next daemon resumes it
//   served            the same, by the daemon, which shuts the book only when the new file is
//                     allocated, and then serves that file (lone_host.cc)
//   kept by a group   group_resize.h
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

#include <chrono>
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

// As in CreateOptions; what is not given stays.
struct NewLimits {
  std::optional<uint64_t> accounts{}, payments{}, payments_per_day{}, leases{}, ledgers{};
  std::optional<uint64_t> sessions{}, records{};
  std::optional<std::chrono::milliseconds> window{};
  std::optional<uint64_t> holds{};
  bool grows_in_place = false;  // reserves the addresses for that
  bool operator==(const NewLimits&) const = default;
};

// What becomes of the records that the journal of a single host has. The new file needs a new
// journal, so they are kept in the archive, which is made for them if there is none.
enum class History { keep, drop };

// What came of it.
struct Resized {
  uint32_t old_format = 0, format = 0;
};

using AskDaemon = std::function<Result<void>(bool is_replicated)>;
// Memory for both files is needed at one time. The ring of records begins anew: what followers have
// not read would be missing. Errors, each leaving the book as it was: bad_argument: a limit, and
// what it has to hold; already_served: by an earlier release; quarantined; backpressure: a follower
// is behind; book_closed: its daemon was killed; damaged; those of creating a book, of the journal
// and of `ask`, which is called if a daemon has to do the work.
Result<Resized> resize_or_ask(const std::string& directory, const std::string& book,
                              const NewLimits& limits, History history, const AskDaemon& ask);
// Resizes for a caller that holds the locks of the book and of `storage`. That is the book's
// journal, or the one that is about to adopt the book, or null.
Result<void> resize_locked(const std::shared_ptr<api::Core>& core,
                           const arena::CreateRequest& request, journal::Storage* storage,
                           History history = History::keep);

// The steps by which the daemon of a single host leaves the book to a resize.
struct ServiceSteps {
  // Seals the term and journals all of it.
  std::function<Result<void>()> shut_book;
  // Stops writing the journal, which is about to be replaced.
  std::function<void()> leave_journal;
};
// Resizes for the daemon that serves the book, and that takes no checkpoint meanwhile. After an
// error the book is as the steps that were called have left it, or it has retired (Z4, Z5).
Result<void> resize_served(const std::shared_ptr<api::Core>& core,
                           const arena::CreateRequest& request, journal::Storage& storage,
                           History history, const ServiceSteps& steps);

// Returns the format of the book's cells, and the one that upgrade() brings.
Result<Resized> format_of(const std::string& directory, const std::string& book);

}  // namespace casbook::daemon
