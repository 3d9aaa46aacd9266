#include "client/wire/book_identity.h"

#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "base/limits.h"
#include "support/amount_text.h"

namespace casbook::client {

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
