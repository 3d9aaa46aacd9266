// Sends the records of one book file over one connection, starting at the target's position.
//
// 1. It maps the book read-only, and so never delays payments.
// 2. No row is written before all that it shows has the book's best level.
// 3. Records are sent in order, each once. It stops at those that this host lacks, unless the user
//    accepts gaps, or the target is empty and they are dropped history. They are then named by a
//    gap, which is committed together with a snapshot.
//
// All its progress is stored in the target, so after any error it is replaced by a new Feed.
#pragma once

#include "feed/progress.h"
#include "feed/rows.h"

namespace casbook::feed {

class Feed {
 public:
  Feed(std::shared_ptr<api::Core> core, Target& target, bool accepts_gaps, Progress& progress);

  // Opens the target. Fails with its errors, account_missing if the book has no accounts, undone if
  // the target has records that the book has lost, or wait_timeout if this host is behind it.
  Result<void> resume();
  // Waits for a few seconds at most until all current commits have reached the best level.
  void wait_for_commits() const;
  // Sends all records that have reached the level, or a periodic empty batch. book_moved means that
  // the whole file has been sent. outcome_unknown, overrun and past_missing are worth retrying.
  Result<void> advance();
  Position position() const { return sent_; }

 private:
  Result<std::string> identify() const;
  Result<void> check_cursor() const;
  Result<void> await_level(Position position) const;
  uint64_t next_lsn() const { return cursor_.position.lsn() + 1; }

  Result<void> take(const log::Record& record);
  Result<void> take_from_journal(uint64_t last_lsn);
  Result<void> bridge_gap(uint64_t next_kept_lsn);
  Result<void> refill_cache();
  Result<BookSnapshot> take_snapshot() const;
  Result<void> write_accounts(const BookSnapshot& snapshot);
  Result<void> write_holds();
  Result<void> write_rows();
  Result<void> commit();

  const std::shared_ptr<api::Core> core_;
  Target& target_;
  const bool accepts_gaps_;
  Progress& progress_;
  RowMaker rows_;
  const std::unique_ptr<log::Record> record_ = std::make_unique<log::Record>();
  Cursor cursor_;   // the last record taken
  Position sent_;   // the last one committed
  Position shown_;  // the newest that a row has shown, which a snapshot puts ahead of the cursor
  bool is_in_batch_ = false;
  int64_t committed_ns_ = 0;
  uint64_t dropped_lsn_ = 0;  // as of the last read of the history
};

}  // namespace casbook::feed
