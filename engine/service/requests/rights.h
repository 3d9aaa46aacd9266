// What the sender of a request may do. A gateway's user has some rights, and a process that has the
// book's file has all.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include <casbook/types.h>

namespace casbook::service {

// The key of a user's setting is this prefix followed by the name.
constexpr std::string_view kUserSettingPrefix = "gateway.user.";

enum class Right { read, lease, pay, manage, settings, operate, cluster };
constexpr std::array<std::string_view, 7> kRightNames = {"read",     "lease",   "pay",    "manage",
                                                         "settings", "operate", "cluster"};

struct Permission {
  Right right;
  std::string ledger{}, prefix{};  // an empty one matches everything
};

struct Rights {
  static const Rights& all();

  std::string name{};  // of the user
  std::vector<Permission> permissions{};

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
  // Returns that error unless it has the right over something.
  Result<void> expect(Right right) const;
  // Returns no_permission unless it has `read` without a ledger or a prefix.
  Result<void> expect_unrestricted_read() const;
};

}  // namespace casbook::service
