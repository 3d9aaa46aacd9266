// The book that a run of `apply` pays into.
#pragma once

#include "cli/remote/remote_book.h"

namespace casbook::cli {

class ApplyTarget {
 public:
  // Logs in at once if `book` is a URL. `access` says whether the run may pay.
  static Result<ApplyTarget> open(const std::string& book, const Common& common, Access access,
                                  const LevelOptions& level);

  const std::string& book() const { return book_; }
  const std::string& directory() const { return common_.directory; }
  // Returns null for a book on this host.
  RemoteBook* remote() const { return remote_.get(); }
  // A book on this host is opened anew for each stage of the run, because it may have been replaced
  // meanwhile, and because no attachment may be left when the workers are forked.
  Result<std::shared_ptr<BookClient>> observe() const;

 private:
  ApplyTarget(std::string book, Common common)
      : book_(std::move(book)), common_(std::move(common)) {}

  std::string book_;
  Common common_;
  std::shared_ptr<RemoteBook> remote_;
};

}  // namespace casbook::cli
