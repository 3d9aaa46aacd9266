#include "maintenance/carry/carried_files.h"

#include "api/log_impl.h"
#include "api/session_impl.h"
#include "base/assert.h"
#include "base/error.h"
#include "book/file_block.h"
#include "book/pay/file_blocks.h"
#include "lease/leases.h"

namespace casbook::carry {

namespace {

// A run with its own IDs does not count, because no record can give its orders other ones.
bool names_lease_of_runs(const log::Record& record) {
  const std::span notes(record.notes, record.note_count);
  return record.kind >= commit::Kind::lease_acquire && record.kind <= commit::Kind::lease_change &&
         lease::noted_text(notes, 0) == book::kMessageLease &&
         lease::noted_text(notes, 1).find(book::kOwnIdsMark) == std::string::npos;
}

}  // namespace

Result<std::vector<book::FileBlock>> CarriedFiles::read(book::FileBlockKey first,
                                                        size_t count_max) const {
  return call_with_retries([&] {
    const auto core = target_.core();
    return book::read_file_blocks(core->store, core->tables, first, count_max);
  });
}

Result<void> CarriedFiles::write(book::FileBlockKey key, const std::string& bytes) {
  return call_with_retries([&] {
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
    // The block is malformed, or links an entry that was left out.
    if (!written && written.error().code == Code::bad_argument) return {};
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
  if (!written && written.error().code != Code::payment_conflict &&
      written.error().code != Code::bad_argument)
    return written.error();
  // Both histories may have scanned the book for older files.
  return written || key.series == book::kOlderFilesSeries;
}

// The row that replaces it has another ID, and cannot be told from a new order.
Result<void> CarriedFiles::expect_unpaid_rows(const book::WithdrawalBlock& block) const {
  for (const uint64_t key : block.keys)
    if (const auto paid = block.by.version != 0 ? target_.later.find_paid_row(key) : std::nullopt)
      return base::error_of(
          Code::payment_conflict,
          "a corrected table in the source replaces the row that the book has paid at position " +
              std::to_string(paid->value) +
              ". Refund that payment and run this command again, or pass --from with a position "
              "after the table's payments");
  return {};
}

Result<void> CarriedFiles::carry(const log::Record& record) {
  CASBOOK_ASSERT(static_cast<RecordKind>(record.kind) == RecordKind::file_record);
  for (const auto& [key, bytes] : book::file_blocks_in(record)) {
    if (book::is_withdrawal_series(key.series))
      if (auto unpaid = expect_unpaid_rows(book::decode_withdrawals(bytes)); !unpaid) return unpaid;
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
                      "not carried over: the book's record of that file differs"});
  }
  return {};
}

void CarriedFiles::learn(const log::Record& record) {
  if (names_lease_of_runs(record)) tokens_of_runs_[record.position.value] = true;
}

// A token is the position of the record that granted its lease. If that is lost, it may be a run's.
bool CarriedFiles::is_token_of_run(Position token) {
  if (const auto known = tokens_of_runs_.find(token.value); known != tokens_of_runs_.end())
    return known->second;
  if (token.lsn() > unseen_lsn_) return false;
  const auto record = std::make_unique<log::Record>();
  bool is_of_run = true;
  backup::RecordCursor cursor{{token.lsn(), token.lsn()}};
  (void)!from_.read(cursor, [&](std::span<const uint64_t> words, const auto*) {
    log::unpack(words, *record);
    is_of_run = names_lease_of_runs(*record);
    return true;
  });
  return tokens_of_runs_[token.value] = is_of_run;
}

std::optional<Position> CarriedFiles::find_run(const log::Record& record) {
  for (const Lease& guard : api::translate(*target_.core(), record).guards)
    if (is_token_of_run(guard.token)) return guard.token;
  return std::nullopt;
}

bool CarriedFiles::is_doubtful(Position run) const {
  return run.lsn() <= doubtful_lsn_ ||
         (run.lsn() <= target_.totals.fork_lsn && target_.later.may_have_recorded_files());
}

}  // namespace casbook::carry
