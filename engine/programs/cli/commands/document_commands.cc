// The commands completion and manual. Packaging uses the latter to generate the manual page.
#include "cli/documents.h"
#include "cli/menu.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

constexpr CommandText kCompletionText{
    "completion", "Print a completion script for bash, zsh or fish",
    "The packages install these scripts. Without a package, load the script into your\n"
    "current shell as the examples show.\n"
    "\n"
    "Examples:\n"
    "  source <(casbook completion bash)\n"
    "  source <(casbook completion zsh)\n"
    "  casbook completion fish | source"};

constexpr CommandText kManualText{"manual", "Print the manual page", ""};

// Adds a command that prints one document and has no --json.
CLI::App& add_document(Menu& menu, const CommandText& text, std::function<std::string()> make) {
  CLI::App& command =
      menu.plain_command(menu.root(), text, [make = std::move(make)](const Common&) {
        print(make());
        return ExitCode::done;
      });
  command.remove_option(command.get_option("--json"));
  return command;
}

}  // namespace

void add_document_commands(Menu& menu) {
  const CLI::App& root = menu.root();
  auto shell = std::make_shared<std::string>();
  add_document(menu, kCompletionText,
               [&root, shell] {
                 return *shell == "bash"  ? complete_in_bash(root)
                        : *shell == "zsh" ? complete_in_zsh(root)
                                          : complete_in_fish(root);
               })
      .add_option("SHELL", *shell, "Name of the shell: bash, zsh or fish")
      ->required()
      ->type_name("")
      ->check(CLI::IsMember({"bash", "zsh", "fish"}).description(""));
  // The command is hidden, because users read the page with `man casbook`.
  add_document(menu, kManualText, [&root] { return make_manual_page(root); }).group("");
}

}  // namespace casbook::cli
