// The bytes of an ID run: an immutable file with everything that was spilled between two positions.
//
//   page 0      RunHeader
//   page 1 on   RunPage: entries in the order of their hashes, none of which spans two pages
//
// Hashes are uniform, so a page is found by interpolation and a run needs no index in memory.
// The file is named after the positions that it is valid for. A rename can shorten that range.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "book/ids/id_form.h"
#include "book/spill/number_ranges.h"

namespace casbook::book {

constexpr uint64_t kIdRunMagic = 0x6e75722d64692d63;  // "c-id-run", little-endian
// A run has the second format if it has the digest of an ID, so that earlier releases refuse it.
constexpr uint64_t kIdRunFormat = 1;
constexpr uint64_t kDigestRunFormat = 2;
constexpr size_t kRunPageWords = 512;

// The positions after `after`, up to and including `until`.
struct SpillRange {
  uint64_t after = 0;
  uint64_t until = 0;

  bool has(uint64_t position) const { return position > after && position <= until; }
  bool operator==(const SpillRange&) const = default;
  std::string name() const;
  static std::optional<SpillRange> parse(std::string_view name);
};

// Returns the directory that has the runs of a journal or a backup.
std::string id_runs_path(const std::string& journal_directory);

// One entry of a run. Its first two words are a head and its position.
//
//   payment ID   head as in the table, position, content, 2 words of the ID, or 5 of a long form
//   hold's cell  head with the kind kEndedHoldKind or kRefundSumsKind, position, hash, the position
//                at which the hold was placed, kSpilledCellWords words of the cell
//
// Bit 0 of the head is set if the entry is entered into the filter. If it is clear, the entry is
// covered by the dates or the numbers in the header.
class SpillEntry {
 public:
  static constexpr uint64_t kFilteredBit = 1;
  static constexpr uint8_t kEndedHoldKind = 6;
  static constexpr uint8_t kRefundSumsKind = 7;  // also for blocks of files
  static constexpr size_t kShortIdWords = 5;
  static constexpr size_t kSpilledCellWords = 14;
  static constexpr size_t kCellEntryWords = 4 + kSpilledCellWords;

  explicit SpillEntry(const uint64_t* words) : words_(words) {}

  uint8_t kind() const { return words_[0] >> 9 & 7; }
  bool is_id() const { return kind() < kEndedHoldKind; }
  bool is_filtered() const { return words_[0] & kFilteredBit; }
  uint64_t position() const { return words_[1]; }
  int64_t time_ms() const;
  size_t size() const {
    return !is_id() ? kCellEntryWords : (words_[0] >> 3 & 63) > 16 ? 8 : kShortIdWords;
  }
  std::span<const uint64_t> words() const { return {words_, size()}; }
  uint64_t hash(uint64_t hash_seed) const;

  // Precondition of these three: is_id().
  IdForm form() const;
  uint8_t code() const { return static_cast<uint8_t>(words_[0] >> 12); }
  uint64_t content() const { return words_[2]; }

 private:
  const uint64_t* words_;
};

// The hash by which an ID is sorted and filtered. It equals PaymentIds::Key::hash.
uint64_t hash_spilled_id(const IdForm& form, uint64_t hash_seed);
// Returns the time that the bits of an ID say, in whichever form it was sent, or -1.
int64_t read_time_bits(IdForm form);

// What a reader needs in order to skip a run.
struct RunSummary {
  SpillRange range{};
  uint64_t salt = 0;      // random: it identifies the file, and seeds the checksums of its pages
  uint64_t filtered = 0;  // entries
  int64_t first_date_ms = INT64_MAX;
  int64_t last_date_ms = -1;
  NumberSpan numbers = NumberSpan::none();
};

struct RunHeader {
  uint64_t checksum = 0;
  uint64_t magic = kIdRunMagic;
  uint64_t format = kIdRunFormat;
  uint64_t hash_seed = 0;
  uint64_t incarnation = 0;  // of the book, at the last position that the run was written for
  uint64_t pages = 0;
  uint64_t entries = 0;
  uint64_t ids = 0;
  uint64_t short_ids = 0;  // whose form is not long. Releases up to 0.5 left it 0.
  uint64_t reserved = 0;
  // If it is above 0, the run may lack IDs that were lost before the book's conversion, but none
  // with a later date than this.
  int64_t forgotten_ms = -1;
  RunSummary summary{};
  NumberRanges numbers{};

  uint64_t sum() const;
  // A converted book would not find an ID under its long form.
  bool may_have_long_ids() const { return short_ids != ids; }
  uint64_t file_bytes() const { return (pages + 1) * kRunPageWords * sizeof(uint64_t); }
};

// It is aligned for direct I/O.
struct alignas(4096) RunPage {
  uint64_t checksum = 0;
  uint64_t first_hash = 0;
  uint64_t last_hash = 0;
  uint64_t used = 0;  // words of the body
  uint64_t body[kRunPageWords - 4] = {};

  uint64_t sum(const RunHeader& header, uint64_t number) const;
  // Returns whether the checksum is right and the body consists of whole entries.
  bool is_sound(const RunHeader& header, uint64_t number) const;
  template <class Visit>
  void for_each(Visit visit) const {
    for (size_t at = 0; at < used; at += SpillEntry(body + at).size()) visit(SpillEntry(body + at));
  }
};
static_assert(sizeof(RunPage) == 4096 && sizeof(RunHeader) == 688);
static_assert(std::has_unique_object_representations_v<RunHeader>);

// Returns the header in a file's first page, with the range of the file's name.
// Errors: damaged, format_newer.
Result<RunHeader> decode_run_header(const RunPage& page, SpillRange range);

// Asks the daemon for pages, on arena::history_socket_path(). The daemon sends them, or closes the
// connection. More requests for the same run may follow.
struct RunPageRequest {
  static constexpr uint64_t kPagesMax = 256;

  uint64_t magic = kIdRunMagic;
  SpillRange range{};
  uint64_t first = 0;
  uint64_t count = 0;
};

}  // namespace casbook::book
