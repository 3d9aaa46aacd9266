// Makes a journal from a checkpoint.
#pragma once

#include "journal/checkpoint.h"
#include "journal/restore_terms.h"

namespace casbook::journal {

// The checkpoint `name` of `from` under the identity of another journal, whose name it keeps; of a
// book that looks like `shape`, if that is given. Checked before and behind, synced. Errors: damaged,
// those of the storages. A crash leaves it whole or a temporary file. Blocking.
Result<CheckpointInfo> restore_checkpoint(const Storage& from, const std::string& name, Storage& to,
                                          uint64_t journal_id, const BookShape* shape = nullptr);

// Refuses, with bad_argument, a directory that has any file.
Result<void> expect_empty(const Storage& storage);
// Refuses, with book_exists, a directory that holds a journal or a part of one.
Result<void> expect_no_journal(const Storage& storage);
// Refuses, with book_missing, a journal whose files are being replaced (installation.h).
Result<void> expect_no_installation(const Storage& storage);

struct RestoreRequest {
  std::string book;         // its name from now on; empty: as it was
  std::string checkpoint{};  // its name in the backup
  uint64_t promised_term = 0;  // The original may have used the terms up to this one.
  // The rest can differ between the hosts of a cluster, because it does not change the mark.
  uint64_t used_term = 0;  // Another history may have used the terms up to this one.
  std::span<const RestoreNote> notes{};
  bool needs_note = true;  // as for reserve_terms()
};
// Makes `journal` the journal of a book that is as a checkpoint of `backup` says, under an
// identity of its own: what the original journal wrote later never fits. The book skips terms
// (restore_terms.h), and is marked so that its first daemon begins a new incarnation.
// Errors: bad_argument (a name), book_missing (no checkpoint in `backup`), book_exists (a journal
// in `journal`), damaged, and those of the storages. Blocking.
//
// Crash windows: before the checkpoint is renamed: nothing but a temporary file. Before the state
// is written: a checkpoint that no journal is beside, which is refused by whoever comes next.
Result<CheckpointInfo> restore(const Storage& backup, Storage& journal,
                               const RestoreRequest& request);

}  // namespace casbook::journal
