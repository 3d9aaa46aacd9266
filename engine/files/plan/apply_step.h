// A step of `apply` is the rows of one commit: a single row, the postings of a payment, or a list
// of linked payments.
#pragma once

#include "files/formats/columns.h"
#include "files/formats/csv.h"

#include <functional>
#include "files/formats/packing.h"

namespace casbook::files {

// These return the same text for all forms of an ID. Other text stays as it is.
inline std::string key_of(const PaymentId& id) { return id.value.canonical().text(); }
std::string key_of(std::string_view id);

struct HashOfId {
  size_t operator()(const ExternalId& id) const;
};
// Returns the same hash for all forms of an ID, or 0 for other text. It is not stored.
uint64_t hash_id_text(std::string_view text);

uint64_t hash_texts(std::initializer_list<std::string_view> texts, uint64_t seed = 0);

// Drops the zeros at the end of a plain amount's decimals.
std::string_view shorten_amount(std::string_view amount);

// The book's record of files stores these members.
struct PlannedRow {
  uint64_t line = 0;
  std::vector<std::string> fields;  // as in the file
  std::string amount, time;         // in the form that orders take
  uint32_t ledger = 0;              // place in Plan::ledgers
  Code reject{};                    // why it is not sent, if so
  std::string detail;
  std::string retry_id;  // replaces the ID in `fields` when the row is sent: retry_ids.h
  std::vector<std::string> due_days;  // Earlier releases stored several readings, sorted.
  TransferNames names;
  std::optional<OtherForm> other_form;
  bool uses_other_form = false;
  bool omits_key = false;

  // Returns what is sent.
  OrderText text(const FileHeader& header) const;
  std::string_view own_id(const FileHeader& header) const;
  std::string_view shortest_amount() const { return shorten_amount(amount); }
  // Covers what the row pays, but not its ID, dates or transfer key.
  uint64_t hash_payment(const FileHeader& header) const;

  static void members(auto& io, auto& of) {
    io(of.line, of.fields, of.amount, of.time, of.ledger, of.reject, of.detail, of.retry_id);
    io(of.due_days, of.names, of.other_form, of.uses_other_form, of.omits_key);
  }
};

struct Step {
  std::vector<PlannedRow> rows;
  // Stands for the cells of ignored columns, which the book does not record. It is 0 without any.
  uint8_t ignored_check = 0;

  // Keeps all its rows from being sent.
  void reject(const Error& why);
  bool is_rejected() const { return rows[0].reject != Code{}; }

  // Returns that check of the cells under the headings that `reader` ignores.
  uint8_t check_ignored_cells(const FileHeader& own, const FileHeader& reader) const;

  void encode(std::string& bytes) const;
  // Precondition: the bytes are a packed step.
  void decode(std::string_view bytes);
  static void members(auto& io, auto& of) {
    io(of.rows);
    io.appended(of.ignored_check);
  }
};

// Covers all that the book compares except the first ID, the due day, and the ignored cells.
uint64_t hash_order(const FileHeader& header, const Step& step, uint8_t ignored_check);

// Builds the requests of a step. Fails with bad_argument if postings are missing, inconsistent,
// unbalanced or too many.
Result<void> make_requests(const Step& step, const FileHeader& header,
                           std::span<const LedgerInfo> ledgers,
                           std::vector<service::NamedRequest>& requests);
using FindAccount = std::function<Result<Account>(const AccountId&)>;
// Resolves the postings and amounts without sending them. Errors: those of `find`, except
// account_missing.
Result<void> resolve_with(const FindAccount& find, std::span<const LedgerInfo> ledgers,
                          std::span<service::NamedRequest> requests);

// Describes a refusal for the rejects file, naming the linked payment and the account concerned.
std::string describe_refusal(const Error& error, std::span<const service::NamedRequest> requests);

}  // namespace casbook::files
