// Streams a payment file of any supported format as a header and rows of UTF-8.
#pragma once

#include "files/formats/columns.h"
#include "files/formats/csv.h"
#include "files/formats/encoding.h"
#include "files/formats/spool.h"

#include <functional>

namespace casbook::files {

// An empty option is detected from the file, which is refused if it is ambiguous.
struct FileOptions {
  std::vector<std::string> columns;
  std::string encoding, decimal, dates;
  std::string bank_codes;  // "use" or "ignore"
  std::vector<std::string> payable_statuses;
  std::string debit_account, ledger, batch;  // for a table that lacks them: supplied_columns.h
  std::string header;                        // names the columns of a table that has no header
  std::vector<std::string> ignored_columns;
  std::optional<bool> is_strict;  // A doubt refuses the file.
};

// A PmtInf element of a pain.001 that has transfers.
struct PainBatch {
  std::string message_id, id;
  uint64_t transfers = 0;
};

struct FileForm {
  FileHeader header;
  char separator = ',';                      // 0: it is XML
  char decimal_mark = 0;                     // where the caller or the format says it
  std::optional<CodePage> code_page;         // named, or chosen at the first invalid UTF-8 field
  std::string first_decoded;                 // that field
  std::vector<PainBatch> batches;            // of a pain.001, in the order of its rows
  std::string message_version = "pain.001";  // from its namespace, such as pain.001.001.09
  std::vector<std::string> warnings;         // a few, for stderr
  std::string objection;  // the first reason not to begin this file: see objection.h
};

// An error ends the reading.
using RowSink = std::function<Result<void>(const CsvRecord&)>;

// Fills `form`, and passes on each row that is not blank. Errors: io_error; bad_argument: the
// file is of another kind, is being written, or its rows cannot be told apart.
Result<void> read_payment_file(const std::string& path, FileOptions options, FileForm& form,
                               const RowSink& sink);

}  // namespace casbook::files
