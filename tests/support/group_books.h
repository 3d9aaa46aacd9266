// The books of a cluster in one process: real movers, senders and members, joined by a link that
// calls the other side at once, and may lose what it carries. Everything is of level `memory`.
#pragma once

#include <deque>

#include "protocol/audit.h"
#include "protocol/credit_sender.h"
#include "protocol/mover.h"
#include "support/group_reading.h"
#include "support/small_book.h"

namespace casbook::test_support {

constexpr uint64_t kTestCluster = 7;

// Empty books, as files.
struct GroupFiles {
  explicit GroupFiles(uint32_t count, CreateOptions options = small_options());

  Restored restored;
  std::deque<ScratchDirectory> directories;
};

// What one process has of them.
class GroupBooks : public sharding::Link {
 public:
  struct Group {
    Book book;
    Session session;
    std::unique_ptr<sharding::PinnedSession> pinned_session;
  };
  enum class Fate { arrives, request_lost, answer_lost };

  explicit GroupBooks(const GroupFiles& files);

  Group& operator[](uint32_t group) { return groups_[group - 1]; }
  // Makes each book a group. Idempotent, as all below.
  void found();
  // Returns the group that serves the slot of an account or a key; between two, the giver's idea.
  uint32_t group_of(std::string_view account);
  Group& home_of(std::string_view account) { return (*this)[group_of(account)]; }
  Account handle_of(std::string_view account);
  Account open(std::string_view account, const AccountLimits& limits = {.min_available = 0});
  // Returns "AVAILABLE/HELD".
  std::string funds_of(std::string_view account);

  // Sends a payment as a gateway would, and delivers nothing.
  Result<Receipt> send(const PaymentId& id, std::string_view from, std::string_view to,
                       Amount amount, std::string_view reference = {});
  static Result<Receipt> send(Group& group, const sharding::Order& order);
  // The same, delivered until it has its answer.
  Result<Receipt> pay(const PaymentId& id, std::string_view from, std::string_view to,
                      Amount amount, std::string_view reference = {});
  // Sends a request by the names of its accounts, of which the first must be debited. A negative
  // amount is a debit. It delivers nothing.
  using Legs = std::vector<std::pair<std::string, Amount>>;
  Result<Receipt> order(std::string_view id, const Legs& legs, const PaymentTerms& terms = {});
  // The same, delivered until it has its answer.
  Code settle(std::string_view id, const Legs& legs, const PaymentTerms& terms = {});
  // Runs a new credit sender from each group to each, once. Returns the first error.
  Result<void> deliver();

  // Puts the slot of that account into the layout, as `revision`.
  void want(std::string_view account, uint32_t group, uint32_t revision);
  // Runs a new mover of each group until none has work or all fail. Returns the first error.
  Result<void> try_move();
  // Delivers and moves until the layout is reached.
  void move(std::string_view account, uint32_t group, uint32_t revision);

  // Returns the problems that the cluster's audit and each book's check find, as one text.
  std::string find_problems();
  // Gives a request to its group.
  std::string answer(uint32_t group, const std::string& request);

  sharding::Layout layout{.cluster = kTestCluster};
  std::chrono::milliseconds fence_max{60'000};
  std::function<Fate(const sharding::Envelope&)> fate = [](auto&) { return Fate::arrives; };
  std::vector<std::pair<uint32_t, std::string>> requests;  // all that were sent

 private:
  Result<std::string> exchange(uint32_t group, const std::string& request,
                               std::chrono::milliseconds timeout) override;

  std::deque<Group> groups_;
};

inline PaymentTerms part_of(std::string_view hold) {
  return {.kind = PaymentKind::capture, .related = payment_id(hold), .keeps_hold = true};
}
inline PaymentTerms refund_of(std::string_view payment) {
  return {PaymentKind::refund, payment_id(payment)};
}

// Payments within and across three groups, a hold, a sale with a fee, its refund, a lock and moves
// of their slots. It may be told again from its beginning, after an interruption anywhere, and then
// ends as kGroupStoryEnd.
void tell_group_story(GroupBooks& books);
std::string describe_group_story(GroupBooks& books);
constexpr std::string_view kGroupStoryEnd =
    "bank 1 -999/0, alice 3 582/40, bob 2 370/0, carol 2 7/0, hold 50, lock job-7, problems: ";

}  // namespace casbook::test_support
