// Reads a book's records from the ring, the journal or the archive, wherever this host has them. It
// writes nothing, does not keep records from being removed, and is not thread-safe.
#pragma once

#include "api/subscription_pages.h"
#include "history/source.h"
#include "history/stored_records.h"
#include "log/record.h"

namespace casbook::history {

class Catalog;

// Returns the journal's directory, or "" for a book without a journal.
std::string find_journal_directory(const api::Core& core);
using api::find_history_end;

// Makes the record name the cells of another layout. Two cells of a hashed table can become one.
void move_changes(log::Record& record, const arena::FixedHeader& from,
                  const arena::FixedHeader& to);

class Timeline {
 public:
  // Asks the book's daemon, and reads the files itself only if no daemon answers.
  explicit Timeline(std::shared_ptr<api::Core> core);
  // Uses only this catalog.
  explicit Timeline(const std::shared_ptr<Catalog>& catalog);
  // Uses only this source, and retries no read. Such a timeline is open already.
  Timeline(std::shared_ptr<api::Core> core, std::shared_ptr<const Source> source);

  // Whether open() waits a moment for the newest records to become durable.
  enum class Tail { awaited, omitted };
  // Finds the end, and lists what is there. Errors: any error of Catalog::list().
  Result<void> open(Tail tail = Tail::awaited);
  bool is_open() const { return source_ != nullptr; }
  std::string directory() const { return find_journal_directory(*core_); }
  const api::Core& core() const { return *core_; }
  // Returns the last record that no recovery undoes, as of open().
  Position end() const { return end_; }
  // Returns the runs without a gap, in order. The last one reaches the present and has no end.
  const std::vector<Range>& runs() const { return runs_; }
  // Returns whether the range has no gap.
  bool has(Range range) const;
  // These are valid until the next read.
  const Source& source() const { return *source_; }
  const Contents& contents() const { return source_->contents(); }

  // Passes on each record of `range` until `sink` returns false. Its changes name the cells that
  // the book has today. Errors: past_missing, damaged, any disk error.
  using RecordSink = std::function<bool(const log::Record&)>;
  Result<void> read(Range range, const RecordSink& sink) { return read(Selection(range), sink); }
  Result<void> read(Selection wanted, const RecordSink& sink);
  // As read(), but the changes name the cells of `layout`, which the book had at that time.
  using UnmovedSink = std::function<bool(log::Record&, const arena::FixedHeader& layout)>;
  Result<void> read_unmoved(Selection wanted, const UnmovedSink& sink);

 private:
  Result<std::shared_ptr<const Source>> find_source() const;
  void use(std::shared_ptr<const Source> source);
  Result<void> list();
  Result<void> read_records(Selection wanted, bool moves, const UnmovedSink& sink);
  Result<void> read_stored(Selection& wanted, bool moves, const UnmovedSink& sink) const;

  const std::shared_ptr<api::Core> core_;
  const std::shared_ptr<Catalog> catalog_;
  const bool asks_daemon_ = false;
  std::shared_ptr<const Source> source_;  // A sink may read too, and so replace it.
  std::vector<Range> runs_;
  Position end_;
};

}  // namespace casbook::history
