// A doubt is a sign that a file would move money twice, not at all, or to the wrong place. Any
// doubt refuses the file, unless the user confirms exactly this file with exactly these doubts.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/hash.h"

namespace casbook::files {

struct Doubts {
  uint64_t count = 0;
  uint64_t digest = 0;  // It covers the content of the file, and each doubt.
  uint64_t shown_max = 100;
  std::vector<std::string> shown;
  // Naming these files with --repeats would remove this many of the doubts.
  std::set<std::string> repeated_files;
  uint64_t repeated_orders = 0;

  void cover(std::string_view bytes) {
    digest = base::hash_bytes(bytes.data(), bytes.size(), digest);
  }
  void add(std::string text) {
    cover(text);
    if (++count <= shown_max) shown.push_back(std::move(text));
  }
  void add(uint64_t line, const std::string& text) {
    add("line " + std::to_string(line) + ": " + text);
  }
};

}  // namespace casbook::files
