// cluster grow, recover: found a cluster from this host's book.
#include <filesystem>

#include "base/shell_word.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/commands/cluster_commands.h"
#include "cli/config_file.h"
#include "daemon/cluster/cluster_growth.h"
#include "daemon/cluster/majority_loss.h"
#include "raft/libraft.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kGrowText{
    "grow", "Turn a single host into a cluster while it serves the book",
    "Run this on the host that has the book. CONFIG is the configuration file of its\n"
    "daemon, with a [cluster] section added. Start the other hosts with join = true\n"
    "and an empty journal directory. casbook init --grow writes all these files. Each\n"
    "host receives a copy of the book, and then becomes a voter. If this host's daemon\n"
    "is not running, it becomes the first node of the cluster at its next start.\n"
    "\n"
    "Sessions stay open. Their calls fail with not_leader for about as long as an\n"
    "election takes.\n"
    "\n"
    "In a cluster, a payment acknowledged at the level memory can be lost if the\n"
    "leader's daemon crashes. The only way back to a single host is to restore a\n"
    "backup.\n"
    "\n"
    "The exit status is 0 when all hosts are voters. It is 1 if the timeout expires\n"
    "first, and the hosts then continue to join in the background.\n"
    "\n"
    "Example:\n"
    "  casbook cluster grow /etc/casbook/demo.toml"};

constexpr CommandText kRecoverText{
    "recover", "Restart a cluster that has permanently lost a majority of hosts",
    "Without --yes, the command changes nothing. It compares the logs of the members\n"
    "that it can reach, and prints the last position on this host's disk.\n"
    "\n"
    "With --yes, it creates the cluster again from this host's disk. Every payment\n"
    "made after the printed position is lost, even if it was acknowledged as durable.\n"
    "Stop this host's daemon first, and run the command as root or as the daemon's\n"
    "user. Then start the other nodes with join = true and an empty journal\n"
    "directory.\n"
    "\n"
    "Make sure that the lost hosts are switched off. If they are only disconnected,\n"
    "they continue to accept payments until they hear from this host.\n"
    "\n"
    "Examples:\n"
    "  casbook cluster recover /etc/casbook/demo.toml\n"
    "  casbook cluster recover /etc/casbook/demo.toml --yes"};

constexpr const char* kMemoryInACluster =
    "in a cluster, a payment acknowledged at the level memory can be lost if the leader's daemon "
    "crashes. Use durable";

struct BootstrapArguments {
  std::string file;
  std::chrono::milliseconds timeout = std::chrono::seconds(60);
  bool is_sure = false;
};

std::string advise_daemon_start(const std::string& file) {
  return "start the daemon (systemctl start casbook@" +
         base::shell_word(std::filesystem::path(file).stem().string()) + ", or casbook serve " +
         base::shell_path(file) + ")";
}

ExitCode grow_book(const BootstrapArguments& arguments, const Common& common) {
  const auto answer = daemon::grow(arguments.file, arguments.timeout);
  if (!answer) {
    if (answer.error().code == Code::wait_timeout) print_error(kMemoryInACluster);
    return refuse(common, answer.error());
  }
  Json said{{"next", advise_daemon_start(arguments.file)}};
  if (!answer->is_null()) said = members_answer(*answer, common.json);
  said["note"] = kMemoryInACluster;
  print_object(said, common.json);
  return ExitCode::done;
}

Json member_log_json(const daemon::MemberLog& member) {
  return {{"node", member.server.id},
          {"address", member.server.address},
          {"last_term", member.error ? Json() : Json(member.term)},
          {"last_entry", member.error ? Json() : Json(member.index)},
          {"error", member.error ? Json(member.error->detail) : Json()}};
}

std::string next_step(const daemon::RecoverySurvey& survey, const BootstrapArguments& arguments) {
  if (!survey.objection.empty()) return survey.objection;
  if (arguments.is_sure)
    return advise_daemon_start(arguments.file) +
           ". Then start the other hosts with join = true and an empty journal directory";
  return "no reachable node has a more complete log than this one. If another host still has its "
         "disk, start its daemon and repeat this command. Otherwise stop this host's daemon and "
         "run: casbook cluster recover " +
         base::shell_path(arguments.file) + " --yes";
}

ExitCode recover_book(const BootstrapArguments& arguments, const Common& common) {
  if (auto linked = raft::expect_libraft(); !linked) return refuse(common, linked.error());
  const auto config = daemon::read_config(arguments.file);
  if (!config) return refuse(common, config.error());
  const auto survey = arguments.is_sure ? recover_cluster(*config) : survey_cluster(*config);
  if (!survey) return refuse(common, survey.error());
  Json said{{"position", std::to_string(survey->last.value)},
            {"time", survey->last_time_ms ? Json(format_time(survey->last_time_ms)) : Json()},
            {"lost",
             "recovering from this disk loses every payment made after this position, even if it "
             "was acknowledged as durable"},
            {"recovered", arguments.is_sure},
            {"next", next_step(*survey, arguments)}};
  Table table({{"node"}, {"address"}, {"last_term"}, {"last_entry"}, {"error"}}, false);
  for (const daemon::MemberLog& member : survey->members) {
    if (common.json) said["members"].push_back(member_log_json(member));
    table.add(member_log_json(member));
  }
  if (!common.json) table.finish();
  print_object(said, common.json);
  return ExitCode::done;
}

}  // namespace

void add_founding_commands(Menu& menu, CLI::App& group) {
  auto arguments = std::make_shared<BootstrapArguments>();
  const auto add = [&](const CommandText& text, auto run) -> CLI::App& {
    CLI::App& command = menu.plain_command(group, text, [arguments, run](const Common& common) {
      const auto file = find_config_file(arguments->file);
      if (!file) return refuse(common, file.error());
      arguments->file = *file;
      return run(*arguments, common);
    });
    command
        .add_option("CONFIG", arguments->file,
                    "Name of the book, or path of its configuration file")
        ->required()
        ->type_name("");
    return command;
  };
  add_duration(add(kGrowText, grow_book), "--timeout", arguments->timeout,
               "How long to wait for the other hosts")
      ->default_str("60s");
  add(kRecoverText, recover_book)
      .add_flag("--yes", arguments->is_sure,
                "Recover from this disk, and accept the loss of later payments");
}

}  // namespace casbook::cli
