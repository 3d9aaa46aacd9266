// The requests of this gateway that wait for a lease, in the order of their arrival.
//
// A line decides only who tries next. The book decides the holder of a lease, so nothing is lost
// with the gateway.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace casbook::gateway {

struct Client;
struct LockTurn;
struct Subscription;

struct Wait {
  Client& client;
  std::string lease;
  std::string owner;
  std::string entry;
  uint64_t until_ms = 0;
  bool is_cancelled = false;

  // What ends the sleep of the first in a line (wait_watch.h).
  struct Alarm {
    uint64_t time_ms = 0;
    std::optional<uint64_t> lease_stamp{};
  } alarm{};
  std::shared_ptr<LockTurn> turn{};              // of a wait for a lock
  std::shared_ptr<Subscription> subscription{};  // A subscriber is in no line.
};

class RequestWaitQueues {
 public:
  // The wait leaves its line when it is destroyed, which must happen before this object is.
  std::shared_ptr<Wait> join(Wait wait);

  bool is_empty() const { return lines_.empty(); }
  size_t count_lines() const { return lines_.size(); }
  size_t count(const std::string& lease) const;
  // `wait` is null for a request that has not joined.
  bool has_earlier(const std::string& lease, const Wait* wait) const;

  template <class Visit>
  void for_each_first(Visit visit) {
    for (auto& [lease, line] : lines_) visit(line.front());
  }

  void call_first(const std::string& lease);
  // Returns how many waits of that owner it has cancelled. An empty `entry` stands for all.
  size_t cancel(const std::string& lease, std::string_view owner, std::string_view entry);

 private:
  std::map<std::string, std::list<Wait>> lines_;  // none is empty
};

}  // namespace casbook::gateway
