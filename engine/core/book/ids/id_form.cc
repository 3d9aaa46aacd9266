#include "book/ids/id_form.h"

#include "base/id_bits.h"
#include "base/id_spelling.h"
#include "base/older_ids.h"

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
}

bool IdForm::take_text(const ExternalId& id) {
  if (base::is_canonical_text(id)) [[likely]] {
    take_words(id);
    return base::OlderIds::had_blanks(id);
  }
  // Release 0.1 stored this ID with its blanks.
  if (base::OlderIds::keeps_blanks(id)) return take_trimmed(base::OlderIds::trimmed(id)), true;
  return take_trimmed(id) || base::OlderIds::had_blanks(id);
}

bool IdForm::take_trimmed(const ExternalId& id) {
  take_words(id);
  if (kind != kTextKind) return false;
  const std::string_view text = text_of(id);
  if (const auto ulid = base::read_ulid(text)) {
    take_bits(ulid->high, ulid->low, kUlidKind);
    return ulid->has_lower_case;
  }
  if (const auto plain = base::read_plain_uuid(text)) {
    take_bits(plain->high, plain->low, kUuidKind);
    is_undated = plain->is_version_7();
    return true;
  }
  const auto braced = base::read_braced_uuid(text);
  if (braced) take_bits(braced->high, braced->low, kUuidKind);
  return braced.has_value();
}

void IdForm::take_older(const ExternalId& id) {
  take_words(id);
  const bool may_be_ulid = kind == kTextKind && !id.has_digest();
  const auto ulid = may_be_ulid ? base::read_ulid(text_of(id)) : std::nullopt;
  if (ulid && !ulid->has_lower_case) take_bits(ulid->high, ulid->low, kUlidKind);
}

}  // namespace casbook::book
