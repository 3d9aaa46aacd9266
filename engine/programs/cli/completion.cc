// Generates shell completion scripts from the command definitions.
#include "cli/documents.h"

#include <functional>

#include "cli/command_tree.h"

namespace casbook::cli {

namespace {

std::string replace_all(std::string text, std::string_view from, std::string_view to) {
  for (size_t at = 0; (at = text.find(from, at)) != text.npos; at += to.size())
    text.replace(at, from.size(), to);
  return text;
}

// All three shells accept '...'. Only fish can escape a quote without closing the string.
std::string quote(const std::string& text) { return "'" + replace_all(text, "'", "'\\''") + "'"; }
std::string quote_for_fish(const std::string& text) {
  return "'" + replace_all(replace_all(text, "\\", "\\\\"), "'", "\\'") + "'";
}

// 'casbook account'|'casbook account open'|...
std::string join_subcommands(const CLI::App& root, const char* separator) {
  std::string names;
  for (const CLI::App* command : list_commands(root))
    if (command != &root) names += (names.empty() ? "" : separator) + quote(full_name(*command));
  return names;
}

bool takes_book(const CLI::App& command) {
  const auto positionals = list_positionals(command);
  return !positionals.empty() && positionals.front()->get_name(true) == "BOOK";
}

std::vector<std::string> dashed_names(const CLI::Option& option) {
  std::vector<std::string> names;
  for (const std::string& name : option.get_lnames()) names.push_back("--" + name);
  return names;
}

// Concatenates the results of `format` for all commands.
std::string for_each_command(const CLI::App& root,
                             const std::function<std::string(const CLI::App&)>& format) {
  std::string text;
  for (const CLI::App* command : list_commands(root)) text += format(*command);
  return text;
}

constexpr const char* kBash =
    R"(# Completion of casbook for bash, made by `casbook completion bash`.
_casbook() {
  local word=${COMP_WORDS[COMP_CWORD]} command=casbook options= words= i
  for ((i = 1; i < COMP_CWORD; i++)); do
    case "$command ${COMP_WORDS[i]}" in
      @subcommands@) command+=" ${COMP_WORDS[i]}" ;;
    esac
  done
  case $command in
@table@  esac
  if [[ $word == -* ]]; then
    words=$options
  elif [[ $words == BOOK ]]; then
    words=
    if [[ $command == *" ${COMP_WORDS[COMP_CWORD - 1]}" ]]; then
      for i in "${CASBOOK_DIR:-/dev/shm}"/casbook.*; do [[ -f $i ]] && words+=" ${i##*/casbook.}"; done
    fi
  fi
  COMPREPLY=($(compgen -W "$words" -- "$word"))
}
complete -o default -F _casbook casbook
)";

constexpr const char* kZsh = R"(#compdef casbook
# Completion of casbook for zsh, made by `casbook completion zsh`.
_casbook() {
  local command=casbook word
  local -a options subcommands books
  for word in ${words[2,CURRENT-1]}; do
    case "$command $word" in
      (@subcommands@) command+=" $word" ;;
    esac
  done
  case $command in
@table@  esac
  if [[ $PREFIX == -* ]]; then
    _describe option options
  elif (( $#subcommands )); then
    _describe subcommand subcommands
  elif (( $#books )) && [[ $command == *" ${words[CURRENT-1]}" ]]; then
    books=(${CASBOOK_DIR:-/dev/shm}/casbook.*(.N:t))
    compadd -- ${books#casbook.}
  else
    _files
  fi
}
if [[ $funcstack[1] == _casbook ]]; then _casbook "$@"; else compdef _casbook casbook; fi
)";

constexpr const char* kFish =
    R"(# Completion of casbook for fish, made by `casbook completion fish`.
function __casbook_at --description 'Is this the subcommand that is being typed?'
  set -l command casbook
  for word in (commandline -opc)[2..-1]
    switch "$command $word"
      case @subcommands@
        set command "$command $word"
    end
  end
  test "$command" = "$argv"
end
@table@)";

std::string fill(const char* frame, const std::string& subcommands, const std::string& table) {
  return replace_all(replace_all(frame, "@subcommands@", subcommands), "@table@", table);
}

}  // namespace

std::string complete_in_bash(const CLI::App& root) {
  const auto format = [](const CLI::App& command) {
    std::string options, words = takes_book(command) ? "BOOK" : "";
    for (const CLI::Option* option : list_options(command))
      for (const std::string& name : dashed_names(*option)) options += " " + name;
    for (const CLI::App* below : list_subcommands(command)) words += " " + below->get_name();
    return "    " + quote(full_name(command)) + ") options=" + quote(options) +
           " words=" + quote(words) + " ;;\n";
  };
  return fill(kBash, join_subcommands(root, " | "), for_each_command(root, format));
}

std::string complete_in_zsh(const CLI::App& root) {
  const auto describe = [](const std::string& name, const std::string& purpose) {
    return " " + quote(name + ":" + replace_all(purpose, ":", "\\:"));
  };
  const auto format = [&](const CLI::App& command) {
    std::string options, below;
    for (const CLI::Option* option : list_options(command))
      for (const std::string& name : dashed_names(*option))
        options += describe(name, option->get_description());
    for (const CLI::App* app : list_subcommands(command))
      below += describe(app->get_name(), app->get_description());
    return "    (" + quote(full_name(command)) + ") options=(" + options + " ) subcommands=(" +
           below + " ) books=(" + (takes_book(command) ? "BOOK" : "") + ") ;;\n";
  };
  return fill(kZsh, join_subcommands(root, " | "), for_each_command(root, format));
}

std::string complete_in_fish(const CLI::App& root) {
  const auto format = [](const CLI::App& command) {
    const std::string at =
        "complete -c casbook -n " + quote_for_fish("__casbook_at " + full_name(command));
    std::string lines;
    for (const CLI::App* below : list_subcommands(command))
      lines += at + " -f -a " + below->get_name() + " -d " +
               quote_for_fish(below->get_description()) + "\n";
    for (const CLI::Option* option : list_options(command))
      for (const std::string& name : option->get_lnames())
        lines.append(at).append(" -l ") += name + (option->get_expected_max() > 0 ? " -r" : "") +
                                           " -d " + quote_for_fish(option->get_description()) +
                                           "\n";
    if (takes_book(command))
      lines += at +
               " -a '(for file in /dev/shm/casbook.*; string replace /dev/shm/casbook. \"\" $file; "
               "end)'\n";
    return lines;
  };
  return fill(kFish, join_subcommands(root, " "), for_each_command(root, format));
}

}  // namespace casbook::cli
