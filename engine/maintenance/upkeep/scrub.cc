#include "maintenance/upkeep/scrub.h"

#include <algorithm>

#include "base/clock.h"

namespace casbook::daemon {

namespace {

// A daemon that is restarted often still gets a pass.
constexpr std::chrono::milliseconds kFirstPassAfterMax = std::chrono::minutes(10);
constexpr std::chrono::milliseconds kRecheckAfterMax = std::chrono::minutes(1);
constexpr int64_t kUrgentRestNs = 5000 * base::kNsPerMs;
// A host that keeps failing must not make this one read its disk all the time.
constexpr int64_t kRestPerUrgentTime = 10;

int64_t find_due_ns(std::chrono::milliseconds delay) {
  return delay.count() == 0 ? INT64_MAX : base::monotonic_ns() + delay.count() * base::kNsPerMs;
}

}  // namespace

Scrub::Scrub(std::shared_ptr<api::Core> core, journal::Storage& storage, uint64_t journal_id,
             const Config& config)
    : core_(std::move(core)),
      storage_(storage),
      journal_id_(journal_id),
      config_(config),
      next_pass_ns_(find_due_ns(std::min(config.scrub.every, kFirstPassAfterMax))) {}

Scrub::~Scrub() {
  job_.stop();
  ScrubPass::clear_all_troubles();
}

void Scrub::suspect_history(uint64_t lsn) {
  constexpr size_t kSuspectsMax = 64;
  if (suspect_lsns_.size() < kSuspectsMax) suspect_lsns_.insert(lsn);
}

void Scrub::begin_if_due(const std::function<uint64_t()>& find_end_lsn) {
  if (job_.is_running()) return;
  const int64_t now_ns = base::monotonic_ns();
  // Relaxed: a stale value only delays the pass.
  const uint64_t checkpoint_ms = core_->mapping->journal().checkpoint_ms.load_relaxed();
  // A file that is known to be damaged is checked again in any case.
  for (const auto& file : archive_.damaged)
    std::erase_if(suspect_lsns_, [&](uint64_t lsn) { return file.first.records().has(lsn); });
  const bool is_urgent =
      (is_urgent_pass_wanted_ || !suspect_lsns_.empty()) && now_ns >= next_urgent_ns_;
  const bool is_whole = !is_urgent && now_ns >= next_pass_ns_;
  const bool is_recheck =
      has_damage_ && (now_ns >= next_recheck_ns_ || checkpoint_ms != checkpoint_ms_);
  if (!is_urgent && !is_whole && !is_recheck) return;
  const ScrubPlan plan{.end_lsn = find_end_lsn(),
                       .bytes_per_second = is_urgent ? 0 : config_.scrub.bytes_per_second,
                       .repairs = repairs_,
                       .must_stop = [this] { return job_.must_stop(); }};
  const bool is_begun = job_.begin([=, this, suspect_lsns = suspect_lsns_] {
    checkpoint_ms_ = checkpoint_ms;
    run_pass(plan, is_whole, suspect_lsns);
    const int64_t ended_ns = base::monotonic_ns();
    if (is_urgent)
      next_urgent_ns_ =
          ended_ns + std::max(kUrgentRestNs, kRestPerUrgentTime * (ended_ns - now_ns));
  });
  if (is_begun) suspect_lsns_.clear();
  if (is_begun && is_urgent) is_urgent_pass_wanted_ = false;
}

void Scrub::run_pass(const ScrubPlan& plan, bool is_whole, const std::set<uint64_t>& suspect_lsns) {
  const int64_t begun_ns = base::monotonic_ns();
  const std::chrono::milliseconds every = config_.scrub.every;
  ScrubPass pass(*core_, storage_, journal_id_, plan);
  pass.check_small_files();
  pass.check_journal();
  pass.recheck_archive(archive_, suspect_lsns);
  if (is_whole) {
    pass.check_id_runs();
    pass.run_audit(config_.book, config_.create.directory);
    pass.check_history(archive_, find_due_ns(every));
    next_pass_ns_ = find_due_ns(every);
  }
  has_damage_ = pass.has_found_damage();
  next_recheck_ns_ =
      find_due_ns(every.count() == 0 ? kRecheckAfterMax : std::min(every, kRecheckAfterMax));
  if (!is_whole || plan.must_stop()) return;
  log_event(Severity::info, "scrubbed",
            {{"bytes", pass.bytes()}, {"ms", (base::monotonic_ns() - begun_ns) / base::kNsPerMs}});
}

}  // namespace casbook::daemon
