#include "client/wire/durable_marks.h"

#include <algorithm>

#include "api/core.h"
#include "base/assert.h"
#include "base/error.h"
#include "log/incarnations.h"
#include "log/log_reader.h"
#include "service/requests/book_number.h"

namespace casbook::client {

LogOutline read_outline(const api::Core& core) {
  const commit::Store& store = core.store;
  // [gate] Acquire: the starts of all terms up to it.
  const uint64_t gate = store.control().gate.load_acquire();
  const bool is_serving =
      (gate & 1) != 0 && api::check_leading(core) && api::check_level(core, Level::durable);
  const Position durable = log::durable_position(store);
  LogOutline file{.last = log::last_position(store), .is_replicated = store.is_replicated()};
  file.durable = std::min(durable, file.last);
  for (const base::AtomicU64& slot : store.control().term_starts)
    if (const Position start{slot.load_relaxed()}; start.value != 0)
      file.term_starts.push_back(start);
  for (const Incarnation& incarnation : log::Ancestry(store).list())
    file.lineage.push_back(service::number_of_incarnation(core, incarnation.id));
  if (gate == (file.last.term() << 1 | 1) && api::check_leading(core))
    file.opener = core.mapping->header().incarnation;
  // Until a leader has committed in its own term, a later one can commit entries that it lacks.
  file.leads = is_serving && (!file.is_replicated || file.durable.term() == gate >> 1);
  return file;
}

void DurableMarks::note(const LogOutline& file, Position position) {
  CASBOOK_ASSERT(!file.lineage.empty());
  const auto [place, is_new] = marks_.try_emplace(file.lineage.back());
  if (is_new) excluded_.insert(file.lineage.begin(), file.lineage.end() - 1);
  Mark& mark = place->second;
  if (position < mark.position) return;
  if (position.term() != mark.position.term()) mark.opener = 0;
  if (position.term() == file.last.term() && mark.opener == 0) mark.opener = file.opener;
  mark.position = position;
  noted_ns_ = base::monotonic_ns();
}

bool DurableMarks::has_outdated(const DurableMarks& copy) const {
  constexpr int64_t kCopyPeriodNs = 100 * base::kNsPerMs;
  return excluded_.size() != copy.excluded_.size() ||
         (noted_ns_ != copy.noted_ns_ && base::monotonic_ns() >= copy.noted_ns_ + kCopyPeriodNs);
}

bool DurableMarks::contains(const LogOutline& file, const Mark& mark) {
  const Position position = mark.position;
  if (position.value == 0) return true;
  if (position.term() > file.last.term() || position.lsn() > file.last.lsn()) return false;
  // Each term is opened in one file, unless the disks have forgotten that term.
  if (position.term() == file.last.term() && mark.opener != 0 && file.opener != 0 &&
      mark.opener != file.opener)
    return false;
  bool has_term = file.last.term() - position.term() >= kTermStarts;
  for (const Position start : file.term_starts) {
    if (start.term() > position.term() && start.lsn() <= position.lsn()) return false;
    has_term |= start.term() == position.term() && start <= position;
  }
  return has_term;
}

DurableMarks::Finding DurableMarks::judge(const LogOutline& file) const {
  CASBOOK_ASSERT(!file.lineage.empty());
  if (excluded_.contains(file.lineage.back())) return file.leads ? Finding::lost : Finding::behind;
  const auto mark = marks_.find(file.lineage.back());
  if (mark == marks_.end() || contains(file, mark->second)) return Finding::kept;
  const bool may_be_deposed = file.is_replicated && mark->second.position.term() > file.last.term();
  return file.leads && !may_be_deposed ? Finding::lost : Finding::behind;
}

Error describe_finding(DurableMarks::Finding finding, Code code) {
  CASBOOK_ASSERT(finding != DurableMarks::Finding::kept);
  if (finding == DurableMarks::Finding::behind)
    return base::error_of(code, "this host lacks commits that the client knows to be durable");
  return {.code = code,
          .detail =
              "the book has lost commits that were durable, and needs a restore or a new client. "
              "See 'A disk that was rolled back' in runbook.md",
          .reason = base::Reason::retry_useless};
}

}  // namespace casbook::client
