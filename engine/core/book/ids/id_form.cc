#include "book/ids/id_form.h"

#include "base/blake2b.h"
#include "base/id_bits.h"
#include "base/id_spelling.h"

namespace casbook::book {

namespace {

constexpr uint32_t kTagShift = 8 * (sizeof(uint64_t) - sizeof(ShortTag));

std::string_view text_of(const std::array<uint64_t, 5>& words, size_t bytes) {
  return {reinterpret_cast<const char*>(words.data()), std::min(bytes, sizeof words)};
}

std::optional<ShortTag> find_tag_in_text(std::string_view id) {
  return find_file_in_text(id).transform(tag_of_file).transform(shorten_tag);
}

}  // namespace

void IdForm::take_bits(uint64_t high, uint64_t low, uint8_t of_kind) {
  words = {low, high, 0, 0, 0};
  kind = of_kind;
  bytes = kEntryIdBytes;
  is_undated = false;
}

// For a text of more than 40 bytes, this digests the ID's own digest, which is a spelling of it.
void IdForm::take_canonical(const ExternalId& id, bool is_from_file) {
  if (id.size() <= kEntryIdBytes) return take_words(id);
  const std::string_view text = text_of(id.words(), id.size());
  const auto [low, high] = base::blake2b_128(text);
  take_bits(high, low, kDigestKind);
  if (const auto tag = is_from_file ? find_tag_in_text(text) : std::nullopt) {
    words[1] = high % (uint64_t{1} << kTagShift) | uint64_t{*tag} << kTagShift;
    bytes = kTaggedDigestBytes;
  }
}

std::optional<ShortTag> IdForm::find_file_tag() const {
  if (kind == kTextKind) return find_tag_in_text(text_of(words, bytes));
  if (kind != kDigestKind || bytes != kTaggedDigestBytes) return {};
  return static_cast<ShortTag>(words[1] >> kTagShift);
}

void IdForm::take_text(const ExternalId& id) {
  if (id.has_digest() || base::is_canonical_text(id)) [[likely]]
    return take_canonical(id, id.is_from_file());
  const std::string_view text = base::trim_blanks(text_of(id.words(), id.size()));
  if (const auto ulid = base::read_ulid(text)) return take_bits(ulid->high, ulid->low, kUlidKind);
  if (const auto plain = base::read_plain_uuid(text)) {
    take_bits(plain->high, plain->low, kUuidKind);
    is_undated = plain->is_version_7();
    return;
  }
  take_canonical(id.canonical(), id.is_from_file());
}

}  // namespace casbook::book
