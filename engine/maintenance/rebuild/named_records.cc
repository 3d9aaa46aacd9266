#include "maintenance/rebuild/named_records.h"

#include <algorithm>

#include "api/log_impl.h"
#include "journal/resize_order.h"
#include "journal/segment_records.h"

namespace casbook::daemon {

namespace {

// Returns the first LSN of the segments that follows all resizes up to `last_lsn`.
Result<uint64_t> find_first_named_lsn(const journal::Storage& from, uint64_t journal_id,
                                      uint64_t last_lsn) {
  auto segments = journal::list_segments(from, journal_id);
  if (!segments) return segments.error();
  journal::EntryReader reader(from, std::move(*segments));
  std::optional<uint64_t> first_lsn;
  // Bounded by the entries.
  for (;;) {
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry || (*entry)->header.first_lsn > last_lsn) return first_lsn.value_or(last_lsn + 1);
    const journal::EntryHeader& header = (*entry)->header;
    if (header.count == 0) continue;
    if (!first_lsn) first_lsn = header.first_lsn;
    if (journal::decode_resize_order((*entry)->body)) first_lsn = header.first_lsn + header.count;
  }
}

}  // namespace

Result<uint64_t> read_named_records(
    const journal::Storage& from, const std::string& shm_directory, uint64_t from_lsn,
    const std::function<void(const LogRecord&, const FindAccount&)>& sink) {
  Result<uint64_t> first_lsn = Code::book_missing;
  const auto read = [&](const ArenaSource& source, const commit::Store& store,
                        const journal::Replayed& loaded) -> Result<void> {
    first_lsn = find_first_named_lsn(from, source.journal_id, loaded.last.lsn());
    if (!first_lsn) return first_lsn.error();
    const book::Tables tables(store);
    const book::Accounts accounts(store, tables);
    const FindAccount find_account = [&](Account account) { return accounts.info(account); };
    const auto record = std::make_unique<log::Record>();
    const auto take = [&](std::span<const uint64_t> words) {
      log::unpack(words, *record);
      // A running daemon may have added records whose accounts this copy lacks.
      if (record->position <= loaded.last)
        sink(api::translate(store, tables, *record), find_account);
      return Result<void>();
    };
    return read_records_after(from, source.journal_id, std::max(*first_lsn, from_lsn) - 1, take);
  };
  if (auto done = with_scratch_book(from, shm_directory, read); !done) return done.error();
  return first_lsn;
}

}  // namespace casbook::daemon
