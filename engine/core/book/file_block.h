// The unit in which a book stores its record of payment files. files/README.md has their content.
#pragma once

#include <string>

#include <casbook/payment.h>

namespace casbook::book {

constexpr size_t kFileBlockBytes = 88;
constexpr size_t kFileBlocksInCommit = 3;  // So many fit into a descriptor.
constexpr size_t kFileBlocksInCallMax = 512;

// The blocks of a series are numbered from 0.
struct FileBlockKey {
  uint64_t series = 0;
  uint64_t index = 0;
};

struct FileBlock {
  Position position;  // of the commit that wrote it
  std::string bytes;
};

}  // namespace casbook::book
