// Stores the layout of a sharded deployment in etcd, through its JSON API. Blocks; not thread-safe.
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
  std::optional<sharding::Layout> layout;  // absent if the key does not exist
  uint64_t changed = 0, seen = 0;          // the etcd revisions of the key and of the whole store
};

class Etcd {
 public:
  // `is_cancelled` is asked about once a second while a request is under way.
  explicit Etcd(const GatewayConfig& config, std::function<bool()> is_cancelled = {});

  // All three fail with io_error if no member answers, and no_permission if etcd refuses the user.
  // read() fails with bad_argument if the value is not a layout.
  Result<StoredLayout> read();
  // Fails with settings_changed if the key has changed since it was read.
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
  const bool needs_authentication_;  // An etcd whose authentication is off is then refused.
  const std::function<bool()> is_cancelled_;
  std::string token_;
  size_t member_ = 0;
};

}  // namespace casbook::gateway
