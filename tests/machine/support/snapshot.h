// Copies of directory trees, which a scene puts on a simulated disk.
#pragma once

#include <map>
#include <optional>
#include <string>

#include <nlohmann/json.hpp>

namespace casbook::machine {

// The files of a tree by their relative paths. A directory has no content.
using Snapshot = std::map<std::string, std::optional<std::string>>;

Snapshot take_snapshot(const std::string& directory);
// Writes the files durably.
void write_snapshot(const std::string& directory, const Snapshot& files);

// A sample of tests/stored. It must be read outside a simulation.
class StoredSample {
 public:
  explicit StoredSample(const std::string& name);

  const nlohmann::json& answers() const { return answers_; }
  // Returns the journal of that host or group, or of the single host for 0.
  const Snapshot& journal(uint64_t number) const;

 private:
  nlohmann::json answers_;
  std::map<std::string, Snapshot> journals_;
};

}  // namespace casbook::machine
