// How the library asks its host's daemon about the history. The library thereby needs no access to
// the journal directory, and no code that reads it.
//
// A connection to arena::history_socket_path() carries one request at a time. The reply is a head,
// followed by encoded records (log/record.h) or by the detail of an error. Both ends treat what
// they receive as input.
//
// The daemon may close the connection after any reply. No request changes anything, so the library
// then repeats the next one on a new connection. The library closes a connection on which a reply
// is outstanding, so that no later request can receive it.
#pragma once

#include <casbook/history.h>

#include "api/core.h"

namespace casbook::api {

constexpr uint64_t kHistoryProtocol = 1;  // Bump it when a byte changes its meaning.
constexpr std::chrono::milliseconds kHistoryTimeoutMax = std::chrono::hours(24);
constexpr uint64_t kHistoryReplyBytesMax = uint64_t{64} << 20;

// Records name cells, so both ends must have the same book with the same place for its accounts.
struct BookFingerprint {
  uint64_t hash_seed = 0;
  uint64_t first_account_unit = 0;
  uint64_t account_count = 0;

  static BookFingerprint of(const Core& core) {
    return {core.mapping->geometry().hash_seed, core.tables.account(0),
            core.tables.reserved_accounts()};
  }
  bool operator==(const BookFingerprint&) const = default;
};

enum class HistoryKind : uint64_t {
  payment = 1,       // the record of `id` at `position`, or else that of its preferred use
  oldest_first = 2,  // records of `account` after `position`
  newest_first = 3,  // records of `account` before `position`
  catalog = 4,       // `count_max` words follow, as storage/history/catalog_calls.h describes
  held = 5,  // `count_max` indexes of accounts follow. The reply has what each held at `position`.
  records = 6,  // up to `count_max` consecutive records after `position`
  listed = 7,   // `count_max` ascending LSNs follow. The reply has those that could be read.
  spilled = 8,  // A SpilledQuery follows. The reply has the words of the run's entries.
};

// Returns whether `count_max` words follow the request.
constexpr bool has_call(HistoryKind kind) {
  return kind == HistoryKind::catalog || kind == HistoryKind::held || kind == HistoryKind::listed ||
         kind == HistoryKind::spilled;
}

// Asks for the entries with one hash, in the ID run that has this range and salt.
struct SpilledQuery {
  uint64_t after = 0;
  uint64_t until = 0;
  uint64_t salt = 0;
  uint64_t hash = 0;
};
using SpilledQueryWords = std::array<uint64_t, 4>;

struct HistoryRequest {
  static constexpr int64_t kNoTime = INT64_MIN;

  uint64_t protocol = kHistoryProtocol;
  HistoryKind kind{};
  BookFingerprint book{};
  uint64_t timeout_ms = 0;
  Position position{};
  uint64_t account = 0;
  int64_t from_ms = kNoTime;
  int64_t to_ms = kNoTime;
  uint64_t count_max = 0;
  char id[136] = {};  // as text, followed by zeros
};
static_assert(offsetof(HistoryRequest, position) == 48 && sizeof(HistoryRequest) == 224);
static_assert(std::has_unique_object_representations_v<HistoryRequest>);

struct HistoryReplyHead {
  uint32_t code = 0;
  uint32_t reason = 0;  // a base::Reason
  uint64_t body_bytes = 0;
  Position next{};  // as in StatementPage
  Position end{};   // the last record that the daemon considered
};
static_assert(sizeof(HistoryReplyHead) == 32);

struct HistoryReply {
  std::vector<uint64_t> records;  // back to back
  Position next{};
  Position end{};
};

}  // namespace casbook::api
