// Kinds of arguments: how each is read, and what is said about a wrong one.
//
// A check answers before anything is done, with the name of the argument and what was expected.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include <CLI/CLI.hpp>

#include <casbook/types.h>

#include "cli/menu.h"

namespace casbook::cli {

// The positional BOOK.
void add_book(CLI::App& command, std::string& book);
// A subcommand whose one argument is BOOK.
void add_on_book(Menu& menu, const CommandText& text,
                 ExitCode (*run)(const std::string& book, const Common& common));
// A subcommand whose first argument is BOOK, in `arguments->book`.
template <class Arguments>
CLI::App& add_with_book(Menu& menu, CLI::App& parent, const CommandText& text,
                        const std::shared_ptr<Arguments>& arguments,
                        ExitCode (*run)(const Arguments&, const Common&)) {
  CLI::App& command = menu.command(
      parent, text, [arguments, run](const Common& common) { return run(*arguments, common); });
  add_book(command, arguments->book);
  return command;
}
void add_csv(CLI::App& command, bool& as_csv);
// An account's id: 1 to 64 bytes. Positional unless `name` begins with dashes.
CLI::Option* add_id(CLI::App& command, const std::string& name, std::string& id,
                    const std::string& purpose);
// The same for a payment's ID, which has 1 to 128 bytes.
CLI::Option* add_payment_id(CLI::App& command, const std::string& name, std::string& id,
                            const std::string& purpose);
// Any number of positional ids. CLI11 takes "[a,b]" for two of them: see Common::bracketed_words.
CLI::Option* add_ids(CLI::App& command, const std::string& name, std::vector<std::string>& ids,
                     const std::string& purpose);
// A whole number in decimal digits.
CLI::Option* add_whole_number(CLI::App& command, const std::string& name, uint64_t& number,
                              const std::string& purpose);
// Nothing: it was not given.
CLI::Option* add_whole_number(CLI::App& command, const std::string& name,
                              std::optional<uint64_t>& number, const std::string& purpose);
// Once or several times.
CLI::Option* add_whole_numbers(CLI::App& command, const std::string& name,
                               std::vector<uint64_t>& numbers, const std::string& purpose);
CLI::Option* add_position(CLI::App& command, const std::string& name, Position& position,
                          const std::string& purpose);
// "24h", "90m", "30s", "500ms".
CLI::Option* add_duration(CLI::App& command, const std::string& name,
                          std::chrono::milliseconds& duration, const std::string& purpose);
// An amount keeps its text until the scale of its ledger is known.
CLI::Option* add_amount(CLI::App& command, const std::string& name, std::string& amount,
                        const std::string& purpose);
CLI::Option* add_limit(CLI::App& command, const std::string& name, std::string& limit,
                       const std::string& purpose);

// Precondition: add_id() or add_payment_id() checked the text.
AccountId account_id(const std::string& text);
PaymentId payment_id(const std::string& text);

}  // namespace casbook::cli
