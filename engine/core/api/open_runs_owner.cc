#include "api/open_runs_owner.h"

#include <bit>
#include <chrono>
#include <optional>
#include <utility>

#include "api/history_client.h"
#include "book/spill/open_runs.h"

namespace casbook::api {

namespace {

constexpr std::chrono::seconds kSpilledTimeout{1};

std::optional<book::OpenRuns::Entries> ask_spilled(const Core& core, const book::RunSummary& run,
                                                   uint64_t hash) {
  const auto call = std::bit_cast<SpilledQueryWords>(
      SpilledQuery{run.range.after, run.range.until, run.salt, hash});
  auto reply = ask_history(core, {.kind = HistoryKind::spilled, .count_max = call.size()},
                           kSpilledTimeout, call);
  if (!reply) return std::nullopt;
  return std::move(reply->records);
}

}  // namespace

void OpenRunsOwner::tend(const Core* core) {
  if (!core) return runs_.reset();
  book::SharedSpill shared = book::SharedSpill::of(*core->mapping);
  if (!runs_ || shared.runs.lock() != runs_) {
    // Lookups reach the runs only through the core's mapping, so the core outlives each of them.
    runs_ = std::make_shared<book::OpenRuns>([core](const book::RunSummary& run, uint64_t hash) {
      return ask_spilled(*core, run, hash);
    });
    shared.runs = runs_;
    shared.offer_to(*core->mapping);
  }
  runs_->close_unused();
}

}  // namespace casbook::api
