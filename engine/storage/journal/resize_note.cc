#include "journal/resize_note.h"

#include <algorithm>

#include "base/assert.h"
#include "journal/block_file.h"
#include "journal/directory_storage.h"
#include "journal/installation.h"
#include "journal/prefixed_storage.h"

namespace casbook::journal {

namespace {

// The result refers to `name`.
BlockFile describe_note_file(const std::string& name) {
  constexpr uint64_t kResizeNoteMagic = 0x5a524b4f4f4243;  // "CBOOKRZ"
  return {.name = name.c_str(), .magic = kResizeNoteMagic, .format = 1, .what = "note of a resize"};
}

}  // namespace

std::string ResizeNote::name() const {
  return kResizeNotePrefix + std::to_string(after.value) + "-" + std::to_string(number);
}

Result<void> prepare_replay_across(Storage& journal, ResizeNote note) {
  auto files = DirectoryStorage::at(journal.describe());
  const auto checkpoints = list_all_checkpoints(journal);
  if (!checkpoints) return checkpoints.error();
  // A file system without hard links must not keep a book from growing.
  if (!checkpoints->empty() && checkpoint_position(checkpoints->back()))
    (void)!files.link(checkpoints->back(), kIncomingPrefix + (kSavedPrefix + checkpoints->back()));
  while (files.has(note.name())) ++note.number;
  PrefixedStorage incoming(journal, kIncomingPrefix);
  return write_resize_note(incoming, note);
}

Result<void> write_resize_note(Storage& storage, const ResizeNote& note) {
  return write_block_of(storage, describe_note_file(note.name()), note);
}

Result<std::vector<ResizeNote>> list_resize_notes(const Storage& storage) {
  const auto names = storage.list();
  if (!names) return names.error();
  std::vector<ResizeNote> notes;
  for (const std::string& name : *names) {
    if (!name.starts_with(kResizeNotePrefix) || name.find('.') != name.npos) continue;
    const auto note = read_block_of<ResizeNote>(storage, describe_note_file(name));
    if (!note && note.error().code != Code::damaged) return note.error();
    if (note && note->name() == name) notes.push_back(*note);
  }
  sort_resize_notes(notes);
  return notes;
}

void sort_resize_notes(std::span<ResizeNote> notes) {
  std::ranges::sort(
      notes, {}, [](const ResizeNote& note) { return std::pair(note.after.value, note.number); });
}

size_t count_notes_before(std::span<const ResizeNote> notes, const CheckpointHeader& checkpoint) {
  CASBOOK_ASSERT(std::ranges::is_sorted(notes, {}, &ResizeNote::after));
  // At the checkpoint's own position, the random ID of the arena's file decides.
  const auto last = std::find_if(notes.rbegin(), notes.rend(), [&](const ResizeNote& note) {
    return note.after.value < checkpoint.position ||
           (note.after.value == checkpoint.position &&
            note.layout.incarnation == checkpoint.shape.header.incarnation);
  });
  return static_cast<size_t>(notes.rend() - last);
}

std::optional<Position> any_checkpoint_position(std::string_view name) {
  const std::string_view prefix = kSavedPrefix;
  return checkpoint_position(name.substr(name.starts_with(prefix) ? prefix.size() : 0));
}

Result<std::vector<std::string>> list_all_checkpoints(const Storage& storage) {
  auto names = storage.list();
  if (!names) return names;
  std::erase_if(*names, [](const std::string& name) { return !any_checkpoint_position(name); });
  std::ranges::sort(*names, std::greater(), [](const std::string& name) {
    return std::pair(!name.starts_with(kSavedPrefix), name);
  });
  return names;
}

}  // namespace casbook::journal
