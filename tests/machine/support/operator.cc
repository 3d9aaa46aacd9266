#include "machine/support/operator.h"

#include "backup/book_backup.h"
#include "backup/book_restore.h"
#include "daemon/serving/point_in_time.h"
#include "daemon/serving/renumbering.h"
#include "daemon/serving/resize.h"
#include "journal/directory_storage.h"
#include "journal/ownership.h"
#include "machine/support/checks.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

constexpr std::chrono::seconds kCheckpointTimeout{10};

// Without a target it only takes the checkpoint.
Result<void> run_backup(const Host& host, const std::string& target) {
  auto book = Book::attach(host.config().book, host.shared_memory());
  const auto position = book ? book->request_checkpoint(kCheckpointTimeout) : book.error();
  if (!position) return position.error();
  if (target.empty()) return {};
  const auto copied = backup::copy_book(*book, *position, target, backup::Archive::included);
  return copied ? Result<void>() : copied.error();
}

Result<void> run_restore(const Host& host, const std::string& source, const std::string& target,
                         std::optional<int64_t> until_ms) {
  const auto from = journal::DirectoryStorage::observe(source);
  if (!from) return from.error();
  if (auto made = journal::make_directory_for(target, {}); !made) return made;
  const auto to = journal::DirectoryStorage::open(target);
  if (!to) return to.error();
  const auto restore_checkpoint =
      [&](const journal::RestoreRequest& request) -> Result<journal::CheckpointInfo> {
    if (!until_ms) return journal::restore(**from, **to, request);
    const auto cut = daemon::restore_until(**from, **to, request, *until_ms, host.shared_memory());
    if (!cut) return cut.error();
    return cut->checkpoint;
  };
  // An operator who is warned tries again.
  Result<void> unwarned;
  const auto restored = backup::restore_book(
      **from, **to, {.on_note_failure = [&](const Error& error) { unwarned = error; }},
      restore_checkpoint,
      [&](const std::string& text) { unwarned = Error{.code = Code::damaged, .detail = text}; });
  return restored ? unwarned : restored.error();
}

}  // namespace

Result<void> Operator::run_beside_client(Host& host, const std::string& name,
                                         std::function<Result<void>()> main) {
  constexpr uint64_t kRequestsMax = 15;
  const Command& command = host.run(name, std::move(main));
  for (uint64_t i = 0; i < kRequestsMax && command.is_running(); ++i) site_.send_requests(1);
  site_.await(name, [&] { return command.is_running() ? Code::wait_timeout : Result<void>(); });
  Result<void> result = command.result.value_or(Code::wait_cancelled);
  note(name + (result ? " done" : std::string(" failed with ") + code_name(result.error().code)));
  return result;
}

void Operator::take_checkpoint(Host& host) {
  (void)!run_beside_client(host, "ask-checkpoint", [&host] { return run_backup(host, {}); });
}

void Operator::restart() {
  site_.any_host().stop_daemon();
  site_.await_leader();
  note("restart done");
}

void Operator::resize(uint64_t payments) {
  Host& host = site_.await_leader();
  (void)!run_beside_client(host, "resize", [&host, payments] {
    const auto resized =
        daemon::resize(host.shared_memory(), host.config().book, {.payments = payments});
    return resized ? Result<void>() : resized.error();
  });
}

void Operator::drop_backup() {
  if (backup_) backup_->host->disk().erase(backup_->path);
  backup_.reset();
}

void Operator::back_up() {
  drop_backup();
  Host& host = site_.await_leader();
  const std::string path = host.make_path("backup");
  const auto done = run_beside_client(host, "backup", [&] { return run_backup(host, path); });
  backup_ = {&host, path, static_cast<bool>(done)};
  // An operator cannot know how far a killed backup has got, but does not use one that has failed.
  if (!done && done.error().code != Code::wait_cancelled) drop_backup();
}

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
  if (backup_) check_backup(backup_->path, backup_->is_acknowledged);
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
  // Progress: a fault strikes only once, and lasts for less than a second.
  for (;; scheduler().sleep(kSecond)) {
    backup.host->boot();
    const uint64_t errors = site_.faults().errors();
    const std::string path = host.make_path("journal");
    const Command& command =
        host.run("restore", [&] { return run_restore(host, backup.path, path, until_ms); });
    scheduler().wait([&] { return !command.is_running(); });
    host.boot();
    const auto target = journal::DirectoryStorage::at(path);
    // After a crash, a supervisor starts the daemon on whatever looks like a journal.
    if (command.result ? static_cast<bool>(*command.result) : target.has("state")) {
      host.replace_journal(path);
      return journal::checkpoint_position(must(journal::list_checkpoints(target), "list").at(0));
    }
    host.disk().erase(path);
    if (!command.result || site_.faults().errors() != errors) continue;
    const Code code = command.result->error().code;
    if (backup.is_acknowledged || (code != Code::book_missing && code != Code::bad_argument))
      must(*command.result, "restore");
    note("restore refused");
    return std::nullopt;
  }
}

void Operator::restore() {
  if (!backup_) return;
  stop_all();
  // The name of its checkpoint might not survive a loss of power between two hosts.
  if (!backup_->is_acknowledged && site_.is_cluster()) backup_->host->cut_power();
  for (Host& host : site_.hosts()) {
    const auto position = restore_host(host, *backup_, {});
    if (!position) return;
    site_.client().go_back_to(*position);
  }
  note("restore done");
}

void Operator::restore_to_time() {
  CASBOOK_ASSERT(!site_.is_cluster());
  site_.await_durable();
  const int64_t until_ms = base::wall_clock_ms();
  site_.send_requests(20);
  stop_all();
  Host& host = site_.hosts().front();
  const auto position = restore_host(host, {&host, host.journal()}, until_ms);
  if (!position) return;
  site_.client().go_back_to(*position);
  drop_backup();
  note("restore to a time done");
}

}  // namespace casbook::machine
