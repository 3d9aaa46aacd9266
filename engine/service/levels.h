// The level that a command waits for, and the level that it reports.
//
// --durable and --quorum require a level: the command fails unless it is reached. Without them the
// command waits for the book's best level while that level is available, and a lower level is only
// a warning. --memory does not wait.
#pragma once

#include <string>

#include <casbook/book.h>
#include <casbook/session.h>

#include "support/amount_text.h"

namespace casbook::service {

struct LevelOptions {
  bool is_durable = false, is_quorum = false, is_memory = false;
  std::chrono::milliseconds timeout = std::chrono::seconds(5);

  bool is_given() const { return is_durable || is_quorum || is_memory; }
  // Returns the level without which the command fails.
  Until required() const {
    return {is_durable ? Level::durable : is_quorum ? Level::quorum : Level::memory, timeout};
  }
  // Returns the level at which to send. On a host that forwards, the library itself waits for the
  // best level, because only then does it send again what a failover has undone.
  Until to_send_in(const Book& book) const;
  // The same for ledgers and accounts. In a cluster the library always waits, because a failover
  // can drop some openings of a list and keep later ones.
  ChangeOptions to_change_in(const Book& book) const;
};

// Returns level_unavailable, with the reason, if the book cannot reach `level` at present.
Result<void> check_level(const std::string& book, const std::string& directory, Level level);

// Create it before the request is sent: what was durable by then needs no wait, however old it is.
class LevelWait {
 public:
  LevelWait(const Book& book, std::string name, std::string directory, const LevelOptions& options)
      : name_(std::move(name)),
        directory_(std::move(directory)),
        options_(options),
        durable_before_(book.durable_position()) {}

  // Returns the name of the level that `position` has reached. Without a level option it waits for
  // the best level, and prints a warning if it returns a lower one. `book` may be attached anew.
  // Precondition: `position` has reached the required level. Errors: undone.
  Result<std::string> finish(const Book& book, Position position) const;

 private:
  Result<void> wait_while_available(const Book& book, Position position, Level level) const;

  const std::string name_, directory_;
  const LevelOptions options_;
  const Position durable_before_;
};

}  // namespace casbook::service
