// What is wrong with this daemon right now. A trouble stands from raise_trouble() to
// clear_trouble(); its event, its metric, `casbook status` and `cluster status` have the same
// words.
//
// One list per process. All functions are thread-safe; a change writes an event (event_log.h).
#pragma once

#include <string>
#include <vector>

#include "base/host_limits.h"
#include "support/event_log.h"

namespace casbook::daemon {

constexpr size_t kTroublesMax = 24;  // further ones are dropped until one is cleared
constexpr size_t kTroubleTextBytesMax = 600;

struct Trouble {
  std::string name;       // of its event
  std::string subject{};  // tells troubles of one name apart: a node, a thread
  Severity severity = Severity::error;
  std::string text{};  // reason and way out, without running numbers: each new text is an event
  bool operator==(const Trouble&) const = default;
};

// Raises a trouble, or replaces that of the same name and subject. Does nothing if it stands as it
// is. `fields` are for the event only.
void raise_trouble(Trouble trouble, std::initializer_list<Field> fields = {});
// Ends a trouble, and returns whether it stood.
bool clear_trouble(std::string_view name, std::string_view subject = {});
// Ends the troubles of that name, whatever their subjects.
void clear_troubles(std::string_view name);
std::vector<Trouble> standing_troubles();

// Returns what makes troubles of the limits that lower layers meet. They wait for what was refused
// until the daemon is told to stop.
base::HostLimits daemon_limits();

// While it lives, other processes can read the troubles of this one; they end with it. One at a
// time.
class PublishedTroubles {
 public:
  PublishedTroubles(const std::string& directory, const std::string& book);
  ~PublishedTroubles();
  PublishedTroubles(const PublishedTroubles&) = delete;
  PublishedTroubles& operator=(const PublishedTroubles&) = delete;

  // Publishes them again: their file may have been removed, or the book have other readers.
  static void refresh();
};

// Returns the troubles of that book's daemon, in any process; none of a dead daemon.
std::vector<Trouble> read_troubles(const std::string& directory, const std::string& book);

// Returns whether that book's daemon has not refreshed its troubles for 10 seconds, although it
// does so every second. Blocks for up to 2 seconds. Precondition: the daemon's process exists.
bool is_daemon_frozen(const std::string& directory, const std::string& book);

}  // namespace casbook::daemon
