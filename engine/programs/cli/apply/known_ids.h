// The book's payment IDs, as the comparison of a pain.001 with earlier files reads them.
#pragma once

#include <unordered_set>

#include "cli/apply/apply_target.h"
#include "lookup/known_ids.h"

namespace casbook::cli {

using lookup::KnownId;
using lookup::SkippedGap;

// What a scan must not miss, besides the IDs that were looked up or read before.
struct WantedIds {
  std::vector<uint64_t> contents{};
  std::vector<std::string> message_ids{};  // with which a text ID begins, before a slash
};

class KnownIds {
 public:
  // `book` is the target's, and must outlive the result.
  static std::unique_ptr<KnownIds> open(const ApplyTarget& target, BookClient& book);
  virtual ~KnownIds() = default;

  // Announces calls of find_position(), so that they need no round trip each.
  virtual void prefetch(std::span<const PaymentId> ids) = 0;
  // Returns {} for an unused ID.
  virtual Result<Position> find_position(const PaymentId& id) = 0;
  // These three work as in lookup::KnownIds, but may leave out what is not wanted.
  virtual std::vector<uint64_t> hash_contents(const Payment& payment) = 0;
  // Returns the position of the oldest of all IDs, or {} if there is none or none is wanted.
  virtual Result<Position> scan(const WantedIds& wanted,
                                const std::function<void(const KnownId&)>& visit) = 0;
  // Wanted payments have one of `tags` as the first word of their user data.
  virtual Result<SkippedGap> read_payments(
      Position from, const std::unordered_set<uint64_t>& tags,
      const std::function<void(const PaymentInfo&)>& visit) = 0;
};

// Precondition: the user may read everything, and the deployment is not sharded.
std::unique_ptr<KnownIds> open_remote_known_ids(RemoteBook& book);

}  // namespace casbook::cli
