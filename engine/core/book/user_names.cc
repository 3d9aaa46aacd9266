#include "book/user_names.h"

#include "base/hash.h"

namespace casbook::book {

uint32_t tag_of_user(std::string_view name) {
  if (name.empty()) return 0;
  return static_cast<uint32_t>(base::hash_bytes(name.data(), name.size())) | 1;
}

}  // namespace casbook::book
