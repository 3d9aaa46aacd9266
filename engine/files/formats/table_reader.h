// Reads a table of any separator and code page as a header and rows of UTF-8.
#pragma once

#include "files/formats/input_file.h"
#include "files/formats/payment_file.h"

namespace casbook::files {

Error refuse_line(uint64_t line, const std::string& why);

// The calls are made in this order. They fill in the form's separator and code page.
class TableReader {
 public:
  using HeadingCount = std::function<size_t(std::span<const std::string>)>;
  using RecordSink = std::function<Result<void>(CsvRecord&)>;

  TableReader(InputFile& input, const FileOptions& options, FileForm& form);

  bool is_empty() const { return head_.find_first_not_of(" \r\n") == head_.npos; }
  // Finds the first line that names most of the needed columns, and returns how many it names.
  size_t find_header(const HeadingCount& count_needed, size_t needed);
  // Takes the header from --header, and the separator that gives the first row as many fields.
  Result<void> assume_header(const std::string& list);
  const CsvRecord& header() const { return header_; }
  // Passes on the lines above the header.
  Result<void> read_titles(const RecordSink& sink);
  // Passes on each row that is neither blank nor the header again.
  Result<void> read_rows(const RecordSink& sink);

 private:
  void take(size_t bytes);
  bool is_header_again(const CsvRecord& record) const;
  void decode(CsvRecord& record);

  InputFile& input_;
  FileForm& form_;
  const std::string_view head_;  // It is valid until the rows are read.
  CsvDialect dialect_;
  CsvRecord header_;
  size_t header_begin_ = 0;
  size_t header_end_ = 0;
  uint64_t line_ = 1;
};

}  // namespace casbook::files
