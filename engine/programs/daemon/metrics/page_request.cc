#include "daemon/metrics/page_request.h"

#include <optional>
#include <sstream>

#include <strings.h>

namespace casbook::daemon {

namespace {

// Returns what follows `prefix`, without surrounding white space. The case of the prefix is
// ignored.
std::optional<std::string> find_text_after(const std::string& text, std::string_view prefix) {
  constexpr const char* kSpace = " \t\r";
  if (strncasecmp(text.c_str(), prefix.data(), prefix.size()) != 0) return std::nullopt;
  std::string rest = text.substr(prefix.size());
  rest.erase(0, rest.find_first_not_of(kSpace));
  rest.erase(rest.find_last_not_of(kSpace) + 1);
  return rest;
}

std::string remove_port(const std::string& authority) {
  const size_t colon = authority.find_last_not_of("0123456789");
  const bool has_port = colon != std::string::npos && authority[colon] == ':';
  return has_port ? authority.substr(0, colon) : authority;
}

}  // namespace

PageRequest parse_page_request(const std::string& text) {
  PageRequest request;
  std::istringstream lines(text);
  std::string line, target, authority;
  std::getline(lines >> std::ws, line);
  std::istringstream(line) >> request.method >> target;
  while (std::getline(lines, line) && !line.empty() && line != "\r") {
    // Several Host headers make a list, which is not the name of any host.
    if (const auto host = find_text_after(line, "Host:"))
      authority += (authority.empty() ? "" : ", ") + *host;
    if (const auto credentials = find_text_after(line, "Authorization:"))
      request.password = find_text_after(*credentials, "Bearer ").value_or("");
  }
  request.path = target.substr(0, target.find('?'));
  if (const auto url = find_text_after(request.path, "http://")) {
    authority = url->substr(0, url->find('/'));
    request.path = url->substr(authority.size());
  }
  request.host = normalize_host_name(remove_port(authority));
  return request;
}

std::string normalize_host_name(std::string name) {
  for (char& c : name)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  if (name.size() > 1 && name.ends_with('.')) name.pop_back();
  return name;
}

}  // namespace casbook::daemon
