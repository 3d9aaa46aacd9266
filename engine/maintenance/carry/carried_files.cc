#include "maintenance/carry/carried_files.h"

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
    if (parted_series_.contains(key.series)) continue;
    const auto fits = place(key, bytes);
    if (!fits) return fits.error();
    if (*fits) continue;
    parted_series_.insert(key.series);
    target_.report({record.position, "file_record", std::to_string(key.series), "recorded",
                    "the book has its own record of that file"});
  }
  return {};
}

}  // namespace casbook::daemon
