// Some subcommands are separate programs, so that casbook need not load their libraries.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "gateway/protocol/config_keys.h"
#include "shared/exit_code.h"

namespace casbook::cli {

// Replaces this process with casbook-NAME. Returns only on failure, after printing the cause.
ExitCode become_program(const std::string& name, std::vector<std::string> words);

// Adds an option that is passed to such a program as a key and a value.
// `words` must outlive the command.
inline CLI::Option* add_key_option(CLI::App& command, const gateway::ConfigKey& key,
                                   std::vector<std::string>& words) {
  std::string name = std::string("--") + key.name;
  std::replace(name.begin(), name.end(), '_', '-');
  const auto store = [&words, key](const CLI::results_t& values) {
    for (const std::string& value : values) words.insert(words.end(), {key.name, value});
    return true;
  };
  CLI::Option* option = command.add_option(name, CLI::callback_t(store), key.purpose);
  option->type_name(key.type);
  return key.is_list ? option->multi_option_policy(CLI::MultiOptionPolicy::TakeAll) : option;
}

}  // namespace casbook::cli
