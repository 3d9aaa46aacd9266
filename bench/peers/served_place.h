// Serves the book of a durable design of casbook.
#pragma once

#include <memory>
#include <string>

#include "peers/casbook_caller.h"
#include "served/served_book.h"

namespace casbook::peers {

// Starts a daemon, opens the accounts, and enters them into `place`. Returns why that has failed,
// or an empty text.
inline std::string serve_place(const Shape& shape, uint64_t sessions,
                               std::unique_ptr<bench::ServedBook>& served, CasbookPlace& place) {
  served = std::make_unique<bench::ServedBook>(
      shape.folder,
      bench::ServedShape{
          .accounts = shape.accounts, .payments = shape.payments, .sessions = sessions});
  if (std::string why = served->serve(); !why.empty()) return why;
  place.name = served->name();
  auto book = Book::attach(place.name);
  if (!book) return book.error().message();
  auto session = book->open_session(Level::memory);
  return session ? open_casbook_accounts(*session, shape, place) : session.error().message();
}

}  // namespace casbook::peers
