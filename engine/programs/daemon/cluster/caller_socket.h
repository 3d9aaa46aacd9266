// The socket at which this host's processes hand their calls to the daemon. Whoever may write the
// book may connect. No caller is ever waited for: one that does not read its answers is cut off.
#pragma once

#include <functional>
#include <map>
#include <mutex>

#include "arena/os_file.h"
#include "node/call_relay.h"

namespace casbook::daemon {

class CallerSocket {
 public:
  // They are called by serve(), and may call deliver().
  struct Handlers {
    std::function<void(uint32_t caller, base::Bytes& frames)> submit;
    std::function<void(uint32_t caller)> forget;
  };

  // Errors: io_error.
  static Result<std::unique_ptr<CallerSocket>> open(std::string book_path, Handlers handlers);
  ~CallerSocket();
  CallerSocket(const CallerSocket&) = delete;
  CallerSocket& operator=(const CallerSocket&) = delete;

  // Handles what has arrived, or arrives within the timeout. One thread.
  void serve(std::chrono::milliseconds timeout);
  // Any thread.
  void deliver(replicate::CallerMails&& mails);

 private:
  struct Connection {
    arena::OsFile socket;
    base::Bytes received{};  // of the thread that serves
    base::Bytes unsent{};
    bool awaits_room = false;
    bool is_cut_off = false;
  };

  CallerSocket(std::string book_path, Handlers handlers, arena::OsFile epoll);
  // Keeps the socket and the file of holders in place, with the book's permissions.
  void refresh();
  Result<void> listen();
  bool has_name() const;
  void accept_waiting();
  void handle(uint32_t caller);
  void send_unsent(uint32_t caller, Connection& connection) const;
  bool watch(int operation, const arena::OsFile& socket, uint32_t id, uint32_t events) const;

  const std::string book_path_, path_;
  const Handlers handlers_;
  const arena::OsFile epoll_;
  arena::OsFile listener_;
  arena::FileIdentity identity_;
  int64_t next_refresh_ns_ = 0;
  uint32_t last_caller_ = 0;
  // Of the map and what is unsent. Only the thread that serves adds and removes connections.
  std::mutex mutex_;
  std::map<uint32_t, Connection> connections_;
};

}  // namespace casbook::daemon
