#include "book/ids/id_form.h"

#include "base/id_bits.h"
#include "base/id_spelling.h"

namespace casbook::book {

namespace {

std::string_view text_of(const ExternalId& id) {
  return {reinterpret_cast<const char*>(id.words().data()), id.size()};
}

}  // namespace

void IdForm::take_bits(uint64_t high, uint64_t low, uint8_t of_kind) {
  words = {low, high, 0, 0, 0};
  kind = of_kind;
  bytes = 16;
  is_undated = false;
}

void IdForm::take_text(const ExternalId& id) {
  if (base::is_canonical_text(id)) [[likely]]
    return take_words(id);
  const std::string_view text = base::trim_blanks(text_of(id));
  if (const auto ulid = base::read_ulid(text)) return take_bits(ulid->high, ulid->low, kUlidKind);
  if (const auto plain = base::read_plain_uuid(text)) {
    take_bits(plain->high, plain->low, kUuidKind);
    is_undated = plain->is_version_7();
    return;
  }
  take_words(id.canonical());
}

}  // namespace casbook::book
