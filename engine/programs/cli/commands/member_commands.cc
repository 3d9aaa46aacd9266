// cluster add, remove, promote, transfer: asked of the daemon of this host.
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/commands/cluster_commands.h"
#include "daemon/runtime/control_socket.h"
#include "raft/libraft.h"

namespace casbook::cli {

namespace {

constexpr CommandText kAddText{
    "add", "Add a host to the cluster",
    "First start the daemon on the new host, with join = true, its new ID as node,\n"
    "and an empty journal directory. Then run this command on the leader, which\n"
    "casbook cluster status names.\n"
    "\n"
    "The new member does not count towards a majority until it has nearly caught up\n"
    "with the log. It then becomes a voter automatically, unless you pass --standby.\n"
    "A node ID belongs to one disk, so remove a host that has lost its disk before\n"
    "you add it again.\n"
    "\n"
    "The exit status is 0 when the host is a voter, or a standby if you asked for\n"
    "that. It is 1 if the timeout expires first, and the host then continues to join\n"
    "in the background.\n"
    "\n"
    "Examples:\n"
    "  casbook cluster add demo 4 10.0.0.4:7400\n"
    "  casbook cluster add demo 5 10.0.0.5:7400 --standby --timeout 10m"};

constexpr CommandText kRemoveText{
    "remove", "Remove a host from the cluster",
    "Run this on the leader. The host that you remove may be down. It may also be the\n"
    "leader itself, which then stops accepting payments, and another host takes over.\n"
    "At least two voters must remain, and a majority of them must be responding.\n"
    "The command also refuses to remove the last copy of any archived record.\n"
    "\n"
    "The daemon on the removed host keeps running, but receives no more records. Stop\n"
    "it afterwards.\n"
    "\n"
    "Example:\n"
    "  casbook cluster remove demo 3"};

constexpr CommandText kPromoteText{
    "promote", "Promote a standby to a voter",
    "Run this on the leader. The command waits until the standby has nearly caught up\n"
    "with the log.\n"
    "\n"
    "Example:\n"
    "  casbook cluster promote demo 5"};

constexpr CommandText kTransferText{
    "transfer", "Make another host the leader",
    "Run this on the leader, for example before you stop it for maintenance. No\n"
    "payment is lost. Payments pause for less than one election timeout. Without ID,\n"
    "the host with the most complete log becomes the leader.\n"
    "\n"
    "Examples:\n"
    "  casbook cluster transfer demo\n"
    "  casbook cluster transfer demo 2 --timeout 2s"};

struct MemberArguments {
  std::string book, address;
  uint64_t id = 0;
  bool is_standby = false;
  bool is_forced = false;
  std::chrono::milliseconds timeout = std::chrono::seconds(60);
};
using Shared = std::shared_ptr<MemberArguments>;

std::string members_text(const daemon::Json& answer) {
  std::string text;
  for (const daemon::Json& member : answer.value("members", daemon::Json::array())) {
    const std::string role = member.value("role", "");
    text += (text.empty() ? "" : ", ") + std::to_string(member.value("id", uint64_t{0})) + " at " +
            member.value("address", "") + (role == "voter" ? "" : " (" + role + ")");
  }
  return text;
}

ExitCode ask(const char* command, const MemberArguments& arguments, const Common& common) {
  if (auto linked = raft::expect_libraft(); !linked) return refuse(common, linked.error());
  const auto timeout_ms = static_cast<uint64_t>(arguments.timeout.count());
  daemon::Json request{{"command", command}, {"id", arguments.id}, {"timeout_ms", timeout_ms}};
  if (!arguments.address.empty()) request["address"] = arguments.address;
  if (arguments.is_standby) request["standby"] = true;
  if (arguments.is_forced) request["force"] = true;
  const auto answer = ask_book(arguments.book, request, arguments.timeout, common);
  if (!answer) return refuse(common, answer.error());
  print_object(members_answer(*answer, common.json), common.json);
  return ExitCode::done;
}

Shared add_command(Menu& menu, CLI::App& group, const CommandText& text, CLI::App*& command) {
  auto arguments = std::make_shared<MemberArguments>();
  command = &menu.command(group, text, [arguments, name = text.name](const Common& common) {
    return ask(name, *arguments, common);
  });
  add_book(*command, arguments->book);
  add_duration(*command, "--timeout", arguments->timeout, "How long to wait for the change")
      ->default_str("60s");
  return arguments;
}

}  // namespace

Result<daemon::Json> ask_book(const std::string& book, const daemon::Json& request,
                              std::chrono::milliseconds timeout, const Common& common) {
  constexpr std::chrono::milliseconds kGrace{2'000};  // the daemon itself keeps to the time
  const auto path = daemon::control_path(common.directory, book);
  if (!path) return path.error();
  return daemon::ask_daemon(*path, request, (timeout + kGrace).count());
}

Json members_answer(const daemon::Json& answer, bool as_json) {
  if (as_json) return Json(answer);
  return {{"leader", answer.value("leader", uint64_t{0})},
          {"term", answer.value("term", uint64_t{0})},
          {"members", members_text(answer)}};
}

void add_member_commands(Menu& menu, CLI::App& group) {
  CLI::App* command = nullptr;
  const Shared add = add_command(menu, group, kAddText, command);
  add_whole_number(*command, "ID", add->id, "ID of the new node")->required()->type_name("");
  command
      ->add_option("ADDRESS", add->address,
                   "Host name or IP address of the new node, with its port")
      ->required()
      ->type_name("");
  command->add_flag("--standby", add->is_standby,
                    "Keep the node as a standby until you promote it");
  const Shared remove = add_command(menu, group, kRemoveText, command);
  add_whole_number(*command, "ID", remove->id, "ID of the node to remove")
      ->required()
      ->type_name("");
  command->add_flag("--force", remove->is_forced,
                    "Remove the node even if history is lost or payments stop");
  add_replace_command(menu, group);
  const Shared promote = add_command(menu, group, kPromoteText, command);
  add_whole_number(*command, "ID", promote->id, "ID of the standby to promote")
      ->required()
      ->type_name("");
  const Shared transfer = add_command(menu, group, kTransferText, command);
  add_whole_number(*command, "ID", transfer->id, "ID of the node that should become the leader")
      ->type_name("");
}

}  // namespace casbook::cli
