// The requests of the random workload and their answers, as plain values.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <casbook/account.h>
#include <casbook/hold.h>

namespace casbook::test {

// A handle, together with the account that its owner means by it.
struct KeptHandle {
  Account handle{};
  std::string name{};  // empty for a handle that was built by hand
  std::string ledger{};
};

struct LedgerLeg {
  KeptHandle account;
  Side side = Side::debit;
  Amount amount = 0;
};

// The fields are those of Payment and PaymentTerms with the same names.
struct TransferTerms {
  PaymentKind kind = PaymentKind::payment;
  std::string related{};
  std::chrono::milliseconds ttl{};
  std::optional<Amount> amount{};
  bool keeps_hold = false;
  BalancedSide balanced = BalancedSide::none;
  bool closes_account = false;
  uint32_t code = 0;
  uint64_t user_data = 0;
  std::string reference{};

  bool operator==(const TransferTerms&) const = default;
};

// Anything that is done under one payment ID.
struct LedgerTransfer {
  std::string id;
  std::vector<LedgerLeg> legs{};
  TransferTerms terms{};
  std::vector<Lease> guards{};
};

// The functions of Session with the same names.
enum class LedgerCall : uint8_t {
  open_ledger,
  open_account,
  change_account,
  close_account,
  reopen_account,
  submit,
  submit_linked,
  void_hold,
  expire_holds,
  try_acquire,
  renew,
  release,
};

struct LedgerRequest {
  LedgerCall call = LedgerCall::submit;
  std::vector<LedgerTransfer> transfers{};
  std::string name{};  // of the ledger, account, hold or lease
  uint32_t scale = 0;
  AccountOptions opening{};
  KeptHandle account{};
  AccountChange change{};
  std::optional<Position> unchanged_since{};
  Lease lease{};
  std::chrono::milliseconds ttl{};
  uint64_t owner = 0;
  // The owner of a bound lease is an attachment, so each `owner` must use a Book of its own.
  bool is_bound = false;

  bool is_plain_payment() const;
  bool concerns_lease() const { return call >= LedgerCall::try_acquire; }
};
using LedgerRequestPtr = std::shared_ptr<const LedgerRequest>;

struct TransferReceipt {
  std::vector<Amount> available{};  // empty in a replay whose record has left the ring
  std::optional<Amount> moved{};
};

struct LedgerAnswer {
  Code code{};  // Code{} is success
  std::string detail{};
  Position position{};
  int64_t time_ms = 0;
  bool is_recorded = false;  // under the payment IDs
  bool is_replayed = false;
  uint32_t refused_member = 0;  // of a recorded refusal
  std::vector<TransferReceipt> receipts{};
  Account account{};  // that was opened; a ledger sets only `ledger`
  HoldState hold_state{};
  Lease lease{};
  uint32_t lease_count = 0;
  bool was_expired = false;
};

// Returns whether the code reports the condition of the host, and not a rule of the ledger.
bool is_transient_refusal(Code code);

const char* ledger_call_name(LedgerCall call);
std::string describe_request(const LedgerRequest& request);
std::string describe_answer(const LedgerAnswer& answer);

}  // namespace casbook::test
