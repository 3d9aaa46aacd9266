// Streams the credit transfers of an ISO 20022 pain.001 as rows, using Expat.
//
// The payment id is MsgId/PmtInfId/N, N counting the transfers of the batch; where that has more
// than 40 bytes or a part holds "/", a UUID that is a hash of the three. EndToEndId cannot be the
// id, because it is often NOTPROVIDED, or the same each month.
//
// The transfer key is the payment's user data. Its first word is a hash of MsgId. Its second is a
// hash of EndToEndId, the execution date and the number of identical transfers before this one. It
// tells transfers apart without their positions: see files/runs/order_matching.h.
//
// Neither the ids nor the keys may ever change: books have stored them.
#pragma once

#include "files/formats/input_file.h"
#include "files/formats/payment_file.h"
#include "files/formats/spool.h"

namespace casbook::files {

// `number` counts from 1.
std::string make_transfer_id(const PainBatch& batch, uint64_t number);
// Returns whether --column has replaced that ID. Such a transfer is paid without its key.
bool has_chosen_id(const FileHeader& header, std::span<const std::string> fields);

// Makes the transfer keys of one file.
class TransferKeys {
 public:
  // `end_to_end_id` is empty if it was not provided. Returns the text of the key. Errors: io_error.
  Result<std::string> take(std::string_view message_id, std::string_view end_to_end_id,
                           const OrderText& transfer);

 private:
  SpoolMap counts_;  // of identical transfers
};

// Release 0.2 wrote the rejects of a pain.001 without keys. If the header is of such a file, this
// adds the columns that it lacks and returns true.
bool try_add_key_columns(FileHeader& header);
// Adds those fields to a row. The key stays empty if the id is a hash, which hides the MsgId.
Result<void> add_key_fields(const FileHeader& header, TransferKeys& keys, CsvRecord& row);
// For a row of a rejects file whose reference lacks the EndToEndId, notes the reference that the
// transfer gets from its pain.001 today.
void add_other_form(const FileHeader& header, CsvRecord& row);

// Fails with bad_argument for other XML, a DOCTYPE (and so any entity), excessive size or depth, a
// wrong NbOfTxs or CtrlSum, two batches with the same ID, or an element that may change a transfer
// and is not read.
Result<void> read_pain(InputFile& input, const FileOptions& options, FileForm& form,
                       const RowSink& sink);

}  // namespace casbook::files
