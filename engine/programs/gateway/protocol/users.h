// Users and their permissions. A user is a name and a line of these words (docs/gateway.md):
//
//   password=HASH certificate nopass rate=N connections=N locks=N holds=N ids=PREFIX
//   read[:LEDGER[:PREFIX]] pay[:LEDGER[:PREFIX]] lease[:PREFIX] operate cluster
//   manage[:LEDGER[:PREFIX]] settings[:PREFIX]
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "service/requests/rights.h"

namespace casbook::gateway {

// The user of a connection that has not authenticated, and of AUTH without a name.
constexpr std::string_view kDefaultUser = "default";

using service::kUserSettingPrefix;
using service::Permission;
using service::Right;

struct Credentials {
  std::string password_hash;
  bool by_certificate = false;  // accepts a certificate whose common name is the user's name
  bool is_open = false;         // nopass, which applies only to loopback and the Unix socket
  bool operator==(const Credentials&) const = default;
};

// Zero or empty means that there is no limit.
struct Quotas {
  uint32_t requests_per_second = 0;
  uint32_t connections = 0;
  uint32_t locks = 0;
  uint32_t holds = 0;
  std::string id_prefix{};
};

struct User : service::Rights {
  Credentials credentials{};
  Quotas quotas{};

  // Returns no_permission if the user is confined to other payment IDs.
  Result<void> check_payment_id(const PaymentId& id) const {
    return quotas.id_prefix.empty() ? Result<void>() : check_payment_id_slow(id);
  }
  Result<void> check_payment_id_slow(const PaymentId& id) const;
};

using Users = std::map<std::string, std::shared_ptr<const User>, std::less<>>;

// A bad_argument error gives the number of the wrong word, since its text may be a password.
Result<User> parse_user(std::string_view name, std::string_view text);
// Parses lines of "NAME TEXT"; a word that begins with # begins a comment. Errors name the line.
Result<Users> parse_users(std::string_view lines);

}  // namespace casbook::gateway
