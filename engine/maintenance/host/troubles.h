// The daemon's current problems. A trouble is active from raise_trouble() until clear_trouble().
// Its event, its metric, `casbook status` and `cluster status` all use the same wording.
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
  std::string name;       // also the name of its event
  std::string subject{};  // the node or thread concerned, if a name can apply to several
  Severity severity = Severity::error;
  std::string text{};  // cause and remedy; avoid changing numbers, as each new text is logged
  bool operator==(const Trouble&) const = default;
};

// Raises a trouble, or replaces the one with the same name and subject. Does nothing if it is
// unchanged. `fields` appear only in the event.
void raise_trouble(Trouble trouble, std::initializer_list<Field> fields = {});
// Clears a trouble, and returns whether it was active.
bool clear_trouble(std::string_view name, std::string_view subject = {});
// Ends the troubles of that name, whatever their subjects.
void clear_troubles(std::string_view name);
std::vector<Trouble> standing_troubles();

// Returns callbacks with which lower layers report resource limits as troubles, and wait for the
// resource until the daemon is told to stop.
base::HostLimits daemon_limits();

// Lets other processes read the troubles, and clears them on destruction. Only one may exist.
class PublishedTroubles {
 public:
  PublishedTroubles(const std::string& directory, const std::string& book);
  ~PublishedTroubles();
  PublishedTroubles(const PublishedTroubles&) = delete;
  PublishedTroubles& operator=(const PublishedTroubles&) = delete;

  // Rewrites the file, in case it was removed or the book's permissions have changed.
  static void refresh();
};

// Returns the troubles of the book's daemon, or none if it is dead. Any process may call it.
std::vector<Trouble> read_troubles(const std::string& directory, const std::string& book);

// Returns whether that book's daemon has not refreshed its troubles for 10 seconds, although it
// does so every second. Blocks for up to 2 seconds. Precondition: the daemon's process exists.
bool is_daemon_frozen(const std::string& directory, const std::string& book);

}  // namespace casbook::daemon
