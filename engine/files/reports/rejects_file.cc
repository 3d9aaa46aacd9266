#include "files/reports/rejects_file.h"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include <fcntl.h>
#include <unistd.h>

#include "base/assert.h"
#include "files/reports/earlier_rejects.h"
#include "support/csv_cell.h"
#include "support/notices.h"

namespace casbook::files {

namespace {

constexpr const char* kRejectsHeader = "line,payment_id,reason,detail,final";

Error cannot_write(const std::string& path) {
  return {.code = Code::io_error,
          .detail = "--rejects: cannot write " + path + ": " + std::strerror(errno)};
}

// Sets errno if it fails, to EEXIST if the name is in use.
bool try_rename_to_unused(const std::string& from, const std::string& to) {
  if (renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) == 0) return true;
  if (errno != EINVAL && errno != ENOSYS) return false;
  // The file system cannot do both in one step.
  if (access(to.c_str(), F_OK) != 0) return std::rename(from.c_str(), to.c_str()) == 0;
  errno = EEXIST;
  return false;
}

}  // namespace

RejectedFields split_row(const FileHeader& header, std::span<const std::string> fields) {
  const size_t first = header.is_of_rejects ? std::size(kRejectColumns) : 0;
  const size_t id = header.is_of_rejects ? 1 : header.find(&OrderText::payment_id);
  RejectedFields kept;
  if (id < fields.size()) kept.id = fields[id];
  for (size_t i = first; i < fields.size(); ++i)
    if (i != id) kept.others.emplace_back(fields[i]);
  return kept;
}

bool is_without_rows(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return false;
  std::string head(std::strlen(kRejectsHeader) + 2, '\0');
  file.read(head.data(), std::ssize(head));
  head.resize(static_cast<size_t>(file.gcount()));
  return !file.bad() && (head.empty() || head == std::string(kRejectsHeader) + "\n");
}

RejectsFile::RejectsFile(std::string path) : path_(std::move(path)) {}

RejectsFile::~RejectsFile() {
  if (file_) std::fclose(file_);
  if (!temporary_.empty()) std::remove(temporary_.c_str());
}

Result<void> RejectsFile::open() {
  std::error_code unknown;
  const auto target = std::filesystem::status(path_, unknown);
  // Never replaced: /dev/null is a device for others, too.
  const bool is_replaced = !exists(target) || is_regular_file(target);
  if (is_replaced) temporary_ = path_ + ".part" + std::to_string(getpid());
  file_ = std::fopen(is_replaced ? temporary_.c_str() : path_.c_str(), "we");
  if (!file_) return cannot_write(path_);
  std::fputs(kRejectsHeader, file_);  // the first row adds its columns
  if (std::fflush(file_) != 0) return cannot_write(path_);
  return {};
}

void RejectsFile::write_row(const FileHeader& header, const std::string& cells) {
  std::string text;
  if (!has_rows_) {
    std::vector<std::string> headings;
    headings.reserve(header.columns.size());
    for (const FileColumn& column : header.columns) headings.push_back(column.name);
    for (const std::string_view heading : split_row(header, headings).others)
      text += "," + csv_cell(heading);
  }
  has_rows_ = true;
  text += "\n" + cells;
  std::fwrite(text.data(), 1, text.size(), file_);
}

void RejectsFile::add(const FileHeader& header, const PlannedRow& row, const Error& why) {
  if (!file_) return;
  const auto [id, others] = split_row(header, row.fields);
  std::string cells =
      std::to_string(row.line) + "," + csv_cell(id) + "," + code_name(why.code) + "," +
      csv_cell(why.detail.empty() ? code_text(why.code) : restore_letters(why.detail)) +
      (why.is_final() ? ",true" : ",false");
  for (const std::string_view field : others) cells += "," + csv_cell(field);
  write_row(header, cells);
}

void RejectsFile::copy_row(const FileHeader& header, std::span<const std::string> fields) {
  CASBOOK_ASSERT(file_ && header.is_of_rejects && !fields.empty());
  std::string cells = csv_cell(fields[0]);
  for (const std::string& field : fields.subspan(1)) cells += "," + csv_cell(field);
  write_row(header, cells);
}

Result<void> RejectsFile::close() {
  std::fputc('\n', file_);
  bool is_written = std::fflush(file_) == 0 && std::ferror(file_) == 0;
  if (is_written && has_rows_ && !temporary_.empty()) is_written = fsync(fileno(file_)) == 0;
  const bool is_closed = std::fclose(std::exchange(file_, nullptr)) == 0;
  if (!is_written || !is_closed) return cannot_write(path_);
  return {};
}

// Not every file system can sync a directory, and not every user may open it.
void RejectsFile::sync_directory() const {
  const std::filesystem::path directory = std::filesystem::path(path_).parent_path() / ".";
  const arena::OsFile file(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (has_rows_ && file.is_open()) fsync(file.fd());
}

Result<void> RejectsFile::overwrite() {
  CASBOOK_ASSERT(file_);
  if (auto closed = close(); !closed) return closed;
  if (std::rename(temporary_.c_str(), path_.c_str()) != 0) return cannot_write(path_);
  temporary_.clear();
  sync_directory();
  return {};
}

Result<std::vector<std::string>> RejectsFile::finish() {
  std::vector<std::string> earlier;
  if (!file_) return earlier;
  if (auto closed = close(); !closed) return closed.error();
  if (temporary_.empty()) return earlier;
  // Progress: another round means that another run has given this name to its file.
  while (!try_rename_to_unused(temporary_, path_)) {
    if (errno != EEXIST) return cannot_write(path_);
    auto aside = set_rejects_aside(path_);
    if (!aside)
      return Error{.code = Code::io_error, .detail = "--rejects: " + aside.error().detail};
    if (!aside->empty()) earlier.push_back(std::move(*aside));
  }
  temporary_.clear();
  sync_directory();
  return earlier;
}

}  // namespace casbook::files
