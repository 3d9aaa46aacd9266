// The idle connections from one process to the history socket of one book. Thread-safe.
//
// A program may close descriptors that it does not know, and their numbers may then stand for other
// files. So a kept socket is used or closed only if its number still stands for that socket.
#pragma once

#include <mutex>
#include <optional>
#include <vector>

#include "arena/os_file.h"

namespace casbook::api {

class KeptSockets {
 public:
  struct Socket {
    arena::OsFile file;
    arena::FileIdentity identity;
  };

  KeptSockets() = default;
  ~KeptSockets();
  KeptSockets(const KeptSockets&) = delete;
  KeptSockets& operator=(const KeptSockets&) = delete;

  // Prepares a new connection for keep().
  static Socket identify(arena::OsFile file);
  // Removes the socket that was kept last. The daemon may have closed its end meanwhile.
  std::optional<Socket> take();
  // Closes the socket if a few are kept already.
  // Precondition: every request on it has had its whole reply.
  void keep(Socket socket);

 private:
  std::mutex mutex_;  // of `idle_`
  std::vector<Socket> idle_;
};

}  // namespace casbook::api
