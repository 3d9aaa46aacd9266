// Tells a directory from its copies, which a restore has to know (restore_terms.h).
#pragma once

#include <cstdint>
#include <string>

namespace casbook::journal {

// Returns a number other than 0, which a rename keeps and a copy does not.
uint32_t identify_directory(const std::string& path);

// The content of a journal's file `lock`, which its last holder has written.
struct LockContent {
  char pid[28] = {};  // in decimal, and padded with zeros
  uint32_t directory = 0;
};
static_assert(sizeof(LockContent) == 32);

}  // namespace casbook::journal
