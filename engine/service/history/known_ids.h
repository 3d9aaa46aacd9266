// The book's payment ids, in its table and on disk, read as a whole. Each has its answer and a hash
// of the payment's content. Unlike the record of a payment, those outlast a reboot and a resize.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <unordered_set>

#include <casbook/book.h>
#include <map>

namespace casbook::api {
struct Core;
}

namespace casbook::service {

struct KnownId {
  PaymentId id;
  uint64_t content = 0;
  Position position;
  int64_t time_ms = 0;
  bool is_executed = false;  // or on its way to another group; otherwise it is a recorded refusal
};

// The last records that a reading of payments needed, and that this host lacks.
struct SkippedGap {
  uint64_t last_lsn = 0;  // 0 if nothing was skipped
};

// What a scan must not miss, besides the IDs that were looked up or read before.
struct WantedIds {
  std::vector<uint64_t> contents{};
  std::vector<std::string> message_ids{};  // with which a text ID begins, before a slash
};

// For each tag_of_file() that has answers in the book, the LSN of the first. The tag kAnyFile
// stands for payments whose file cannot be told.
using FileTags = std::map<uint64_t, uint64_t>;
constexpr uint64_t kAnyFile = 0;

class KnownIds {
 public:
  using PaymentVisitor = std::function<bool(const PaymentInfo&)>;

  virtual ~KnownIds() = default;
  // Announces calls of find_position(), so that they need no round trip each.
  virtual void prefetch(std::span<const PaymentId>) {}
  // Returns {} for an unused ID.
  virtual Result<Position> find_position(const PaymentId& id) = 0;
  // Returns the hashes that the table may hold for this payment: one, or two if the book has joined
  // a sharded deployment.
  virtual std::vector<uint64_t> hash_contents(const Payment& payment) = 0;
  // Visits once each wanted ID that had a result before the call, and possibly others.
  // It reads the whole table and the runs on disk. Returns the position of the
  // oldest of all IDs, or {}. Errors: backpressure if a run cannot be read.
  virtual Result<Position> scan(const WantedIds& wanted,
                                const std::function<void(const KnownId&)>& visit) = 0;
  // Visits the executed payments from `from` on, or only those in the ring if that is {}. It may
  // leave out those whose user data begins with none of the `tags`, and may end after the record in
  // which `visit` returns false.
  virtual Result<SkippedGap> read_payments(Position from, const std::unordered_set<uint64_t>& tags,
                                           const PaymentVisitor& visit) = 0;

  // Reads all IDs, and the history of the hashed ones.
  virtual Result<FileTags> list_files() = 0;
};

// It leaves out nothing.
class LocalKnownIds final : public KnownIds {
 public:
  explicit LocalKnownIds(std::shared_ptr<api::Core> core) : core_(std::move(core)) {}

  Result<Position> find_position(const PaymentId& id) override;
  std::vector<uint64_t> hash_contents(const Payment& payment) override;
  Result<Position> scan(const WantedIds&,
                        const std::function<void(const KnownId&)>& visit) override;
  Result<SkippedGap> read_payments(Position from, const std::unordered_set<uint64_t>&,
                                   const PaymentVisitor& visit) override;
  Result<FileTags> list_files() override;

 private:
  std::shared_ptr<api::Core> core_;
};

}  // namespace casbook::service
