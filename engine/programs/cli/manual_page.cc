// Generates casbook(1) from the help texts.
#include "cli/documents.h"

#include <algorithm>
#include <cctype>
#include <string_view>

#include "cli/command_tree.h"

namespace casbook::cli {

namespace {

constexpr const char* kFiles =
    ".SH FILES\n"
    ".TP\n.I /dev/shm/casbook.BOOK\nThe book, in shared memory.\n"
    ".TP\n.I /etc/casbook/NAME.toml\nThe configuration of the service casbook@NAME. See "
    "casbook.toml(5).\n"
    ".TP\n.I /var/lib/casbook\nThe journals and checkpoints that the service writes.\n"
    ".SH SEE ALSO\n.BR casbook.toml (5)\n";

// Escapes one line so that roff reads nothing in it as a macro or an escape.
std::string escape(std::string_view text) {
  std::string out = text.starts_with('.') || text.starts_with('\'') ? "\\&" : "";
  for (const char c : text) {
    if (c == '\\')
      out += "\\e";
    else if (c == '-')
      out += "\\-";
    else
      out += c;
  }
  return out;
}

// Formats help text. Paragraphs are refilled, and indented lines are kept as they are.
std::string format_text(std::string_view text) {
  std::string page;
  bool is_literal = false;
  const auto set_literal = [&](bool wanted) {
    if (wanted != is_literal) page += wanted ? ".PP\n.nf\n" : ".fi\n";
    is_literal = wanted;
  };
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    set_literal(line.starts_with("  "));
    page += line.empty() ? ".PP" : escape(line);
    page += '\n';
  }
  set_literal(false);
  return page;
}

std::string format_section_title(std::string_view title) {
  std::string line = ".SH ";
  for (const unsigned char c : title) line += static_cast<char>(std::toupper(c));
  return line + "\n";
}

// Makes a section of each paragraph. Its first line is the title, and ends with a colon.
std::string format_sections(std::string_view text) {
  std::string page;
  while (!text.empty()) {
    const std::string_view paragraph = text.substr(0, text.find("\n\n"));
    text.remove_prefix(std::min(paragraph.size() + 2, text.size()));
    const size_t colon = paragraph.find(":\n");
    page += format_section_title(paragraph.substr(0, colon));
    page += format_text(paragraph.substr(colon + 2));
  }
  return page;
}

std::string format_options(const std::vector<const CLI::Option*>& options,
                           const CLI::Option* left_out = nullptr) {
  const CLI::Formatter help;  // names and defaults as there
  std::string page;
  for (const CLI::Option* option : options) {
    if (option == left_out) continue;
    const bool is_positional = !option->nonpositional();
    page += ".TP\n\\fB" + escape(help.make_option_name(option, is_positional)) + "\\fR" +
            escape(help.make_option_opts(option)) + "\n" + escape(option->get_description()) + "\n";
  }
  return page;
}

std::string format_command(const CLI::App& command) {
  std::string usage = full_name(command);
  for (const CLI::Option* positional : list_positionals(command))
    usage += " " + positional->get_name(true);
  return ".SS " + escape(usage) + "\n" + escape(command.get_description()) + ".\n" +
         format_options(list_positionals(command)) +
         format_options(list_options(command), command.get_help_ptr()) + ".PP\n" +
         format_text(command.get_footer());
}

}  // namespace

std::string make_manual_page(const CLI::App& root) {
  const std::string& name = root.get_name();
  const std::string purpose = root.get_description();
  std::string page = ".TH CASBOOK 1 \"\" \"casbook " CASBOOK_VERSION
                     "\" \"User Commands\"\n.SH NAME\n" +
                     name + " \\- " + escape(purpose.substr(purpose.find(' ') + 1)) +
                     "\n.SH SYNOPSIS\n.B casbook\n.I SUBCOMMAND\n[\\fIOPTIONS\\fR]\n.SH OPTIONS\n" +
                     format_options(list_options(root));
  for (const TaskGroup& task : list_task_groups(root)) {
    page += format_section_title(task.title);
    for (const CLI::App* top : task.commands)
      for (const CLI::App* command : list_commands(*top))
        if (list_subcommands(*command).empty()) page += format_command(*command);
  }
  return page + format_sections(root.get_footer()) + kFiles;
}

}  // namespace casbook::cli
