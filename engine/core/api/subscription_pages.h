// The cursors and pages of a subscription to payments, for the gateway and the client alike.
#pragma once

#include <functional>
#include <map>
#include <unordered_map>

#include "api/core.h"
#include "log/record.h"

namespace casbook::api {

// The scans of other subscribers wait meanwhile.
constexpr uint64_t kRecordsInScanMax = 16384;

struct FollowCursor {
  Position position;
  uint64_t incarnation = 0;  // 0 if it is not known
};

// Reads "position" or "position:incarnation".
std::optional<FollowCursor> parse_follow_cursor(std::string_view text);
std::string format_follow_cursor(const commit::Store& store, Position position);
// Returns the last record that no recovery undoes.
Position find_history_end(const commit::Store& store);
bool is_cursor_undone(const commit::Store& store, Position cursor, uint64_t incarnation,
                      Position end);
Error records_after_cursor_missing();

// The keys of the maps below are the indexes of accounts.
using HeldBalances = std::map<uint32_t, std::optional<Amount>>;
// Returns what the accounts held at a position. It leaves out those that it cannot read.
using HeldReader = std::function<HeldBalances(std::span<const Account>, Position)>;
// Returns nothing if the ring does not reach back that far.
std::optional<HeldBalances> read_held_in_ring(const Core& core, std::span<const Account> accounts,
                                              Position at);

struct ScannedPayment {
  PaymentInfo payment;
  uint32_t item = 0;                   // its place in its record
  std::map<uint32_t, size_t> lines{};  // its places in ScannedPayments::lines
};

struct ScannedPayments {
  std::vector<ScannedPayment> payments{};
  std::map<uint32_t, std::vector<HistoryLine>> lines{};  // of the followed accounts
  Position last;                                         // of the last record that was read
};

// Collects the executed payments of some accounts from consecutive records.
class PaymentCollector {
 public:
  PaymentCollector(const Core& core, Position after, size_t count_max,
                   std::function<bool(const AccountInfo&)> accepts);

  // Returns whether it wants the next record.
  bool take(const log::Record& record);
  // Takes records up to `last_lsn`, and stops early where the ring lacks one. Errors: damaged.
  Result<void> read_ring(uint64_t last_lsn);
  bool is_full() const { return found_.payments.size() >= count_max_; }
  Position last() const { return found_.last; }
  ScannedPayments finish(const HeldReader& read_held);

 private:
  bool is_wanted(Account account);

  const Core& core_;
  const size_t count_max_;
  const std::function<bool(const AccountInfo&)> accepts_;
  ScannedPayments found_;
  std::unordered_map<uint32_t, bool> verdicts_;
};

}  // namespace casbook::api
