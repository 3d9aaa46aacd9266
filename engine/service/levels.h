// The level that a command waits for. That is the book's best level unless an option names another.
// A command that does not reach its level fails.
#pragma once

#include <string>

#include <casbook/book.h>
#include <casbook/session.h>

#include "support/amount_text.h"

namespace casbook::service {

struct LevelOptions {
  bool is_durable = false, is_memory = false;
  std::chrono::milliseconds timeout = std::chrono::seconds(5);
  // The caller makes many calls, and waits for them together before it reports anything.
  bool is_deferred = false;

  // Returns the level that an option has named.
  std::optional<Level> named() const;
  Level level_in(const Book& book) const { return named().value_or(book.best_level()); }
  Until until_in(const Book& book) const { return {level_in(book), timeout}; }
  // The same for ledgers and accounts. A cluster defers nothing, because a failover can drop some
  // openings of a list and keep later ones.
  ChangeOptions to_change_in(const Book& book) const;
};

// Returns level_unavailable, with the reason, if the book cannot reach `level` at present.
Result<void> check_level(const std::string& book, const std::string& directory, Level level);

// Waits until `position` has reached the level. A position that has done so needs no daemon.
// `name` and `directory` are those of `book`. Errors: level_unavailable, outcome_unknown.
Result<void> await_level(const Book& book, const std::string& name, const std::string& directory,
                         Position position, const LevelOptions& options);

}  // namespace casbook::service
