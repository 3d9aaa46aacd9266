#include "daemon/lone_host.h"

#include <future>

#include "api/live_resize.h"
#include "arena/sparse_file.h"
#include "base/error.h"
#include "commit/executor.h"
#include "daemon/cluster/cluster_growth.h"
#include "daemon/serving/keeper.h"
#include "daemon/serving/resize_request.h"
#include "log/durable.h"
#include "maintenance/host/arena_room.h"
#include "maintenance/host/background_job.h"
#include "maintenance/host/formatting.h"
#include "maintenance/host/introduction.h"
#include "maintenance/host/journal_advice.h"
#include "maintenance/host/witness.h"
#include "maintenance/rebuild/build_arena.h"
#include "support/event_log.h"
#include "support/service_manager.h"

namespace casbook::daemon {

namespace {

constexpr long kLookNs = 20'000'000;
constexpr uint64_t kPollsBetweenRoomChecks = 50;

class StandaloneHost {
 public:
  StandaloneHost(const Config& config, journal::DirectoryStorage& storage, Opened opened,
                 Legacy& legacy)
      : config_(config), storage_(storage), opened_(std::move(opened)), legacy_(legacy) {}

  Result<Left> run(const StopSignal& stop) {
    // After a resize the witness knows this journal, and payments must not wait for it.
    if (!opened_.is_adopted && legacy_.resized.shut_ns == 0)
      if (auto begun = begin_witness(); !begun) return give_up(begun.error());
    begin_service();
    open_control();
    keeper_.emplace(arena_, *opened_.appender, config_.journal);
    if (auto started = keeper_->start(); !started) return give_up(started.error());
    api::announce_service(store_);
    if (opened_.is_adopted)
      ask_for_checkpoint();
    else
      tell_ready();
    tell_resized();
    // A single host has nothing to reload, so only a stop ends the loop.
    while (stop.wait(kLookNs) != Told::stop) {
      if (const auto failed = keeper_->failure()) return give_up(*failed);
      // An adoption must finish first, because no journal has the book's contents yet.
      if (!opened_.is_adopted && !store_.mapping().name().holds()) return leave_lost_file(stop);
      if (auto kept = opened_.is_adopted ? keep_adopted() : keep_promise(); !kept)
        return give_up(kept.error());
      if (const auto cluster = growth_asked()) return grow_into(*cluster, legacy_.grown);
      const auto has_retired = resize_if_due();
      if (!has_retired) return give_up(has_retired.error());
      if (*has_retired) return Left::to_reopen;
      const journal::AppenderCounts counts = opened_.appender->counts();
      if (const auto lsn = legacy_.history.take_damaged_lsn()) arena_.suspect_history(*lsn);
      arena_.look_after(counts.bytes, !opened_.is_adopted);
      arena_.keep_segments(counts.segments);
      if (!opened_.is_adopted) witness_.write_if_due(describe_reach());
    }
    if (auto closed = close(); !closed) return closed.error();
    return Left::stopped;
  }

 private:
  journal::Witnessed describe_reach() const {
    return {.has_served = true,
            .journal_id = opened_.state.journal_id,
            .reserved_term = opened_.state.reserved_term,
            .durable = log::durable_position(store_)};
  }

  Result<void> begin_witness() {
    if (auto ended = end_format(config_); !ended) return ended;
    witness_.write(describe_reach());
    return {};
  }

  void begin_service() {
    arena_.begin_service(storage_, opened_.state.journal_id, [this](Checkpoints& checkpoints) {
      checkpoints.begin_journal_at(opened_.adopted_lsn);
    });
  }

