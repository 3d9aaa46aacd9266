// The program that `casbook groups` executes, passing the arguments that it has parsed:
//
//   casbook-groups COMMAND json|text [KEY VALUE]...
#include <csignal>

#include "arena/os_file.h"
#include "base/duration.h"
#include "groups/command_context.h"
#include "shared/output.h"
#include "shared/progress_ticker.h"

namespace casbook::groups {
namespace {

using Keys = gateway::ConfigTexts;

const std::map<std::string, Result<cli::ExitCode> (*)(CommandContext&)> kCommands{
    {"add", add_group},         {"show", show_groups},
    {"plan", plan_slots},       {"apply", apply_plan},
    {"where", show_routes},     {"audit", audit_groups},
    {"admit", admit_groups},    {"reconcile", reconcile_groups},
    {"backup", back_up_groups}, {"restore", restore_groups},
    {"end", end_payment},       {"remove", remove_group},
    {"cancel", cancel_moves},   {"skip", skip_group}};

std::vector<std::string> take_key(Keys& keys, const char* key) {
  auto node = keys.extract(key);
  return node ? std::move(node.mapped()) : std::vector<std::string>();
}

Result<std::set<uint32_t>> parse_drained(const std::vector<std::string>& words,
                                         const sharding::Layout& layout) {
  std::set<uint32_t> groups;
  for (const std::string& word : words) {
    const auto group = parse_integer<uint32_t>(word);
    if (!group || !layout.groups.contains(*group))
      return bad_word("--drain", "the number of an existing group", word);
    groups.insert(*group);
  }
  return groups;
}

Result<cli::ExitCode> run_groups(const std::string& command, bool as_json, Keys keys) {
  const auto operands = take_key(keys, "operand"), drained = take_key(keys, "drain");
  const auto timeouts = take_key(keys, "timeout"), files = take_key(keys, "config");
  const bool only_checks = !take_key(keys, "check").empty();
  const bool accepts_differences = !take_key(keys, "accept-differences").empty();
  const bool compares_all = !take_key(keys, "all").empty();
  const auto assumed = take_key(keys, "assume");
  const auto payers = take_key(keys, "payer");
  const bool is_brief = command == "admit" || command == "remove" || command == "cancel";
  const char* const usual_timeout = is_brief ? "30s" : "10m";
  const auto timeout = base::parse_duration(timeouts.empty() ? usual_timeout : timeouts[0]);
  if (!timeout) return bad_word("--timeout", "a time such as 30s", timeouts[0]);
  const std::string file = files.empty() ? "" : files[0];
  const auto config = gateway::read_gateway_config(file, "", std::move(keys));
  if (!config) return config.error();
  if (config->etcd.empty())
    return base::bad_argument(
        "the address of etcd is missing. Pass --etcd URL, or --config with a file that sets etcd "
        "in [gateway]");
  const auto access = gateway::load_peer_access(*config);
  if (!access) return access.error();
  gateway::Etcd etcd(*config);
  const auto stored = etcd.read();
  if (!stored) return stored.error();
  const bool rebuilds_layout =
      command == "add" || command == "admit" || command == "reconcile" || command == "restore";
  if (!stored->layout && !rebuilds_layout)
    return base::error_of(
        Code::setting_missing,
        "etcd has no layout under the key " + config->etcd_key +
            ". Run casbook groups add 1 to create it, or to rebuild it from that group's book");
  sharding::Layout layout = stored->layout.value_or(sharding::Layout{});
  gateway::PeerLink link(*access, [&](uint32_t group) { return layout.groups.at(group).hosts; });
  const auto groups = parse_drained(drained, layout);
  if (!groups) return groups.error();
  CommandContext context{etcd,        *stored,
                         layout,      link,
                         operands,    *groups,
                         *timeout,    as_json,
                         only_checks, accepts_differences,
                         *access,     assumed.empty() ? "" : assumed[0],
                         compares_all};
  if (!payers.empty()) context.payer = payers[0];
  return kCommands.at(command)(context);
}

Result<cli::ExitCode> run_program(const std::vector<std::string>& words) {
  if (words.size() < 3 || words.size() % 2 == 0 || !kCommands.contains(words[1]))
    return base::bad_argument("do not start this program directly. Run casbook groups instead");
  Keys keys;
  for (size_t i = 3; i < words.size(); i += 2) keys[words[i]].push_back(words[i + 1]);
  const cli::ProgressTicker ticker("casbook groups " + words[1]);
  return run_groups(words[1], words[2] == "json", std::move(keys));
}

}  // namespace
}  // namespace casbook::groups

// NOLINTNEXTLINE(bugprone-exception-escape): as a kill, which leaves nothing half done
int main(int count, char** words) {
  using namespace casbook;
  arena::open_missing_streams();
  signal(SIGPIPE, SIG_IGN);
  const auto ended = groups::run_program({words, words + count});
  if (ended) return static_cast<int>(cli::finish_output() ? *ended : cli::ExitCode::environment);
  const Error& error = ended.error();
  cli::flush_output();
  cli::print_error(error.code == Code::bad_argument || error.code == Code::io_error
                       ? error.detail
                       : error.message());
  return static_cast<int>(cli::exit_code_of(error.code));
}
