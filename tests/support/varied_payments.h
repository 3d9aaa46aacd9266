// A leader whose common payments use every part of a packed payment.
#pragma once

#include <random>

#include "commit/executor.h"
#include "log/log_reader.h"
#include "support/dated_id.h"
#include "support/replica_arena.h"
#include "support/spilled_book.h"

namespace casbook::test_support {

// Returns the records from `from_lsn` on in the plain form, which stored journals have.
inline raft::LogEntry take_plain(const commit::Store& store, uint64_t from_lsn,
                                 uint64_t bytes_max) {
  raft::LogEntry entry{.first_lsn = from_lsn};
  log::EncodedRecord record;
  for (; log::fetch_encoded(store, from_lsn + entry.count, record) == log::Fetch::got;
       ++entry.count) {
    const auto bytes = std::as_bytes(record.span());
    const uint64_t term = Position{record.span()[2]}.term();
    if (entry.count > 0 && (term != entry.term || entry.body.size() + bytes.size() > bytes_max))
      break;
    entry.term = term;
    entry.body.insert(entry.body.end(), bytes.begin(), bytes.end());
  }
  return entry;
}

// Its table of IDs is small and often spilled, so payments evict IDs. They have each form of ID
// that the short path takes, codes, user data, guards, either order, amounts of every length,
// further postings and references.
class VariedPayments {
 public:
  VariedPayments() : book(make_options()), replica(book.directory.path(), "book") {
    const std::vector<Account> accounts = {book.open("a", kNoLimits), book.open("b", kNoLimits),
                                           book.open("c", kNoLimits), book.world};
    const std::vector<Account> others = {book.open("d", kNoLimits), book.open("e", kNoLimits),
                                         book.open("f", kNoLimits), book.open("g", kNoLimits)};
    const Grant grant = must(book.session.try_acquire("job", {.ttl = std::chrono::hours(1)}));
    std::mt19937_64 random(7);
    for (uint64_t n = 1; n <= 900; ++n) {
      step_time(50);
      const Account from = accounts[n % 4];
      const Account to = accounts[(n + 1 + random() % 3) % 4];
      const auto amount = static_cast<Amount>(1 + (random() >> (12 + n % 52)));
      Payment payment(make_id(n, random));
      if (n % 2 == 0)
        payment.debit(from, amount).credit(to, amount);
      else
        payment.credit(to, amount).debit(from, amount);
      if (n % 9 == 0)
        payment.debit(others[0], 1)
            .credit(others[1], amount)
            .debit(others[2], amount)
            .credit(others[3], 1);
      if (n % 6 == 1) payment.reference(std::string(1 + random() % kReferenceBytesMax, 'r'));
      if (n % 10 > 5) payment.user(std::string(1 + n / 10 % kUserNameBytesMax, 'u'));
      if (n % 5 == 0) payment.code(static_cast<uint32_t>(random()));
      if (n % 7 == 0) payment.user_data(random(), n);
      if (n % 11 == 0) payment.guard(grant.lease);
      must(book.session.pay(payment));
      if (n % 26 == 0) book.spill();
      if (n != 450) continue;
      // Another term, so that versions and the token are from an earlier one.
      commit::Executor executor(store());
      const uint64_t term = book.book.position().term();
      executor.seal(term);
      executor.open(term + 1);
    }
  }

  const commit::Store& store() const { return replica.store(); }
  std::vector<raft::LogEntry> entries(uint64_t bytes_max) const {
    std::vector<raft::LogEntry> list;
    for (uint64_t lsn = commit::kFirstLsn; lsn < log::log_end(store()); lsn += list.back().count)
      list.push_back(must(replica->take(lsn, bytes_max)));
    return list;
  }
  std::vector<raft::LogEntry> plain_entries(uint64_t bytes_max) const {
    std::vector<raft::LogEntry> list;
    for (uint64_t lsn = commit::kFirstLsn; lsn < log::log_end(store()); lsn += list.back().count)
      list.push_back(take_plain(store(), lsn, bytes_max));
    return list;
  }

  SpilledBook book;
  ReplicaArena replica;

 private:
  static CreateOptions make_options() {
    CreateOptions options = small_options();
    options.records = 8192;
    return options;
  }
  static PaymentId make_id(uint64_t n, std::mt19937_64& random) {
    if (n % 13 == 0) return payment_id(std::string(n % 110 + 14, 'p') + std::to_string(n));
    if (n % 17 == 0) return ulid(base::wall_clock_ms(), n);
    if (n % 4 == 0) return payment_id(n);
    if (n % 4 == 1) return payment_id("order-" + std::to_string(n));
    if (n % 4 == 2) return uuid_v7(base::wall_clock_ms(), n);
    return {ExternalId::of_uuid((random() & ~uint64_t{0xf000}) | 0x4000, random())};
  }
};

}  // namespace casbook::test_support
