// ISO 20022 pain.001, credit transfers, as rows. By Expat, as a stream.
//
// The payment id is MsgId/PmtInfId/N, N counting the transfers of the batch; where that has more
// than 40 bytes or a part holds "/", a UUID that is a hash of the three. It never changes: a file
// that is applied again has to get the same ids. EndToEndId is often NOTPROVIDED, or the same each
// month.
#pragma once

#include "cli/files/input_file.h"
#include "cli/files/payment_file.h"

namespace casbook::cli {

// bad_argument: other XML; a DOCTYPE, and so any entity; beyond a limit of size or depth; NbOfTxs
// or CtrlSum that do not fit; two batches under one id.
Result<void> read_pain(InputFile& input, const FileOptions& options, FileForm& form,
                       const RowSink& sink);

}  // namespace casbook::cli
