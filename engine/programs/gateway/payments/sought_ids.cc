#include "gateway/payments/sought_ids.h"

namespace casbook::gateway {

std::string_view guess_sought_id(Words words) {
  if (words.size() < 2) return {};
  if (is_keyword(words[0], "casbook.payment")) return words[1];
  if (!is_keyword(words[0], "casbook.refund")) return {};
  for (size_t i = 3; i + 1 < words.size(); ++i)
    if (is_keyword(words[i], "of")) return words[i + 1];
  return {};
}

std::vector<PaymentId> list_sought_ids(RequestReader reader, std::string_view input,
                                       size_t count_max) {
  std::vector<PaymentId> ids;
  while (ids.size() < count_max && reader.read(input) == RequestReader::Status::complete) {
    input.remove_prefix(reader.bytes());
    const std::string_view word = guess_sought_id(reader.words());
    if (word.empty()) continue;
    if (const auto id = PaymentId::parse(word)) ids.push_back(*id);
  }
  return ids;
}

}  // namespace casbook::gateway
