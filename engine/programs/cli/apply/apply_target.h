// The book that a run of `apply` pays into.
#pragma once

#include "cli/menu.h"
#include "client/direct/command_book.h"

namespace casbook::cli {

class ApplyTarget {
 public:
  // Logs in at once if `book` is a URL. `access` says whether the run may pay.
  static Result<ApplyTarget> open(const std::string& book, const Common& common,
                                  client::Access access, const service::LevelOptions& level);

  const std::string& book() const { return book_; }
  const std::string& directory() const { return common_.directory; }
  std::chrono::milliseconds timeout() const { return level_.timeout; }
  // Returns null for a book on this host.
  client::CommandBook* remote() const { return remote_.get(); }
  // A book on this host is opened anew for each stage of the run, because it may have been replaced
  // meanwhile.
  Result<std::shared_ptr<client::CommandBook>> observe(
      client::Access access = client::Access::read) const;
  // Opens the same book for a worker, which needs its own connection.
  Result<std::shared_ptr<client::CommandBook>> open_again() const;
  // Returns level_unavailable if a book on this host cannot reach the run's level at present.
  Result<void> check_level() const;
  // Returns when the book has all that was acknowledged, and all that it has is at the run's level.
  Result<void> await_reads() const;
  // Returns bad_argument unless this user sees all IDs and accounts of one book.
  Result<void> expect_whole_view(const std::string& what) const;
  // Waits until no crash can undo what the book has now.
  Result<void> await_best_level() const;
  // Does that, and fails with undone unless the book then has this many entries.
  Result<void> await_entries(uint64_t tag, uint64_t count) const;

 private:
  ApplyTarget(std::string book, Common common)
      : book_(std::move(book)), common_(std::move(common)) {}

  std::string book_;
  Common common_;
  service::LevelOptions level_;  // deferred
  std::shared_ptr<client::CommandBook> remote_;
};

// Returns whether an opening waits for a full table of accounts to grow.
bool may_book_grow(const client::CommandBook& book);
// Returns about how many more payment IDs fit into the book, or UINT64_MAX if no limit is known.
uint64_t count_payment_room(const client::CommandBook& book);

}  // namespace casbook::cli
