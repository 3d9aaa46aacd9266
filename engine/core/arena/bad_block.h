// A block that the disk cannot read is damage, like one with a wrong checksum. Every read of a
// stored file reports its failures through read_error(), so the same code repairs both.
#pragma once

#include <cerrno>

#include "arena/os_file.h"

namespace casbook::arena {

// Direct I/O reports a medium error as ENODATA and a failed integrity check as EILSEQ. File systems
// use EBADMSG and EUCLEAN for damage to their own structures.
inline Error read_error(int error_number, const std::string& path) {
  Error error = os_error(error_number, "read", path);
  for (const int of_medium : {EIO, ENODATA, EILSEQ, EBADMSG, EUCLEAN})
    if (error_number == of_medium) error.code = Code::damaged;
  return error;
}

// Returns whether the disk itself has reported the damage. Such a block may be readable again
// later, so its content must not be given up unless another copy replaces it.
inline bool is_bad_block(const Error& error) {
  return error.code == Code::damaged && error.error_number != 0;
}

}  // namespace casbook::arena
