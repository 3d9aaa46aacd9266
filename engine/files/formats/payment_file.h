// Streams a payment file of any supported format as a header and rows of UTF-8.
#pragma once

#include "files/formats/columns.h"
#include "files/formats/csv.h"
#include "files/formats/spool.h"

#include <functional>

namespace casbook::files {

// A PmtInf element of a pain.001 that has transfers.
struct PainBatch {
  std::string message_id, id;
  uint64_t transfers = 0;
};

struct FileForm {
  FileHeader header;
  char separator = ',';  // 0: it is XML
  std::string encoding;
  std::vector<PainBatch> batches;            // of a pain.001, in the order of its rows
  std::string message_version = "pain.001";  // from its namespace, such as pain.001.001.09
  std::vector<std::string> warnings;         // a few, for stderr
};

// An error ends the reading.
using RowSink = std::function<Result<void>(const CsvRecord&)>;

// Fills `form`, and passes on each row that is not blank. Errors: io_error; bad_argument: the
// file is of another kind, is being written, or its rows cannot be told apart.
Result<void> read_payment_file(const std::string& path, FileOptions options, FileForm& form,
                               const RowSink& sink);

}  // namespace casbook::files
