#include "journal/restore_terms.h"

#include <algorithm>
#include <filesystem>

#include "base/assert.h"
#include "base/hash.h"
#include "journal/block_file.h"
#include "journal/directory_storage.h"

namespace casbook::journal {

namespace {

constexpr uint64_t kRestoresKeptApart = 16;

struct RestoreNoteBlock {
  uint64_t magic;
  uint32_t format, reserved;
  uint64_t last_skipped_term;
  uint64_t checksum;  // of the bytes above
};
static_assert(sizeof(RestoreNoteBlock) == 32);

BlockFile describe_note(const std::string& name) {
  return {.name = name.c_str(),
          .magic = 0x53524b4f4f4243,  // "CBOOKRS"
          .format = 1,
          .what = "list of restores"};
}

// A note is also that far ahead if it is from before a renumbering.
bool is_out_of_reach(uint64_t noted, uint64_t last_skipped) {
  return noted >= last_skipped + (kRestoresKeptApart - 1) * kTermStarts;
}

}  // namespace

uint64_t last_term_to_skip(uint64_t term, uint64_t wanted) {
  CASBOOK_ASSERT(term <= kTermMax);
  const uint64_t rounds = (std::max(wanted, term + 1) - term + kTermStarts - 1) / kTermStarts;
  return std::max(term, std::min<uint64_t>(term + rounds * kTermStarts, kTermMax - 1));
}

Error no_term_left() {
  return {.code = Code::book_full,
          .detail = "the book has used all of its " + std::to_string(kTermMax) +
                    " terms. Follow 'Running out of terms' in runbook.md"};
}

RestoreNote::RestoreNote(const std::string& journal_directory, const BookShape& book) {
  std::error_code unknown;
  directory_ = std::filesystem::weakly_canonical(journal_directory, unknown).parent_path();
  const uint64_t seed = book.header.geometry.hash_seed;
  name_ = ".casbook-restores-" + std::to_string(base::hash_bytes(&seed, sizeof seed));
}

uint64_t RestoreNote::read() const {
  const auto storage = DirectoryStorage::observe(directory_);
  if (!storage) return 0;
  const auto note = read_block_of<RestoreNoteBlock>(**storage, describe_note(name_));
  return note ? note->last_skipped_term : 0;
}

uint64_t RestoreNote::skip_earlier_restores(uint64_t term, uint64_t last_skipped) const {
  const uint64_t noted = read();
  if (noted == 0 || is_out_of_reach(noted, last_skipped)) return last_skipped;
  return last_term_to_skip(term, std::max(last_skipped, noted + kTermStarts));
}

Result<void> RestoreNote::raise_to(uint64_t last_skipped) const {
  const uint64_t noted = read();
  if (noted >= last_skipped && !is_out_of_reach(noted, last_skipped)) return {};
  return write(last_skipped);
}

Result<void> RestoreNote::write(uint64_t last_skipped) const {
  const auto storage = DirectoryStorage::open(directory_);
  if (!storage) return storage.error();
  return write_block_of(**storage, describe_note(name_),
                        RestoreNoteBlock{.last_skipped_term = last_skipped});
}

}  // namespace casbook::journal
