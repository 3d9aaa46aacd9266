// What a feed writes to. A batch is begin(), any number of write(), and commit().
//
// Errors: io_error is what may pass, and has the feed begin anew with open(); any other ends it.
// Blocking. One thread.
#pragma once

#include <memory>
#include <optional>

#include <nlohmann/json.hpp>

#include <casbook/types.h>

#include "feed/settings.h"
#include "shared/feed_options.h"

namespace casbook::feed {

using Json = nlohmann::ordered_json;

// schema.h has their fields. A batch writes them in this order.
enum class RowKind { gap, account, payment, hold, hold_change, hold_end, balance };
constexpr std::array kRowKindNames{"gap",         "account",  "payment", "hold",
                                   "hold_change", "hold_end", "balance"};

// The last record that a target has.
struct Cursor {
  Position position{};  // {}: none
  // The next two tell it from a restored book's record at that position; 0: not known.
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

  // A cache takes balances only, and begins each time with all of them.
  virtual bool is_cache() const { return false; }
  // Connects, and gives up a batch that was begun. foreign_journal: it has another book.
  virtual Result<Cursor> open(const std::string& book_id) = 0;
  // Errors: kOvertaken, unless the batch goes on from what the target has.
  virtual Result<void> begin(Position after) = 0;
  virtual Result<void> write(RowKind kind, const Json& rows) = 0;
  virtual Result<void> commit(const Cursor& cursor) = 0;
  // Takes no lock. Returns nothing if feeds do not take turns on this target, or if it must be
  // opened again. Gives up a batch that was begun.
  virtual Result<std::optional<Activity>> read_activity() { return std::optional<Activity>(); }
};

// None connects yet. Errors: bad_argument, without the URL, which may have a password.
Result<std::unique_ptr<Target>> make_postgres(const std::string& url, const std::string& schema,
                                              const Settings& settings);
Result<std::unique_ptr<Target>> make_redis(const std::string& url, const std::string& prefix,
                                           const Settings& settings);
std::unique_ptr<Target> make_json_lines(const Cursor& after);

}  // namespace casbook::feed
