// The present state of recorded orders.
//
// The record binds an order to a payment ID before it is sent. So the answer under that ID, which
// is written in the same commit as the money, decides whether the order is paid.
#pragma once

#include "files/record/recorded_file.h"

namespace casbook::files {

// Takes note of what became of the order's step. `why` is null if it was paid.
void note_answer(OrderState& state, const Step& step, const Error* why);

// Reads the file, and looks up the orders that the record has as open or contested.
Result<RecordedFile> read_current_file(client::CommandBook& book, const FileEntry& entry);

// Marks the rejected orders as reported, and returns whether any of them lacked the mark.
bool mark_rejections(RecordedFile& file);

}  // namespace casbook::files
