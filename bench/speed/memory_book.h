// A book without a daemon, which has been paid into until it evicts an ID for each new one.
#pragma once

#include "served/served_book.h"
#include "speed/batch_payer.h"
#include "speed/scale.h"

namespace casbook::bench {

struct MemoryBook {
  explicit MemoryBook(const Scale& scale)
      : book(must(Book::create(name, book_options(scale.many_accounts + 1, scale.ids)))) {
    Session session = must(book.open_session());
    accounts = open_accounts(session, scale.many_accounts);
    pay_in_batches(book, accounts, {.batch = scale.batch, .level = Level::memory},
                   after_payments(scale.warm_entries_per_id * scale.ids));
  }

  const std::string name = own_name();
  Book book;
  const DestroyedAtEnd end{name};
  std::vector<Account> accounts;
};

}  // namespace casbook::bench
