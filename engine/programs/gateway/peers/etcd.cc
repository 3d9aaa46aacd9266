#include "gateway/peers/etcd.h"

#include <fstream>
#include <memory>

#include <curl/curl.h>
#include <sodium.h>
#include <nlohmann/json.hpp>

#include "base/error.h"
#include "base/visible_text.h"

namespace casbook::gateway {

namespace {

constexpr long kEtcdTimeoutMs = 3000, kWatchTimeoutMs = 30'000;
constexpr size_t kEtcdAnswerBytesMax = 4 << 20;
constexpr int kBase64 = sodium_base64_VARIANT_ORIGINAL;
// The result of a login while etcd needs none.
constexpr Code kAuthenticationOff = Code::setting_missing;

std::string to_base64(std::string_view bytes) {
  std::string text(sodium_base64_encoded_len(bytes.size(), kBase64), '\0');
  sodium_bin2base64(text.data(), text.size(), reinterpret_cast<const uint8_t*>(bytes.data()),
                    bytes.size(), kBase64);
  text.pop_back();
  return text;
}

std::string from_base64(const std::string& text) {
  std::string bytes(text.size(), '\0');
  size_t count = 0;
  const int failure =
      sodium_base642bin(reinterpret_cast<uint8_t*>(bytes.data()), bytes.size(), text.data(),
                        text.size(), nullptr, &count, nullptr, kBase64);
  return bytes.substr(0, failure == 0 ? count : 0);
}

Error not_etcd(const std::exception& failure) {
  return base::error_of(Code::io_error,
                        std::string("malformed reply from etcd: ") + failure.what());
}

// etcd gives its reason as JSON, or as plain text before a request has reached its gateway.
Error explain_status(long status, const std::string& body) {
  constexpr size_t kShownBytesMax = 300;
  const auto json = nlohmann::json::parse(body, nullptr, false);
  const bool has_message =
      json.is_object() && json.contains("message") && json["message"].is_string();
  const std::string said =
      has_message ? json["message"].get<std::string>() : body.substr(0, body.find('\n'));
  const std::string text = base::visible(said.substr(0, kShownBytesMax)) + " (HTTP status " +
                           std::to_string(status) + ")";
  if (status == 404)
    return base::error_of(Code::io_error,
                          text + ". Set enable-grpc-gateway to true in etcd's configuration");
  const auto mentions = [&](const char* words) { return said.find(words) != said.npos; };
  if (mentions("authentication is not enabled")) return base::error_of(kAuthenticationOff, text);
  if (status == 401 || status == 403 || mentions("auth") || mentions("user name"))
    return base::error_of(Code::no_permission, text + ". Check etcd_user and etcd_password_file");
  return base::error_of(Code::io_error, text);
}

bool concerns_login(const Error& error) {
  return error.code == Code::no_permission || error.code == kAuthenticationOff;
}

bool has_revocation_list(const char* path) {
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);)
    if (line.starts_with("-----BEGIN X509 CRL-----")) return true;
  return false;
}

}  // namespace

struct Etcd::Transfer {
  const Etcd& etcd;
  bool is_watch;
  std::string answer{};

  // A watch answers once that it was created, and then with each change.
  bool has_news() const { return is_watch && std::ranges::count(answer, '\n') > 1; }

  static size_t take(char* bytes, size_t, size_t count, void* self) {
    auto& transfer = *static_cast<Transfer*>(self);
    transfer.answer.append(bytes, count);
    return transfer.has_news() || transfer.answer.size() > kEtcdAnswerBytesMax ? 0 : count;
  }
  static int check(void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    const Etcd& etcd = static_cast<Transfer*>(self)->etcd;
    return etcd.is_cancelled_ && etcd.is_cancelled_();
  }
};

Etcd::Etcd(const GatewayConfig& config, std::function<bool()> is_cancelled)
    : urls_(config.etcd),
      key_(to_base64(config.etcd_key)),
      user_(config.etcd_user),
      password_file_(config.etcd_password_file),
      needs_authentication_(
          read_etcd_variable("ETCDCTL_CERT").empty() &&
          std::ranges::any_of(urls_, [&](auto& url) { return needs_protection(config, url); })),
      is_cancelled_(std::move(is_cancelled)) {}

