// The requests that only the program `casbook` makes. service/queries executes them.
//
// In a sharded deployment, a request with a route() goes to the group of that account. Any other
// describes the group that receives it.
#pragma once

#include "service/requests/batch.h"
#include "service/requests/command_answers.h"
#include "service/requests/periods.h"

namespace casbook::service {

// What a request has to read. That decides on which of a gateway's threads it runs, and for how
// long its sender waits.
enum class Effort : uint8_t { cell, tables, lookup, search };

// No list in a request to a gateway is longer.
constexpr size_t kListItemsMax = 8192;

struct ReadBalance {
  using Answer = AccountDetails;
  std::string account;
  RequestedMoment at{};

  const std::string& route() const { return account; }
  Effort effort() const { return at.is_now() ? Effort::cell : Effort::search; }
};

// An empty member matches all accounts.
struct AccountFilter {
  std::string ledger{};
  std::string prefix{};
  std::optional<uint64_t> code{};
};

// Lists the accounts that were open at that moment, in the order of their opening.
struct ListAccounts {
  using Answer = Page<AccountDetails, AccountCursor>;
  AccountFilter filter{};
  RequestedMoment at{};
  uint32_t count = UINT32_MAX;  // at most, in a page
  std::optional<AccountCursor> cursor{};

  Effort effort() const { return at.is_now() ? Effort::tables : Effort::search; }
};

// Sums the transfers of a period up to `last`. An account can be in several pages.
struct SumTurnover {
  using Answer = Page<Turnover, PeriodCursor>;
  AccountFilter filter{};
  AskedPeriod period{};
  Position last{};
  std::optional<PeriodCursor> cursor{};

  static Effort effort() { return Effort::search; }
};

// Reads the statement of an account.
struct ReadMovements {
  using Answer = MovementPage;
  std::string account;
  AskedPeriod period{};
  std::optional<PeriodCursor> cursor{};

  const std::string& route() const { return account; }
  static Effort effort() { return Effort::search; }
};

// Reads the payments of an account from `cursor` on, also those that are not durable yet. A page
// has `count` of them and the rest of a list, unless it has `next` or there are no more.
struct ReadHistory {
  using Answer = HistoryPage;
  std::string account;
  uint32_t count = 0;
  std::optional<Position> cursor{};

  const std::string& route() const { return account; }
  static Effort effort() { return Effort::search; }
};

// Lists the executed payments that pass all given filters, and the refusals that a retry may have
// made good. `id` also matches their related ID, and `reference` matches a part, in any case.
struct SearchPayments {
  using Answer = Page<PaymentDetails, PeriodCursor>;
  AskedPeriod period{};
  std::string id{};
  std::string account{};
  std::string reference{};
  std::optional<uint64_t> code{};
  bool wants_refusals = false;
  std::optional<PeriodCursor> cursor{};

  static Effort effort() { return Effort::search; }
};

// Finds what an api::PaymentSelector selects.
struct InspectPayment {
  using Answer = InspectedPayment;
  std::string id;
  std::string payer{};
  std::optional<Position> position{};
  bool is_recent = false;
  bool is_brief = false;  // The answer may lack the guards and the refunded sums.

  Effort effort() const { return is_recent ? Effort::lookup : Effort::search; }
};

struct InspectHold {
  using Answer = HoldDetails;
  std::string id;
  std::string payer{};

  const std::string& route() const { return payer; }
  static Effort effort() { return Effort::cell; }
};

// Lists the open holds of one account or of all, oldest first.
struct ListOpenHolds {
  using Answer = Page<client::HoldView, Position>;
  std::string account{};
  std::optional<Position> cursor{};

  static Effort effort() { return Effort::tables; }
};

// Lists the holders of all leases as the book stores them, sorted by name.
struct ListLeases {
  using Answer = LeasePage;
  std::optional<std::string> cursor{};

  static Effort effort() { return Effort::tables; }
};

struct InspectSettings {
  using Answer = Settings;

