#include "book/spill/open_runs.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "arena/spare_descriptors.h"
#include "base/clock.h"
#include "base/hash.h"

namespace casbook::book {
namespace {

// Further runs are opened for each lookup.
constexpr size_t kOpenRunsMax = 24;
// This is enough for a few lookups in each of several runs, for each request of a large batch.
constexpr size_t kRememberedLookups = 16'384;
constexpr int64_t kRunCheckPeriodNs = 900 * base::kNsPerMs;
constexpr int64_t kIdleRunsNs = 60'000 * base::kNsPerMs;

std::optional<arena::FileIdentity> find_identity(const std::string& path) {
  struct stat status{};
  if (stat(path.c_str(), &status) != 0) return std::nullopt;
  return arena::identity_of(status);
}

bool has_whole_entries(const OpenRuns::Entries& words) {
  size_t at = 0;
  while (at < words.size()) at += SpillEntry(&words[at]).size();
  return at == words.size();
}

}  // namespace

OpenRuns::OpenRuns(AskDaemon ask_daemon)
    : ask_daemon_(std::move(ask_daemon)),
      run_count_max_(arena::count_spare_descriptors(kOpenRunsMax)) {}

// A payer must not wait for a thread that has been paused with the lock.
std::unique_lock<std::mutex> OpenRuns::try_lock() {
  constexpr int kAttemptsMax = 100;
  std::unique_lock lock(mutex_, std::try_to_lock);
  for (int attempt = 1; !lock && attempt < kAttemptsMax; ++attempt) (void)lock.try_lock();
  return lock;
}

// Precondition: the lock is held.
OpenRuns::Lookup& OpenRuns::slot_of(const Key& key, uint64_t hash) {
  lookups_.resize(kRememberedLookups);
  return lookups_[base::hash_bytes(&hash, sizeof hash, key.salt) % kRememberedLookups];
}

// Errors: no_permission if this process cannot read the directory or the run.
Result<OpenRuns::RunPtr> OpenRuns::open(const std::string& directory, const Key& key) {
  std::string path = directory + "/" + key.range.name();
  // If the file is replaced after this, the next check closes it, which is harmless.
  const auto identity = find_identity(path);
  if (!identity) return find_identity(directory + "/.") ? Code::book_missing : Code::no_permission;
  auto reader = RunReader::open(directory, key.range);
  if (!reader) return reader.error();
  if (reader->header().summary.salt != key.salt) return Code::book_missing;
  auto run = std::make_shared<const Run>(Run{key, std::move(path), *identity, std::move(*reader)});
  const auto lock = try_lock();
  if (lock && runs_.size() < run_count_max_ && !std::ranges::contains(runs_, key, &Run::key))
    runs_.push_back(run);
  return run;
}

void OpenRuns::close(const RunPtr& run) {
  if (const auto lock = try_lock()) std::erase(runs_, run);
}

std::optional<OpenRuns::Entries> OpenRuns::read(const RunPtr& run, uint64_t hash) {
  Entries entries;
  const auto append = [&](const SpillEntry& entry) {
    entries.insert(entries.end(), entry.words().begin(), entry.words().end());
  };
  if (run->reader.find(hash, append)) return entries;
  close(run);  // A sound copy may take its name.
  return std::nullopt;
}

std::optional<OpenRuns::Entries> OpenRuns::ask(const RunSummary& run, uint64_t hash) {
  auto entries = ask_daemon_(run, hash);
  if (entries && !has_whole_entries(*entries)) entries.reset();
  if (const auto lock = try_lock()) {
    lacks_access_ = true;
    has_daemon_failed_ |= !entries;
  }
  return entries;
}

std::optional<OpenRuns::Entries> OpenRuns::find(const std::string& directory, const RunSummary& run,
                                                uint64_t hash) {
  const Key key{run.range, run.salt};
  auto lock = try_lock();
  if (!lock || key == Key{}) return std::nullopt;
  was_used_ = true;
  if (const Lookup& last = slot_of(key, hash); last.key == key && last.hash == hash)
    return last.entries;
  if (has_daemon_failed_) return std::nullopt;
  const auto kept = std::ranges::find(runs_, key, &Run::key);
  Result<RunPtr> opened = kept != runs_.end() ? Result(*kept) : Code::no_permission;
  const bool may_open = !lacks_access_;
  lock.unlock();

  if (!opened && may_open) opened = open(directory, key);
  if (!opened && (opened.error().code != Code::no_permission || !ask_daemon_)) return std::nullopt;
  auto entries = opened ? read(*opened, hash) : ask(run, hash);
  if (entries)
    if (const auto again = try_lock()) slot_of(key, hash) = {key, hash, *entries};
  return entries;
}

void OpenRuns::close_unused() {
  const int64_t now_ns = base::monotonic_ns();
  if (now_ns < checked_ns_ + kRunCheckPeriodNs) return;
  auto lock = try_lock();
  if (!lock) return;
  checked_ns_ = now_ns;
  if (std::exchange(was_used_, false)) used_ns_ = now_ns;
  const bool is_idle = now_ns > used_ns_ + kIdleRunsNs;
  lacks_access_ = false;
  has_daemon_failed_ = false;
  // Both are freed without the lock.
  const std::vector<RunPtr> runs = runs_;
  std::vector<Lookup> forgotten;
  if (is_idle) forgotten.swap(lookups_);
  lock.unlock();
  for (const RunPtr& run : runs)
    if (is_idle || find_identity(run->path) != run->identity) close(run);
}

}  // namespace casbook::book
