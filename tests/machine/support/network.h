// Relays the connections to gateways and those of forwarded calls, so that it can delay or cut
// them.
//
// Each direction of a connection keeps its order, as in TCP. Bytes that are held back still arrive
// after their sender has closed the connection or died.
#pragma once

#include <utility>

#include <sys/socket.h>

#include "arena/os_file.h"
#include "machine/support/scheduler.h"

namespace casbook::machine {

// Returns 1 ms to 2^bits ms, where each order of magnitude is equally likely.
int64_t draw_duration_ns(uint64_t bits);

class Network {
 public:
  enum class Reach {
    open,
    silent,      // New connections are established, but no bytes pass.
    unreachable  // No bytes pass, and connect() never completes.
  };

  // There is at most one at a time.
  Network();
  ~Network();
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  // Connections to the IPv4 address, at any port, then lead to the listener at `port`.
  void add_address(const std::string& address, uint16_t port) { routes_[address].port = port; }
  void add_socket_path(const std::string& path) { routes_[path] = {}; }
  void add_name(const std::string& name, std::vector<std::string> addresses) {
    names_[name] = std::move(addresses);
  }

  void set_reach(const std::string& address, Reach reach);
  // One in `odds` messages is held back or cuts its connection. With 0, none is.
  void set_fault_odds(uint64_t odds) { fault_odds_ = odds; }
  // Delivers all messages that are held back, unless their address is not open.
  void release_messages();
  void cut_connections();

  // The rest is for socket_calls.cc.
  static Network* find();
  int connect(int fd, const sockaddr* address, socklen_t bytes);
  std::vector<std::string> resolve(const std::string& name);

 private:
  struct Route {
    uint16_t port = 0;  // It is 0 for a Unix socket.
    Reach reach = Reach::open;
  };
  // The relay's socket to one party, and what that party has sent.
  struct End {
    arena::OsFile socket;
    std::string bytes{};
    int64_t held_until_ns = 0;
  };
  struct Connection {
    const Route* route = nullptr;
    End client;
    End server;
  };

  void relay();
  void receive(Connection& connection, End& from);
  // Returns when there is more to do.
  static int64_t pass_on(Connection& connection, End& from, End& to);
  void wake() const;

  std::map<std::string, Route> routes_;
  std::map<std::string, std::vector<std::string>> names_;
  std::list<Connection> connections_;
  std::vector<arena::OsFile> unanswered_;  // the other ends of connections that never complete
  uint64_t fault_odds_ = 0;
  arena::OsFile wake_;
  Process& process_;
};

}  // namespace casbook::machine
