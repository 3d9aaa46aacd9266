// Keeps malformed blocks out of the record of files, where they would stay for ever.
//
// The check reads only blocks that exist, and those never change. So its result still holds at the
// commit. The blocks of a blob are not judged, because nothing reads them without a valid link.
#pragma once

#include "book/pay/file_blocks.h"

namespace casbook::book {

// Errors: as read_file_blocks(); bad_argument; backpressure if the blocks would leave a gap.
// Precondition: `bytes` are whole blocks.
Result<void> check_file_blocks(const commit::Store& store, const Tables& tables, FileBlockKey first,
                               std::string_view bytes);

}  // namespace casbook::book
