// What `apply` is to do: the rows of the file as steps.
#pragma once

#include <unordered_map>
#include <unordered_set>

#include "files/formats/payment_file.h"
#include "files/formats/spool.h"
#include "files/plan/apply_step.h"
#include "files/plan/doubts.h"
#include "client/direct/command_book.h"

namespace casbook::files {

// An account that a row names and the book lacks.
struct PlannedAccount {
  AccountId id;
  uint32_t ledger = 0;  // of the first row that credits it: place in Plan::ledgers
};

// What the file has of one ledger: the rows that name it, those that cannot be sent too.
struct LedgerRows {
  uint64_t rows = 0;
  bool shows_major_units = false;
  Amount total = 0;  // stays at its largest value when the sum exceeds it
};

// The last field of a file without a final line end, if it may be truncated: see last_row.h.
struct DoubtfulEnd {
  uint64_t line = 0;
  std::string heading, field;
  bool is_short_id = false;  // it is an ID that looks like a shortened form of the one above
};

// Made before the worker is forked, and only read from then on. What grows with the file is in
// the spool; the new accounts are bounded by the room in the book.
struct Plan {
  FileForm form;
  std::vector<LedgerInfo> ledgers;
  std::vector<LedgerRows> in_ledger;  // by place in `ledgers`
  std::vector<PlannedAccount> new_accounts;
  std::unordered_map<ExternalId, uint32_t, HashOfId> new_account_places;
  Spool steps;                   // in file order
  uint64_t rows = 0;
  bool may_have_lost_ids = false;  // see matching/lost_ids.h
  uint64_t bare_void_line = 0;  // of a void that has no ID of its own
  std::vector<bool> is_new;  // for each step: it was unpaid when compare_paid_rows() looked
  // For each step: its own file has paid it as it is, so it need not be sent.
  std::vector<bool> is_replay;
  Position replayed_until{};
  std::vector<std::string> warnings;          // a few, for stderr
  std::optional<DoubtfulEnd> doubtful_end;
  Doubts doubts;

  bool is_known_replay(uint64_t place) const { return place < is_replay.size() && is_replay[place]; }
  std::optional<uint32_t> find_ledger(std::string_view name) const;
};

// Returns the ledger's place. The letter case matters only if two ledgers differ in nothing else.
std::optional<uint32_t> find_ledger(std::span<const LedgerInfo> ledgers, std::string_view name);
// A gateway does not tell the size of its book, so there only the opening finds it full.
uint64_t count_account_room(const client::CommandBook& book, bool may_book_grow);

struct PlanOptions {
  FileOptions file;
  bool opens_accounts = false, only_checks = false, ids_as_written = false;
  bool keeps_account_names = false;  // An IBAN or a number means the account as it is written.
  bool may_book_grow = false;  // an opening waits for a full table of accounts to grow
};

// Only a row that is not due makes its step a reject. Errors: those of read_payment_file(); book_full;
// bad_argument for the first row or step that cannot be read.
Result<Plan> make_plan(const std::string& path, const PlanOptions& options, client::CommandBook& book);

// Calls `visit` for each step in file order, until it fails. Errors: also io_error.
Result<void> read_steps(const Plan& plan, const std::function<Result<void>(Step&)>& visit);
// Returns what `change` makes of the steps. Errors: io_error.
Result<Spool> change_steps(const Spool& steps, const std::function<void(Step&)>& change);
// Replaces each step by what `change` makes of it. Errors: io_error.
Result<void> rewrite_steps(Plan& plan, const std::function<void(Step&)>& change);

}  // namespace casbook::files
