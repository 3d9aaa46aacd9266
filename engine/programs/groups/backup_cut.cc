#include "groups/backup_cut.h"

#include <filesystem>
#include <fstream>

#include <nlohmann/json.hpp>

#include "base/error.h"

namespace casbook::groups {

namespace {

constexpr int kCutFormat = 1;  // bump when a field changes its meaning
constexpr size_t kCutBytesMax = 64 << 10;

}  // namespace

std::string BackupCut::text() const {
  nlohmann::ordered_json json{{"format", kCutFormat},
                              {"name", name},
                              {"cluster", std::to_string(cluster)},
                              {"time_ms", time_ms}};
  for (const auto& [group, position] : positions)
    json["groups"].push_back({{"group", group}, {"position", std::to_string(position)}});
  return json.dump();
}

Result<BackupCut> BackupCut::read(std::string path) {
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) path += "/cut.json";
  Error wrong = base::bad_argument(
      path + ": expected the file cut.json that casbook groups backup has written");
  std::string text(kCutBytesMax, '\0');
  text.resize(static_cast<size_t>(std::ifstream(path).read(text.data(), kCutBytesMax).gcount()));
  try {
    const auto json = nlohmann::json::parse(text);
    if (json.at("format") != kCutFormat) return wrong;
    const auto read_number = [](const nlohmann::json& digits) {
      return std::stoull(digits.get<std::string>());
    };
    BackupCut cut{json.at("name"), read_number(json.at("cluster")), json.at("time_ms"), {}};
    for (const auto& entry : json.at("groups"))
      cut.positions[entry.at("group").get<uint32_t>()] = read_number(entry.at("position"));
    return cut;
  } catch (const std::exception&) {
    return wrong;
  }
}

}  // namespace casbook::groups
