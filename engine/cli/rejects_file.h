// The rejects file: every row of `apply` that moved no money, and why.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>

#include "cli/apply_step.h"

namespace casbook::cli {

// Columns: line (of the input), payment_id, reason (a code), detail, final (true: the same row will
// get the same answer; false: it may be sent again), then the row's other columns. Written beside
// its name and renamed at the end, so that an older one stays whole until then; what is no file (a
// pipe, /dev/null) is written to. Always written, if only with its header.
class RejectsFile {
 public:
  explicit RejectsFile(std::string path);
  ~RejectsFile();  // without finish(): nothing is left behind
  RejectsFile(const RejectsFile&) = delete;
  RejectsFile& operator=(const RejectsFile&) = delete;

  // io_error, naming the path. Before anything is paid: a full disk is found early.
  Result<void> open();
  // Does nothing unless it is open.
  void add(const FileHeader& header, const PlannedRow& row, const Error& why);
  Result<void> finish();
  const std::string& path() const { return path_; }

 private:
  std::string path_, temporary_;  // no temporary one: nothing is to be renamed or removed
  std::FILE* file_ = nullptr;
  bool has_rows_ = false;
};

}  // namespace casbook::cli
