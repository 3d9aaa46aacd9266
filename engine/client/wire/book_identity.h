// Which book a client belongs to, and what it knows about that book.
#pragma once

#include <set>

#include "client/wire/gateway_connection.h"

namespace casbook::client {

using service::BookFacts;

// A restore begins another incarnation of the book. The client follows it if all gateways serve it,
// or if the others have failed for ten seconds. In that case it must not be a copy that has run
// beside the present one. The client never returns to an earlier one, so it cannot pay in two by
// turns.
class BookIdentity {
 public:
  explicit BookIdentity(std::optional<uint64_t> book) : book_(book) {}

  std::optional<uint64_t> book() const { return book_; }
  // A book that joins a sharded deployment changes its number, but not its incarnation.
  bool is_own(const Login& login) const;
  // Returns whether the book of a working gateway has replaced the present one. `gateways` are all
  // that the client knows, and none has served it since `outage_ns`.
  bool is_replaced_by(const Login& login, std::span<const GatewayPtr> gateways,
                      int64_t outage_ns) const;
  // Returns whether another book is an unrelated or an earlier one. Precondition: adopt() has had
  // a lineage.
  bool is_excluded(const Login& login) const;
  // Notes that the present book has worked after that time of the boot clock.
  void note_working(int64_t since_ns) { worked_ns_ = std::max(worked_ns_, since_ns); }
  int64_t worked_ns() const { return worked_ns_; }
  void adopt(uint64_t book, std::span<const uint64_t> lineage = {});
  DurableMarks& marks() { return marks_; }
  const DurableMarks& marks() const { return marks_; }

 private:
  std::optional<uint64_t> book_;
  int64_t worked_ns_ = INT64_MIN;
  std::set<uint64_t> known_incarnations_;
  DurableMarks marks_;
};

}  // namespace casbook::client
