#include "api/kept_sockets.h"

#include <memory>
#include <utility>

#include <sys/stat.h>

#include "base/assert.h"

namespace casbook::api {

namespace {

constexpr size_t kKeptSocketsMax = 4;

arena::FileIdentity read_socket_identity(const arena::OsFile& file) {
  struct stat status{};
  return fstat(file.fd(), &status) == 0 ? arena::identity_of(status) : arena::FileIdentity{};
}

// Forgets the descriptor, without closing it, if its number stands for another file by now.
void disown_if_replaced(KeptSockets::Socket& socket) {
  if (read_socket_identity(socket.file) != socket.identity) std::construct_at(&socket.file);
}

}  // namespace

// It takes no lock, because a forked child may have inherited the mutex in its locked state.
KeptSockets::~KeptSockets() {
  for (Socket& socket : idle_) disown_if_replaced(socket);
}

KeptSockets::Socket KeptSockets::identify(arena::OsFile file) {
  const arena::FileIdentity identity = read_socket_identity(file);
  return {std::move(file), identity};
}

std::optional<KeptSockets::Socket> KeptSockets::take() {
  std::unique_lock lock(mutex_);
  if (idle_.empty()) return std::nullopt;
  Socket socket = std::move(idle_.back());
  idle_.pop_back();
  lock.unlock();
  disown_if_replaced(socket);
  if (!socket.file.is_open()) return std::nullopt;
  return socket;
}

void KeptSockets::keep(Socket socket) {
  CASBOOK_ASSERT(socket.file.is_open());
  const std::lock_guard lock(mutex_);
  if (idle_.size() < kKeptSocketsMax && socket.identity != arena::FileIdentity{})
    idle_.push_back(std::move(socket));
}

}  // namespace casbook::api
