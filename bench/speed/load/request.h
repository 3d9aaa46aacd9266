// The requests of the benchmark and their answers, in a form that any ledger can execute.
#pragma once

#include <chrono>
#include <cstdint>

namespace casbook::load {

// Accounts are numbered from 1. The merchants follow the two special accounts, and the rest are
// customers. Only the empty account has a lower limit, and it never has money.
constexpr uint32_t kFeeAccount = 1;
constexpr uint32_t kEmptyAccount = 2;
constexpr uint32_t kFirstMerchant = 3;
constexpr uint32_t kFirstCustomer = kFirstMerchant + 100;

constexpr int64_t kFeeCents = 30;
constexpr uint32_t kStatementLines = 100;
constexpr std::chrono::seconds kHoldTtl = std::chrono::hours(7 * 24);

// The lowest bit is always 0, so that a ledger can derive a second ID for the fee.
struct Uuid {
  uint64_t high = 0;
  uint64_t low = 0;
};

enum class Kind : uint8_t { pay, pay_with_fee, hold, capture, refund, lookup, statement, balance };

constexpr bool is_read(Kind kind) { return kind >= Kind::lookup; }
constexpr bool has_fee(Kind kind) {
  return kind == Kind::pay_with_fee || kind == Kind::capture || kind == Kind::refund;
}

// A capture, a refund and a lookup carry the accounts and the amount of the request that they name.
struct Request {
  Kind kind = Kind::pay;
  bool is_repeat = false;   // It has been answered before.
  bool has_failed = false;  // An earlier attempt may have been executed.
  uint32_t from = 0;        // This is also the account of a statement or a balance.
  uint32_t to = 0;
  int64_t cents = 0;
  int64_t due_ns = 0;
  uint64_t order = 0;  // for text IDs and references; a hold shares it with its capture and refund
  Uuid id{};
  Uuid original{};  // the hold of a capture, or the capture of a refund
};

// `refused` means that funds were lacking. `failed` means that the request must be sent again.
enum class Status : uint8_t { done, replayed, refused, failed };

struct Answer {
  Status status = Status::failed;
  int64_t value = 0;  // the cents of a lookup or a balance, or the number of a statement's lines
};

struct TaggedAnswer {
  uint32_t tag = 0;
  Answer answer;
};

}  // namespace casbook::load
