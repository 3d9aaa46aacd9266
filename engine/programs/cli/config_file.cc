#include "cli/config_file.h"

#include <filesystem>

#include "arena/arena.h"
#include "base/error.h"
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

Result<std::string> find_config_file(const std::string& word) {
  if (is_config_path(word)) return word;
  if (is_plain_file(word)) return "./" + word;
  const std::string here = word + ".toml";
  const std::string of_service = kServiceFiles + here;
  const bool is_here = is_plain_file(here);
  const bool is_of_service = is_plain_file(of_service);
  if (!is_here && !is_of_service)
    return Error{.code = Code::io_error,
                 .detail = "neither " + here + " nor " + of_service +
                           " exists. Pass the path of the configuration file, or create one with "
                           "`casbook init " +
                           word + "`"};
  std::error_code unknown;
  if (is_here && is_of_service && !std::filesystem::equivalent(here, of_service, unknown))
    return base::bad_argument("expected the path of a configuration file, because both " + here +
                              " and " + of_service + " exist");
  return is_here ? here : of_service;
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
