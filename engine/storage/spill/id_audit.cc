#include "spill/id_audit.h"

#include <algorithm>
#include <map>

#include "api/book_impl.h"
#include "base/error.h"
#include "base/quote.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/slot_table.h"
#include "book/spill/filter_file.h"
#include "book/spill/spill_state.h"
#include "history/timeline.h"
#include "journal/directory_storage.h"
#include "log/durable.h"
#include "migration/formats/former_cells.h"
#include "migration/formats/id_spellings.h"
#include "spill/merged_runs.h"
#include "spill/record_entries.h"
#include "spill/run_directory.h"

namespace casbook::spill {

namespace {

using book::SpillEntry;

// The history is compared by one sum for each block of records, and ID by ID only where sums
// differ.
constexpr uint64_t kAuditBlockRecords = 4096;
constexpr size_t kIdProblemsMax = 100;

// The entry of an ID that was executed.
struct Execution {
  uint64_t hash = 0;
  std::array<uint64_t, 8> words{};

  SpillEntry entry() const { return SpillEntry(words.data()); }
  uint64_t position() const { return entry().position(); }
  uint64_t block() const { return Position{position()}.lsn() / kAuditBlockRecords; }
  uint64_t digest() const { return base::hash_bytes(&hash, sizeof hash, position()); }
};
using Executions = std::vector<Execution>;

Result<OpenChain> open_chain_through_daemon(const commit::Store& store) {
  const std::string& path = store.mapping().path();
  const auto filter = book::FilterFile::open(
      path, {log::journal_of(store).id, store.mapping().geometry().hash_seed}, false);
  if (!filter) return filter.error();
  OpenChain chain;
  for (const book::RunSummary& summary : (*filter)->read_catalog().runs) {
    auto run = book::RunReader::open_through_daemon(path, summary.range);
    if (!run) return run.error();
    run->disconnect();
    chain.runs.push_back(std::move(*run));
  }
  return chain;
}

class IdAuditor {
 public:
  explicit IdAuditor(history::Timeline& timeline) : timeline_(timeline), core_(timeline.core()) {}

  Result<IdAudit> run() {
    if (auto opened = open_book(); !opened) return opened.error();
    if (auto read = find_duplicates(); !read) return read.error();
    // A read can list the history again.
    for (const auto extents = timeline_.runs(); const history::Range& extent : extents)
      if (auto read = compare(history::intersect(extent, {1, timeline_.end().lsn()})); !read)
        return read.error();
    for (const auto& [position, problem] : problems_)
      if (std::max(position, problem.second_position) > reuse_horizon_)
        audit_.problems.push_back(describe(problem));
    return audit_;
  }

 private:
  struct Problem {
    Execution first;
    uint64_t second_position;  // 0 if the book has only forgotten the first
  };

  void add(Executions& to, const SpillEntry& entry) const {
    if (!entry.is_id() || entry.code() != 0 || migration::has_former_spelling(entry)) return;
    to.push_back({entry.hash(hash_seed_)});
    std::ranges::copy(entry.words(), to.back().words.begin());
  }

  // The table comes first, so that the runs have whatever is evicted meanwhile.
  Result<void> open_book() {
    const auto spilled = [&] { return book::read_spill_state(core_.store, core_.tables).spilled; };
    const auto scanned =
        book::scan_tables(core_.store, {spilled(), UINT64_MAX}, [&](const SpillEntry& entry) {
          add(table_, entry);
          return Result<void>();
        });
    if (!scanned) return scanned.error();
    std::ranges::sort(table_, {}, &Execution::hash);
    const uint64_t needed = spilled();
    if (needed == 0) return {};
    const std::string directory = book::id_runs_path(timeline_.directory());
    const bool sees_journal = journal::DirectoryStorage::at(timeline_.directory()).has("state");
    auto chain = sees_journal ? open_chain(directory) : open_chain_through_daemon(core_.store);
    if (!chain) return chain.error();
    if (!chain->first_error) return chain->first_error;
    if (const auto gaps = find_gaps(chain->ranges(), needed); !gaps.empty())
      return base::error_of(Code::damaged, directory + "/" + gaps.front().name() + " is missing");
    runs_ = std::move(chain->runs);
    return {};
  }

  Result<void> find_duplicates() {
    MergedRuns runs(runs_);
    if (auto opened = runs.open(); !opened) return opened;
    Executions equal;
    const auto keep = [&](const SpillEntry& entry) { add(equal, entry); };
    for (auto next = table_.begin(); next != table_.end() || !runs.is_done(); equal.clear()) {
      const uint64_t hash =
          std::min(next == table_.end() ? UINT64_MAX : next->hash, runs.next_hash());
      for (; next != table_.end() && next->hash == hash; ++next) equal.push_back(*next);
      if (auto taken = runs.take(hash, keep); !taken) return taken;
      for (size_t i = 0; i < equal.size(); ++i) {
        if (meet(equal[i], std::span(equal).first(i)) == Met::itself) continue;
        ++audit_.ids;
        sums_[equal[i].block()] += equal[i].digest();
      }
    }
    return {};
  }

