// A cut: the position of each group in one backup of all groups. Each group's directory has it as
// the file cut.json.
#pragma once

#include <map>
#include <string>

#include <casbook/result.h>

namespace casbook::groups {

struct BackupCut {
  std::string name;
  uint64_t cluster = 0;
  int64_t time_ms = 0;
  std::map<uint32_t, uint64_t> positions;  // by group

  std::string text() const;
  // `path` is the file, or the directory that has it. Errors: bad_argument.
  static Result<BackupCut> read(std::string path);
};

}  // namespace casbook::groups
