// What a single host keeps at a resize, so that a restore can replay its history across it.
//
// The log of a cluster has a record for each resize (resize_order.h). A single host resizes between
// two records, and writes a note instead. It also saves its oldest checkpoint under another name,
// until the checkpoint of the resize is removed in its turn.
#pragma once

#include "journal/checkpoint.h"

namespace casbook::journal {

constexpr const char* kSavedPrefix = "saved.";
constexpr const char* kResizeNotePrefix = "resize-";

struct ResizeNote {
  uint64_t magic = 0;
  uint32_t format = 0;
  uint32_t number = 0;  // A stopped book can be resized several times at one position.
  Position after{};
  int64_t written_ms = 0;
  int64_t date_ms = 0;  // These two are as in a ResizeOrder.
  uint64_t former_horizon = 0;
  arena::FixedHeader layout{};
  uint64_t checksum = 0;

  std::string name() const;
};
static_assert(offsetof(ResizeNote, layout) == 48 && sizeof(ResizeNote) == 536);

// Adds the note and the saved checkpoint to the files that install() is about to put in place.
Result<void> prepare_replay_across(Storage& journal, ResizeNote note);
Result<void> write_resize_note(Storage& storage, const ResizeNote& note);
// Returns the notes, oldest first. It leaves out a damaged one, because only a replay across that
// resize needs it, and such a replay then fails.
Result<std::vector<ResizeNote>> list_resize_notes(const Storage& storage);
// Puts the oldest first. Their names have another order, because those have no leading zeros.
void sort_resize_notes(std::span<ResizeNote> notes);
// Returns how many of the ordered `notes` describe resizes that came before a checkpoint.
size_t count_notes_before(std::span<const ResizeNote> notes, const CheckpointHeader& checkpoint);

// Returns the position in the name of a checkpoint, which may be a saved one.
std::optional<Position> any_checkpoint_position(std::string_view name);
// Does what list_checkpoints() does, and appends the saved checkpoint.
Result<std::vector<std::string>> list_all_checkpoints(const Storage& storage);

}  // namespace casbook::journal