  // A failure is only logged, because payments do not depend on the control socket.
  void open_control() {
    ControlCommands commands;
    for (const char* name : {"try_to_grow", "grow"})
      commands.add(name, std::bind_front(&StandaloneHost::handle_growth, this));
    commands.add("resize", std::bind_front(&ResizeMailbox::handle_request, &resizes_));
    for (const char* name : {"add", "remove", "promote", "transfer", "move"})
      commands.add(name, [](const auto&...) -> Result<Json> {
        return base::error_of(Code::not_served,
                              "this book is served by a single host, not a cluster. To turn it "
                              "into a cluster, see `casbook cluster grow`");
      });
    const auto path = control_path(config_.create.directory, config_.book);
    auto opened = path ? ControlSocket::open(*path, std::move(commands)) : path.error();
    if (opened)
      control_ = std::move(*opened);
    else
      log_event(Severity::warn, "control_unavailable", {{"error", opened.error().message()}});
  }

  // Runs in a thread of the control socket.
  Result<Json> handle_growth(const Json& request, const ControlCommands::MustStop& must_stop) {
    const Json file = request.value("config", Json());
    if (!file.is_string()) return base::bad_argument("config: expected the path of a file");
    const auto next = read_config(file.get<std::string>());
    if (!next) return next.error();
    {
      const std::lock_guard lock(mutex_);
      if (growth_)
        return base::error_of(Code::backpressure,
                              "another `casbook cluster grow` is already in progress");
      if (auto able = expect_able_to_grow(*next, storage_, arena_); !able) return able.error();
      if (request["command"] != "grow") return Json::object();
      growth_ = next->cluster;
    }
    auto outcome = founded_.get_future();
    for (bool is_last = false; !is_last;) {
      is_last = must_stop();
      if (outcome.wait_for(std::chrono::nanoseconds(kLookNs)) != std::future_status::ready)
        continue;
      const Result<void> founded = outcome.get();
      return founded ? Result<Json>(Json::object()) : founded.error();
    }
    return base::error_of(Code::not_served, "the daemon is stopping. Nothing was changed");
  }

  std::optional<ClusterConfig> growth_asked() {
    const std::lock_guard lock(mutex_);
    return growth_;
  }

  // After a failure, the daemon reopens the book as a single host.
  Left grow_into(const ClusterConfig& cluster, Grown& grown) {
    arena_.end_checkpoints();
    seal_for_growth(arena_);
    auto founded = keeper_->drain();
    keeper_.reset();
    if (founded) founded = found_on_own_book(storage_, cluster, opened_);
    if (founded)
      grown = {cluster, arena_.core()};
    else
      log_event(Severity::error, "group_not_founded", {{"error", founded.error().message()}});
    founded_.set_value(founded);
    return Left::to_reopen;
  }

  // Executes a resize that was requested or that a table needs. Returns true if the file has
  // retired, so that the book must be reopened. After an error the book cannot be served.
  Result<bool> resize_if_due() {
    if (opened_.is_adopted || growing_.is_running()) return false;
    if (const auto limits = resizes_.take()) {
      resizes_.answer(resize(*limits));
    } else {
      const auto plan = legacy_.table_growth.look(*arena_.core());
      if (plan || room_looks_++ % kPollsBetweenRoomChecks == 0)
        report_room_for_second(store_.mapping(), config_.create.directory,
                               legacy_.table_growth.foresee_doublings(store_.mapping(), plan));
      if (plan) grow_table(*plan);
    }
    if (arena_.core()->has_retired()) return true;
    if (!arena_.checkpoints()) {
      begin_service();
      if (auto reopened = reopen_gate(); !reopened) return reopened.error();
    }
    api::announce_service(store_);
    return false;
  }

  void grow_table(const GrowthPlan& plan) {
    if (plan.resize) return legacy_.table_growth.note_outcome(plan, resize(*plan.resize));
    const auto grow = [this, plan] {
      legacy_.table_growth.note_outcome(plan, grow_in_place(*arena_.core(), plan.doublings));
    };
    if (!growing_.begin(grow)) grow();
  }

