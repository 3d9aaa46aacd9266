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

#include <casbook/types.h>

namespace casbook::gateway {

// The user of a connection that has not authenticated, and of AUTH without a name.
constexpr std::string_view kDefaultUser = "default";

// The key of a user's setting is this prefix followed by the name.
constexpr std::string_view kUserSettingPrefix = "gateway.user.";

enum class Right { read, lease, pay, manage, settings, operate, cluster };

struct Permission {
  Right right;
  std::string ledger{}, prefix{};  // an empty one matches everything
};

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

struct User {
  std::string name;
  Credentials credentials{};
  std::vector<Permission> permissions{};
  Quotas quotas{};

  // Returns whether it has the right over anything.
  bool has(Right right) const;
  bool has_everywhere(Right right) const;
  // Returns whether it has the right over every account of the ledger.
  bool has_over_ledger(Right right, std::string_view ledger) const;
  bool has_over_account(Right right, std::string_view ledger, const AccountId& id) const;
  // Returns whether it has the right over some account of the ledger.
  bool has_within_ledger(Right right, std::string_view ledger) const;
  // Returns whether it would have the right over an account with this ID in some ledger.
  bool has_over_id(Right right, const AccountId& id) const;
  // The settings that define users are never readable, because they hold password hashes.
  bool may_read_setting(std::string_view key) const;
  // `lease` includes `read`.
  bool has_over_lease(Right right, std::string_view lease) const;
  // Returns no_permission, naming the right and its object, if there is one.
  Error lacks(Right right, std::string_view object = {}) const;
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
