#include "api/forward/daemon_connection.h"

#include "arena/local_socket.h"
#include "base/assert.h"

namespace casbook::api {

namespace {

class SocketConnection final : public DaemonConnection {
 public:
  Result<void> open(const Core& core) override {
    const std::string& book_path = core.mapping->path();
    auto socket = arena::connect_to_daemon(arena::call_socket_path(book_path), book_path);
    if (!socket) return socket.error();
    socket_ = std::move(*socket);
    return {};
  }

  void close() override { socket_.close(); }

  bool exchange(base::Bytes& out, base::Bytes& in) override {
    CASBOOK_ASSERT(socket_.is_open());
    const bool is_sent = arena::send_available(socket_, out);
    return arena::receive_available(socket_, in) && is_sent;
  }

  int descriptor() const override { return socket_.fd(); }

 private:
  arena::OsFile socket_;
};

}  // namespace

std::unique_ptr<DaemonConnection> make_socket_connection() {
  return std::make_unique<SocketConnection>();
}

}  // namespace casbook::api
