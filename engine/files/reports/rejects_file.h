// The rejects file: every row of `apply` that moved no money, and why.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>

#include "files/plan/apply_step.h"
#include "files/reports/new_file.h"

namespace casbook::files {

// The fields of a row that a rejects file keeps.
struct RejectedFields {
  std::string_view id;
  std::vector<std::string_view> others;
};
RejectedFields split_row(const FileHeader& header, std::span<const std::string> fields);
// Returns whether the file is empty, or is a rejects file that has only its header.
bool is_without_rows(const std::string& path);

// Columns: line (of the input), payment_id, reason (a code), detail, final (true: the same row will
// get the same answer; false: it may be sent again), then the row's other columns. Always written, if only with its header.
class RejectsFile {
 public:
  explicit RejectsFile(std::string path) : file_("--rejects", std::move(path)) {}

  // io_error, naming the path. Before anything is paid: a full disk is found early.
  // `source` is as for NewFile::open().
  Result<void> open(const std::string& source = {});
  // Does nothing unless it is open.
  void add(const FileHeader& header, const PlannedRow& row, const Error& why);
  // Adds a row of another rejects file as it is.
  void copy_row(const FileHeader& header, std::span<const std::string> fields);
  // Gives the file its name. An earlier file of that name is set aside, not replaced: see
  // earlier_rejects.h. Returns the new names of such files, several if other runs end at this
  // moment.
  Result<std::vector<std::string>> finish();
  // Gives the file its name, and replaces an earlier one.
  Result<void> overwrite();
  const std::string& path() const { return file_.path(); }

 private:
  void write_row(const FileHeader& header, const std::string& cells);

  NewFile file_;
  bool has_rows_ = false;
};

}  // namespace casbook::files
