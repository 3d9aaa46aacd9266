#include "daemon/daemon.h"

#include "daemon/cluster/cluster_node.h"
#include "daemon/cluster/start_repair.h"
#include "daemon/host_check.h"
#include "daemon/lone_host.h"
#include "daemon/metrics/reporter.h"
#include "daemon/runtime/start_delays.h"
#include "daemon/serving/history_service.h"
#include "history/archive.h"
#include "journal/entry_mending.h"
#include "maintenance/host/book_rights.h"
#include "maintenance/host/formatting.h"
#include "maintenance/host/journal_place.h"
#include "maintenance/host/memory_defaults.h"
#include "maintenance/host/start_check.h"
#include "maintenance/host/troubles.h"
#include "migration/host/conversion.h"
#include "raft/libraft.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

// Returns the incarnation of the arena that the conversion of a single host has left, or 0.
Result<uint64_t> convert_former_book(const Config& config, journal::DirectoryStorage& storage) {
  if (!config.cluster.is_set()) {
    const auto converted = migration::convert_host(config, storage);
    return converted ? Result<uint64_t>(converted->incarnation) : converted.error();
  }
  const auto prepared = migration::prepare_node(config, storage);
  return prepared ? Result<uint64_t>(0) : prepared.error();
}

Result<Left> run_node(const Config& config, journal::DirectoryStorage& storage, LiveKeys& keys,
                      Legacy& legacy, const StopSignal& stop) {
  Grown grown = std::exchange(legacy.grown, {});
  // The address comes first, so that a wrong cluster.node is never written into the directory.
  if (!await_own_address(config.cluster, stop)) return Left::stopped;
  auto network = open_network(config.cluster);
  if (!network) return network.error();
  const auto joined = join_if_new(config, storage, keys.keys(), stop);
  if (!joined) return joined.error();
  if (*joined) return **joined;
  auto ground = find_ground(config, storage);
  if (!ground) return ground.error();
  grown.core.reset();
  ground->has_sound_copy = legacy.has_sound_copy && ground->is_quarantined;
  ClusterNode node(config, storage, std::move(*ground), std::move(*network), keys);
  auto left = node.serve(stop, legacy.table_growth, legacy.history);
  legacy.has_sound_copy = node.has_installed_sound_copy();
  return left;
}

// `keys` outlive a life: the file may be wrong by now.
Result<Left> serve_as_node(const Config& config, journal::DirectoryStorage& storage,
                           std::optional<LiveKeys>& keys, Legacy& legacy, const StopSignal& stop) {
  if (!keys) {
    auto read = LiveKeys::read(config.cluster.key_file);
    if (!read) return read.error();
    keys = std::move(*read);
  }
  auto left = run_node(config, storage, *keys, legacy, stop);
  if (left || !journal::is_damage(left.error().code)) return left;
  auto repaired = repair_journal(config, storage, keys->keys(), stop, left.error());
  if (!repaired) log_event(Severity::error, "stopped", {{"error", repaired.error().message()}});
  return repaired;
}

}  // namespace

Result<void> serve(const Config& at_start) {
  Config config = at_start;
  complete_memory_max(config);
  const StopSignal stop;
  if (auto checked = check_config(config); !checked) return checked;
  if (config.cluster.is_set())
    if (auto linked = raft::expect_libraft(); !linked) return linked;
  if (auto opened = open_event_log(config.log_level); !opened) return opened;
  if (auto tried = try_rights(config); !tried) return tried;
  if (auto checked = check_address_space(config); !checked) return checked;
  if (auto checked = check_file_size(config); !checked) return checked;
  if (auto present = expect_journal_or_format(config); !present) return present;
  const auto storage = open_journal_directory(config.journal);
  if (!storage) return storage.error();
  const auto lock = LockFile::hold((*storage)->describe());
  if (!lock) return lock.error();
  if (auto admitted = admit_journal(config); !admitted) return admitted;
  const auto converted = convert_former_book(config, **storage);
  if (!converted) return converted.error();
  if (auto begun = history::ensure_archive(config.journal.directory); !begun) return begun;
  // The service may have to wait for a thread, before the reporter exists that would say so.
  std::optional<PublishedTroubles> early_troubles(std::in_place, config.create.directory,
                                                  config.book);
  HistoryService history(config);
  early_troubles.reset();
  const auto reporter = Reporter::start(config, [&history] { history.refresh(); });
  if (!reporter) return reporter.error();
  std::optional<LiveKeys> keys;
  Legacy legacy{.table_growth = TableGrowth(config),
                .history = history,
                .resized = {.incarnation = *converted}};
  // Progress: each life but the last one lost its file, installed a copy, resized, grew, or
  // repaired its journal.
  for (bool is_to_run = pace_restarts(stop); is_to_run;) {
    const auto left = config.cluster.is_set() ? serve_as_node(config, **storage, keys, legacy, stop)
                                              : serve_alone(config, **storage, stop, legacy);
    is_to_run = left && *left != Left::stopped;
    if (!is_to_run) migration::remove_unconverted_arena(config);
    if (!left) return left.error();
    if (legacy.grown.core) config.cluster = legacy.grown.cluster;
    clear_troubles("no_next_segment");  // the next life finds out anew
  }
  forget_restarts();
  return {};
}

}  // namespace casbook::daemon
