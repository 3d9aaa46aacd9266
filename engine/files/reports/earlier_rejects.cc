#include "files/reports/earlier_rejects.h"

#include <cerrno>
#include <filesystem>

#include <fcntl.h>

#include "files/reports/rejects_file.h"

namespace casbook::files {

namespace {

std::string numbered_path(const std::string& path, uint64_t number) {
  constexpr std::string_view kSuffix = ".rejects.csv";
  const size_t suffix_bytes = path.ends_with(kSuffix)
                                  ? kSuffix.size()
                                  : std::filesystem::path(path).extension().string().size();
  return std::string(path).insert(path.size() - suffix_bytes, "." + std::to_string(number));
}

// Returns the same text for a row of any file and for that row in a rejects file.
std::string identify_row(const FileHeader& header, std::span<const std::string> fields) {
  const auto [id, others] = split_row(header, fields);
  std::string key(id);
  for (const std::string_view field : others) key.append(1, '\0').append(field);
  return key;
}

Result<void> note_plan_rows(const Plan& plan, SpoolMap& rows) {
  return read_steps(plan, [&](const Step& step) -> Result<void> {
    for (const PlannedRow& row : step.rows)
      if (auto put = rows.put(identify_row(plan.form.header, row.fields), {}); !put) return put;
    return {};
  });
}

Result<void> note_listed_rows(const std::string& path, SpoolMap& rows) {
  FileForm form;
  return read_payment_file(path, {.only_lists = true}, form, [&](const CsvRecord& record) {
    return rows.put(identify_row(form.header, record.fields), {});
  });
}

// Returns whether some of its rows can be written without the others, and mean the same. Half of a
// list must never be paid, and amounts are read by the file's separator.
bool can_be_shortened(const FileForm& form) {
  return form.separator == ',' && !form.header.has(&OrderText::link_id) &&
         !form.header.has(&OrderText::postings);
}

}  // namespace

Result<std::string> set_rejects_aside(const std::string& path) {
  std::error_code unknown;
  if (!exists(std::filesystem::symlink_status(path, unknown))) return std::string();
  // Ends: a directory has a limited number of names.
  for (uint64_t number = 1;; ++number) {
    std::string aside = numbered_path(path, number);
    // Creating the file reserves its name against another run.
    const arena::OsFile reserved(
        open(aside.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!reserved.is_open() && errno == EEXIST) continue;
    if (!reserved.is_open()) return arena::os_error(errno, "create", aside);
    if (std::rename(path.c_str(), aside.c_str()) == 0) return aside;
    const int failure = errno;
    std::remove(aside.c_str());
    if (failure == ENOENT) return std::string();  // another run has moved it
    return arena::os_error(failure, "rename", path);
  }
}

bool drop_repeated_rows(const std::string& path, const Plan& plan, const std::string& listed_only) {
  if (is_without_rows(path)) return std::remove(path.c_str()) != 0;
  SpoolMap repeated(plan.rows);
  const auto noted = listed_only.empty() ? note_plan_rows(plan, repeated)
                                         : note_listed_rows(listed_only, repeated);
  RejectsFile shorter(path);
  if (!noted || !shorter.open(path)) return true;
  FileForm form;
  uint64_t kept = 0, dropped = 0;
  const auto read = read_payment_file(
      path, {.only_lists = true}, form, [&](const CsvRecord& record) -> Result<void> {
        if (!form.header.is_of_rejects || record.problem || !record.has_line_end)
          return Code::foreign_file;
        const auto found = repeated.find(identify_row(form.header, record.fields));
        if (!found) return found.error();
        if (found->has_value()) {
          ++dropped;
        } else {
          ++kept;
          shorter.copy_row(form.header, record.fields);
        }
        return {};
      });
  if (!read || !form.header.is_of_rejects) return true;
  if (kept == 0) return std::remove(path.c_str()) != 0;
  if (dropped > 0 && can_be_shortened(form)) (void)!shorter.overwrite();  // else it stays whole
  return true;
}

}  // namespace casbook::files
