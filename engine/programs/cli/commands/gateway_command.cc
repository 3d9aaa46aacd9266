// gateway: parses the options, and becomes the program that serves Redis clients.
#include "cli/answers.h"
#include "cli/key_option.h"
#include "cli/own_program.h"

namespace casbook::cli {

namespace {

constexpr CommandText kGatewayText{
    "gateway", "Serve payments and locks to Redis clients",
    "The gateway attaches to the book like any other process, and can be killed at\n"
    "any time without harm to the book. By default, it replies when a result has\n"
    "reached the highest level that the book offers. In a cluster, run one gateway on\n"
    "each host.\n"
    "\n"
    "Instead of a book name, you can pass the daemon's configuration file. Its\n"
    "[gateway] section accepts these options as keys, with underscores instead of\n"
    "hyphens. SIGHUP reloads the users and the certificates.\n"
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
  CLI::Option* target = command
                            .add_option("BOOK", arguments->target,
                                        "Name of the book, or path of a .toml configuration file")
                            ->type_name("");
  command
      .add_flag("--hash-password", arguments->hashes_password,
                "Hash a password from standard input for the users file, and exit")
      ->excludes(target);
  for (const gateway::ConfigKey& key : gateway::kConfigKeys)
    add_key_option(command, key, arguments->keys_and_values);
}

}  // namespace casbook::cli
