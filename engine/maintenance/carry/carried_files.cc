#include "maintenance/carry/carried_files.h"

#include <algorithm>

#include "api/log_impl.h"
#include "api/session_impl.h"
#include "book/file_series.h"
#include "book/pay/file_blocks.h"

namespace casbook::daemon {

Result<std::vector<book::FileBlock>> CarriedFiles::read(book::FileBlockKey first,
                                                        size_t count_max) const {
  return call_patiently([&] {
    const auto core = target_.core();
    return book::read_file_blocks(core->store, core->tables, first, count_max);
  });
}

Result<void> CarriedFiles::write(book::FileBlockKey key, const std::string& bytes) {
  return call_patiently([&] {
    return SessionAccess::impl_of(target_.session).write_file_blocks(key, bytes, kCarriedUntil);
  });
}

Result<void> CarriedFiles::append(uint64_t series, const std::string& bytes) {
  SharedList& list = lists_[series];
  // Progress: a conflict means that another run has appended a block.
  for (;;) {
    const auto blocks = read({series, list.count}, SIZE_MAX);
    if (!blocks) return blocks.error();
    list.count += blocks->size();
    for (const book::FileBlock& block : *blocks)
      if (block.position.lsn() > target_.totals.fork_lsn) list.unmatched.insert(block.bytes);
    if (const auto same = list.unmatched.find(bytes); same != list.unmatched.end()) {
      list.unmatched.erase(same);
      return {};
    }
    auto written = write({series, list.count}, bytes);
    if (written) ++list.count;
    if (written || written.error().code != Code::payment_conflict) return written;
  }
}

Result<bool> CarriedFiles::place(book::FileBlockKey key, const std::string& bytes) {
  if (key.index != 0 && key.series != book::kUnrecordedSeries) {
    const auto previous = read({key.series, key.index - 1}, 1);
    if (!previous) return previous.error();
    if (previous->empty()) return false;
  }
  const auto written = write(key, bytes);
  if (!written && written.error().code != Code::payment_conflict) return written.error();
  // Both histories may have scanned the book for older files.
  return written || key.series == book::kOlderFilesSeries;
}

Result<void> CarriedFiles::carry(const log::Record& record) {
  for (const auto& [key, bytes] : book::file_blocks_in(record)) {
    if (key.series == book::kCatalogSeries || book::is_withdrawal_series(key.series)) {
      if (auto appended = append(key.series, bytes); !appended) return appended;
      continue;
    }
    const auto fits = parted_series_.contains(key.series) ? false : place(key, bytes);
    if (!fits) return fits.error();
    if (*fits) continue;
    note_omission(record.position.lsn());
    if (parted_series_.insert(key.series).second)
      target_.report({record.position, "file_record", std::to_string(key.series), "recorded",
                      "the book has its own record of that file"});
  }
  return {};
}

// A token is the position of the record that granted its lease. If that is lost, it may be a run's.
bool CarriedFiles::is_token_of_run(Position token) {
  const auto [known, is_new] = tokens_of_runs_.try_emplace(token.value, true);
  if (!is_new) return known->second;
  const auto record = std::make_unique<log::Record>();
  bool is_of_run = true;
  backup::RecordCursor cursor{{token.lsn(), token.lsn()}};
  (void)!from_.read(cursor, [&](std::span<const uint64_t> words, const auto*) {
    log::unpack(words, *record);
    record->change_count = 0;  // They may name the cells of another layout.
    is_of_run = api::translate(*target_.core(), *record).name == book::kMessageLease;
    return true;
  });
  return known->second = is_of_run;
}

bool CarriedFiles::is_of_doubtful_run(const log::Record& record) {
  if (!target_.later.may_have_recorded_files()) return false;
  const auto is_doubtful = [&](const Lease& guard) {
    return guard.token.lsn() <= doubtful_lsn_ && is_token_of_run(guard.token);
  };
  return std::ranges::any_of(api::translate(*target_.core(), record).guards, is_doubtful);
}

}  // namespace casbook::daemon
