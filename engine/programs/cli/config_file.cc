#include "cli/config_file.h"

#include <filesystem>

#include "arena/arena.h"
#include "base/error.h"
#include "base/shell_word.h"
#include "maintenance/host/config.h"

namespace casbook::cli {

namespace {

bool is_plain_file(const std::string& path) {
  std::error_code missing;
  return std::filesystem::is_regular_file(path, missing);
}

}  // namespace

bool is_config_path(const std::string& word) {
  return word.find('/') != word.npos || word.ends_with(".toml");
}

Result<std::optional<std::string>> find_named_config(const std::string& name) {
  const std::string here = name + ".toml";
  const std::string of_service = kServiceFiles + here;
  const bool is_here = is_plain_file(here);
  const bool is_of_service = is_plain_file(of_service);
  if (!is_here && !is_of_service) return std::optional<std::string>();
  std::error_code unknown;
  if (is_here && is_of_service && !std::filesystem::equivalent(here, of_service, unknown))
    return base::bad_argument("expected the path of a configuration file, because both " + here +
                              " and " + of_service + " exist");
  return std::optional(is_here ? here : of_service);
}

Result<std::string> find_config_file(const std::string& word) {
  if (is_config_path(word)) return word;
  const auto named = find_named_config(word);
  if (!named) return named.error();
  if (*named) return **named;
  if (is_plain_file(word)) return "./" + word;
  return Error{.code = Code::io_error,
               .detail = "neither " + word + ".toml nor " + kServiceFiles + word +
                         ".toml exists. Pass the path of the configuration file, or create one "
                         "with `casbook init " +
                         base::shell_word(word) + "`"};
}

Result<std::string> find_book_directory(const std::string& name, const std::string& usual) {
  const auto usual_path = arena::book_path(usual, name);
  if (!usual_path) return usual;
  const auto file = find_named_config(name);
  if (!file || !*file) return usual;
  const auto config = daemon::read_config(**file);
  if (!config || config->book != name) return usual;
  const std::string& configured = config->create.directory;
  if (!is_plain_file(*usual_path)) return configured;
  if (std::error_code unknown; std::filesystem::equivalent(configured, usual, unknown))
    return usual;
  return base::bad_argument("there is a book " + name + " in " + usual + ", but " + **file +
                            " configures one in " + configured +
                            ". Pass that file's path in place of the name, or pass --dir");
}

Result<BookLocation> locate_book(const std::string& word, const std::string& directory) {
  const auto book_path = arena::book_path(directory, word);
  if (!is_config_path(word) || !is_plain_file(word) || (book_path && is_plain_file(*book_path)))
    return BookLocation{word, directory};
  const auto config = daemon::read_config(word);
  if (!config) return config.error();
  return BookLocation{config->book, config->create.directory};
}

}  // namespace casbook::cli
