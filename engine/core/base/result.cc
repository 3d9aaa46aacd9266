// The error table as functions.
#include <casbook/result.h>

#include "base/error.h"

namespace casbook {
namespace {

struct Row {
  const char* name;
  const char* text;
  Code code;
  bool is_final;
};

constexpr Row kRows[] = {
#define CASBOOK_CODE(name, number, final, text) {#name, text, Code::name, final},
    CASBOOK_CODES(CASBOOK_CODE)
#undef CASBOOK_CODE
};

constexpr bool numbers_ascend() {
  unsigned last = 0;
  for (const Row& row : kRows) {
    if (static_cast<unsigned>(row.code) <= last) return false;
    last = static_cast<unsigned>(row.code);
  }
  return true;
}
static_assert(numbers_ascend(), "a number is used twice, or a code stands out of its order");

// Null for a number outside the table.
const Row* find(Code code) {
  for (const Row& row : kRows) {
    if (row.code == code) return &row;
  }
  return nullptr;
}

enum Trait : unsigned {
  kNow = 1,       // Retry::now
  kPasses = 2,    // It needs a change, but one that usually comes by itself.
  kLookedUp = 4,  // Proof::unpaid_so_far
  kSettles = 8,   // Proof::never_paid
  kCategory = 16  // Its text adds nothing to a detail.
};

// Says for each code whether it is retried and what it proves. The compiler finds a missing code.
unsigned traits_of(Code code) {
  using enum Code;
  // clang-format off
  switch (code) {
    case book_closed: case slot_moving: case group_unavailable: case lease_held:
    case wait_cancelled: case undone: case outcome_unknown:
      return kNow;
    case level_unavailable: case backpressure: case wait_timeout:
      return kNow | kCategory;
    case not_leader: case book_missing: case book_moved: case not_served:
      return kPasses;
    case payment_window_full:
      return kPasses | kCategory;
    case payment_conflict: case account_closed: case account_frozen: case hold_ended:
    case refund_exceeded: case payee_missing: case insufficient_available: case ceiling_exceeded:
    case linked_refused: case account_exists: case ledger_exists:
      return kSettles;
    case payment_from_future: case lease_missing: case lease_superseded: case account_missing:
    case ledger_mismatch: case hold_missing: case hold_exceeded: case amount_overflow:
    case account_changed:
      return kLookedUp;
    case bad_argument: case payment_too_old: case book_full: case past_missing: case damaged:
    case format_older: case format_newer: case no_permission: case io_error: case foreign_journal:
    case payment_missing:
      return kCategory;
    case quarantined: case slot_moved: case not_admitted: case lease_expired: case lease_deadlock:
    case ledger_missing: case account_not_empty: case setting_missing: case settings_changed:
    case quota_exceeded: case overrun: case book_exists: case foreign_file:
    case truncated: case no_memory: case attachments_full: case sessions_full: case forked:
    case read_only: case followers_full: case no_space: case already_served: case file_exists:
    case session_busy:
      return 0;
  }
  // clang-format on
  return kNow;  // The code is from a later release.
}

}  // namespace

const char* code_name(Code code) {
  const Row* row = find(code);
  return row ? row->name : "unknown";
}

const char* code_text(Code code) {
  const Row* row = find(code);
  return row ? row->text : "unknown";
}

// A payment id makes asking again harmless, giving up is not: an unknown code is not final.
bool code_is_final(Code code) {
  const Row* row = find(code);
  return row && row->is_final;
}

Retry code_retry(Code code) {
  if (traits_of(code) & kNow) return Retry::now;
  return code_is_final(code) ? Retry::never : Retry::after_change;
}

bool code_is_transient(Code code) { return traits_of(code) & (kNow | kPasses); }

bool code_settles(Code code) { return traits_of(code) & kSettles; }

base::Proof base::proof_of(Code code) {
  if (code_settles(code)) return Proof::never_paid;
  return traits_of(code) & kLookedUp ? Proof::unpaid_so_far : Proof::nothing;
}

std::string base::cause_of(const Error& error) {
  if (error.detail.empty()) return code_text(error.code);
  if (traits_of(error.code) & kCategory) return error.detail;
  return code_text(error.code) + (" (" + error.detail + ")");
}

std::string Error::message() const {
  const Row* row = find(code);
  std::string out = row ? row->name : "unknown code " + std::to_string(static_cast<unsigned>(code));
  const bool is_cause = !detail.empty() && (traits_of(code) & kCategory);
  if (row) out.append(": ").append(is_cause ? detail : row->text);
  std::string about = is_cause ? "" : detail;
  if (payment)
    about.append(about.empty() ? "" : ", ").append("payments[" + std::to_string(*payment) + "]");
  if (posting)
    about.append(about.empty() ? "" : ", ").append("postings[" + std::to_string(*posting) + "]");
  if (!about.empty()) out.append(" (").append(about).append(")");
  return out;
}

struct BadResultAccess::Content {
  Error error;
  std::string message;
};

BadResultAccess::BadResultAccess(const Error& error)
    : content_(std::make_shared<const Content>(Content{error, error.message()})) {}
BadResultAccess::BadResultAccess(const BadResultAccess&) noexcept = default;
BadResultAccess& BadResultAccess::operator=(const BadResultAccess&) noexcept = default;
BadResultAccess::~BadResultAccess() = default;

const char* BadResultAccess::what() const noexcept { return content_->message.c_str(); }
const Error& BadResultAccess::error() const noexcept { return content_->error; }

void throw_bad_access(const Error& error) { throw BadResultAccess(error); }

}  // namespace casbook
