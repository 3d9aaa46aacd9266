// gateway: parses the options, and becomes the program that serves Redis clients.
#include "cli/answers.h"
#include "cli/config_file.h"
#include "cli/gateway_process.h"
#include "cli/own_program.h"

namespace casbook::cli {

namespace {

constexpr CommandText kGatewayText{
    "gateway", "Serve payments and locks to Redis clients",
    "The gateway attaches to the book like any other process, and can be killed at\n"
    "any time without harm to the book. By default, it replies when a result is\n"
    "durable, or at once if the book has no journal. In a cluster, run one gateway on\n"
    "each host.\n"
    "\n"
    "Pass the daemon's configuration file. Its table [gateway] accepts these options\n"
    "as keys, with underscores instead of hyphens. With a book's name, only\n"
    "--background looks for that file, and otherwise no password is needed unless\n"
    "you pass --users. SIGHUP reloads the users and the certificates.\n"
    "\n"
    "Examples:\n"
    "  casbook gateway demo --background\n"
    "  casbook gateway /etc/casbook/demo.toml --listen 10.0.0.1:7379 --users /etc/casbook/users\n"
    "  casbook gateway --hash-password <password.txt"};

struct GatewayArguments {
  std::string target;
  std::vector<std::string> keys_and_values;
  bool hashes_password = false;
  bool is_in_background = false;
};

ExitCode detach_gateway(const GatewayArguments& arguments, const Common& common) {
  const auto file = find_config_file(arguments.target);
  const auto config = file ? daemon::read_config(*file) : file.error();
  if (!config) return refuse(common, config.error());
  const auto started = start_background_gateway(*file, *config, arguments.keys_and_values);
  if (!started) return refuse(common, started.error());
  Json said{{"started", config->book}};
  said.update(*started);
  print_object(said, common.json);
  return ExitCode::done;
}

// Scripts of earlier releases rely on a gateway that reads no file, so this is only a warning.
void warn_of_unread_config(const std::string& target) {
  if (is_config_path(target)) return;
  if (const auto file = find_config_file(target); file && file->ends_with(".toml"))
    print_error("warning: " + *file + " is not read, so its users and passwords do not apply. " +
                "To use it, run casbook gateway " + *file);
}

ExitCode start_gateway(const GatewayArguments& arguments, const Common& common) {
  if (arguments.hashes_password) return become_program("gateway", {"hash"});
  if (arguments.target.empty()) return refuse_usage(common, "expected BOOK or CONFIG.toml");
  if (arguments.is_in_background) return detach_gateway(arguments, common);
  warn_of_unread_config(arguments.target);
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
  command.add_flag("--background", arguments->is_in_background,
                   "Start the gateway in the background, and return when it is ready");
  for (const gateway::ConfigKey& key : gateway::kConfigKeys)
    add_key_option(command, key, arguments->keys_and_values);
}

}  // namespace casbook::cli