Result<std::string> Etcd::post_to(const std::string& url, const std::string& body, bool is_watch) {
  char reason[CURL_ERROR_SIZE] = "";
  const std::unique_ptr<CURL, void (*)(CURL*)> handle(curl_easy_init(), curl_easy_cleanup);
  if (!handle) return Code::no_memory;
  Transfer transfer{*this, is_watch};
  const auto set = [&](CURLoption option, auto value) {
    curl_easy_setopt(handle.get(), option, value);
  };
  set(CURLOPT_URL, url.c_str()), set(CURLOPT_POSTFIELDS, body.c_str());
  set(CURLOPT_PROXY, ""), set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_CONNECTTIMEOUT_MS, kEtcdTimeoutMs);
  set(CURLOPT_TIMEOUT_MS, is_watch ? kWatchTimeoutMs : kEtcdTimeoutMs);
  set(CURLOPT_WRITEFUNCTION, &Transfer::take), set(CURLOPT_WRITEDATA, &transfer);
  set(CURLOPT_XFERINFOFUNCTION, &Transfer::check), set(CURLOPT_XFERINFODATA, &transfer);
  set(CURLOPT_NOPROGRESS, 0L);
  for (const auto& [option, variable] : {std::pair{CURLOPT_CAINFO, "ETCDCTL_CACERT"},
                                         {CURLOPT_SSLCERT, "ETCDCTL_CERT"},
                                         {CURLOPT_SSLKEY, "ETCDCTL_KEY"}})
    if (const char* const path = getenv(variable)) set(option, path);
  const char* const authorities = getenv("ETCDCTL_CACERT");
  // curl would otherwise also trust the system's directory of authorities.
  if (authorities) set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  if (authorities && has_revocation_list(authorities)) set(CURLOPT_CRLFILE, authorities);
  set(CURLOPT_ERRORBUFFER, reason);
  const std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers(
      token_.empty() ? nullptr : curl_slist_append(nullptr, ("Authorization: " + token_).c_str()),
      curl_slist_free_all);
  set(CURLOPT_HTTPHEADER, headers.get());
  const CURLcode done = curl_easy_perform(handle.get());
  long status = 0;
  curl_easy_getinfo(handle.get(), CURLINFO_RESPONSE_CODE, &status);
  const bool has_watched = transfer.has_news() || (is_watch && done == CURLE_OPERATION_TIMEDOUT);
  if (status == 200 && (is_watch ? has_watched : done == CURLE_OK))
    return std::move(transfer.answer);
  Error failure = done != CURLE_OK ? base::error_of(Code::io_error, curl_easy_strerror(done))
                                   : explain_status(status, transfer.answer);
  if (done == CURLE_PEER_FAILED_VERIFICATION) failure.detail += ": " + base::visible(reason);
  failure.detail.insert(0, "etcd at " + url + ": ");
  return failure;
}

// Succeeds without a token while etcd's authentication is off, if that is allowed.
Result<void> Etcd::log_in() try {
  token_.clear();
  const auto password = read_password("etcd_password_file", password_file_);
  if (!password) return password.error();
  const nlohmann::json request{{"name", user_}, {"password", *password}};
  const auto answer = post_to_any("/v3/auth/authenticate", request.dump(), false);
  if (!answer && answer.error().code != kAuthenticationOff) return answer.error();
  if (!answer && needs_authentication_)
    return base::error_of(
        Code::no_permission,
        "etcd's authentication is off, so every client can change the layout. Run "
        "etcdctl auth enable, or set trust_network = true");
  if (!answer) return {};
  const auto token = nlohmann::json::parse(*answer).at("token").get<std::string>();
  if (token.find_first_of("\r\n") != token.npos) throw std::invalid_argument("invalid token");
  token_ = token;
  return {};
} catch (const std::exception& failure) {
  return not_etcd(failure);
}

// Logs in again if the token has expired, the users have changed, or authentication has been turned
// on or off. etcd has then executed nothing.
Result<std::string> Etcd::post(const char* path, const std::string& body, bool is_watch) {
  if (user_.empty()) return post_to_any(path, body, is_watch);
  if (token_.empty())
    if (auto known = log_in(); !known) return known.error();
  auto answer = post_to_any(path, body, is_watch);
  if (answer || !concerns_login(answer.error())) return answer;
  if (auto known = log_in(); !known) return known.error();
  return post_to_any(path, body, is_watch);
}

Result<std::string> Etcd::post_to_any(const char* path, const std::string& body, bool is_watch) {
  Result<std::string> answer = base::bad_argument("etcd: expected the URL of a member");
  for (size_t tries = 0; tries < urls_.size(); ++tries, ++member_) {
    answer = post_to(urls_[member_ % urls_.size()] + path, body, is_watch);
    if (answer || concerns_login(answer.error()) || (is_cancelled_ && is_cancelled_())) break;
  }
  return answer;
}

Result<StoredLayout> Etcd::read() try {
  const auto answer = post("/v3/kv/range", nlohmann::json{{"key", key_}}.dump(), false);
  if (!answer) return answer.error();
  const auto json = nlohmann::json::parse(*answer);
  StoredLayout stored{.seen = std::stoull(json.at("header").at("revision").get<std::string>())};
  if (!json.contains("kvs")) return stored;
  const auto& entry = json.at("kvs").at(0);
  auto layout = sharding::Layout::parse(from_base64(entry.value("value", "")));
  if (!layout) return layout.error();
  stored.layout = std::move(*layout);
  stored.changed = std::stoull(entry.at("mod_revision").get<std::string>());
  return stored;
} catch (const std::exception& failure) {
  return not_etcd(failure);
}

Result<void> Etcd::write(const sharding::Layout& layout, const StoredLayout& read) try {
  nlohmann::json request;
  request["compare"].push_back({{"key", key_}, {"target", "MOD"}, {"mod_revision", read.changed}});
  const std::string value = to_base64(layout.text());
  request["success"][0]["request_put"] = {{"key", key_}, {"value", value}};
  request["failure"][0]["request_range"] = {{"key", key_}};
  const size_t first_member = member_;
  const auto answer = post("/v3/kv/txn", request.dump(), false);
  if (!answer) return answer.error();
  const auto json = nlohmann::json::parse(*answer);
  if (json.value("succeeded", false)) return {};
  // A member whose reply was lost may have executed this very write.
  const nlohmann::json::json_pointer stored("/responses/0/response_range/kvs/0/value");
  if (member_ != first_member && json.value(stored, "") == value) return {};
  return base::error_of(Code::settings_changed,
                        "another command changed the layout in etcd. Run this command again");
} catch (const std::exception& failure) {
  return not_etcd(failure);
}

Result<void> Etcd::wait_for_change(const StoredLayout& read) {
  nlohmann::json request;
  request["create_request"] = {{"key", key_}, {"start_revision", read.seen + 1}};
  const auto answer = post("/v3/watch", request.dump(), true);
  return answer ? Result<void>() : answer.error();
}

}  // namespace casbook::gateway