  // A failure may leave the book closed and without checkpoints.
  Result<void> resize(const NewLimits& limits) {
    if (arena_.is_quarantined()) return Code::quarantined;
    const auto request =
        plan_next_file(store_.mapping(), config_.create.directory, config_.book, limits);
    if (!request) return request.error();
    // The pause then has few records to compare and to archive, and the disk is known to work.
    if (auto taken = arena_.checkpoints()->take(); !taken) return taken;
    arena_.end_checkpoints();
    int64_t shut_ns = 0;
    const auto shut_book = [&] {
      shut_ns = base::monotonic_ns();
      api::announce_resize(store_);
      arena_.shut();
      return keeper_->drain();
    };
    std::vector<std::unique_ptr<journal::File>> former_journal;
    const auto leave_journal = [&] {
      former_journal = open_journal_files();
      keeper_.reset();
      opened_.appender.reset();
    };
    auto resized = resize_served(arena_.core(), *request, storage_, {shut_book, leave_journal});
    if (!resized) {
      log_event(Severity::warn, "resize_failed",
                {{"book", config_.book}, {"error", resized.error().message()}});
      return resized;
    }
    const auto next =
        arena::attach(config_.create.directory, config_.book, arena::Access::read_only);
    legacy_.resized = {next ? (*next)->header().incarnation : 0, shut_ns, arena_.core(),
                       std::move(former_journal)};
    return {};
  }

  // Opens as many as it can, but none if the next segments need their space.
  std::vector<std::unique_ptr<journal::File>> open_journal_files() const {
    constexpr size_t kFilesMax = 64;
    std::vector<std::unique_ptr<journal::File>> files;
    const auto names = storage_.list();
    if (!names || !has_room(storage_.describe(), 4 * config_.journal.segment_bytes)) return files;
    for (const std::string& name : *names) {
      if (files.size() == kFilesMax) break;
      if (!journal::segment_number(name) && !journal::checkpoint_position(name)) continue;
      if (auto file = storage_.open(name, journal::Storage::Access::read))
        files.push_back(std::move(*file));
    }
    return files;
  }

  // The next term was promised in advance (keep_promise()), so a full disk does not keep it closed.
  Result<void> reopen_gate() {
    if (arena_.is_open() || arena_.is_quarantined()) return {};
    if (opened_.state.reserved_term <= arena_.term()) return open_gate(storage_, opened_);
    commit::Executor(store_).open(arena_.term() + 1);
    return {};
  }

  void tell_resized() {
    const int64_t shut_ns = legacy_.resized.shut_ns;
    if (shut_ns != 0)
      log_event(Severity::info, "book_resized",
                {{"book", config_.book},
                 {"bytes", arena::count_used_bytes(store_.mapping())},
                 {"ms", (base::monotonic_ns() - shut_ns) / base::kNsPerMs}});
    legacy_.resized = {};
  }

  void tell_ready() {
    notify_ready();
    notify_status("serving");
    log_event(Severity::info, "serving",
              {{"book", config_.book},
               {"durable", log::durable_position(store_).value},
               {"journal", storage_.describe()}});
  }

  void ask_for_checkpoint() {
    // [checkpoint] Request it as a client would. If the CAS fails, another process has done so.
    base::AtomicU64& asked = store_.mapping().journal().checkpoint_asked;
    const uint64_t seen = asked.load_relaxed();
    (void)asked.cas_acq_rel(seen, seen + 1);  // [checkpoint]
  }

  // Completes an adoption once the first checkpoint has made the book's earlier contents durable.
  // Until then the book stays as it was found, even after a failure.
  Result<void> keep_adopted() {
    const auto taken = arena_.checkpoints()->take_result();
    if (!taken) return {};
    if (!*taken) return taken->error();
    const Position safe{store_.mapping().journal().checkpoint_position.load_relaxed()};
    if (safe.value != 0) log::publish_durable(store_, safe);
    opened_.is_adopted = false;
    if (auto opened = open_gate(storage_, opened_); !opened) return opened;
    if (auto begun = begin_witness(); !begun) return begun;
    tell_ready();
    return {};
  }

