#include "maintenance/rebuild/named_records.h"

#include "api/log_impl.h"
#include "backup/restore_source.h"
#include "history/timeline.h"

namespace casbook::daemon {

namespace {

class NamedRecordReader {
 public:
  using Sink = std::function<void(const LogRecord&, const FindAccount&)>;

  NamedRecordReader(const commit::Store& store, Position loaded, const Sink& sink)
      : store_(store), loaded_(loaded), sink_(sink) {}

  Result<std::vector<history::Range>> read(const backup::RestoreSource& source, uint64_t from_lsn) {
    std::vector<history::Range> gaps;
    // A backup's last records are not in its checkpoint, and may open accounts.
    const uint64_t first_lsn = std::min(from_lsn, loaded_.lsn() + 1);
    from_lsn_ = from_lsn;
    for (backup::RecordCursor cursor{{first_lsn, source.last.lsn()}}; !cursor.rest.is_empty();) {
      const auto read = source.read(cursor, std::bind_front(&NamedRecordReader::take, this));
      if (!read || !applied_) return read ? applied_.error() : read.error();
      if (cursor.rest.is_empty()) break;
      const uint64_t next = source.find_record_after(cursor.rest.first).value_or(UINT64_MAX);
      gaps.push_back(history::intersect(cursor.rest, {0, next - 1}));
      cursor.rest.first = next;
    }
    return gaps;
  }

 private:
  bool take(std::span<const uint64_t> words, const arena::FixedHeader* layout) {
    const arena::FixedHeader& own = store_.mapping().header();
    const bool is_moved =
        layout && backup::digest_unnamed_layout(*layout) != backup::digest_unnamed_layout(own);
    log::unpack(words, *record_);
    const bool names_account =
        record_->kind == commit::Kind::open_account || record_->kind == commit::Kind::open_ledger;
    if (record_->position > loaded_ && !is_moved &&
        (names_account || record_->kind == commit::Kind::move_horizon))
      applied_ = journal::apply_record(store_, words);
    if (is_moved) history::move_changes(*record_, *layout, own);
    if (applied_ && record_->position.lsn() >= from_lsn_)
      sink_(api::translate(store_, tables_, *record_), find_account_);
    return static_cast<bool>(applied_);
  }

  const commit::Store& store_;
  const Position loaded_;
  const Sink& sink_;
  const book::Tables tables_{store_};
  const book::Accounts accounts_{store_, tables_};
  const FindAccount find_account_ = [this](Account account) { return accounts_.info(account); };
  const std::unique_ptr<log::Record> record_ = std::make_unique<log::Record>();
  uint64_t from_lsn_ = 0;
  Result<void> applied_;
};

}  // namespace

Result<std::vector<history::Range>> read_named_records(
    const journal::Storage& from, const std::string& shm_directory, uint64_t from_lsn,
    const std::function<void(const LogRecord&, const FindAccount&)>& sink) {
  const auto source = backup::open_restore_source(from.describe(), false, [](const auto&) {});
  if (!source) return source.error();
  if (from_lsn == 0) from_lsn = (*source)->retention.dropped_lsn + 1;
  Result<std::vector<history::Range>> gaps = Code::book_missing;
  const auto read = [&](const ArenaSource&, const commit::Store& store,
                        const journal::Replayed& loaded) {
    gaps = NamedRecordReader(store, loaded.last, sink).read(**source, from_lsn);
    return Result<void>();
  };
  if (auto done = with_scratch_book(from, shm_directory, read); !done) return done.error();
  return gaps;
}

}  // namespace casbook::daemon
