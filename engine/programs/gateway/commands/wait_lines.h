// The requests of this gateway that wait for a lease, in the order of their arrival.
//
// A line decides only who tries next. The book decides the holder of a lease, so nothing is lost
// with the gateway.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>

namespace casbook::gateway {

struct Wait {
  std::string lease;
  std::string owner;
  std::string entry;
  uint64_t until_ms = 0;
  bool is_called = false;  // it should look now
  bool is_cancelled = false;
};

class WaitLines {
 public:
  // The wait leaves its line when it is destroyed, which must happen before this object is.
  std::shared_ptr<Wait> join(Wait wait);

  bool is_empty() const { return lines_.empty(); }
  size_t count(const std::string& lease) const;
  // `wait` is null for a request that has not joined.
  bool has_earlier(const std::string& lease, const Wait* wait) const;

  void call_first(const std::string& lease);
  // Returns how many waits of that owner it has cancelled. An empty `entry` stands for all.
  size_t cancel(const std::string& lease, std::string_view owner, std::string_view entry);

 private:
  std::map<std::string, std::list<Wait>> lines_;  // none is empty
};

}  // namespace casbook::gateway