  // Reserves the next term on disk before it is needed. On a full disk this is postponed, and a
  // quarantine cannot be lifted meanwhile.
  Result<void> keep_promise() {
    const uint64_t next = arena_.term() + 1;
    if (next <= opened_.state.reserved_term) return {};
    auto promised = promise_term(storage_, opened_.state, next);
    if (!promised && promised.error().code == Code::no_space) return {};
    if (!promised) return promised;
    log::set_journal(store_, {opened_.state.journal_id, opened_.state.reserved_term});
    return {};
  }

  // Stops acknowledging. The records in the ring are journaled when the book is next served.
  Error give_up(const Error& error) {
    keeper_.reset();
    arena_.publish_state(arena::JournalState::failed, error.code);
    if (log::is_journaled(store_)) arena_.shut();
    log_event(Severity::error, "stopped", {{"error", error.message()}});
    return error;
  }

  // Shuts a file that has lost its name, and journals its remaining records for the next file.
  // After a crash in either window, the next start rebuilds the book from the journal:
  // - L1 Shut but not fully journaled: commits that had only the level `memory` are lost.
  // - L2 Journaled but not rebuilt: nothing is lost.
  Result<Left> leave_lost_file(const StopSignal& stop) {
    count_lost_file(config_.book, store_.mapping());
    arena_.shut();
    base::fault_point(base::FaultPoint::lost_after_shut);
    auto drained = keeper_->drain();
    // Wait for space on a full disk, because the remaining records exist nowhere else.
    while (!drained && drained.error().code == Code::no_space && stop.wait(kLookNs) != Told::stop)
      drained = keeper_->drain();
    if (!drained) return give_up(drained.error());
    keeper_.reset();
    base::fault_point(base::FaultPoint::lost_after_drain);
    arena_.publish_state(arena::JournalState::stopped);
    return Left::to_reopen;
  }

  Result<void> close() {
    notify_stopping();
    log_event(Severity::info, "stopping", {{"book", config_.book}});
    if (opened_.is_adopted)
      return give_up(
          {.code = Code::wait_cancelled,
           .detail =
               "the daemon was stopped before it finished the adoption of the existing book"});
    // Progress: the loop repeats only if an operator has lifted a quarantine meanwhile.
    do {
      arena_.shut();
      if (auto drained = keeper_->drain(); !drained) return give_up(drained.error());
      if (auto taken = arena_.checkpoints()->take(); !taken) return give_up(taken.error());
    } while (log::durable_position(store_).lsn() + 1 < log::log_end(store_));
    keeper_.reset();
    witness_.write(describe_reach());
    arena_.publish_state(arena::JournalState::stopped);
    log_event(Severity::info, "stopped", {{"durable", log::durable_position(store_).value}});
    return {};
  }

  const Config& config_;
  journal::DirectoryStorage& storage_;
  Opened opened_;
  Legacy& legacy_;
  ServedArena& arena_ = *opened_.arena;
  const commit::Store& store_ = arena_.store();
  std::optional<Keeper> keeper_;
  WitnessWriter witness_{config_, storage_};
  std::mutex mutex_;  // guards growth_
  std::optional<ClusterConfig> growth_;
  std::promise<Result<void>> founded_;
  ResizeMailbox resizes_;
  uint64_t room_looks_ = 0;
  BackgroundJob growing_{"table-growth", Haste::work};
  std::unique_ptr<ControlSocket> control_;  // last, because its threads use the other members
};

}  // namespace

Result<Left> serve_alone(const Config& config, journal::DirectoryStorage& storage,
                         const StopSignal& stop, Legacy& legacy) {
  auto opened = open_alone(config, storage, legacy.resized.incarnation);
  if (!opened) return advise_cut(storage, opened.error());
  return StandaloneHost(config, storage, std::move(*opened), legacy).run(stop);
}

}  // namespace casbook::daemon
