// The order of a crossing: what its first commit stores for the last one. It takes cells of the
// table of holds, with the key {hash of the hold's ID, (another hash << 2) + part} and 8 words
// each:
//
//   0      payee's kind | bytes << 8 | reference bytes << 16 | user bytes << 24 | words of the
//          last two parts << 32
//   1      the payee or its digest, 5 words
//   6      user data, 2 words
//   8      the reference followed by the user, filled up to whole words
//   ..     the whole payee, if it has more than 40 bytes
//   ..     the extension, unless the payment has one debit and then one credit:
//            PaymentKind | keeps the hold << 8 | postings << 16 | remote posting << 24 | code << 32
//            the content, the payment's ID, and the related ID with the original's LSN << 16
//            for each posting, account << 32 | ledger << 1 | side, and the amount
//            of a refund, for each posting the key and the place of its RefundShare, and then,
//            unless the order ends there: the original's attempt, the limit of each share of the
//            target, and for each further remote posting its index and its account
#pragma once

#include <vector>

#include <boost/container/static_vector.hpp>

#include "book/pay/holds.h"
#include "crossing/credit.h"

namespace casbook::sharding {

struct CrossingOrder {
  using Indexes = boost::container::static_vector<uint32_t, kPaymentPostingsMax>;

  Payment payment;
  PaymentKind kind = PaymentKind::payment;
  PaymentId related{};
  bool keeps_hold = false;
  uint32_t remote = 1;  // the posting of the payee; only its ledger is known here
  AccountId payee{};
  uint64_t content = 0;
  CreditDetails details{};                                        // without the hold
  std::vector<std::pair<uint32_t, ExternalId>> further_remote{};  // of a refund, by posting

  // Returns null if this group books the posting.
  const ExternalId* find_remote_account(uint32_t posting) const;
  bool has_extension() const {
    return kind != PaymentKind::payment || payment.posting_count() != 2 || remote != 1;
  }
  // Returns the indexes of the first postings of this group's accounts that lose money.
  Indexes list_debited() const;
  // Returns the posting of the account that the payee sees as its payer.
  uint32_t find_payer() const;
  Amount debit_of(uint32_t posting) const;
  // Returns the ID of the hold on a debited account that does not have the order.
  PaymentId id_of_leg(uint32_t posting) const;
};

struct StoredOrder {
  CrossingOrder order;
  std::vector<book::HoldCell> cells{};
};

// Adds the order to the commit that begins its crossing, and returns the number of its cells.
// Errors: book_full; bad_argument if it does not fit into the commit.
Result<uint32_t> add_order(book::Holds& holds, commit::WriteSet& set, const PaymentId& hold,
                           const CrossingOrder& order);
// Returns nothing if the crossing has ended, or has gone on, since its hold was read.
std::optional<StoredOrder> read_order(const commit::Store& store, const book::Tables& tables,
                                      const book::HoldTable& table, const book::HoldCell& hold);

// Takes a cell for a key that is no hold's, and writes `words` from its word 1 on.
Result<void> add_keyed(book::Holds& holds, commit::WriteSet& set, const book::HoldKey& key,
                       const book::HoldCell& home, std::span<const uint64_t> words);

}  // namespace casbook::sharding
