// cluster keygen, cluster status; add, remove, promote and transfer: member_commands.cc.
#include "cli/commands/cluster_commands.h"

#include <unistd.h>

#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/cluster_json.h"
#include "cli/owner_option.h"
#include "cli/stop_signals.h"
#include "cli/trouble_json.h"
#include "transport/key_file.h"

namespace casbook::cli {

namespace {

constexpr CommandText kKeygenText{
    "keygen", "Create the key file of a cluster, or rotate its key",
    "Writes 32 random bytes as text to a new file with mode 0600. An existing file is\n"
    "not overwritten. If root runs the command and the user casbook exists, the file\n"
    "belongs to that user.\n"
    "\n"
    "Copy the file to every host over a secure channel, and set key_file in the\n"
    "[cluster] section to its path. Any host that has the key can act as a member.\n"
    "The daemon refuses a key file that other users can open.\n"
    "\n"
    "To rotate the key without downtime, run --append, then --swap, then --drop.\n"
    "After each step, copy the file to all hosts and send SIGHUP to each daemon\n"
    "(systemctl reload casbook@NAME). Before the next step, check that each daemon\n"
    "has logged keys_reloaded with the key IDs that this command printed.\n"
    "\n"
    "Examples:\n"
    "  casbook cluster keygen /etc/casbook/cluster.key\n"
    "  casbook cluster keygen /etc/casbook/cluster.key --append"};

struct KeygenArguments {
  std::string file;
  bool must_append = false, must_swap = false, must_drop = false;
  std::optional<journal::Owner> owner;
};

Result<transport::ClusterKeys> create_key_file(const KeygenArguments& arguments) {
  if (auto made = journal::make_parent_directories(arguments.file); !made) return made.error();
  const auto owner = arguments.owner ? arguments.owner : journal::find_service_user_as_root();
  return transport::write_new_key(arguments.file, owner);
}

ExitCode keygen(const KeygenArguments& arguments, const Common& common) {
  using transport::KeyChange;
  const bool is_change = arguments.must_append || arguments.must_swap || arguments.must_drop;
  const KeyChange change = arguments.must_append ? KeyChange::append
                           : arguments.must_swap ? KeyChange::swap
                                                 : KeyChange::drop;
  const auto keys = is_change ? transport::change_keys(arguments.file, change)
                              : create_key_file(arguments);
  if (!keys) return refuse(common, keys.error());
  const auto ids = keys->ids();
  Json object{{"key_file", arguments.file}, {"sealing", transport::text_of(ids[0])}};
  if (ids.size() > 1) object["also"] = transport::text_of(ids[1]);
  print_object(object, common.json);
  return ExitCode::done;
}

constexpr CommandText kClusterStatusText{
    "status", "Show the leader, the progress of each node, and network counters",
    "Shows the cluster as this host's daemon sees it. The leader has the most recent\n"
    "information about the other nodes. The command only reads the book, and does not\n"
    "delay payments.\n"
    "\n"
    "With --watch, it repeats until it receives SIGINT, even if the daemon rebuilds\n"
    "the book meanwhile.\n"
    "\n"
    "Examples:\n"
    "  casbook cluster status demo\n"
    "  casbook cluster status demo --watch --interval 200ms --json"};

struct StatusArguments {
  std::string book;
  bool must_watch = false;
  std::chrono::milliseconds interval = std::chrono::seconds(1);
};

Json for_people(const ClusterStatus& cluster) {
  Json object = Json::object();
  add_cluster_for_people(cluster, object);
  if (!cluster.clustered) return object;
  object["elections"] =
      std::to_string(cluster.elections) + ", " + std::to_string(cluster.step_downs) + " step-downs";
  object["sent"] =
      std::to_string(cluster.datagrams_sent) + " datagrams, " +
      std::to_string(cluster.bytes_sent >> 20) + " MiB, including log entries of " +
      std::to_string(cluster.payload_sent >> 20) + " MiB" +
      (cluster.unicast_fallback ? ". Multicast is not arriving, so unicast is used" : "");
  object["received"] = std::to_string(cluster.datagrams_received) + " datagrams, " +
                       std::to_string(cluster.bytes_received >> 20) + " MiB";
  object["repairs"] = std::to_string(cluster.repairs_asked) + " requested, " +
                      std::to_string(cluster.repairs_sent) + " sent, " +
                      std::to_string(cluster.repair_bytes >> 10) + " KiB";
  object["dropped"] = std::to_string(cluster.dropped_forged) + " forged, " +
                      std::to_string(cluster.dropped_replayed) + " replayed, " +
                      std::to_string(cluster.dropped_foreign) + " foreign, " +
                      std::to_string(cluster.dropped_malformed) + " malformed, " +
                      std::to_string(cluster.dropped_newer) + " from a newer version" +
                      (cluster.dropped_newer ? ": upgrade this host" : "") +
                      " (these are datagrams, not payments)";
  object["refused"] =
      std::to_string(cluster.refused_disks) + " replies from nodes with an unexpected disk" +
      (cluster.refused_disks ? ": a host that lost its disk needs a new node ID" : "");
  return object;
}

// Null with --json where no cluster keeps the book: said as an object, as every line is one.
void show(const std::string& book, const BookStatus& status, const Common& common) {
  const ClusterStatus& cluster = status.cluster;
  const std::string& state = status.journal.state;
  if (cluster.clustered && state != "serving" && state != "no_space")
    print_error("warning: this host's daemon is not running (" + state + "), so this is only what it knew last");
  Json object =
      common.json ? Json{{"book", book}, {"cluster", cluster_json(cluster)}} : for_people(cluster);
  add_troubles(book, common, object);
  print_object(object, common.json);
}

ExitCode show_cluster_status(const StatusArguments& arguments, const Common& common) {
  auto book = Book::observe(arguments.book, common.directory);
  if (!book) return refuse_with_troubles(arguments.book, common, book.error());
  if (!arguments.must_watch) {
    show(arguments.book, book->status(), common);
    return ExitCode::done;
  }
  StopSignals signals;
  do {
    const bool is_terminal = !common.json && isatty(STDOUT_FILENO) == 1;
    if (is_terminal && !print("\x1b[H\x1b[J")) break;
    show(arguments.book, book->status(), common);
    if (!common.json && !is_terminal && !print("\n")) break;
    if (!flush_output()) break;
  } while (signals.wait(arguments.interval) != StopSignals::Woken::stop);
  return ExitCode::done;
}

void add_status(Menu& menu, CLI::App& group) {
  auto arguments = std::make_shared<StatusArguments>();
  CLI::App& command = menu.command(group, kClusterStatusText, [arguments](const Common& common) {
    return show_cluster_status(*arguments, common);
  });
  add_book(command, arguments->book);
  CLI::Option* watch = command.add_flag("--watch", arguments->must_watch, "Repeat until SIGINT");
  add_duration(command, "--interval", arguments->interval, "Time between updates")
      ->default_str("1s")
      ->needs(watch);
}

void add_keygen(Menu& menu, CLI::App& group) {
  auto arguments = std::make_shared<KeygenArguments>();
  CLI::App& command = menu.plain_command(
      group, kKeygenText, [arguments](const Common& common) { return keygen(*arguments, common); });
  command.add_option("FILE", arguments->file, "Path of the key file")->required()->type_name("");
  CLI::Option* append =
      command.add_flag("--append", arguments->must_append,
                       "Rotation step 1: add a new key, which the daemons accept");
  CLI::Option* swap = command
                          .add_flag("--swap", arguments->must_swap,
                                    "Rotation step 2: make the daemons send with the new key")
                          ->excludes(append);
  command.add_flag("--drop", arguments->must_drop, "Rotation step 3: remove the old key")
      ->excludes(append)
      ->excludes(swap);
  add_owner_option(command, arguments->owner, "Owner of a new file (default for root: casbook)");
}

}  // namespace

void add_cluster_commands(Menu& menu) {
  CLI::App& group = menu.group("cluster", "Manage the hosts that replicate a book");
  add_keygen(menu, group);
  add_status(menu, group);
  add_member_commands(menu, group);
  add_founding_commands(menu, group);
}

}  // namespace casbook::cli
