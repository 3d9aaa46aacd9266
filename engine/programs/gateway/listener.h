// A listening socket, TCP or Unix.
#pragma once

#include <functional>

#include "arena/os_file.h"
#include "gateway/commands/loop.h"
#include "gateway/protocol/config.h"

namespace casbook::gateway {

// Listens at `path`, with the permissions of the file `book`. Replaces a socket that a killed
// gateway left behind. Errors: bad_argument, file_exists, io_error, no_permission.
Result<arena::OsFile> listen_at_path(const std::string& path, const std::string& book);

// Both return port 0 for a Unix socket.
Endpoint own_endpoint(int fd);
Endpoint peer_endpoint(int fd);

class Listener {
 public:
  using Admit = std::function<void(arena::OsFile socket)>;

  // The destructor removes `path`, which is empty for TCP.
  Listener(Loop& loop, arena::OsFile socket, std::string path, Admit admit);
  ~Listener();

  // Resumes accepting after a pause for lack of descriptors or memory.
  void resume();

 private:
  void accept_some();

  const arena::OsFile socket_;
  const std::string path_;
  const Admit admit_;
  Handle<uv_poll_t> poll_;
  bool is_paused_ = true;
};

}  // namespace casbook::gateway
