// What a feed writes to. A batch is begin(), any number of write(), and commit().
//
// Calls block, and are not thread-safe. After an io_error the feed starts again with open(). Any
// other error except kOvertaken ends it.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <casbook/types.h>

#include "feed/settings.h"
#include "shared/feed_options.h"

namespace casbook::feed {

// postgres.cc has their fields. A batch writes them in this order.
enum class RowKind { gap, account, payment, hold, hold_change, hold_end, balance };
constexpr std::array kRowKindNames{"gap",         "account",  "payment", "hold",
                                   "hold_change", "hold_end", "balance"};

// Rows of one kind.
struct RowList {
  std::string lines;                  // a JSON object on each
  std::vector<std::string> accounts;  // of each balance, if the target is a cache

  // Precondition: there is a row.
  std::string as_array() const {
    std::string array = '[' + lines;
    for (size_t end = 0; (end = array.find('\n', end)) != array.npos;) array[end] = ',';
    array.back() = ']';
    return array;
  }
};

// The last record that a target has.
struct Cursor {
  Position position{};  // {} if the target is empty
  // These distinguish it from a restored book's record at the same position. They are 0 if unknown.
  int64_t time_ms = 0;
  cli::FeedHistory history{};
};

// What a standby sees of the feed that writes to the target.
struct Activity {
  Position position{};
  std::string heartbeat;  // changes with every batch, even an empty one
};

// The target has changed since this feed last wrote to it. The user never sees this code.
constexpr Code kOvertaken = Code::lease_superseded;

class Target {
 public:
  virtual ~Target() = default;

  // A cache receives only balances, and gets all of them again after each open().
  virtual bool is_cache() const { return false; }
  // Connects, and discards any open batch. Fails with foreign_journal if it holds another book.
  virtual Result<Cursor> open(const std::string& book_id) = 0;
  // Fails with kOvertaken if the target is no longer at the position `after`.
  virtual Result<void> begin(Position after) = 0;
  virtual Result<void> write(RowKind kind, const RowList& rows) = 0;
  virtual Result<void> commit(const Cursor& cursor) = 0;
  // Takes no lock. Returns nothing if feeds do not take turns on this target, or if it must be
  // opened again. Gives up a batch that was begun.
  virtual Result<std::optional<Activity>> read_activity() { return std::optional<Activity>(); }
};

// These do not connect yet. A bad_argument error omits the URL, which may contain a password.
Result<std::unique_ptr<Target>> make_postgres(const std::string& url, const std::string& schema,
                                              const Settings& settings);
Result<std::unique_ptr<Target>> make_redis(const std::string& url, const std::string& prefix,
                                           const Settings& settings);
std::unique_ptr<Target> make_json_lines(const Cursor& after);

}  // namespace casbook::feed
