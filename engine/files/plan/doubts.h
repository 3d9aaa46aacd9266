// A doubt is a sign that a file would move money twice, not at all, or to the wrong place. Any
// doubt refuses the file, unless the user confirms exactly this file with exactly these doubts.
#pragma once

#include <cstdint>
#include <format>
#include <set>
#include <string>
#include <vector>

#include "base/hash.h"

namespace casbook::files {

class Doubts {
 public:
  uint64_t count = 0;
  uint64_t shown_max = 100;
  std::vector<std::string> shown;
  // Naming these files with --repeats would remove this many of the doubts.
  std::set<std::string> repeated_files;
  uint64_t repeated_orders = 0;

  // Makes the digest depend on a part of the file.
  void cover(std::string_view bytes) { mix(lasting_, bytes); }
  void add(std::string text) { note(lasting_, std::move(text)); }
  void add(uint64_t line, const std::string& text) { add(std::format("line {}: {}", line, text)); }
  // Such a doubt ends once a confirmed run has begun, or has paid the order.
  void add_of_unpaid(std::string text) { note(of_unpaid_, std::move(text)); }

  std::string digest() const {
    return std::format("{:08x}{:08x}", lasting_ >> 32, of_unpaid_ >> 32);
  }
  // The command that was confirmed can be repeated after an interruption.
  bool is_confirmed_by(std::string_view accepted) const {
    return accepted == digest() || (of_unpaid_ == 0 && accepted.starts_with(digest().substr(0, 8)));
  }

 private:
  static void mix(uint64_t& hash, std::string_view bytes) {
    hash = base::hash_bytes(bytes.data(), bytes.size(), hash);
  }
  void note(uint64_t& hash, std::string text) {
    mix(hash, text);
    if (++count <= shown_max) shown.push_back(std::move(text));
  }

  uint64_t lasting_ = 0;
  uint64_t of_unpaid_ = 0;
};

}  // namespace casbook::files
