#include "base/older_ids.h"

#include <algorithm>

#include "base/assert.h"
#include "base/id_bits.h"
#include "base/limits.h"

namespace casbook::base {
namespace {

constexpr std::string_view kNoBreakSpace = "\xc2\xa0";
constexpr uint8_t kIsNoBreak = 0x80;

// These two return the blank at one end of `text`, or an empty string.
std::string_view blank_at_begin(std::string_view text) {
  if (text.starts_with(' ') || text.starts_with('\t')) return text.substr(0, 1);
  return text.starts_with(kNoBreakSpace) ? kNoBreakSpace : "";
}
std::string_view blank_at_end(std::string_view text) {
  if (text.ends_with(' ') || text.ends_with('\t')) return text.substr(text.size() - 1);
  return text.ends_with(kNoBreakSpace) ? kNoBreakSpace : "";
}

// Encodes a run of blanks as Trimmed stores it.
uint8_t count_blanks(std::string_view run) {
  if (run.find_first_not_of(' ') == run.npos) return static_cast<uint8_t>(run.size());
  for (size_t i = 0; i < run.size(); i += kNoBreakSpace.size())
    if (run.substr(i, kNoBreakSpace.size()) != kNoBreakSpace) return 0;
  return static_cast<uint8_t>(kIsNoBreak + run.size() / kNoBreakSpace.size());
}

// Returns the run of blanks that count_blanks() encoded.
std::string_view blanks_of(uint8_t count) {
  static constexpr std::string_view kBlanks = "                                        ";
  static constexpr std::string_view kNoBreaks =
      "\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0"
      "\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0\xc2\xa0";
  static_assert(kBlanks.size() == kIdBytesMax && kNoBreaks.size() == kIdBytesMax);
  return count & kIsNoBreak ? kNoBreaks.substr(0, 2u * (count & ~kIsNoBreak))
                            : kBlanks.substr(0, count);
}

char to_upper(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 0x20) : c; }
char to_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 0x20) : c; }

}  // namespace

Trimmed trim_blanks_slow(std::string_view text) {
  std::string_view inner = text;
  for (std::string_view blank; !(blank = blank_at_begin(inner)).empty();)
    inner.remove_prefix(blank.size());
  const size_t before = text.size() - inner.size();
  for (std::string_view blank; !(blank = blank_at_end(inner)).empty();)
    inner.remove_suffix(blank.size());
  if (text.size() == inner.size() || text.size() > kIdBytesMax) return {inner};
  return {inner, count_blanks(text.substr(0, before)),
          count_blanks(text.substr(before + inner.size()))};
}

ExternalId OlderIds::sent(const ExternalId& id) {
  if (!had_blanks(id)) return id;
  OlderIds sent;
  char text[kIdBytesMax];
  sent.add_text(blanks_of(id.blanks_before_), {text, id.write(text)}, blanks_of(id.blanks_after_));
  return sent.count_ == 1 ? sent.ids_[0] : id;
}

bool OlderIds::keeps_blanks(const ExternalId& id) {
  if (id.kind() != ExternalId::Kind::text || id.has_digest()) return false;
  const std::string_view text(reinterpret_cast<const char*>(id.words().data()), id.size());
  const size_t size = trim_blanks(text).text.size();
  return size != 0 && size != text.size();
}

ExternalId OlderIds::trimmed(const ExternalId& id) {
  char text[kIdBytesMax];
  return ExternalId::classify(trim_blanks({text, id.write(text)}).text);
}

OlderIds::OlderIds(const ExternalId& id) {
  if (id.has_digest()) {
    add(id.canonical());
    return;
  }
  add(sent(id));
  add(id);
  const ExternalId canonical = id.canonical();
  add(canonical);
  char given[kIdBytesMax], upper[kIdBytesMax], lower[kIdBytesMax];
  const std::string_view text(given, id.write(given));
  const size_t size = canonical.write(upper);
  for (size_t i = 0; i < size; ++i) upper[i] = to_upper(upper[i]), lower[i] = to_lower(upper[i]);
  if (canonical.kind() == ExternalId::Kind::uuid) {
    for (char* const cased : {lower, upper}) {
      add_text("{", {cased, size}, "}");
      const size_t plain = static_cast<size_t>(std::remove(cased, cased + size, '-') - cased);
      if (read_plain_uuid({cased, plain})) add_text("", {cased, plain}, "");
    }
  } else if (read_ulid({lower, size})) {
    add_text("", {lower, size}, "");
  }
  for (const std::string_view blank : {std::string_view(" "), kNoBreakSpace}) {
    add_text(blank, text, "");
    add_text("", text, blank);
  }
}

void OlderIds::add(const ExternalId& id) {
  for (const ExternalId& other : *this)
    if (is_same_text(id, other)) return;
  CASBOOK_ASSERT(count_ < ids_.size());
  ids_[count_++] = id;
}

// Adds nothing if release 0.1 would have refused the text as too long.
void OlderIds::add_text(std::string_view before, std::string_view text, std::string_view after) {
  char all[3 * kIdBytesMax];
  char* end = std::copy(before.begin(), before.end(), all);
  end = std::copy(text.begin(), text.end(), end);
  end = std::copy(after.begin(), after.end(), end);
  const ExternalId id = ExternalId::classify({all, static_cast<size_t>(end - all)});
  if (id.kind() != ExternalId::Kind::none) add(id);
}

}  // namespace casbook::base
