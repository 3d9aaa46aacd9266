// A book without ledgers, under the virtual clock, as LedgerRun needs it.
#pragma once

#include "support/small_book.h"

namespace casbook::test_support {

inline void pass_virtual_time(std::chrono::nanoseconds time) {
  base::injected_clock.virtual_ns += time.count();
}

class EmptyBook {
 public:
  explicit EmptyBook(CreateOptions options)
      : book(create(directory, std::move(options))), session(must(book.open_session())) {}

  Restored restored;
  ScratchDirectory directory;
  Book book;
  Session session;

 private:
  static Book create(const ScratchDirectory& directory, CreateOptions options) {
    pass_virtual_time(std::chrono::seconds(1'700'000'000));
    options.directory = directory.path();
    return must(Book::create("book", options));
  }
};

}  // namespace casbook::test_support
