#include "cli/rejects_file.h"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include <unistd.h>

#include "cli/csv_cell.h"
#include "cli/readable_message.h"

namespace casbook::cli {

namespace {

Error cannot_write(const std::string& path) {
  return {.code = Code::io_error,
          .detail = "--rejects: cannot write " + path + ": " + std::strerror(errno)};
}

}  // namespace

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
  std::fputs("line,payment_id,reason,detail,final", file_);  // the first row adds its columns
  if (std::fflush(file_) != 0) return cannot_write(path_);
  return {};
}

void RejectsFile::add(const FileHeader& header, const PlannedRow& row, const Error& why) {
  if (!file_) return;
  const size_t first = header.is_of_rejects ? std::size(kRejectColumns) : 0;
  const size_t id = header.is_of_rejects ? 1 : header.find(&OrderText::payment_id);
  std::string text;
  for (size_t i = first; i < header.columns.size() && !has_rows_; ++i)
    if (i != id) text += "," + csv_cell(header.columns[i].name);
  has_rows_ = true;
  text += "\n" + std::to_string(row.line) + "," +
          (id < row.fields.size() ? csv_cell(row.fields[id]) : "") + "," + code_name(why.code) +
          "," + csv_cell(why.detail.empty() ? code_text(why.code) : restore_letters(why.detail)) +
          (why.is_final() ? ",true" : ",false");
  for (size_t i = first; i < row.fields.size(); ++i)
    if (i != id) text += "," + csv_cell(row.fields[i]);
  std::fwrite(text.data(), 1, text.size(), file_);
}

Result<void> RejectsFile::finish() {
  if (!file_) return {};
  std::fputc('\n', file_);
  const bool is_written = std::ferror(file_) == 0;
  const bool is_closed = std::fclose(std::exchange(file_, nullptr)) == 0;
  if (!is_written || !is_closed) return cannot_write(path_);
  if (temporary_.empty()) return {};
  if (std::rename(temporary_.c_str(), path_.c_str()) != 0) return cannot_write(path_);
  temporary_.clear();
  return {};
}

}  // namespace casbook::cli
