#include "cli/arguments.h"

#include <optional>

#include "base/duration.h"
#include "base/quote.h"
#include "support/words.h"

namespace casbook::cli {

namespace {

std::string expected(const char* what, const std::string& text) {
  return std::string("expected ") + what + ", got " + base::quoted(text);
}

template <class Id>
std::string check_id(const std::string& text) {
  auto parsed = Id::parse(text);
  return parsed ? "" : parsed.error().detail;
}

std::string check_whole_number(const std::string& text) {
  return parse_integer<uint64_t>(text) ? "" : expected("a whole number below 2^64", text);
}

std::string check_duration(const std::string& text) {
  return base::parse_duration(text)
             ? ""
             : expected("a whole number with the unit ms, s, m, h or d, like 90m", text);
}

// Scale 18 accepts every form of amount; the ledger's own scale is compared later.
std::string check_amount(const std::string& text) {
  const bool is_number = !text.empty() && text.find_first_not_of("-.0123456789") == text.npos;
  return is_number ? "" : expected("a decimal number, like 12.50", text);
}

template <class Number>
CLI::Option* add_number(CLI::App& command, const std::string& name, Number& number,
                        const std::string& purpose) {
  const auto store = [&number](const std::string& text) { number = *parse_integer<uint64_t>(text); };
  return command.add_option_function<std::string>(name, store, purpose)
      ->type_name("N")
      ->check(check_whole_number, "", "");
}

}  // namespace

void add_book(CLI::App& command, std::string& book) {
  command.add_option("BOOK", book, "Name of the book")->required()->type_name("");
}

void add_on_book(Menu& menu, const CommandText& text,
                 ExitCode (*run)(const std::string& book, const Common& common)) {
  auto book = std::make_shared<std::string>();
  CLI::App& command = menu.command(
      menu.root(), text, [book, run](const Common& common) { return run(*book, common); });
  add_book(command, *book);
}

void add_csv(CLI::App& command, bool& as_csv) {
  command.add_flag("--csv", as_csv, "Print CSV with a header row")->excludes("--json");
}

CLI::Option* add_id(CLI::App& command, const std::string& name, std::string& id,
                    const std::string& purpose) {
  return command.add_option(name, id, purpose)->type_name("ID")->check(check_id<AccountId>, "", "");
}

CLI::Option* add_payment_id(CLI::App& command, const std::string& name, std::string& id,
                            const std::string& purpose) {
  return command.add_option(name, id, purpose)->type_name("ID")->check(check_id<PaymentId>, "", "");
}

CLI::Option* add_ids(CLI::App& command, const std::string& name, std::vector<std::string>& ids,
                     const std::string& purpose) {
  return command.add_option(name, ids, purpose)
      ->type_name("ID")
      ->check(check_id<AccountId>, "", "");
}

CLI::Option* add_whole_number(CLI::App& command, const std::string& name, uint64_t& number,
                              const std::string& purpose) {
  return add_number(command, name, number, purpose);
}
CLI::Option* add_whole_number(CLI::App& command, const std::string& name,
                              std::optional<uint64_t>& number, const std::string& purpose) {
  return add_number(command, name, number, purpose);
}

CLI::Option* add_whole_numbers(CLI::App& command, const std::string& name,
                               std::vector<uint64_t>& numbers, const std::string& purpose) {
  const auto store = [&numbers](const std::string& text) {
    numbers.push_back(*parse_integer<uint64_t>(text));
  };
  return command.add_option_function<std::string>(name, store, purpose)
      ->type_name("N")
      ->check(check_whole_number, "", "")
      ->trigger_on_parse();
}

CLI::Option* add_position(CLI::App& command, const std::string& name, Position& position,
                          const std::string& purpose) {
  return add_whole_number(command, name, position.value, purpose)->type_name("POSITION");
}

CLI::Option* add_duration(CLI::App& command, const std::string& name,
                          std::chrono::milliseconds& duration, const std::string& purpose) {
  const auto store = [&duration](const std::string& text) {
    duration = *base::parse_duration(text);
  };
  return command.add_option_function<std::string>(name, store, purpose)
      ->type_name("TIME")
      ->check(check_duration, "", "");
}

CLI::Option* add_amount(CLI::App& command, const std::string& name, std::string& amount,
                        const std::string& purpose) {
  return command.add_option(name, amount, purpose)
      ->type_name("AMOUNT")
      ->check(check_amount, "", "");
}

CLI::Option* add_limit(CLI::App& command, const std::string& name, std::string& limit,
                       const std::string& purpose) {
  const auto check = [](const std::string& text) { return text == "none" ? "" : check_amount(text); };
  return command.add_option(name, limit, purpose)->type_name("AMOUNT|none")->check(check, "", "");
}

AccountId account_id(const std::string& text) { return *AccountId::parse(text); }
PaymentId payment_id(const std::string& text) { return *PaymentId::parse(text); }

}  // namespace casbook::cli
