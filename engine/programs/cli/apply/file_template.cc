#include "cli/apply/file_template.h"

#include <fstream>

#include "arena/os_file.h"
#include "base/error.h"
#include "base/quote.h"
#include "files/reports/new_file.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

using files::FileOptions;

struct TemplateKey {
  std::string_view name;
  std::string FileOptions::* text = nullptr;
  std::vector<std::string> FileOptions::* list = nullptr;
  std::array<std::string_view, 3> choices{};
};

constexpr TemplateKey kTemplateKeys[] = {
    {"header", &FileOptions::header},
    {"column", nullptr, &FileOptions::columns},
    {"ignore-column", nullptr, &FileOptions::ignored_columns},
    {"pay-status", nullptr, &FileOptions::payable_statuses},
    {"encoding", &FileOptions::encoding},
    {"decimal", &FileOptions::decimal, nullptr, {"point", "comma"}},
    {"dates", &FileOptions::dates, nullptr, {"dmy", "mdy", "ymd"}},
    {"units", &FileOptions::units, nullptr, {"major", "minor"}},
    {"bank-codes", &FileOptions::bank_codes, nullptr, {"use", "ignore"}},
    {"debit", &FileOptions::debit_account},
    {"ledger", &FileOptions::ledger},
};

Json to_template(const FileOptions& options) {
  Json object = Json::object();
  for (const TemplateKey& key : kTemplateKeys) {
    if (key.text && !(options.*key.text).empty()) object[std::string(key.name)] = options.*key.text;
    if (key.list && !(options.*key.list).empty()) object[std::string(key.name)] = options.*key.list;
  }
  return object;
}

Result<void> take_template_value(const std::string& name, const Json& value, FileOptions& options) {
  const auto expected = [&](const std::string& what) {
    return base::bad_argument("--template: " + base::quoted(name) + ": expected " + what);
  };
  // Release 0.5 saved this key.
  if (name == "strict")
    return value == true ? Result<void>() : expected("true: every run is strict");
  const auto* const key = std::ranges::find(kTemplateKeys, name, &TemplateKey::name);
  if (key == std::end(kTemplateKeys)) return expected("an option that --save-template saves");
  if (key->text) {
    if (!value.is_string()) return expected("a text");
    if (!key->choices[0].empty() && std::ranges::count(key->choices, value.get<std::string>()) == 0)
      return expected(std::string(key->choices[0]).append(" or ").append(key->choices[1]));
    if ((options.*key->text).empty()) options.*key->text = value.get<std::string>();
    return {};
  }
  const std::vector<std::string> given = options.*key->list;
  const auto stem_of = [](const std::string& item) { return item.substr(0, item.find('=')); };
  for (const Json& item : value) {
    if (!value.is_array() || !item.is_string()) return expected("a list of texts");
    const bool is_replaced =
        key->list == &FileOptions::payable_statuses
            ? !given.empty()
            : std::ranges::count(given, stem_of(item.get<std::string>()), stem_of) != 0;
    if (!is_replaced) (options.*key->list).push_back(item.get<std::string>());
  }
  return {};
}

}  // namespace

Result<void> load_template(const std::string& path, FileOptions& options) {
  std::ifstream file(path);
  std::string text(16 << 10, '\0');
  if (!file || file.read(text.data(), std::ssize(text)).bad())
    return arena::os_error(errno, "read the template", path);
  const Json object = Json::parse(text.substr(0, file.gcount()), nullptr, false);
  if (!object.is_object() || !file.eof())
    return base::bad_argument(
        "--template: expected a JSON object of less than 16 KiB, as --save-template writes it");
  for (const auto& [name, value] : object.items())
    if (auto taken = take_template_value(name, value, options); !taken) return taken;
  return {};
}

std::string propose_template(FileOptions options, const files::MoreOptions& more) {
  for (const auto& [name, value] : more)
    (options.*std::ranges::find(kTemplateKeys, name, &TemplateKey::name)->list).push_back(value);
  return "A file with this text, passed as --template, accepts the payments: " +
         to_template(options).dump(-1, ' ', false, Json::error_handler_t::replace);
}

Result<void> save_template(const std::string& path, const FileOptions& options) {
  files::NewFile file("--save-template", path);
  const auto opened =
      file.open(to_template(options).dump(2, ' ', false, Json::error_handler_t::replace) + "\n",
                std::nullopt);
  const auto published = opened ? file.publish(true) : opened.error();
  return published ? Result<void>() : published.error();
}

}  // namespace casbook::cli
