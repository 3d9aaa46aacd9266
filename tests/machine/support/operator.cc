#include "machine/support/operator.h"

#include "backup/book_backup.h"
#include "base/clock.h"
#include "daemon/serving/resize_request.h"
#include "journal/directory_storage.h"
#include "machine/support/checks.h"
#include "machine/support/simulation.h"
#include "maintenance/rebuild/history_beginning.h"
#include "maintenance/rebuild/opening.h"
#include "maintenance/rebuild/renumbering.h"
#include "maintenance/rebuild/restore.h"

namespace casbook::machine {

namespace {

constexpr std::chrono::seconds kCheckpointTimeout{10};

Result<void> run_checkpoint(const Host& host) {
  auto book = Book::attach(host.config().book, host.shared_memory());
  const auto position = book ? book->request_checkpoint(kCheckpointTimeout) : book.error();
  return position ? Result<void>() : position.error();
}

}  // namespace

Result<void> run_backup(const Host& host, const std::string& target, uint64_t rounds,
                        const std::function<void(Position)>& acknowledge) {
  auto position =
      backup::checkpoint_if_served(host.config().book, host.shared_memory(), kCheckpointTimeout);
  if (!position) return position.error();
  backup::BackupWriter writer(target, backup::Archive::included, [](const std::string& text) {
    require(text.find("copied again") == text.npos, text);
  });
  for (uint64_t round = 0; round < rounds; ++round) {
    const auto book = Book::observe(host.config().book, host.shared_memory());
    const auto report = book ? writer.update(*book, std::exchange(*position, {})) : book.error();
    if (!report) return report.error();
    acknowledge(report->last);
    if (round + 1 < rounds) scheduler().sleep(5 * kMillisecond);
  }
  return {};
}

Result<void> run_restore(const Host& host, const std::string& source, const std::string& target,
                         std::optional<int64_t> until_ms) {
  // An operator who is warned tries again. Only a host of a cluster may have gaps.
  Result<void> unwarned;
  const auto from = backup::open_restore_source(source, false, [&](const std::string& text) {
    if (!host.config().cluster.is_set() || text.find("has gaps") == text.npos)
      unwarned = Error{.code = Code::damaged, .detail = text};
  });
  if (!from) return from.error();
  const auto restored = daemon::restore_book(**from, {.directory = target,
                                                      .shm_directory = host.shared_memory(),
                                                      .limit = {until_ms.value_or(INT64_MAX)}});
  return restored ? unwarned : restored.error();
}

Result<void> Operator::run_beside_client(Host& host, const std::string& name,
                                         std::function<Result<void>()> main,
                                         uint64_t requests_max) {
  const Command& command = host.run(name, std::move(main));
  for (uint64_t i = 0; i < requests_max && command.is_running(); ++i) site_.send_requests(1);
  site_.await(name, [&] { return command.is_running() ? Code::wait_timeout : Result<void>(); });
  Result<void> result = command.result.value_or(Code::wait_cancelled);
  note(name + (result ? " done" : std::string(" failed with ") + code_name(result.error().code)));
  return result;
}

void Operator::take_checkpoint(Host& host) {
  (void)!run_beside_client(host, "ask-checkpoint", [&host] { return run_checkpoint(host); });
}

void Operator::restart() {
  site_.any_host().stop_daemon();
  site_.await_leader();
  note("restart done");
}

void Operator::resize(uint64_t payments) {
  Host& host = site_.await_leader();
  (void)!run_beside_client(host, "resize", [&host, payments] {
    return daemon::resize(host.shared_memory(), host.config().book, {.payments = payments});
  });
}

void Operator::drop_history(Host& host, history::Retention drop) {
  (void)!run_beside_client(host, "drop", [&host, drop] {
    const auto mark = [&] { return history::mark_dropped(host.journal(), drop); };
    return daemon::drop_with_beginning(host.journal(), drop, host.shared_memory(), mark).beginning;
  });
}

void Operator::drop_backup() {
  if (backup_) backup_->host->disk().erase(backup_->path);
  backup_.reset();
}

void Operator::update_backup(uint64_t rounds) {
  Host& host = site_.await_leader();
  if (!backup_ || backup_->host != &host || !backup_->may_continue) {
    drop_backup();
    backup_ = {.host = &host, .path = host.make_path("backup"), .may_continue = true};
  }
  const auto acknowledge = [this](Position last) {
    if (backup_->is_acknowledged && last > backup_->acknowledged) note("backup continued");
    backup_->is_acknowledged = true;
    backup_->acknowledged = last;
  };
  const uint64_t errors = site_.faults().errors();
  const auto done = run_beside_client(
      host, "backup", [&] { return run_backup(host, backup_->path, rounds, acknowledge); },
      15 * rounds);
  backup_->is_interrupted = !done;
  if (done) return;
  require(done.error().code != Code::bad_argument, done.error().message());
  // It may lack a part of the history, and has said so.
  if (site_.faults().errors() != errors) drop_backup();
}

void Operator::back_up() { update_backup(1); }

void Operator::follow() { update_backup(10); }

void Operator::renumber() {
  drop_backup();
  Host& host = site_.await_leader();
  host.stop_daemon();
  const std::string path = host.make_path("backup");
  const Command& command = host.run("renumber", [&]() -> Result<void> {
    const auto to = must(journal::DirectoryStorage::open(path), "open");
    must(daemon::renumber_terms(journal::DirectoryStorage::at(host.journal()), *to,
                                {host.shared_memory()}),
         "renumber");
    return {};
  });
  scheduler().wait([&] { return !command.is_running(); });
  backup_ = {&host, path, command.result.has_value()};
}

void Operator::check_last_backup() const {
  if (backup_) check_backup(backup_->path, backup_->is_acknowledged, backup_->acknowledged);
}

void Operator::leave_host_behind(Host& host) {
  host.stop_daemon();
  site_.keep_down(&host);
  for (int i = 0; i < 3; ++i) {
    site_.send_requests(80);
    for (Host& other : site_.hosts())
      if (&other != &host) take_checkpoint(other);
  }
  scheduler().sleep(100 * kMillisecond);
  site_.keep_down(nullptr);
}

void Operator::stop_all() {
  for (Host& host : site_.hosts()) host.stop_daemon();
}

// Returns nothing if an interrupted backup is refused.
std::optional<Position> Operator::restore_host(Host& host, const Backup& backup,
                                               std::optional<int64_t> until_ms) {
  const std::string path = host.make_path("journal");
  // Progress: a fault strikes only once, and lasts for less than a second.
  for (;; scheduler().sleep(kSecond)) {
    backup.host->boot();
    const uint64_t errors = site_.faults().errors();
    const Command& command =
        host.run("restore", [&] { return run_restore(host, backup.path, path, until_ms); });
    scheduler().wait([&] { return !command.is_running(); });
    host.boot();
    auto target = journal::DirectoryStorage::at(path);
    // After a crash, a supervisor starts the daemon on whatever looks like a journal.
    if (command.result ? static_cast<bool>(*command.result) : target.has("state")) {
      host.replace_journal(path);
      return journal::checkpoint_position(must(journal::list_checkpoints(target), "list").at(0));
    }
    if (target.has("state")) host.disk().erase(path);
    require(target.lacks(".") || !daemon::open_journal(target),
            "a daemon would serve an unfinished restore");
    if (!command.result || site_.faults().errors() != errors) continue;
    const Code code = command.result->error().code;
    if (backup.is_acknowledged || (code != Code::book_missing && code != Code::bad_argument))
      must(*command.result, "restore");
    host.disk().erase(path);
    note("restore refused");
    return std::nullopt;
  }
}

void Operator::restore() {
  if (!backup_) return;
  stop_all();
  // The name of its manifest might not survive a loss of power between two hosts, or two restores.
  if (backup_->is_interrupted) backup_->host->cut_power();
  backup_->may_continue = false;
  for (Host& host : site_.hosts()) {
    const auto position = restore_host(host, *backup_, {});
    if (!position) return;
    require(*position >= backup_->acknowledged, "a restore has lost what its backup had");
    site_.client().go_back_to(*position);
  }
  note("restore done");
}

void Operator::choose_time() {
  test::Random& random = scheduler().random();
  const uint64_t resize_turn = random.below(3);
  if (resize_turn == 0) resize(400);
  site_.send_requests(5);
  site_.await_durable();
  kept_lsn_ = site_.client().ledger().model().lsn();
  until_ms_ = base::wall_clock_ms();
  site_.send_requests(20);
  if (resize_turn == 1) resize(400);
  // Two more checkpoints leave only the archive, or the backup's older checkpoints.
  if (random.one_in(2)) {
    take_checkpoint(site_.await_leader());
    back_up();
  }
}

void Operator::restore_to_time() {
  if (!until_ms_) choose_time();
  const auto until_ms = std::exchange(until_ms_, {});
  Host& leader = site_.await_leader();
  stop_all();
  const bool uses_backup = backup_ && backup_->may_continue && backup_->host == &leader &&
                           backup_->acknowledged.lsn() > kept_lsn_;
  // A cluster's host may lack the records, and a single host may be in the middle of a resize.
  const bool must_work =
      !site_.is_cluster() && journal::DirectoryStorage::at(leader.journal()).lacks("install");
  const auto position = restore_host(
      leader, {&leader, uses_backup ? backup_->path : leader.journal(), must_work}, until_ms);
  if (!position) return;
  require(position->lsn() >= kept_lsn_, "a restore to a time has lost earlier commits");
  for (Host& host : site_.hosts())
    if (&host != &leader) restore_host(host, {&leader, leader.journal(), true}, {});
  site_.client().go_back_to(*position);
  drop_backup();
  note("restore to a time done");
}

}  // namespace casbook::machine
