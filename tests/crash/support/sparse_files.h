// Reads and copies files without visiting their holes. A served arena is mostly holes, and is
// larger than the memory of a host.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace casbook::test_support {

struct SparseContent {
  uint64_t file_bytes = 0;
  std::map<uint64_t, std::string> pages;  // by offset, and only those that are not all zeros
  bool operator==(const SparseContent&) const = default;
};

// Both throw if a call to the system fails.
SparseContent read_sparse_file(const std::string& path);
void copy_sparse_file(const std::string& from, const std::string& to);

}  // namespace casbook::test_support
