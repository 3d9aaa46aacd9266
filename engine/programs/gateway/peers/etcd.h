// The layout of a cluster under one key of etcd, by its JSON gateway. Blocking; one thread.
//
// For https it takes ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY, as etcdctl does. It reads
// those files for each request, and the password for each login.
#pragma once

#include <functional>
#include <optional>

#include "gateway/protocol/config.h"
#include "slots/layout.h"

namespace casbook::gateway {

struct StoredLayout {
  std::optional<sharding::Layout> layout;  // none: the key is not there
  uint64_t changed = 0, seen = 0;  // etcd's revisions: of the key, and of all when it was read
};

class Etcd {
 public:
  // `is_cancelled` is asked about once a second while a request is under way.
  explicit Etcd(const GatewayConfig& config, std::function<bool()> is_cancelled = {});

  // Errors of all: io_error: no member answered; no_permission: etcd has refused the user.
  // Also bad_argument: the key holds no layout.
  Result<StoredLayout> read();
  // Also settings_changed: the key is no longer as it was read.
  Result<void> write(const sharding::Layout& layout, const StoredLayout& read);
  // Returns when the key has changed since it was read, or after half a minute.
  Result<void> wait_for_change(const StoredLayout& read);

 private:
  struct Transfer;
  Result<std::string> post(const char* path, const std::string& body, bool is_watch);
  Result<std::string> post_to_any(const char* path, const std::string& body, bool is_watch);
  Result<void> log_in();
  Result<std::string> post_to(const std::string& url, const std::string& body, bool is_watch);

  const std::vector<std::string> urls_;
  const std::string key_;  // in base64
  const std::string user_, password_file_;
  const std::function<bool()> is_cancelled_;
  std::string token_;
  size_t member_ = 0;
};

}  // namespace casbook::gateway
