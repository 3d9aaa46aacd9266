#include "book/spill/run_format.h"

#include <charconv>
#include <cinttypes>
#include <cstdio>
#include <cstring>

#include "base/assert.h"
#include "base/error.h"
#include "base/inlining.h"
#include "book/ids/id_home.h"

namespace casbook::book {

std::string SpillRange::name() const {
  char text[48];
  (void)std::snprintf(text, sizeof text, "%016" PRIx64 "-%016" PRIx64 ".ids", after, until);
  return text;
}

std::optional<SpillRange> SpillRange::parse(std::string_view name) {
  constexpr size_t kDigits = 16;
  if (name.size() <= 2 * kDigits) return std::nullopt;
  SpillRange range;
  std::from_chars(name.data(), name.data() + kDigits, range.after, 16);
  std::from_chars(name.data() + kDigits + 1, name.data() + 2 * kDigits + 1, range.until, 16);
  return range.after < range.until && range.name() == name ? std::optional(range) : std::nullopt;
}

std::string id_runs_path(const std::string& journal_directory) {
  return journal_directory + "/ids";
}

int64_t SpillEntry::time_ms() const { return answer_time(words_[0]); }

[[CASBOOK_FLATTEN]] uint64_t SpillEntry::hash(uint64_t hash_seed) const {
  return is_id() ? hash_spilled_id(form(), hash_seed) : words_[2];
}

IdForm SpillEntry::form() const {
  CASBOOK_ASSERT(is_id());
  IdForm form{.words = {words_[3], words_[4]},
              .kind = kind(),
              .bytes = static_cast<uint8_t>(words_[0] >> 3 & 63),
              .is_undated = (words_[0] & kUndated) != 0};
  if (form.is_long()) std::copy_n(words_ + 5, 3, form.words.begin() + 2);
  return form;
}

uint64_t hash_spilled_id(const IdForm& form, uint64_t hash_seed) {
  constexpr uint64_t kAnyBucketCount = uint64_t{1} << 40;
  PaymentIds::Key key{.form = form};
  place_id(key, kAnyBucketCount, hash_seed);
  return key.hash;
}

int64_t read_time_bits(IdForm form) {
  form.is_undated = false;
  return form.own_time_ms();
}

uint64_t RunHeader::sum() const { return base::hash_bytes(&magic, sizeof *this - sizeof checksum); }

Result<RunHeader> decode_run_header(const RunPage& page, SpillRange range) {
  RunHeader header;
  std::memcpy(static_cast<void*>(&header), &page, sizeof header);
  if (header.magic != kIdRunMagic || header.checksum != header.sum())
    return base::error_of(Code::damaged, "the header is damaged");
  if (header.format != kIdRunFormat && header.format != kDigestRunFormat)
    return base::error_of(Code::format_newer, "the run has an unknown format");
  const SpillRange written = std::exchange(header.summary.range, range);
  if (written.after != range.after || written.until < range.until)
    return base::error_of(Code::damaged, "the file's name does not match its header");
  return header;
}

uint64_t RunPage::sum(const RunHeader& header, uint64_t number) const {
  return base::hash_bytes(&first_hash, sizeof *this - sizeof checksum,
                          header.summary.salt + number);
}

bool RunPage::is_sound(const RunHeader& header, uint64_t number) const {
  if (checksum != sum(header, number) || used == 0 || used > std::size(body)) return false;
  size_t at = 0;
  while (at < used) at += SpillEntry(body + at).size();
  return at == used;
}

}  // namespace casbook::book
