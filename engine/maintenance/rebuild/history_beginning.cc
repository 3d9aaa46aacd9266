#include "maintenance/rebuild/history_beginning.h"

#include <algorithm>

#include "backup/file_copy.h"
#include "backup/restore_source.h"
#include "base/error.h"
#include "history/retention.h"
#include "maintenance/rebuild/history_replay.h"

namespace casbook::daemon {

namespace {

struct ReplayPlan {
  std::unique_ptr<backup::RestoreSource> source;
  backup::Start start;
};

Result<ReplayPlan> plan_replay_to(const std::string& journal_directory, uint64_t lsn) {
  auto source = backup::open_restore_source(journal_directory, false, [](const std::string&) {});
  const auto gaps = source ? backup::list_source_gaps(**source, lsn) : source.error();
  if (!gaps) return gaps.error();
  for (const backup::Start& start : (*source)->starts) {
    const uint64_t start_lsn = start.position().lsn();
    if (start_lsn <= lsn && (gaps->empty() || gaps->back().last <= start_lsn))
      return ReplayPlan{std::move(*source), start};
  }
  return base::error_of(Code::past_missing, "no checkpoint leads to the last dropped record");
}

Result<void> save_beginning(const std::string& journal_directory, const journal::Storage& from,
                            const backup::Start& checkpoint) {
  auto archive = journal::DirectoryStorage::at(history::archive_path(journal_directory));
  const auto file = from.open(checkpoint.name, journal::Storage::Access::read);
  journal::CheckpointInfo info;
  const auto copied =
      file ? backup::copy_checkpoint(**file, checkpoint.position(), archive, info) : file.error();
  return copied ? archive.sync_directory() : copied.error();
}

bool has_beginning(const std::string& journal_directory, uint64_t lsn) {
  const auto names = history::list_beginnings(journal_directory);
  return names && std::ranges::any_of(*names, [lsn](const std::string& name) {
           return journal::checkpoint_position(name)->lsn() == lsn;
         });
}

}  // namespace

Result<void> expect_reachable(const std::string& journal_directory, uint64_t lsn) {
  const auto plan = plan_replay_to(journal_directory, lsn);
  return plan ? Result<void>() : plan.error();
}

DropOutcome drop_with_beginning(const std::string& journal_directory, history::Retention retention,
                                const std::string& shm_directory,
                                const std::function<Result<void>()>& drop) {
  const uint64_t lsn = retention.dropped_lsn;
  std::optional<Result<void>> dropped;
  const auto drop_once = [&] {
    if (!dropped) dropped = drop();
    // What stays is removed by the next drop.
    (void)!history::remove_former_beginnings(journal_directory);
  };
  const auto save = [&](const journal::Storage& from, const backup::Start& checkpoint) {
    auto saved = save_beginning(journal_directory, from, checkpoint);
    if (saved || saved.error().code != Code::no_space) return saved;
    drop_once();
    return save_beginning(journal_directory, from, checkpoint);
  };
  Result<void> beginning;
  if (lsn != 0 && !has_beginning(journal_directory, lsn)) {
    const auto plan = plan_replay_to(journal_directory, lsn);
    const ReplayLimit limit{.time_ms = retention.begins_ms - 1, .lsn = lsn};
    beginning =
        plan ? with_replayed_checkpoint(*plan->source, plan->start, limit, shm_directory, save)
             : plan.error();
  }
  drop_once();
  return {*dropped, beginning};
}

}  // namespace casbook::daemon
