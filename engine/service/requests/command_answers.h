// The answers to the requests of the program `casbook` (command_requests.h). Texts are the book's
// bytes. A `handle` or a `content` is only given to a sender that may read everything, because it
// tells how many other accounts there are. Payment files need them to hash what they would pay.
#pragma once

#include <casbook/book.h>

#include "book/file_block.h"
#include "book/ids/file_payment_ids.h"
#include "book/payment_kinds.h"
#include "service/requests/table.h"

namespace casbook::service {

// `next` is the `cursor` of the request for the next page. It is absent after the last one.
template <class Item, class Cursor>
struct Page {
  std::vector<Item> items{};
  std::optional<Cursor> next{};
};

struct AccountDetails {
  client::AccountView view;
  Account handle{};
  bool has_moved = false;  // to another group
};

// A later page has the position of the first, or the present one if `position` is {}.
struct AccountCursor {
  std::string last;
  Position position{};
};

struct HoldDetails {
  client::HoldView view;
  Account handle{};
  uint64_t content = 0;  // of the request that placed it
};

struct PostingDetails {
  std::optional<Amount> available{};  // afterwards, if this book has it and the sender may read it
  bool is_remote = false;             // Another group has booked it.
  Account handle{};
};

// A HoldEffect with names.
struct HoldStep {
  std::string account;
  std::string ledger;
  uint32_t scale = 0;
  Amount held_change = 0;
  Amount amount = 0;
  Amount captured = 0;
  Account handle{};
};

// A member without a comment means the same as in PaymentInfo.
struct PaymentDetails {
  client::PaymentView view;
  std::vector<PostingDetails> postings{};  // one for each of the view's
  bool linked = false;
  std::chrono::milliseconds ttl{};
  bool keeps_hold = false;
  BalancedSide balanced = BalancedSide::none;
  bool closes_account = false;
  Amount asked = 0;
  std::optional<HoldStep> hold{};  // if the sender may read its account

  bool has_record() const { return !view.postings.empty(); }
};

struct InspectedPayment {
  PaymentDetails payment;
  std::optional<Error> record_error{};
  bool lacks_refunded = false;          // The book has discarded these sums, or has only some.
  std::vector<client::Fence> guards{};  // that the sender may read. A name is empty if unknown.
  book::PayerSlot slot_of_id{};         // A group that has the ID without a record reports this.
};

// A payment with what it has done to one account, as in HistoryLine.
struct AccountLine {
  PaymentDetails payment;
  Amount change = 0;
  Amount held_change = 0;
  Amount available = 0;
};

struct HistoryPage {
  client::AccountView account;  // without its balances
  std::vector<AccountLine> items{};
  std::optional<Position> next{};
};

// A commit that has changed an account, and the account's balances afterwards.
struct AccountMovement {
  RecordKind kind = RecordKind::other;
  Position position{};
  int64_t time_ms = 0;
  Amount available = 0;
  Amount held = 0;
  bool is_list = false;
  std::vector<AccountLine> lines{};
};

// What is left of a period, so that the period is found only once.
struct PeriodCursor {
  uint64_t after_lsn = 0;
  uint64_t until_lsn = 0;
  Amount available = 0;  // A statement continues with these two.
  Amount held = 0;
};

struct MovementPage {
  client::AccountView opening;  // with the balances before the page
  std::vector<AccountMovement> items{};
  std::optional<PeriodCursor> next{};
};

// The sums can exceed 64 bits, so each has its low and its high word.
struct Turnover {
  std::string account;
  std::array<uint64_t, 2> debits{};
  std::array<uint64_t, 2> credits{};
};

struct LeasePage {
  std::vector<LeaseInfo> items{};
  std::optional<std::string> next{};
  bool knows_waiters = true;  // Only a leader does.
};

// What the book has stored under a payment ID.
struct StoredAnswer {
  bool executed = false;
  Code refusal{};  // With neither of these two, the sender may not read the payment.
  Position position{};
  int64_t time_ms = 0;
  uint64_t content = 0;
  book::PayerSlot slot{};  // whose payer has used the ID, or kSlotCount for several
};

struct ScannedId {
  std::string id{};     // empty if the book has only its digest, and this host lacks its record
  uint64_t digest = 0;  // the first word of its form
  std::optional<book::ShortTag> file_tag{};
  StoredAnswer answer{};
};

struct IdPage {
  std::vector<ScannedId> items{};
  std::optional<Position> next{};
};

struct TaggedPage {
  std::vector<PaymentDetails> items{};
  std::optional<Position> next{};
  bool has_gap = false;  // This host lacks some of the records.
};

// For the short tag of each file that has answers in the book, the LSN of the first. kAnyFile
// stands for payments whose file cannot be told.
using FileTags = std::map<book::ShortTag, uint64_t>;
constexpr book::ShortTag kAnyFile = 0;

template <class Item, class Cursor>
struct Fields<Page<Item, Cursor>> {
  static void visit(auto& page, const auto& take) {
    take("items", page.items);
    take("next", page.next);
  }
};

// clang-format off
CASBOOK_VALUES(RecordKind, open);
CASBOOK_FIELDS(AccountDetails, view, handle, has_moved);
CASBOOK_FIELDS(AccountCursor, last, position);
CASBOOK_FIELDS(HoldDetails, view, handle, content);
CASBOOK_FIELDS(PostingDetails, available, is_remote, handle);
CASBOOK_FIELDS(HoldStep, account, ledger, scale, held_change, amount, captured, handle);
CASBOOK_FIELDS(PaymentDetails, view, postings, linked, ttl, keeps_hold, balanced, closes_account,
               asked, hold);
CASBOOK_FIELDS(InspectedPayment, payment, record_error, lacks_refunded, guards, slot_of_id);
CASBOOK_FIELDS(AccountLine, payment, change, held_change, available);
CASBOOK_FIELDS(HistoryPage, account, items, next);
CASBOOK_FIELDS(AccountMovement, kind, position, time_ms, available, held, is_list, lines);
CASBOOK_FIELDS(PeriodCursor, after_lsn, until_lsn, available, held);
CASBOOK_FIELDS(MovementPage, opening, items, next);
CASBOOK_FIELDS(Turnover, account, debits, credits);
CASBOOK_FIELDS(Lease, place, token);
CASBOOK_FIELDS(LeaseWaiter, pid, owner_id, permits, waited);
CASBOOK_FIELDS(LeaseInfo, name, lease, owner_id, detached, owner_alive, attachment, pid, count, waiters,
               remaining, position, value, since_ms, until_ms, shared, revoking, permits, line);
CASBOOK_FIELDS(LeasePage, items, next, knows_waiters);
CASBOOK_FIELDS(Setting, key, value, position, time_ms, uid);
CASBOOK_FIELDS(Settings, position, in_force, history);
CASBOOK_FIELDS(StoredAnswer, executed, refusal, position, time_ms, content, slot);
CASBOOK_FIELDS(ScannedId, id, digest, file_tag, answer);
CASBOOK_FIELDS(IdPage, items, next);
CASBOOK_FIELDS(TaggedPage, items, next, has_gap);
CASBOOK_FIELDS(book::FileBlock, position, bytes);
// clang-format on

}  // namespace casbook::service
