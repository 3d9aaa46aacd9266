// gateway: parses the options, and becomes the program that serves Redis clients.
#include "cli/answers.h"
#include "cli/key_option.h"
#include "cli/own_program.h"

namespace casbook::cli {

namespace {

constexpr CommandText kGatewayText{
    "gateway", "Serve locks and payments to Redis clients, in any language",
    "Attaches to the book as any payer does, and may be killed at any time. An answer leaves when\n"
    "it has the book's best level. In a group, run one on each host. CONFIG is the daemon's file;\n"
    "its [gateway] has these options, with underscores. SIGHUP reads users and certificates "
    "again.\n"
    "\n"
    "Examples:\n"
    "  casbook gateway demo\n"
    "  casbook gateway /etc/casbook/demo.toml --listen 10.0.0.1:7379 --users /etc/casbook/users\n"
    "  casbook gateway --hash-password <password.txt"};

struct GatewayArguments {
  std::string target;
  std::vector<std::string> keys_and_values;
  bool hashes_password = false;
};

ExitCode start_gateway(const GatewayArguments& arguments, const Common& common) {
  if (arguments.hashes_password) return become_program("gateway", {"hash"});
  if (arguments.target.empty()) return refuse_usage(common, "expected BOOK or CONFIG.toml");
  std::vector<std::string> words{"serve", arguments.target, common.directory};
  words.insert(words.end(), arguments.keys_and_values.begin(), arguments.keys_and_values.end());
  return become_program("gateway", std::move(words));
}

}  // namespace

void add_gateway_command(Menu& menu) {
  auto arguments = std::make_shared<GatewayArguments>();
  CLI::App& command = menu.command(menu.root(), kGatewayText, [arguments](const Common& common) {
    return start_gateway(*arguments, common);
  });
  CLI::Option* target =
      command.add_option("BOOK", arguments->target, "The book, or CONFIG.toml")->type_name("");
  command
      .add_flag("--hash-password", arguments->hashes_password,
                "Serve nothing: hash a line of standard input, for the file of users")
      ->excludes(target);
  for (const gateway::ConfigKey& key : gateway::kConfigKeys)
    add_key_option(command, key, arguments->keys_and_values);
}

}  // namespace casbook::cli
