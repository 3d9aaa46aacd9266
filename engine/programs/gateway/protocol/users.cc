#include "gateway/protocol/users.h"

#include <array>

#include <casbook/payment.h>

#include "base/id_spelling.h"
#include "base/limits.h"
#include "gateway/protocol/request_reader.h"

namespace casbook::gateway {

namespace {

constexpr size_t kHashBytesMax = 127;
constexpr uint32_t kQuotaMax = 100'000'000;

// Consumes the text through the first separator, and returns the part before it.
std::string_view take_until(std::string_view& text, std::string_view separators) {
  const std::string_view taken = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(std::min(text.size(), taken.size() + 1));
  return taken;
}

// Returns an empty word at the end, and at a comment.
std::string_view take_user_word(std::string_view& text) {
  constexpr std::string_view kBlanks = " \t\r";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(kBlanks)));
  return text.starts_with('#') ? std::string_view() : take_until(text, kBlanks);
}

// A colon with nothing after it is refused: an empty variable in a template must not grant all.
std::optional<Permission> parse_permission(std::string_view word) {
  bool has_more = word.find(':') != word.npos;
  using service::kRightNames;
  const auto* const known = std::ranges::find(kRightNames, take_until(word, ":"));
  if (known == kRightNames.end()) return std::nullopt;
  Permission permission{static_cast<Right>(known - kRightNames.begin())};
  if (!has_more) return permission;
  if (permission.right >= Right::operate) return std::nullopt;
  if (permission.right != Right::lease && permission.right != Right::settings) {
    has_more = word.find(':') != word.npos;
    const std::string_view ledger = take_until(word, ":");
    if (ledger.empty()) return std::nullopt;
    if (ledger != "*") permission.ledger = ledger;
  }
  if (has_more && (word.empty() || word.ends_with('*'))) return std::nullopt;
  permission.prefix = word;
  return permission;
}

// Returns null on success, or a description of what was expected.
const char* set_quota(std::string_view word, uint32_t& quota) {
  take_until(word, "=");
  if (quota == 0 && parse_within("quota", word, 1, kQuotaMax, quota)) return nullptr;
  return "each of rate=N, connections=N, locks=N and holds=N at most once, with N from 1 to "
         "100000000";
}

// Returns whether `text` has the form of a long ID's digest, which is another spelling of that ID.
bool is_digest_of_long_id(std::string_view text) {
  return text.size() == kIdBytesMax && text.starts_with("long:");
}

// Returns null on success, or a description of what was expected.
const char* add_user_word(std::string_view word, User& user) {
  Credentials& credentials = user.credentials;
  if (word == "nopass") {
    credentials.is_open = true;
  } else if (word == "certificate") {
    credentials.by_certificate = true;
  } else if (word.starts_with("password=")) {
    take_until(word, "=");
    if (!word.starts_with("$argon2id$") || std::count(word.begin(), word.end(), '$') != 5 ||
        word.size() > kHashBytesMax || !credentials.password_hash.empty())
      return "a single password hash, as printed by casbook gateway --hash-password";
    credentials.password_hash = word;
  } else if (word.starts_with("rate=")) {
    return set_quota(word, user.quotas.requests_per_second);
  } else if (word.starts_with("connections=")) {
    return set_quota(word, user.quotas.connections);
  } else if (word.starts_with("locks=")) {
    return set_quota(word, user.quotas.locks);
  } else if (word.starts_with("holds=")) {
    return set_quota(word, user.quotas.holds);
  } else if (word.starts_with("ids=")) {
    take_until(word, "=");
    if (word.empty() || word.ends_with('*') || !user.quotas.id_prefix.empty())
      return "a single ids=PREFIX. A prefix cannot be empty or end with the wildcard *";
    user.quotas.id_prefix = word;
  } else if (auto permission = parse_permission(word)) {
    user.permissions.push_back(std::move(*permission));
  } else {
    return "password=HASH, certificate, nopass, rate=N, connections=N, locks=N, holds=N, "
           "ids=PREFIX, "
           "read[:LEDGER[:PREFIX]], pay[:LEDGER[:PREFIX]], "
           "manage[:LEDGER[:PREFIX]], lease[:PREFIX], settings[:PREFIX], operate or cluster. A "
           "prefix cannot be empty or end with the wildcard *";
  }
  return nullptr;
}

}  // namespace

// All spellings of an ID are judged by one text, so two users whose prefixes do not overlap share
// no ID. A digest does not show the text that it stands for, and is refused.
Result<void> User::check_payment_id_slow(const PaymentId& id) const {
  const std::string text = base::canonical_text(id.value);
  if (text.starts_with(quotas.id_prefix) && !is_digest_of_long_id(text)) return {};
  std::string detail = "user " + name + " may use only payment IDs that begin with ";
  detail += base::quoted(quotas.id_prefix) + " and are not digests, got " + base::quoted(text);
  return base::error_of(Code::no_permission, std::move(detail));
}

Result<User> parse_user(std::string_view name, std::string_view text) {
  const auto is_plain = [](char c) { return c > ' ' && c <= '~' && c != '='; };
  if (name.empty() || name.size() > kUserNameBytesMax ||
      !std::all_of(name.begin(), name.end(), is_plain))
    return base::bad_argument("user: expected a name of 1 to 64 ASCII characters, without =");
  User user{{.name = std::string(name)}};
  size_t count = 0;
  for (std::string_view word; !(word = take_user_word(text)).empty();) {
    ++count;
    if (const char* expected = add_user_word(word, user))
      return base::bad_argument("user " + user.name + ", word " + std::to_string(count) +
                                ": expected " + expected);
  }
  const Credentials& given = user.credentials;
  if (given.is_open == (given.by_certificate || !given.password_hash.empty()))
    return base::bad_argument(
        "user " + user.name +
        ": expected a way to log in: password=HASH, certificate, both of these, or nopass alone");
  return user;
}

Result<Users> parse_users(std::string_view lines) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (lines.starts_with(kByteOrderMark)) lines.remove_prefix(kByteOrderMark.size());
  Users users;
  for (size_t number = 1; !lines.empty(); ++number) {
    std::string_view line = take_until(lines, "\n");
    const std::string_view name = take_user_word(line);
    if (name.empty()) continue;
    auto user = parse_user(name, line);
    if (user && users.contains(name))
      user = base::bad_argument("user " + base::quoted(name) + " is defined twice");
    if (!user)
      return base::bad_argument("line " + std::to_string(number) + ": " + user.error().detail);
    users.emplace(name, std::make_shared<const User>(std::move(*user)));
  }
  return users;
}

}  // namespace casbook::gateway