  // Looks for the ID of `one` among `others`, and reports a second execution.
  enum class Met { nothing, itself, duplicate };
  Met meet(const Execution& one, std::span<const Execution> others) {
    const Execution* duplicate = nullptr;
    for (const Execution& other : others) {
      if (!one.entry().form().is_same(other.entry().form())) continue;
      if (one.position() == other.position()) return Met::itself;
      // A slot that returns brings a copy of its IDs. A copy of one from before the join has
      // another content.
      if (placed_ != 0 && std::max(one.position(), other.position()) > placed_ &&
          one.entry().time_ms() == other.entry().time_ms()) {
        if (std::min(one.position(), other.position()) <= placed_) continue;
        if (one.entry().content() == other.entry().content()) return Met::itself;
      }
      duplicate = &other;
    }
    if (!duplicate) return Met::nothing;
    const auto [first, second] = std::ranges::minmax(one, *duplicate, {}, &Execution::position);
    report({first, second.position()});
    return Met::duplicate;
  }

  Result<void> compare(history::Range records) {
    if (records.is_empty()) return {};
    RecordEntries entries(core_, RecordEntries::Scope::ids);
    Executions block;
    Result<void> done;
    const auto take = [&](log::Record& record, const arena::FixedHeader& layout) {
      // The window of that time allowed a second use of any ID.
      if (migration::has_finite_window(layout.geometry))
        reuse_horizon_ = std::max(reuse_horizon_, record.position.value);
      done = entries.take(record, layout);
      for (const book::SpillWords& words : entries.entries()) add(block, SpillEntry(words.data()));
      if (done && (record.position.lsn() + 1) % kAuditBlockRecords == 0)
        done = compare_block(std::exchange(block, {}));
      return static_cast<bool>(done);
    };
    if (auto read = timeline_.read_unmoved(history::Selection(records), take); !read) return read;
    return done ? compare_block(block) : done;
  }

  Result<void> compare_block(const Executions& block) {
    uint64_t sum = 0;
    for (const Execution& execution : block) sum += execution.digest();
    for (const Execution& execution : block) {
      if (execution.position() <= reuse_horizon_) continue;
      ++audit_.compared;
      if (sum == sums_[execution.block()]) continue;
      Executions known(std::ranges::lower_bound(table_, execution.hash, {}, &Execution::hash),
                       std::ranges::upper_bound(table_, execution.hash, {}, &Execution::hash));
      const auto keep = [&](const SpillEntry& entry) { add(known, entry); };
      for (const book::RunReader& run : runs_)
        if (auto found = run.find(execution.hash, keep); !found) return found;
      if (meet(execution, known) == Met::nothing) report({execution, 0});
    }
    return {};
  }

  // It keeps the newest, because the older ones may turn out to be from a finite window.
  void report(const Problem& problem) {
    problems_.emplace(problem.first.position(), problem);
    if (problems_.size() > kIdProblemsMax) problems_.erase(problems_.begin());
  }

  // An entry has only the digest of a long ID, so the text comes from the record if that exists.
  std::string describe(const Problem& problem) {
    std::string name = "a payment ID";
    const auto take_name = [&](const log::Record& record) {
      for (const PaymentInfo& payment : book::read_payments(core_.tables, record))
        if (is_entry_of(problem.first.entry(), payment.id))
          name = "payment ID " + base::quoted(payment.id.value.text());
      return true;
    };
    // The commit that has brought an ID from another group does not name it.
    for (const Position at : {Position{problem.first.position()}, {problem.second_position}})
      if (const history::Range record{at.lsn(), at.lsn()}; at.value != 0 && timeline_.has(record))
        (void)!timeline_.read(record, take_name);  // The positions identify it too.
    const std::string first = std::to_string(problem.first.position());
    if (problem.second_position == 0)
      return name + " was executed at position " + first + ", but the book has forgotten it";
    return name + " was executed twice, at positions " + first + " and " +
           std::to_string(problem.second_position);
  }

  history::Timeline& timeline_;
  const api::Core& core_;
  const uint64_t hash_seed_ = core_.mapping->geometry().hash_seed;
  const uint64_t placed_ = book::SlotTable(core_.store).head().placed;
  uint64_t reuse_horizon_ = core_.ids.reuse_horizon();
  Executions table_;
  std::vector<book::RunReader> runs_;
  std::unordered_map<uint64_t, uint64_t> sums_;  // of the book's executions, by block
  std::multimap<uint64_t, Problem> problems_;    // by the position of the first execution
  IdAudit audit_;
};

}  // namespace

Result<IdAudit> audit_ids(const Book& book) {
  history::Timeline timeline(BookAccess::core_of(book));
  if (auto opened = timeline.open(); !opened) return opened.error();
  auto audit = IdAuditor(timeline).run();
  if (audit || audit.error().code != Code::backpressure) return audit;
  return base::error_of(Code::io_error,
                        "the daemon did not send an ID run, which it may have just merged. Repeat "
                        "the audit, preferably where the journal's directory is readable");
}

}  // namespace casbook::spill
