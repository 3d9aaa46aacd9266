// Turns records and snapshots into rows, and gathers them until they are cleared. Of each account
// only the last row is kept.
//
// It throws BadResultAccess if a record names an account that the book lacks, which means damage.
#pragma once

#include <unordered_map>

#include "api/core.h"
#include "feed/target.h"
#include "log/record.h"
#include "shared/json_text.h"

namespace casbook::feed {

struct Rows {
  std::array<RowList, kRowKindNames.size()> by_kind;
  // The newest commit that the rows reflect. Accounts are read in their current state.
  Position shown{};
};

class RowMaker {
 public:
  RowMaker(const api::Core& core, bool only_balances)
      : core_(core), only_balances_(only_balances) {}

  // Precondition: the record follows the previous one, or a snapshot covers the gap before it.
  void add_record(const log::Record& record);
  void add_gap(uint64_t first_lsn, uint64_t last_lsn, Position snapshot);
  void add_account(const AccountBalance& balance, Position snapshot);
  // Only the record that placed a hold has its user.
  void add_hold(const HoldInfo& hold, std::string_view user = {});
  // Adds the rows of the accounts that have changed, and returns all rows.
  const Rows& complete();
  void clear();

 private:
  // A record has only the words that it changes.
  struct Funds {
    std::optional<Amount> words[2];  // available, held
    Position position;
  };

  // The part of an account that never changes.
  struct Party {
    std::string id;  // in UTF-8
    std::string ledger;
    uint32_t scale = 0;
  };

  void add(RowKind kind, const auto& describe_row);
  const Party& find_party(uint32_t account);
  void show(Position position) { rows_.shown = std::max(rows_.shown, position); }
  AccountInfo describe(uint32_t account) const { return *core_.accounts.info({account}); }
  void add_change(uint32_t account, const log::Change& change, const log::Record& record);
  void add_payment(const PaymentInfo& payment, uint32_t item);
  void add_hold_step(const PaymentInfo& step);
  void add_hold_state(const HoldInfo& hold, bool has_amount, cli::JsonText& row);
  void add_balance(uint32_t account);

  const api::Core& core_;
  const bool only_balances_;
  Rows rows_;
  std::unordered_map<uint32_t, Funds> funds_;
  std::unordered_map<uint32_t, Party> parties_;
  std::vector<uint32_t> moved_, changed_;  // accounts with an unsent balance, and with unsent terms
};

}  // namespace casbook::feed
