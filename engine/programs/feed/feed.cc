#include "feed/feed.h"

#include "api/core.h"
#include "api/refusal.h"
#include "base/error.h"
#include "base/hash.h"
#include "book/accounts/hold_table.h"
#include "book/accounts/reading.h"
#include "history/timeline.h"
#include "log/incarnations.h"
#include "log/log_reader.h"
#include "log/terms.h"
#include "shared/output.h"

namespace casbook::feed {

namespace {

constexpr uint64_t kBatchCountMax = 1000;  // records per batch, or snapshot rows per write
constexpr std::chrono::seconds kLevelWait{5};
// An empty batch shows readers that the feed is alive, and verifies that the target is unchanged.
constexpr int64_t kHeartbeatNs = 1'000'000'000;

// A hold that may be forgotten can have lost the text of a long ID, by which its row is found.
bool has_whole_id(const book::HoldTable& table, const book::HoldCell& hold) {
  const bool is_long = (hold.image.value[book::kHoldInfo] >> 16 & 0xff) > kIdBytesMax;
  return !is_long || !table.id_of(hold).value.long_text().empty();
}

}  // namespace

Feed::Feed(std::shared_ptr<api::Core> core, Target& target, bool accepts_gaps, Progress& progress)
    : core_(std::move(core)),
      target_(target),
      accepts_gaps_(accepts_gaps),
      progress_(progress),
      rows_(*core_, target.is_cache()) {}

Result<void> Feed::resume() {
  const auto book_id = identify();
  const auto cursor = book_id ? target_.open(*book_id) : book_id.error();
  if (!cursor) return cursor.error();
  cursor_ = *cursor, sent_ = cursor->position;
  shown_ = std::max(sent_, Position{cursor_.history.ahead});
  if (auto checked = check_cursor(); !checked) return checked;
  if (target_.is_cache()) return refill_cache();
  progress_.note_target(sent_);
  return {};
}

void Feed::wait_for_commits() const {
  if (api::is_daemon_alive(*core_)) (void)!await_level(log::last_position(core_->store));
}

Result<void> Feed::advance() {
  const bool is_over = api::is_over(*core_);  // read first, so that no record can follow last_lsn
  for (const uint64_t last_lsn = last_sendable_lsn(*core_); next_lsn() <= last_lsn;) {
    auto taken = log::fetch(core_->store, next_lsn(), *record_) == log::Fetch::got ? take(*record_)
                 : target_.is_cache() ? refill_cache()
                                      : take_from_journal(last_lsn);
    if (!taken) return taken;
  }
  if (cursor_.position != sent_ || base::monotonic_ns() - committed_ns_ >= kHeartbeatNs)
    if (auto committed = commit(); !committed) return committed;
  return is_over ? Result<void>(Code::book_moved) : Result<void>();
}

// The hash seed is not enough, because a new cluster with the same name has the same seed.
Result<std::string> Feed::identify() const {
  const auto opened = commit::peek_word(core_->store, core_->tables.profile(0), book::kOpenedMs);
  if (opened.version == 0)
    return base::error_of(Code::account_missing, "the book has no accounts yet");
  if (auto safe = await_level({opened.version}); !safe) return safe.error();
  const uint64_t words[] = {core_->mapping->geometry().hash_seed, opened.value};
  return std::to_string(base::hash_bytes(words, sizeof words) >> 16);
}

Result<void> Feed::check_cursor() const {
  if (sent_ == Position{}) return {};
  const commit::Store& store = core_->store;
  const log::Ancestry ancestry(store);
  // A deposed leader's book cannot judge what came after it.
  if (store.is_replicated() && shown_.lsn() > last_sendable_lsn(*core_) &&
      !ancestry.has_dropped(shown_))
    return base::error_of(Code::wait_timeout,
                          "the target is ahead of this host. If this persists, the book was "
                          "restored and must be fed into an empty target");
  bool is_held =
      shown_.lsn() < log::log_end(store) &&
      log::standing_of(store, cursor_.history.incarnation, shown_) != log::Standing::undone;
  const auto compare = [&](const log::Record& record) {
    is_held &=
        record.position == sent_ && (cursor_.time_ms == 0 || record.time_ms == cursor_.time_ms);
    return false;
  };
  if (log::fetch(store, sent_.lsn(), *record_) == log::Fetch::got)
    compare(*record_);
  else if (history::Timeline timeline(core_); is_held && timeline.open())
    (void)!timeline.read({sent_.lsn(), sent_.lsn()}, compare);  // if it fails, rely on the term
  if (is_held && cursor_.history.incarnation == 0 &&
      ancestry.incarnation_of(sent_) != ancestry.incarnation_of({}))
    cli::print_error(
        "warning: the book was restored, and the target's position has no incarnation, so it may "
        "come from another restore of the same backup (see --incarnation)");
  if (is_held) return {};
  return base::error_of(Code::undone,
                        "the target has position " + std::to_string(shown_.value) +
                            ", which is not in this book's history, as happens after a restore. "
                            "Keep that target to see what was lost, and feed into an empty one");
}

Result<void> Feed::await_level(Position position) const {
  if (core_->has_diverged()) return api::diverged(*core_);
  return api::wait_held(*core_, position, api::best_level(*core_), kLevelWait);
}

Result<void> Feed::take(const log::Record& record) {
  rows_.add_record(record);
  cursor_ = {record.position, record.time_ms};
  // An open batch contains a snapshot, and was only waiting for a position to commit at.
  const bool is_full = is_in_batch_ || record.position.lsn() - sent_.lsn() >= kBatchCountMax;
  return is_full ? commit() : Result<void>();
}

// Takes the next run of records that this host has.
Result<void> Feed::take_from_journal(uint64_t last_lsn) {
  if (auto committed = commit(); !committed) return committed;
  history::Timeline timeline(core_);
  if (auto opened = timeline.open(); !opened) return opened;
  const history::Range run = *std::ranges::find_if(
      timeline.runs(), [&](const history::Range& each) { return each.last >= next_lsn(); });
  dropped_lsn_ = timeline.contents().dropped_lsn;
  if (run.first >= log::log_end(core_->store)) {  // a book that was just built from a checkpoint
    const auto last = log::position_of(core_->store, run.first - 1);
    if (auto bridged = last ? bridge_gap(run.first) : last.error(); !bridged) return bridged;
    cursor_ = {*last};
    return commit();
  }
  // Read the run's first record before the snapshot, during which the ring could overwrite it.
  Result<void> taken;
  const history::Range range{std::max(run.first, next_lsn()),
                             std::clamp(last_lsn, run.first, run.last)};
  const auto read = timeline.read(range, [&](const log::Record& record) {
    if (record.position.lsn() != next_lsn()) taken = bridge_gap(record.position.lsn());
    if (taken) taken = take(record);
    return static_cast<bool>(taken);
  });
  return taken ? read : taken;
}

// Begins a batch with the gap and with the book as it is now.
Result<void> Feed::bridge_gap(uint64_t next_kept_lsn) {
  const std::string lack = "this host no longer has the records from LSN " +
                           std::to_string(next_lsn()) + " to " + std::to_string(next_kept_lsn - 1);
  // A new feed misses nothing if it begins where the history does.
  const bool is_beginning = next_lsn() == commit::kFirstLsn && next_kept_lsn <= dropped_lsn_ + 1;
  if (!is_beginning && !accepts_gaps_)
    return base::error_of(
        Code::past_missing,
        lack +
            ". Run the feed on a host that has them, or pass --accept-gaps to skip their payments");
  const auto snapshot = take_snapshot();
  if (!snapshot) return snapshot.error();
  cli::print_error("gap: " + lack +
                   ". Their payments are not sent, and the balances are taken from a snapshot");
  rows_.add_gap(next_lsn(), next_kept_lsn - 1, snapshot->position);
  const auto written = write_accounts(*snapshot);
  return written ? write_holds() : written;
}

Result<void> Feed::refill_cache() {
  const auto snapshot = take_snapshot();
  if (auto written = snapshot ? write_accounts(*snapshot) : snapshot.error(); !written)
    return written;
  if (snapshot->position != cursor_.position) cursor_ = {snapshot->position};
  return commit();
}

Result<BookSnapshot> Feed::take_snapshot() const {
  return book::read_book(core_->store, core_->tables, core_->accounts, {});
}

Result<void> Feed::write_accounts(const BookSnapshot& snapshot) {
  uint64_t count = 0;
  for (const AccountBalance& balance : snapshot.accounts) {
    rows_.add_account(balance, snapshot.position);
    if (++count % kBatchCountMax != 0) continue;
    if (auto written = write_rows(); !written) return written;
  }
  return write_rows();
}

Result<void> Feed::write_holds() {
  const book::HoldTable table(core_->store, core_->tables);
  Result<void> written;
  uint64_t count = 0;
  table.visit_all([&](const book::HoldCell& cell) {
    if (cell.is_hold() && !cell.is_internal() && has_whole_id(table, cell))
      rows_.add_hold(table.describe(cell, 0));
    if (++count % kBatchCountMax == 0) written = write_rows();
    return static_cast<bool>(written);
  });
  return written ? write_rows() : written;
}

Result<void> Feed::write_rows() {
  const Rows& rows = rows_.complete();
  shown_ = std::max(shown_, rows.shown);
  Result<void> done = await_level(rows.shown);
  if (done && !std::exchange(is_in_batch_, true)) done = target_.begin(sent_);
  for (size_t kind = 0; done && kind < rows.by_kind.size(); ++kind)
    if (!rows.by_kind[kind].lines.empty())
      done = target_.write(static_cast<RowKind>(kind), rows.by_kind[kind]);
  rows_.clear();
  return done;
}

Result<void> Feed::commit() {
  if (auto written = write_rows(); !written) return written;
  shown_ = std::max(shown_, cursor_.position);
  cursor_.history = {.incarnation = log::Ancestry(core_->store).incarnation_of(shown_),
                     .ahead = shown_ == cursor_.position ? 0 : shown_.value};
  if (auto committed = target_.commit(cursor_); !committed) return committed;
  sent_ = cursor_.position, is_in_batch_ = false, committed_ns_ = base::monotonic_ns();
  progress_.note_target(sent_);
  return {};
}

}  // namespace casbook::feed
