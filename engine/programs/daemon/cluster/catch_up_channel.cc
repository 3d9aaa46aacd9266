#include "daemon/cluster/catch_up_channel.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "daemon/cluster/name_lookup.h"
#include "daemon/cluster/other_release.h"

namespace casbook::daemon {

using arena::OsFile;
using transport::SealedStream;

namespace {

constexpr int kPollMs = 50;

Error broken(const char* call, int error_number) {
  return {
      .code = Code::io_error,
      .detail = std::string("catch-up connection: ") + call + ": " + std::strerror(error_number)};
}

Error not_believed(const char* why) {
  return {.code = Code::no_permission, .detail = std::string("catch-up connection: ") + why};
}

// Returns an error if the hello or welcome is of another wire version.
Result<void> expect_own_version(std::span<const std::byte> greeting) {
  const auto version = SealedStream::version_of(greeting);
  if (!version || *version == transport::kWireVersion) return {};
  return Error{.code = *version > transport::kWireVersion ? Code::format_newer : Code::format_older,
               .detail = "the peer of a catch-up connection " + explain_other_release(*version)};
}

// The socket, and until when.
struct Waiting {
  int fd;
  int64_t until_ns;
  const std::function<bool()>& must_stop;

  Result<void> wait(short events) const {
    for (;;) {
      if (must_stop()) return Code::wait_cancelled;
      const int64_t left_ms = (until_ns - base::monotonic_ns()) / 1'000'000;
      if (left_ms < 0) return broken("wait", ETIMEDOUT);
      pollfd ready{fd, events, 0};
      const int count = poll(&ready, 1, static_cast<int>(std::min<int64_t>(left_ms + 1, kPollMs)));
      if (count < 0 && errno != EINTR) return broken("poll", errno);
      if (count > 0) return {};
    }
  }

  Result<void> read(std::span<std::byte> into) const {
    // Progress: bytes, or the time is over.
    while (!into.empty()) {
      const ssize_t bytes = recv(fd, into.data(), into.size(), MSG_DONTWAIT);
      if (bytes == 0) return broken("receive", ECONNRESET);
      if (bytes > 0) {
        into = into.subspan(static_cast<size_t>(bytes));
      } else if (errno == EAGAIN) {
        if (auto waited = wait(POLLIN); !waited) return waited;
      } else if (errno != EINTR) {
        return broken("receive", errno);
      }
    }
    return {};
  }

