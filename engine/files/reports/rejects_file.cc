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
  std::string head(kRejectsHeader.size() + 2, '\0');
  file.read(head.data(), std::ssize(head));
  head.resize(static_cast<size_t>(file.gcount()));
  return !file.bad() && (head.empty() || head == std::string(kRejectsHeader) + "\n");
}

// The first row adds its columns to the header.
Result<void> RejectsFile::open(const std::string& source) {
  return file_.open(kRejectsHeader, source);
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
  file_.write(text);
}

void RejectsFile::add(const FileHeader& header, const PlannedRow& row, const Error& why) {
  if (!file_.is_open()) return;
  const auto [id, others] = split_row(header, row.fields);
  std::string cells =
      std::to_string(row.line) + "," + csv_cell(id) + "," + code_name(why.code) + "," +
      csv_cell(why.detail.empty() ? code_text(why.code) : restore_letters(why.detail)) +
      (why.is_final() ? ",true" : ",false");
  for (const std::string_view field : others) cells += "," + csv_cell(field);
  write_row(header, cells);
}

void RejectsFile::copy_row(const FileHeader& header, std::span<const std::string> fields) {
  CASBOOK_ASSERT(file_.is_open() && header.is_of_rejects && !fields.empty());
  std::string cells = csv_cell(fields[0]);
  for (const std::string& field : fields.subspan(1)) cells += "," + csv_cell(field);
  write_row(header, cells);
}

Result<void> RejectsFile::overwrite() {
  CASBOOK_ASSERT(file_.is_open());
  file_.write("\n");
  const auto published = file_.publish(true);
  return published ? Result<void>() : published.error();
}

Result<std::vector<std::string>> RejectsFile::finish() {
  std::vector<std::string> earlier;
  if (!file_.is_open()) return earlier;
  file_.write("\n");
  // Progress: another round means that another run has given this name to its file.
  for (;;) {
    const auto published = file_.publish(false);
    if (!published) return published.error();
    if (*published) return earlier;
    auto aside = set_rejects_aside(path());
    if (!aside) return Error{.code = Code::io_error, .detail = "--rejects: " + aside.error().detail};
    if (!aside->empty()) earlier.push_back(std::move(*aside));
  }
}

}  // namespace casbook::files
