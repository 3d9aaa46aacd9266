#include "journal/restore_terms.h"

#include <algorithm>
#include <filesystem>

#include "base/assert.h"
#include "base/hash.h"
#include "journal/block_file.h"
#include "journal/directory_identity.h"
#include "journal/directory_storage.h"
#include "journal/ownership.h"

namespace casbook::journal {

namespace {

constexpr uint64_t kNoteReachTerms = 128 * kTermStarts;  // a quarter of all terms

struct RestoreNoteBlock {
  uint64_t magic;
  uint32_t format;
  uint32_t origin;  // identify_directory() of the original, or 0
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

RestoreNoteBlock read_note(const std::string& directory, const std::string& name) {
  const auto note =
      read_block_of<RestoreNoteBlock>(DirectoryStorage::at(directory), describe_note(name));
  return note ? *note : RestoreNoteBlock{};
}

Result<void> write_note(const std::string& directory, const std::string& name,
                        const RestoreNoteBlock& note) {
  auto storage = DirectoryStorage::at(directory);
  return write_block_of(storage, describe_note(name), note);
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
  const auto state = std::filesystem::absolute(journal_directory + "/state", unknown);
  directory_ = std::filesystem::weakly_canonical(state, unknown).parent_path().parent_path();
  const uint64_t seed = book.header.geometry.hash_seed;
  name_ = ".casbook-restores-" + std::to_string(base::hash_bytes(&seed, sizeof seed));
}

RestoreNote RestoreNote::inside(const std::string& directory, const BookShape& book) {
  RestoreNote note(directory, book);
  note.directory_ = directory;
  return note;
}

uint64_t RestoreNote::read() const { return read_note(directory_, name_).last_skipped_term; }

Result<void> RestoreNote::write(uint64_t last_skipped) const {
  RestoreNoteBlock note = read_note(directory_, name_);
  note.last_skipped_term = last_skipped;
  return write_note(directory_, name_, note);
}

Result<void> RestoreNote::raise_to(uint64_t last_skipped) const {
  return read() >= last_skipped ? Result<void>() : write(last_skipped);
}

RestoreNote::Origin RestoreNote::find_origin() const {
  const uint32_t origin = read_note(directory_, name_).origin;
  if (origin == 0) return Origin::unknown;
  return origin == identify_directory(directory_) ? Origin::original : Origin::copy;
}

Result<void> RestoreNote::mark_original() const {
  RestoreNoteBlock note = read_note(directory_, name_);
  const uint32_t origin = identify_directory(directory_);
  if (std::exchange(note.origin, origin) == origin) return {};
  return write_note(directory_, name_, note);
}

bool is_out_of_reach(uint64_t noted, uint64_t last_skipped) {
  return noted >= last_skipped + kNoteReachTerms;
}

Result<uint64_t> reserve_terms(std::span<const RestoreNote> notes, uint64_t term,
                               uint64_t last_skipped, bool needs_note) {
  if (notes.empty()) return last_skipped;
  const arena::OsFile lock = lock_directory(notes[0].directory());
  for (const RestoreNote& note : notes)
    if (const uint64_t noted = note.read(); noted != 0 && !is_out_of_reach(noted, last_skipped))
      last_skipped = last_term_to_skip(term, std::max(last_skipped, noted + kTermStarts));
  if (auto noted = notes[0].write(last_skipped); !noted && needs_note) return noted.error();
  for (const RestoreNote& note : notes.subspan(1)) (void)!note.write(last_skipped);
  return last_skipped;
}

}  // namespace casbook::journal
