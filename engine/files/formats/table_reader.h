// Reads a table in two passes. The first judges each column as a whole, so that the second reads
// every row in the one way that the file allows.
#pragma once

#include "files/formats/file_options.h"
#include "files/formats/headings.h"
#include "files/formats/input_file.h"
#include "files/formats/spool.h"

namespace casbook::files {

Error refuse_line(uint64_t line, const std::string& why);

// The calls are made in this order. Each error is io_error, or a bad_argument that refuses the
// file.
class TableReader {
 public:
  using RecordSink = std::function<Result<void>(CsvRecord&)>;

  TableReader(InputFile& input, const FileOptions& options);

  // Finds the separator, and the first line that names the needed columns. Returns its headings.
  Result<std::vector<std::string>> find_header(std::span<const KnownColumn> known);
  // Reads all of the file, and returns the columns with their formats. It refuses a column that has
  // values and is neither read nor ignored. `is_own` says that casbook wrote the file.
  Result<std::vector<TableColumn>> survey(Result<std::vector<TableColumn>> mapped, bool is_own);
  // Passes on each row that is neither blank nor the header again, with a field for each column.
  // Only a row that seems truncated has a `problem`, because it may be a totals row.
  Result<void> read_rows(const RecordSink& sink);

  char separator() const { return dialect_.separator; }

 private:
  // What the first pass has seen of a column.
  struct Values {
    std::optional<FormatSurvey> formats;
    std::vector<std::string> examples;  // distinct, of a column that needs an option
  };

  void take(size_t bytes);
  Result<void> assume_header();
  Result<void> skip_titles();
  Result<void> spool_rows();
  bool is_header_again(const CsvRecord& record) const;
  bool has_amount(const CsvRecord& record) const;
  bool may_have_more_fields() const;
  Result<void> check_fields(const CsvRecord& record);
  std::string explain_width(const CsvRecord& record) const;
  Result<void> note_values(const CsvRecord& record);
  Result<void> expect_understood() const;

  InputFile& input_;
  const FileOptions& options_;
  const std::string_view head_;  // It is valid until the rows are read.
  CsvDialect dialect_;
  CsvRecord header_;
  size_t header_begin_ = 0;
  size_t header_end_ = 0;
  uint64_t line_ = 1;
  std::vector<TableColumn> columns_;
  std::vector<Values> values_;
  size_t named_width_ = 0;  // without the last columns that have no heading
  Spool rows_;              // Each has its line and its text.
};

}  // namespace casbook::files
