// Ordinal numbers for messages, where "posting 2" would not say whether the count begins at 0 or 1.
#pragma once

#include <iterator>
#include <string>

namespace casbook::base {

// Returns "the first posting" for the index 0.
inline std::string name_posting(size_t index) {
  constexpr const char* kOrdinals[] = {"first", "second", "third",   "fourth",
                                       "fifth", "sixth",  "seventh", "eighth"};
  if (index >= std::size(kOrdinals)) return "postings[" + std::to_string(index) + "]";
  return std::string("the ") + kOrdinals[index] + " posting";
}

}  // namespace casbook::base
