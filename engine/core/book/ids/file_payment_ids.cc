#include "book/ids/file_payment_ids.h"

#include <algorithm>

#include "base/hash.h"
#include "book/ids/retry_id.h"

namespace casbook::book {

std::optional<std::string> find_file_in_id(const PaymentId& id) {
  if (id.value.kind() != ExternalId::Kind::text) return {};
  return std::optional<std::string>(find_file_in_text(id.value.text()));
}

std::optional<std::string_view> find_file_in_text(std::string_view id) {
  constexpr size_t kHashDigits = 16;
  const std::string_view text =
      id.substr(0, id.size() - (id.ends_with(kRetrySuffix) ? kRetrySuffix.size() : 0));
  const size_t slash = text.find('/');
  if (slash == text.npos) return {};
  const size_t before_number = text.find_last_not_of("0123456789");
  if (before_number + 1 == text.size()) return {};
  if (text[before_number] == '/' && std::ranges::count(text, '/') == 2)
    return text.substr(0, slash);
  if (text[before_number] == '-' && before_number == slash + 1 + kHashDigits &&
      text.find_first_not_of("0123456789abcdef", slash + 1) == before_number)
    return text.substr(0, slash + 1);
  return {};
}

PaymentId mark_recorded_id(PaymentId id) {
  id.value.mark_from_file();
  return id;
}

bool may_be_hashed_id(const PaymentId& id) {
  return id.value.kind() == ExternalId::Kind::uuid && (id.value.words()[1] & 0xf000) == 0x8000;
}

uint64_t tag_of_file(std::string_view name) { return base::hash_bytes(name.data(), name.size()); }

}  // namespace casbook::book
