// gateway: parses the options, and becomes the program that serves Redis clients.
#include "base/error.h"
#include "cli/answers.h"
#include "cli/config_file.h"
#include "cli/gateway_process.h"
#include "cli/init/certificate_files.h"
#include "cli/init/init_files.h"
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
    "A name stands for NAME.toml in the current directory or in /etc/casbook. Its\n"
    "table [gateway] accepts these options as keys, with underscores instead of\n"
    "hyphens. Without users, the gateway serves only its Unix socket. Beyond\n"
    "loopback, it needs TLS. SIGHUP reloads the users and the certificates.\n"
    "\n"
    "--issue-certificate writes NAME.tls.pem and NAME.tls.key in the current\n"
    "directory. It signs with the authority in NAME.ca.pem and NAME.ca.key there,\n"
    "and creates that authority if neither file exists.\n"
    "\n"
    "Examples:\n"
    "  casbook gateway demo --background\n"
    "  casbook gateway /etc/casbook/demo.toml --listen 127.0.0.1:7380 --socket none\n"
    "  casbook gateway demo --issue-certificate 10.0.0.1,pay-1.example\n"
    "  casbook gateway --hash-password <password.txt"};

struct GatewayArguments {
  std::string target;
  std::vector<std::string> keys_and_values;
  std::vector<std::string> certified_hosts;
  const CLI::App* command = nullptr;
  bool hashes_password = false;
  bool is_in_background = false;
};

Result<Json> write_certificate(const std::string& book, const std::vector<std::string>& hosts) {
  if (is_config_path(book))
    return base::bad_argument("--issue-certificate: expected the book's name, got a path");
  const std::string stem = absolute_path(book);
  const auto has_file = [&](const char* ending) {
    return access((stem + ending).c_str(), F_OK) == 0;
  };
  const bool is_new = !has_file(kAuthorityEnding) && !has_file(kAuthorityKeyEnding);
  NewFiles files;
  if (is_new)
    if (auto added = add_authority(files, stem); !added) return added.error();
  const auto issued = issue_certificate(stem, hosts);
  if (!issued) return issued.error();
  if (auto added = files.add(stem + kCertificateKeyEnding, issued->key, 0600); !added)
    return added.error();
  if (auto added = files.add(stem + kCertificateEnding, issued->certificate, 0644); !added)
    return added.error();
  files.keep();
  return Json{{"tls_certificate", stem + kCertificateEnding},
              {"tls_key", stem + kCertificateKeyEnding},
              {"authority", stem + kAuthorityEnding},
              {"new_authority", is_new},
              {"note",
               "install the certificate and its key for the gateway's user. Clients name the "
               "authority in their URL, as in rediss://HOST?ca=FILE"}};
}

Result<Json> detach_gateway(const GatewayArguments& arguments) {
  const auto file = find_config_file(arguments.target);
  const auto config = file ? daemon::read_config(*file) : file.error();
  if (!config) return config.error();
  const auto started = start_background_gateway(*file, *config, arguments.keys_and_values);
  if (!started) return started.error();
  Json said{{"started", config->book}};
  said.update(*started);
  return said;
}

// Returns the path of the configuration, or the name of a book that has none.
Result<std::string> find_gateway_target(const GatewayArguments& arguments, const Common& common) {
  const std::string& word = arguments.target;
  if (is_config_path(word)) return word;
  const auto file = find_named_config(word);
  if (!file) return file.error();
  if (!*file) return word;
  const CLI::App& command = *arguments.command;
  if (command.count("--dir") + command.get_parent()->count("--dir") == 0) return **file;
  const auto config = daemon::read_config(**file);
  if (!config) return config.error();
  std::error_code unknown;
  if (std::filesystem::equivalent(config->create.directory, common.directory, unknown))
    return **file;
  return base::bad_argument("--dir: " + **file + " configures this book in " +
                            config->create.directory +
                            ". Omit --dir, or pass the path of another configuration");
}

ExitCode report_gateway_result(const Result<Json>& said, const Common& common) {
  if (!said) return refuse(common, said.error());
  print_object(*said, common.json);
  return ExitCode::done;
}

ExitCode start_gateway(const GatewayArguments& arguments, const Common& common) {
  if (arguments.hashes_password) return become_program("gateway", {"hash"});
  if (arguments.target.empty()) return refuse_usage(common, "expected BOOK or CONFIG.toml");
  if (arguments.command->count("--issue-certificate") != 0)
    return report_gateway_result(write_certificate(arguments.target, arguments.certified_hosts),
                                 common);
  const auto target = find_gateway_target(arguments, common);
  if (!target) return refuse(common, target.error());
  if (arguments.is_in_background) return report_gateway_result(detach_gateway(arguments), common);
  std::vector<std::string> words{"serve", *target, common.directory};
  words.insert(words.end(), arguments.keys_and_values.begin(), arguments.keys_and_values.end());
  return become_program("gateway", std::move(words));
}

}  // namespace

void add_gateway_command(Menu& menu) {
  auto arguments = std::make_shared<GatewayArguments>();
  CLI::App& command = menu.command(menu.root(), kGatewayText, [arguments](const Common& common) {
    return start_gateway(*arguments, common);
  });
  arguments->command = &command;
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
  command
      .add_option("--issue-certificate", arguments->certified_hosts,
                  "Write a TLS certificate for these names or IP addresses of one host, and exit")
      ->type_name("HOST,...")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->excludes("--hash-password", "--background");
  for (const gateway::ConfigKey& key : gateway::kConfigKeys)
    add_key_option(command, key, arguments->keys_and_values);
}

}  // namespace casbook::cli
