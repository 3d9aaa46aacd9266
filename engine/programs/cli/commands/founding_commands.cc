// cluster grow, recover: a group founded on the book that this host has.
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/commands/cluster_commands.h"
#include "daemon/cluster/growth.h"
#include "daemon/cluster/majority_loss.h"
#include "shared/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kGrowText{
    "grow", "Make the book of one host a group's, while it is served",
    "To be run on the host that has the book. CONFIG is its daemon's file, with [cluster] added.\n"
    "The other hosts are served with join = true and an empty directory; each gets a copy, then\n"
    "a vote. Sessions stay open, and answer not_leader for about as long as in an election.\n"
    "From then on an answer of level memory ends with the leader's daemon. There is no way back\n"
    "but a backup. Where no daemon runs, the next one starts as the group's first node.\n"
    "\n"
    "Ends with 0 when all hosts vote; with 1 when the time is over first: then it goes on.\n"
    "\n"
    "Example:\n"
    "  casbook cluster grow /etc/casbook/demo.toml"};

constexpr CommandText kRecoverText{
    "recover", "Go on after a majority of the hosts is lost for good",
    "Asks the members how far their logs are, says which has most and what is lost, and changes\n"
    "nothing. With --yes, as root or the daemon's user, and with this host's daemon stopped, it\n"
    "founds the group again on this disk. The other nodes of CONFIG join with join = true and an\n"
    "empty directory. Payments that only the lost hosts had are gone, durable ones too. Hosts that "
    "are\n"
    "only cut off go on paying until they hear this one: make sure that they are off.\n"
    "\n"
    "Examples:\n"
    "  casbook cluster recover /etc/casbook/demo.toml\n"
    "  casbook cluster recover /etc/casbook/demo.toml --yes"};

constexpr const char* kMemoryInAGroup =
    "an answer of level memory now ends with the leader's daemon: ask for quorum or durable";

struct FoundingArguments {
  std::string file;
  std::chrono::milliseconds timeout = std::chrono::seconds(60);
  bool is_sure = false;
};

ExitCode grow_book(const FoundingArguments& arguments, const Common& common) {
  const auto answer = daemon::grow(arguments.file, arguments.timeout);
  if (!answer) {
    if (answer.error().code == Code::wait_timeout) print_error(kMemoryInAGroup);
    return refuse(common, answer.error());
  }
  Json said{{"next", "casbook serve " + arguments.file}};
  if (!answer->is_null()) said = members_answer(*answer, common.json);
  said["note"] = kMemoryInAGroup;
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

std::string next_step(const daemon::Survey& survey, const FoundingArguments& arguments) {
  if (!survey.objection.empty()) return survey.objection;
  if (arguments.is_sure)
    return "casbook serve " + arguments.file + "; the others with join = true and no journal";
  return "this disk has most of those that answer. Start the daemon of any other that is left, and "
         "look again; or stop this one, then casbook cluster recover " +
         arguments.file + " --yes";
}

ExitCode recover_book(const FoundingArguments& arguments, const Common& common) {
  const auto config = daemon::read_config(arguments.file);
  if (!config) return refuse(common, config.error());
  const auto survey = arguments.is_sure ? recover_group(*config) : survey_group(*config);
  if (!survey) return refuse(common, survey.error());
  Json said{{"position", std::to_string(survey->last.value)},
            {"time", survey->last_time_ms ? Json(format_time(survey->last_time_ms)) : Json()},
            {"lost", "going on from this disk loses every answer behind that position, if any"},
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
  auto arguments = std::make_shared<FoundingArguments>();
  const auto add = [&](const CommandText& text, auto run) -> CLI::App& {
    CLI::App& command = menu.plain_command(
        group, text, [arguments, run](const Common& common) { return run(*arguments, common); });
    command.add_option("CONFIG", arguments->file, "The configuration file of this host")
        ->required()
        ->type_name("");
    return command;
  };
  add_duration(add(kGrowText, grow_book), "--timeout", arguments->timeout,
               "Wait so long for the other hosts")
      ->default_str("60s");
  add(kRecoverText, recover_book).add_flag("--yes", arguments->is_sure, "Really go on from here");
}

}  // namespace casbook::cli
