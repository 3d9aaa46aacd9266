// cluster replace. Each step follows from the cluster's present state, so it can be repeated.
#include <thread>

#include "base/error.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/commands/cluster_commands.h"
#include "raft/libraft.h"

namespace casbook::cli {

namespace {

constexpr CommandText kReplaceText{
    "replace", "Replace a host, and wait until the new one has everything",
    "First start the daemon on the new host, as for casbook cluster add. Then run this\n"
    "command on the leader. It changes nothing until the new host answers.\n"
    "\n"
    "The command adds the new host, waits until it is a voter and has the whole\n"
    "history, and removes the old host. If the old host is down, it is removed first.\n"
    "Progress goes to standard error. After a timeout or an interruption, run the same\n"
    "command again.\n"
    "\n"
    "Example:\n"
    "  casbook cluster replace demo 3 4 10.0.0.4:7400"};

struct ReplaceArguments {
  std::string book;
  uint64_t old_id = 0;
  uint64_t new_id = 0;
  std::string address;
  bool is_forced = false;
  std::chrono::milliseconds timeout = std::chrono::hours(24);
};

class HostReplacement {
 public:
  HostReplacement(const ReplaceArguments& arguments, const Common& common)
      : arguments_(arguments),
        common_(common),
        until_(std::chrono::steady_clock::now() + arguments.timeout) {}

  // Returns the members.
  Result<daemon::Json> run() {
    if (auto linked = raft::expect_libraft(); !linked) return linked.error();
    if (auto ready = check_hosts(); !ready) return ready.error();
    if (const auto address = find_address(arguments_.old_id)) {
      if (auto asked = ask_history(arguments_.old_id, *address); !asked) return asked.error();
      if (!answer_.value("answers", false))
        if (auto removed = remove_old_host(); !removed) return removed.error();
    } else {
      show(name_node(arguments_.old_id) + " is not a member, so it needs no removal");
    }
    if (auto added = add_new_host(); !added) return added.error();
    if (auto whole = await_new_host(true); !whole) return whole.error();
    if (auto removed = remove_old_host(); !removed) return removed.error();
    for (const char* field : {"answers", "records", "missing", "node"}) answer_.erase(field);
    return answer_;
  }

 private:
  static std::string name_node(uint64_t id) { return "node " + std::to_string(id); }

  std::chrono::milliseconds find_time_left() const {
    const auto left = until_ - std::chrono::steady_clock::now();
    return std::max(std::chrono::ceil<std::chrono::milliseconds>(left), {});
  }

  void show(const std::string& progress) {
    if (std::exchange(progress_, progress) != progress) print_error(progress);
  }

  Result<void> ask(daemon::Json request) {
    const auto timeout = find_time_left();
    request["timeout_ms"] = static_cast<uint64_t>(timeout.count());
    auto answer = ask_book(arguments_.book, request, timeout, common_);
    if (!answer) return answer.error();
    answer_ = std::move(*answer);
    return {};
  }

  Result<void> ask_history(uint64_t id, const std::string& address) {
    return ask({{"command", "holdings"}, {"id", id}, {"address", address}});
  }

  std::optional<std::string> find_address(uint64_t id) const {
    for (const daemon::Json& member : answer_.value("members", daemon::Json::array()))
      if (member.value("id", uint64_t{0}) == id) return member.value("address", "");
    return std::nullopt;
  }

  Result<void> check_hosts() {
    if (arguments_.old_id == 0 || arguments_.new_id == 0 || arguments_.old_id == arguments_.new_id)
      return base::bad_argument("OLD and NEW: expected two different node IDs of 1 or more");
    if (auto asked = ask({{"command", "holdings"}}); !asked) return asked;
    const uint64_t leader = answer_.value("leader", uint64_t{0});
    if (leader != answer_.value("node", uint64_t{0}))
      return leader == 0 ? base::error_for(base::Reason::no_leader)
                         : base::error_for(base::Reason::other_leader, name_node(leader));
    if (const auto known = find_address(arguments_.new_id); known && known != arguments_.address)
      return base::bad_argument("NEW: expected an unused ID, but " + name_node(arguments_.new_id) +
                                " is a member at " + *known);
    return await_new_host(false);
  }

  Result<void> await_new_host(bool needs_history) {
    constexpr std::chrono::milliseconds kPollPeriod{500};
    const std::string node = name_node(arguments_.new_id);
    for (; find_time_left().count() > 0; std::this_thread::sleep_for(kPollPeriod)) {
      if (auto asked = ask_history(arguments_.new_id, arguments_.address); !asked) return asked;
      if (!answer_.value("answers", false)) {
        show("waiting for " + node + " to start and copy the book: " + answer_.value("error", ""));
        continue;
      }
      if (!needs_history) return {};
      const uint64_t records = answer_.value("records", uint64_t{0});
      const uint64_t missing = answer_.value("missing", uint64_t{0});
      const uint64_t percent = records == 0 ? 100 : 100 * (records - missing) / records;
      show(node + " has " + std::to_string(percent) + " % of the history");
      if (missing == 0) return {};
    }
    return base::error_of(Code::wait_timeout,
                          node +
                              " is not ready yet. See casbook health on that host, and run "
                              "this command again");
  }

  Result<void> add_new_host() {
    show("adding " + name_node(arguments_.new_id) + " as a voter");
    return ask({{"command", "add"}, {"id", arguments_.new_id}, {"address", arguments_.address}});
  }

  Result<void> remove_old_host() {
    if (!find_address(arguments_.old_id)) return {};
    show("removing " + name_node(arguments_.old_id));
    return ask({{"command", "remove"}, {"id", arguments_.old_id}, {"force", arguments_.is_forced}});
  }

  const ReplaceArguments& arguments_;
  const Common& common_;
  const std::chrono::steady_clock::time_point until_;
  daemon::Json answer_;  // the daemon's last one, which always lists the members
  std::string progress_;
};

}  // namespace

void add_replace_command(Menu& menu, CLI::App& group) {
  const auto arguments = std::make_shared<ReplaceArguments>();
  CLI::App& command = menu.command(group, kReplaceText, [arguments](const Common& common) {
    const auto members = HostReplacement(*arguments, common).run();
    if (!members) return refuse(common, members.error());
    print_object(members_answer(*members, common.json), common.json);
    return ExitCode::done;
  });
  add_book(command, arguments->book);
  add_whole_number(command, "OLD", arguments->old_id, "ID of the node to remove")
      ->required()
      ->type_name("");
  add_whole_number(command, "NEW", arguments->new_id, "ID of the new node")
      ->required()
      ->type_name("");
  command
      .add_option("ADDRESS", arguments->address,
                  "Host name or IP address of the new node, with its port")
      ->required()
      ->type_name("");
  command.add_flag("--force", arguments->is_forced,
                   "Continue even if history is lost or payments stop");
  add_duration(command, "--timeout", arguments->timeout, "How long to wait for all steps")
      ->default_str("24h");
}

}  // namespace casbook::cli
