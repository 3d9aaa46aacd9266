#include "history/balances.h"

#include <algorithm>
#include <unordered_map>

#include "commit/read.h"

namespace casbook::history {

namespace {

class BalanceSearch {
 public:
  BalanceSearch(Timeline& timeline, uint64_t lsn)
      : timeline_(timeline), index_(timeline), lsn_(lsn) {
    for (const Range& run : timeline.runs())
      if (run.has(lsn) || run.has(lsn + 1)) run_ = run;
  }

  Result<BookSnapshot> run(std::span<const Account> accounts) {
    snapshot_.accounts.reserve(accounts.size());  // wanted_ points into it
    for (const Account& account : accounts) look_at_today(account);
    if (auto read = look_ahead(); !read) return read.error();
    if (auto read = look_back(); !read) return read.error();
    for (const auto& [where, word] : wanted_)
      if (!word.is_known) return Code::past_missing;
    return std::move(snapshot_);
  }

 private:
  struct Wanted {
    Amount* value;
    bool is_known;
    IndexKey index_key;
  };
  static uint64_t key_of(commit::Unit unit, uint32_t word) { return unit << 5 | word; }

  void look_at_today(Account account) {
    const api::Core& core = timeline_.core();
    const Position opened{
        commit::peek_word(core.store, core.tables.profile(account.index), book::kOpenedMs).version};
    if (opened.lsn() > lsn_) return;
    snapshot_.accounts.push_back({account});
    AccountBalance& balance = snapshot_.accounts.back();
    const commit::Unit unit = core.tables.account(account.index);
    for (const uint32_t word : {book::kAvailable, book::kHeld}) {
      Amount& value = word == book::kHeld ? balance.held : balance.available;
      const commit::WordImage today = commit::peek_word(core.store, unit, word);
      const uint64_t written_lsn = Position{today.version}.lsn();
      newest_lsn_ = std::max(newest_lsn_, written_lsn);
      if (written_lsn <= lsn_)
        value = static_cast<Amount>(today.value);
      else
        wanted_[key_of(unit, word)] = {&value, run_.has(opened.lsn()),
                                       key_of_balance(account.index, word)};
    }
  }

  Result<void> look_ahead() {
    const Range ahead{lsn_ + 1, std::min(run_.last, newest_lsn_)};
    for (const IndexPart& part : index_.split(ahead)) {
      std::vector<IndexKey> keys;
      keys.reserve(wanted_.size());
      for (const auto& [where, word] : wanted_) keys.push_back(word.index_key);
      if (keys.empty()) break;
      if (auto read = take_old_values(index_.select_first(keys, part)); !read) return read;
    }
    return {};
  }

  Result<void> take_old_values(Selection records) {
    return timeline_.read(std::move(records), [&](const log::Record& record) {
      for (const log::Change& change : std::span(record.changes, record.change_count)) {
        if (!change.writes()) continue;
        if (const auto word = wanted_.extract(key_of(change.unit(), change.word())))
          *word.mapped().value = static_cast<Amount>(change.old_value);
      }
      return !wanted_.empty();
    });
  }

  // Also finds the record's position.
  Result<void> look_back() {
    if (!run_.has(lsn_)) return {};
    const Range back{wanted_.empty() ? lsn_ : run_.first, lsn_};
    return timeline_.read(back, [&](const log::Record& record) {
      for (const log::Change& change : std::span(record.changes, record.change_count)) {
        const auto word = wanted_.find(key_of(change.unit(), change.word()));
        if (!change.writes() || word == wanted_.end()) continue;
        *word->second.value = static_cast<Amount>(change.new_value);
        word->second.is_known = true;
      }
      snapshot_.position = record.position;
      return true;
    });
  }

  Timeline& timeline_;
  const Index index_;
  const uint64_t lsn_;
  Range run_{1, 0};
  uint64_t newest_lsn_ = 0;
  BookSnapshot snapshot_;
  std::unordered_map<uint64_t, Wanted> wanted_;
};

}  // namespace

Result<BookSnapshot> find_balances(Timeline& timeline, std::span<const Account> accounts,
                                   uint64_t lsn) {
  return BalanceSearch(timeline, lsn).run(accounts);
}

}  // namespace casbook::history
