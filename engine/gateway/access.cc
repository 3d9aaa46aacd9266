#include "gateway/access.h"

#include <cerrno>
#include <fstream>

#include "daemon/listen_address.h"

namespace casbook::gateway {

Result<Users> read_users(const GatewayConfig& config) {
  constexpr size_t kUsersBytesMax = 1 << 20;
  const std::string& path = config.users_file;
  if (path.empty()) return parse_users("default nopass read lease pay operate");
  std::ifstream file(path);
  if (!file) return arena::os_error(errno, "open", path);
  std::string text(kUsersBytesMax, '\0');
  text.resize(file.read(text.data(), std::ssize(text)).gcount());
  if (!file.eof() || file.bad())
    return base::bad_argument(path + ": expected a file of less than 1MiB");
  auto users = parse_users(text);
  if (!users) return base::bad_argument(path + ", " + users.error().detail);
  if (users->empty()) return base::bad_argument(path + ": expected at least one user");
  return users;
}

Result<void> check_exposure(const GatewayConfig& config, const Users& users) {
  for (const auto& [name, user] : users)
    if (!user->credentials.is_open) return {};
  for (const std::string& address : config.listen)
    if (!daemon::parse_listen_address(address)->is_loopback)
      return bad_word("listen", "a loopback address, or --users with a password or a certificate",
                      address);
  return {};
}

void install_users(Service& service, Users users) {
  service.users = std::move(users);
  for (const auto& [id, client] : service.clients) {
    if (!client->user) continue;
    auto user = service.find_user(client->user->name);
    if (user && user->credentials == client->user->credentials)
      client->user = std::move(user);
    else
      client->is_dismissed = true;
  }
}

}  // namespace casbook::gateway
