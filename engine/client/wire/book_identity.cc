#include "client/wire/book_identity.h"

#include "base/assert.h"
#include "base/clock.h"
#include "base/limits.h"
#include "support/amount_text.h"

namespace casbook::client {

BookFacts BookFacts::read(const ReplyPart& reply) {
  const bool is_durable = reply["level"].text() == level_name(Level::durable);
  reply.expect(is_durable || reply["level"].text() == level_name(Level::memory));
  BookFacts facts{reply["book"].number(), is_durable ? Level::durable : Level::memory,
                  reply["sharded"].flag(), reply["reads_all"].flag(),
                  static_cast<size_t>(reply["max_request"].integer(1024, 1 << 30))};
  const auto words = reply["ledgers"].items(2 * size_t{UINT16_MAX});
  for (size_t i = 0; i + 1 < words.size(); i += 2)
    facts.scales.emplace_back(words[i].text(kLedgerNameBytesMax),
                              words[i + 1].integer(0, kScaleMax));
  return facts;
}

bool BookIdentity::is_own(const Login& login) const {
  return !book_ || login.book == book_ || login.log.lineage.back() == book_;
}

bool BookIdentity::is_excluded(const Login& login) const {
  CASBOOK_ASSERT(!known_incarnations_.empty());
  return known_incarnations_.contains(*login.book) ||
         !known_incarnations_.contains(login.log.lineage.front());
}

bool BookIdentity::is_replaced_by(const Login& login, std::span<const GatewayPtr> gateways,
                                  int64_t outage_ns) const {
  // The present book may only be waiting for a restart or an election.
  constexpr int64_t kOutageNsMin = 10'000 * base::kNsPerMs;
  if (is_excluded(login)) return false;
  const bool is_successor =
      login.served_since_ns > worked_ns_ && !base::mutated(base::Mutant::client_restore_unanimous);
  const int64_t now_ns = base::monotonic_ns();
  return std::ranges::all_of(gateways, [&](const GatewayPtr& gateway) {
    if (gateway->failed_ns < std::max(outage_ns, now_ns - kOutageNsMin)) return false;
    return gateway->book == login.book || (is_successor && now_ns - outage_ns > kOutageNsMin);
  });
}

void BookIdentity::adopt(uint64_t book, std::span<const uint64_t> lineage) {
  book_ = book;
  known_incarnations_.insert(book);
  known_incarnations_.insert(lineage.begin(), lineage.end());
}

}  // namespace casbook::client
