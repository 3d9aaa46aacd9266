#include "gateway/locks/request_wait_queues.h"

#include <utility>

#include "gateway/commands/client.h"

namespace casbook::gateway {

std::shared_ptr<Wait> RequestWaitQueues::join(Wait wait) {
  const auto line = lines_.try_emplace(wait.lease).first;
  const auto place = line->second.insert(line->second.end(), std::move(wait));
  const auto leave = [this, line, place](Wait*) {
    const bool was_first = place == line->second.begin();
    line->second.erase(place);
    if (line->second.empty())
      lines_.erase(line);
    else if (was_first && !line->second.front().turn)
      line->second.front().client.wake();
  };
  return {&*place, leave};
}

size_t RequestWaitQueues::count(const std::string& lease) const {
  const auto line = lines_.find(lease);
  return line == lines_.end() ? 0 : line->second.size();
}

bool RequestWaitQueues::has_earlier(const std::string& lease, const Wait* wait) const {
  const auto line = lines_.find(lease);
  return line != lines_.end() && &line->second.front() != wait;
}

void RequestWaitQueues::call_first(const std::string& lease) {
  if (const auto line = lines_.find(lease); line != lines_.end())
    line->second.front().client.wake();
}

size_t RequestWaitQueues::cancel(const std::string& lease, std::string_view owner,
                                 std::string_view entry) {
  const auto line = lines_.find(lease);
  if (line == lines_.end()) return 0;
  size_t count = 0;
  for (Wait& wait : line->second) {
    if (!entry.empty() && wait.entry != entry) continue;
    if (wait.owner != owner || std::exchange(wait.is_cancelled, true)) continue;
    wait.client.wake();
    ++count;
  }
  return count;
}

}  // namespace casbook::gateway
