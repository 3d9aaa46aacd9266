#include "book/user_names.h"

#include "base/hash.h"
#include "book/ids/long_ids.h"

namespace casbook::book {

uint32_t tag_of_user(std::string_view name) {
  if (name.empty()) return 0;
  return static_cast<uint32_t>(base::hash_bytes(name.data(), name.size())) | 1;
}

Result<bool> admit_users(log::LogWriter& writer, const Tables& tables) {
  if (!writer.store().is_replicated()) return writer.store().has_payment_extensions();
  const Result<void> admitted = enable_feature(writer, tables);
  if (!admitted && admitted.error().code != Code::format_older) return admitted.error();
  return static_cast<bool>(admitted);
}

}  // namespace casbook::book
