#include "gateway/access.h"

#include <cerrno>
#include <fstream>

#include "journal/secret_file.h"
#include "support/event_log.h"
#include "support/listen_address.h"

namespace casbook::gateway {

namespace {

// Skips an invalid user, so that it cannot block the revocation of another.
Users users_among(const Settings& settings) {
  Users users;
  for (const Setting& setting : settings.in_force) {
    if (!setting.key.starts_with(kUserSettingPrefix)) continue;
    const std::string name = setting.key.substr(kUserSettingPrefix.size());
    if (auto user = parse_user(name, setting.value.value_or("")))
      users.emplace(name, std::make_shared<const User>(std::move(*user)));
    else
      daemon::log_event(daemon::Severity::error, "user_ignored", {{"error", user.error().detail}});
  }
  return users;
}

}  // namespace

Result<void> check_listeners(const GatewayConfig& config) {
  for (const std::string& address : config.listen) {
    if (config.users_file.empty())
      return base::bad_argument(
          "listen: a gateway without users serves only its Unix socket. To listen on " + address +
          ", name a users file in the key users or in --users. Its line \"default nopass read "
          "lease pay\" would let every user of this host pay without a password");
    const bool is_protected = !config.tls.certificate.empty() || config.trusts_network;
    if (!is_protected && !daemon::parse_listen_address(address)->is_loopback)
      return base::bad_argument(
          "listen: " + base::quoted(address) +
          " is not a loopback address, so it needs TLS. Set tls_certificate and tls_key, which "
          "casbook gateway --issue-certificate can write. If the network is trusted, set "
          "trust_network = true instead");
  }
  return {};
}

Result<Users> read_users(const GatewayConfig& config) {
  constexpr size_t kUsersBytesMax = 1 << 20;
  const std::string& path = config.users_file;
  if (path.empty()) return parse_users("default nopass read lease pay operate cluster");
  if (auto guarded = journal::guard_secret_file("users", path); !guarded) return guarded.error();
  std::ifstream file(path);
  if (!file) return arena::os_error(errno, "open", path);
  std::string text(kUsersBytesMax, '\0');
  text.resize(file.read(text.data(), std::ssize(text)).gcount());
  if (!file.eof() || file.bad())
    return base::bad_argument(path + ": expected a readable users file smaller than 1MiB");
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
      return base::bad_argument("listen: " + base::quoted(address) +
                                " is not a loopback address. To listen there, give --users a file "
                                "that has a user with a password or a certificate");
  return {};
}

void install_users(Service& service, Users users) {
  service.users = std::move(users);
  service.subscriptions.wake_all();
  for (const auto& [id, client] : service.clients) {
    if (!client->user) continue;
    auto user = service.find_user(client->user->name);
    if (user && user->credentials == client->user->credentials)
      client->user = std::move(user);
    else
      client->is_closing = true;
  }
}

void BookUsers::follow(Service& service) {
  const BookFile* const file = service.file();
  if (!file) return;
  if (service.file_number == file_number_ && file->book().settings_position() == installed_) return;
  const auto settings = file->book().settings();
  if (!settings || file->core().has_moved() ||
      !file->read_watermarks().cover(file->best_level(), settings->position.lsn()))
    return;
  // A follower that rebuilds its book passes through earlier settings, with users that were
  // revoked since. After a restore positions are lower too, but a new change has a later date.
  const int64_t date_ms = settings->history.empty() ? 0 : settings->history.back().time_ms;
  if (!file->leads() && settings->position < installed_ && date_ms <= installed_date_ms_) return;
  file_number_ = service.file_number;
  installed_ = settings->position;
  installed_date_ms_ = date_ms;
  install_users(service, users_among(*settings));
  daemon::log_event(daemon::Severity::info, "users_changed",
                    {{"users", service.users.size()}, {"position", installed_.value}});
}

}  // namespace casbook::gateway