  static Effort effort() { return Effort::cell; }
};

// Has an answer for each ID that is in use.
struct FindAnswers {
  using Answer = std::vector<std::optional<StoredAnswer>>;
  std::vector<std::string> ids;

  static Effort effort() { return Effort::lookup; }
};

// Lists the IDs that name a file with one of the `file_tags`, or have one of the `contents` as
// the low half of their hash. It reads the whole table of IDs, and its runs on disk.
struct ScanIds {
  using Answer = IdPage;
  std::vector<book::ShortTag> file_tags{};
  std::vector<uint32_t> contents{};
  std::optional<Position> cursor{};

  static Effort effort() { return Effort::search; }
};

// Lists the executed payments whose user data begins with `tag`. Without a cursor, it reads only
// the record ring.
struct ReadTagged {
  using Answer = TaggedPage;
  uint64_t tag = 0;
  std::optional<Position> cursor{};

  static Effort effort() { return Effort::search; }
};

// It reads all IDs, and the history of the hashed ones.
struct ListFileTags {
  using Answer = FileTags;

  static Effort effort() { return Effort::search; }
};

// book/pay/file_blocks.h describes these two. A gateway takes up to kFileBlocksInCallMax blocks.
struct ReadFileBlocks {
  using Answer = std::vector<book::FileBlock>;
  book::FileBlockKey first;
  uint64_t count = 0;

  static Effort effort() { return Effort::lookup; }
};

struct WriteFileBlocks {
  using Answer = client::Done;
  book::FileBlockKey first;
  std::string bytes;
};

using CommandRequest =
    std::variant<ReadBalance, ListAccounts, SumTurnover, ReadMovements, ReadHistory, SearchPayments,
                 InspectPayment, InspectHold, ListOpenHolds, ListLeases, InspectSettings,
                 FindAnswers, ScanIds, ReadTagged, ListFileTags, ReadFileBlocks, WriteFileBlocks>;

inline bool is_change(const CommandRequest& request) {
  return std::holds_alternative<WriteFileBlocks>(request);
}

// Returns how many requests it counts as under a user's rate.
inline uint64_t weigh(const CommandRequest& request) {
  const auto* const write = std::get_if<WriteFileBlocks>(&request);
  const size_t blocks = write ? write->bytes.size() / book::kFileBlockBytes : 0;
  return 1 + std::min(blocks, book::kFileBlocksInCallMax) / book::kFileBlocksInCommit;
}

// clang-format off
CASBOOK_FIELDS(AskedPeriod, from_ms, to_ms);
CASBOOK_FIELDS(RequestedMoment, position, before_ms);
CASBOOK_FIELDS(ReadBalance, account, at);
CASBOOK_FIELDS(AccountFilter, ledger, prefix, code);
CASBOOK_FIELDS(ListAccounts, filter, at, count, cursor);
CASBOOK_FIELDS(SumTurnover, filter, period, last, cursor);
CASBOOK_FIELDS(ReadMovements, account, period, cursor);
CASBOOK_FIELDS(ReadHistory, account, count, cursor);
CASBOOK_FIELDS(SearchPayments, period, id, account, reference, code, wants_refusals, cursor);
CASBOOK_FIELDS(InspectPayment, id, payer, position, is_recent, is_brief);
CASBOOK_FIELDS(InspectHold, id, payer);
CASBOOK_FIELDS(ListOpenHolds, account, cursor);
CASBOOK_FIELDS(ListLeases, cursor);
CASBOOK_FIELDS(FindAnswers, ids);
CASBOOK_FIELDS(ScanIds, file_tags, contents, cursor);
CASBOOK_FIELDS(ReadTagged, tag, cursor);
CASBOOK_FIELDS(book::FileBlockKey, series, index);
CASBOOK_FIELDS(ReadFileBlocks, first, count);
CASBOOK_FIELDS(WriteFileBlocks, first, bytes);
// clang-format on

}  // namespace casbook::service
