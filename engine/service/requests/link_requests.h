// The requests that a client makes by itself: to log in, to end attempts, and to keep leases.
#pragma once

#include "service/requests/batch.h"

namespace casbook::service {

// What one file of a book shows of its log (client/wire/durable_marks.h).
struct LogOutline {
  std::vector<uint64_t> lineage;  // a number for each incarnation, oldest first
  Position last;
  Position durable;
  std::vector<Position> term_starts;  // of the last kTermStarts terms
  // Identifies the file if it has opened the term of `last`, and is otherwise 0.
  uint64_t opener = 0;
  bool is_replicated = false;
  bool leads = false;  // It takes payments, and no earlier term has more than it does.
};

struct BookIdentification {
  uint64_t book = 0;      // as in book_number.h
  int64_t served_ms = 0;  // for how long the gateway has had it
  LogOutline log;
};

// Any host answers it at once. With `pins`, the connection gets only failures that ask for a retry
// once the book has been restored or its memory has been lost.
struct Identify {
  using Answer = BookIdentification;
  bool pins = false;
};

struct BookFacts {
  uint64_t book = 0;
  Level best_level = Level::memory;
  bool is_sharded = false;
  bool reads_all = false;     // The user has `read` without a ledger or a prefix.
  bool may_lack_ids = false;  // as in PaymentIds
  size_t request_bytes_max = 0;
  // Of the ledgers in which the user may read, pay or manage.
  std::vector<std::pair<std::string, uint32_t>> scales{};
};

struct DescribeBook {
  using Answer = BookFacts;
};

struct GroupView {
  std::vector<Address> gateways;
  std::vector<std::pair<uint16_t, uint16_t>> slots;  // the first and the last of each run
};

struct ListGroups {
  using Answer = std::vector<GroupView>;
};

// Answers whether the ID is in use. If it is not, no request with it and a lower stamp ever pays.
struct EndAttempts {
  using Answer = bool;
  std::string id;
  std::string payer{};
};

// Ends the wait of a detached request. It also serves as a keep-alive, since no request has tag 0.
struct CancelWait {
  using Answer = client::Done;
  uint64_t tag = 0;
};

enum class LockAction : uint8_t { lock, renew, unlock, cancel };

struct FencingToken {
  uint32_t epoch = 0;  // of the key's slot
  Position position{};

  // Returns "POSITION", or "EPOCH:POSITION" once the slot has moved.
  std::string text() const {
    const std::string number = std::to_string(position.value);
    return epoch == 0 ? number : std::to_string(epoch) + ":" + number;
  }
};

// Does what CASBOOK.LOCK, .RENEW, .UNLOCK or .CANCEL does with the options of the same names, and
// has their nil, number or token as its answer.
struct LockRequest {
  using Answer = std::variant<std::monostate, int64_t, FencingToken>;
  LockAction action = LockAction::lock;
  std::string key;
  std::string owner;
  std::string entry{};
  std::chrono::milliseconds ttl{};
  std::chrono::milliseconds wait{};
  uint32_t permits = 1;
  std::optional<uint64_t> ticket{};
  std::optional<FencingToken> token{};
  bool ends_attempts = false;  // STAMPED
};

using LinkRequest =
    std::variant<Identify, DescribeBook, ListGroups, EndAttempts, CancelWait, LockRequest>;

inline std::string encode_link_request(const LinkRequest& request) {
  return flat::encode(Family::link, request);
}

// clang-format off
CASBOOK_VALUES(LockAction, cancel);
CASBOOK_FIELDS(LogOutline, lineage, last, durable, term_starts, opener, is_replicated, leads);
CASBOOK_FIELDS(BookIdentification, book, served_ms, log);
CASBOOK_FIELDS(Identify, pins);
CASBOOK_FIELDS(BookFacts, book, best_level, is_sharded, reads_all, may_lack_ids, request_bytes_max,
               scales);
CASBOOK_FIELDS(GroupView, gateways, slots);
CASBOOK_FIELDS(EndAttempts, id, payer);
CASBOOK_FIELDS(CancelWait, tag);
CASBOOK_FIELDS(FencingToken, epoch, position);
CASBOOK_FIELDS(LockRequest, action, key, owner, entry, ttl, wait, permits, ticket, token,
               ends_attempts);
// clang-format on

}  // namespace casbook::service