  Result<void> write(std::span<const std::byte> bytes) const {
    // Progress: bytes, or the time is over.
    while (!bytes.empty()) {
      const ssize_t sent = ::send(fd, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent > 0) {
        bytes = bytes.subspan(static_cast<size_t>(sent));
      } else if (errno == EAGAIN) {
        if (auto waited = wait(POLLOUT); !waited) return waited;
      } else if (errno != EINTR) {
        return broken("send", errno);
      }
    }
    return {};
  }
};

Waiting waiting(const OsFile& socket, const ChannelOptions& options,
                std::chrono::milliseconds time) {
  return {socket.fd(), base::monotonic_ns() + std::chrono::nanoseconds(time).count(),
          options.must_stop};
}

// Falls back on the last known addresses if the lookup fails. The resolver's own timeouts bound
// the wait if there are none.
FoundAddresses find_server(const transport::MemberAddress& address, const ChannelOptions& options) {
  const auto earlier = recall_addresses(address);
  const auto until = std::chrono::steady_clock::now() + options.handshake_time;
  auto lookup = begin_lookup(address);
  while (lookup.wait_for(std::chrono::milliseconds(kPollMs)) != std::future_status::ready) {
    if (options.must_stop()) return Code::wait_cancelled;
    if (!earlier.empty() && std::chrono::steady_clock::now() > until) return earlier;
  }
  FoundAddresses found = lookup.get();
  if (!found && !earlier.empty()) return earlier;
  return found;
}

Result<OsFile> connect_to_ip(const transport::SocketAddress& address,
                             const ChannelOptions& options) {
  OsFile opened = transport::open_socket_for(address, SOCK_STREAM);
  if (!opened.is_open()) return broken("socket", errno);
  if (connect(opened.fd(), address.raw(), address.bytes()) != 0) {
    if (errno != EINPROGRESS) return broken("connect", errno);
    if (auto waited = waiting(opened, options, options.handshake_time).wait(POLLOUT); !waited)
      return waited.error();
    int error = 0;
    socklen_t bytes = sizeof error;
    if (getsockopt(opened.fd(), SOL_SOCKET, SO_ERROR, &error, &bytes) != 0) error = errno;
    if (error != 0) return broken("connect", error);
  }
  return opened;
}

Result<OsFile> open_connection(const std::string& address, const ChannelOptions& options) {
  const auto parsed = transport::parse_member_address("catch-up server", address);
  if (!parsed) return parsed.error();
  const FoundAddresses found = find_server(*parsed, options);
  if (!found) return found.error();
  Result<OsFile> opened = Code::io_error;
  for (const transport::SocketAddress& each : *found) {
    opened = connect_to_ip(each, options);
    if (opened || opened.error().code == Code::wait_cancelled) break;
  }
  return opened;
}

}  // namespace

Result<CatchUpChannel> CatchUpChannel::connect(const std::string& address,
                                               const transport::ClusterKeys& keys,
                                               const transport::StreamName& name,
                                               const ChannelOptions& options) {
  auto opened = open_connection(address, options);
  if (!opened) return opened.error();
  SealedStream stream = SealedStream::connect(keys, name);
  const Waiting steps = waiting(*opened, options, options.handshake_time);
  if (auto done = steps.write(stream.hello()); !done) return done.error();
  std::array<std::byte, transport::kStreamWelcomeBytes> welcome;
  if (auto done = steps.read(welcome); !done) {
    Error error = done.error();
    if (error.code == Code::io_error)
      error.detail += ". Check that the peer has the same cluster.id and release as this host";
    return error;
  }
  if (auto own = expect_own_version(welcome); !own)
    return Error{.code = Code::no_permission, .detail = own.error().detail};
  if (!stream.take_welcome(welcome))
    return not_believed("the peer has a different key or node ID");
  if (auto done = steps.write(stream.proof()); !done) return done.error();
  return CatchUpChannel(std::move(*opened), std::move(stream), options, name.server);
}

Result<void> CatchUpChannel::reach(const std::string& address, const ChannelOptions& options) {
  const auto opened = open_connection(address, options);
  return opened ? Result<void>() : opened.error();
}

Result<CatchUpChannel> CatchUpChannel::accept(OsFile socket, const transport::ClusterKeys& keys,
                                              const transport::StreamName& name,
                                              const ChannelOptions& options) {
  const Waiting steps = waiting(socket, options, options.handshake_time);
  std::array<std::byte, transport::kStreamHelloBytes> hello;
  if (auto done = steps.read(hello); !done) return done.error();
  if (auto own = expect_own_version(hello); !own) {
    (void)!steps.write(SealedStream::refuse_version());
    return own.error();
  }
  auto stream = SealedStream::accept(keys, name, hello);
  if (!stream) return not_believed("the peer's handshake is for a different cluster, node or key");
  if (auto done = steps.write(stream->welcome()); !done) return done.error();
  std::array<std::byte, transport::kStreamProofBytes> proof;
  if (auto done = steps.read(proof); !done) return done.error();
  if (!stream->take_proof(proof)) return not_believed("the peer does not have the cluster's key");
  const uint64_t peer = stream->client();
  return CatchUpChannel(std::move(socket), std::move(*stream), options, peer);
}

Result<void> CatchUpChannel::send(std::span<const std::byte> plain, bool is_last) {
  frame_.clear();
  stream_.seal(plain, is_last, frame_);
  sent_bytes_ += frame_.size();
  return waiting(socket_, options_, options_.frame_time).write(frame_);
}

Result<void> CatchUpChannel::receive(std::vector<std::byte>& plain, bool& is_last) {
  const Waiting steps = waiting(socket_, options_, options_.frame_time);
  std::array<std::byte, transport::kStreamFrameHeadBytes> head;
  if (auto done = steps.read(head); !done) return done;
  const auto bytes = SealedStream::bytes_of(head);
  if (!bytes) return not_believed("received a frame with an invalid length");
  frame_.resize(*bytes);
  if (auto done = steps.read(frame_); !done) return done;
  if (!stream_.open(frame_, plain, is_last))
    return not_believed("received a frame that failed authentication or is out of order");
  return {};
}

// --- the question ---

const char* text_of(CatchUpAnswer answer) {
  switch (answer) {
    case CatchUpAnswer::yes:
      return "yes";
    case CatchUpAnswer::busy:
      return "the sender is busy with copies for other nodes";
    case CatchUpAnswer::other_shape:
      return "the two books differ in their limits, format or origin";
    case CatchUpAnswer::other_disk:
      return "the requesting node was known with a different disk. A host that has lost its "
             "journal needs a new node ID";
    case CatchUpAnswer::cannot:
      return "the sender cannot read a copy from its journal";
  }
  return "malformed reply";
}

std::array<std::byte, 32> encode(const CatchUpRequest& request) {
  std::array<std::byte, 32> bytes;
  const std::array<uint64_t, 4> words{request.shape, request.storage_id, request.last_index,
                                      request.last_term};
  std::memcpy(bytes.data(), words.data(), bytes.size());
  return bytes;
}

std::optional<CatchUpRequest> decode_request(std::span<const std::byte> bytes) {
  std::array<uint64_t, 4> words;
  if (bytes.size() != sizeof words) return std::nullopt;
  std::memcpy(words.data(), bytes.data(), sizeof words);
  return CatchUpRequest{words[0], words[1], words[2], words[3]};
}

}  // namespace casbook::daemon
