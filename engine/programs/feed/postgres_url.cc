#include "feed/postgres_url.h"

#include <memory>
#include <string_view>

#include <libpq-fe.h>

#include "base/assert.h"
#include "base/error.h"

namespace casbook::feed {

namespace {

// Returns false for a list of ports or hosts with which libpq can never connect.
bool is_usable_option(std::string_view keyword, std::string_view value) {
  if (keyword == "port") return value.find_first_not_of("0123456789,+ ") == value.npos;
  if (keyword != "host") return true;
  const bool has_socket = value.starts_with('@') || value.find('/') != value.npos;
  return has_socket || value.find_first_of("@&=") == value.npos;
}

// libpq ends the credentials at the first '@', unless a '/' comes before it.
bool has_ambiguous_credentials(std::string_view url) {
  url.remove_prefix(url.find("://") + 3);
  if (const size_t end = url.find_first_of("@/"); end != url.npos && url[end] == '@') {
    if (url.substr(0, end).find("password=") != url.npos) return true;
    url.remove_prefix(end + 1);
  }
  return url.substr(0, url.find('?')).find('@') != url.npos;
}

}  // namespace

Result<PostgresUrl> parse_postgres_url(const std::string& text) {
  CASBOOK_ASSERT(text.find("://") != text.npos);
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(text.c_str(), nullptr), PQconninfoFree);
  bool is_usable = options != nullptr;
  for (const PQconninfoOption* option = options.get(); is_usable && option->keyword; ++option)
    is_usable = !option->val || is_usable_option(option->keyword, option->val);
  if (!is_usable)
    return base::bad_argument(
        std::string("--to: expected postgresql://[USER[:PASSWORD]@][HOST][:PORT][,...]/DATABASE"
                    "[?KEY=VALUE]. ") +
        kEncodingAdvice);
  return PostgresUrl{.text = text, .is_ambiguous = has_ambiguous_credentials(text)};
}

}  // namespace casbook::feed
