// A listening socket, TCP or Unix.
#pragma once

#include <functional>

#include "arena/os_file.h"
#include "gateway/commands/loop.h"
#include "gateway/protocol/config.h"

namespace casbook::gateway {

// Returns a socket that listens at `path`, for those who may write the file `book`. Takes the place
// of one that a killed gateway left. Errors: bad_argument, file_exists, io_error, no_permission.
Result<arena::OsFile> listen_at_path(const std::string& path, const std::string& book);

// Both return port 0 for a Unix socket.
Endpoint own_endpoint(int fd);
Endpoint peer_endpoint(int fd);

class Listener {
 public:
  using Admit = std::function<void(arena::OsFile socket)>;

  // `path`, of a Unix socket, is removed at the end.
  Listener(Loop& loop, arena::OsFile socket, std::string path, Admit admit);
  ~Listener();

  // Goes on accepting: it pauses when descriptors or memory run out.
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
