#include "service/requests/rights.h"

#include <algorithm>

#include "base/error.h"
#include "base/id_spelling.h"
#include "base/quote.h"

namespace casbook::service {

const Rights& Rights::all() {
  using enum Right;
  // It is never destroyed, because a client's threads can outlast the program's static objects.
  static const auto* const everything =
      new Rights{.permissions = {{read}, {lease}, {pay}, {manage}, {settings}}};
  return *everything;
}

bool Rights::has(Right right) const {
  return std::any_of(permissions.begin(), permissions.end(),
                     [&](const Permission& one) { return one.right == right; });
}

bool Rights::has_everywhere(Right right) const {
  return std::any_of(permissions.begin(), permissions.end(), [&](const Permission& one) {
    return one.right == right && one.ledger.empty() && one.prefix.empty();
  });
}

bool Rights::has_over_ledger(Right right, std::string_view ledger) const {
  return std::any_of(permissions.begin(), permissions.end(), [&](const Permission& one) {
    return one.right == right && (one.ledger.empty() || one.ledger == ledger) && one.prefix.empty();
  });
}

// Uses the canonical form, so that no spelling of an ID has more rights than another.
bool Rights::has_over_account(Right right, std::string_view ledger, const AccountId& id) const {
  return std::any_of(permissions.begin(), permissions.end(), [&](const Permission& one) {
    return one.right == right && (one.ledger.empty() || one.ledger == ledger) &&
           (one.prefix.empty() || base::canonical_text(id.value).starts_with(one.prefix));
  });
}

bool Rights::has_within_ledger(Right right, std::string_view ledger) const {
  return std::any_of(permissions.begin(), permissions.end(), [&](const Permission& one) {
    return one.right == right && (one.ledger.empty() || one.ledger == ledger);
  });
}

bool Rights::has_over_id(Right right, const AccountId& id) const {
  return std::any_of(permissions.begin(), permissions.end(), [&](const Permission& one) {
    return one.right == right && has_over_account(right, one.ledger, id);
  });
}

bool Rights::may_read_setting(std::string_view key) const {
  if (key.starts_with(kUserSettingPrefix)) return false;
  return std::any_of(permissions.begin(), permissions.end(), [&](const Permission& one) {
    return one.right == Right::settings && key.starts_with(one.prefix);
  });
}

bool Rights::has_over_lease(Right right, std::string_view lease) const {
  return std::any_of(permissions.begin(), permissions.end(), [&](const Permission& one) {
    return (one.right == right || one.right == Right::lease) && one.ledger.empty() &&
           lease.starts_with(one.prefix);
  });
}

Error Rights::lacks(Right right, std::string_view object) const {
  std::string detail = "user " + name + " does not have the permission ";
  detail += kRightNames[static_cast<size_t>(right)];
  if (!object.empty())
    detail += " for " + base::quoted(object);
  else if (has(right))
    detail += " for the account concerned";
  return base::error_of(Code::no_permission, std::move(detail));
}

Result<void> Rights::expect(Right right) const {
  return has(right) ? Result<void>() : lacks(right);
}

Result<void> Rights::expect_unrestricted_read() const {
  if (has_everywhere(Right::read)) return {};
  return base::error_of(
      Code::no_permission,
      "user " + name + " does not have the permission read without a ledger or a prefix");
}

}  // namespace casbook::service
