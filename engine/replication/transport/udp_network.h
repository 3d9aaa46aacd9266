// Real datagrams: UDP over IPv4 or IPv6. Everything is sent from one socket, which also takes what
// comes by unicast; a second one is joined to the group. Multicast needs IPv4 or the IPv6
// wildcard. On a host that cannot join the group, it is dropped as a network would drop it.
//
// Datagrams of one length and destination that follow one another pass the kernel as one
// (UDP_SEGMENT, UDP_GRO): its way through bridges and queues, most of the cost of a datagram, is
// gone once for all of them. On the wire they are what they were.
//
// Sending (multicast, unicast, flush) and naming peers is for one thread at a time. receive() may
// run in another thread meanwhile: it shares nothing with sending; wake() may be called from
// anywhere.
#pragma once

#include <array>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include <netinet/in.h>
#include <sys/socket.h>

#include <casbook/result.h>

#include "arena/os_file.h"
#include "base/host_limits.h"
#include "transport/member_address.h"
#include "transport/network.h"

namespace casbook::transport {

struct UdpPeer {
  uint64_t node = 0;
  std::string address;
};

struct UdpOptions {
  std::string address;  // bound to and sent from: an IP address or a wildcard, with a port
  std::vector<UdpPeer> peers;
  bool is_multicast = true;
  std::string group;  // "239.192.7.1:7399"
  // To send to the group and join it by: its name or its address. Empty: that of `address`.
  std::string interface;
  uint32_t mtu = 1500;     // of the path: larger only where all of it carries jumbo frames
  bool is_looped = false;  // other nodes of this cluster are on this host and network namespace
  base::HostLimits limits{};
};

// What the kernel says or is told beside a message: the length of the datagrams joined in it.
struct alignas(cmsghdr) UdpControl {
  std::byte bytes[CMSG_SPACE(sizeof(int))];
};

// Room for what one call takes. Of one receiving thread.
class UdpBatch {
 public:
  // Each of one datagram, or of many that came as one.
  static constexpr uint32_t kMessages = 32;

  explicit UdpBatch(uint32_t datagram_bytes_max);
  uint32_t count() const { return static_cast<uint32_t>(datagrams_.size()); }
  std::span<const std::byte> operator[](uint32_t i) const { return datagrams_[i]; }

 private:
  friend class UdpNetwork;
  void take(int socket, uint32_t messages_max);
  void add(std::span<const std::byte> message, size_t datagram_bytes);

  const uint32_t datagram_bytes_max_;
  std::vector<std::span<const std::byte>> datagrams_;
  std::vector<std::byte> bytes_;
  uint32_t used_ = 0;  // messages
  std::array<UdpControl, kMessages> controls_{};
  std::array<iovec, kMessages> pieces_{};
  std::array<mmsghdr, kMessages> headers_{};
};

class UdpNetwork final : public Network {
 public:
  // bad_argument: names the field. io_error: names the call and address.
  static Result<std::unique_ptr<UdpNetwork>> open(const UdpOptions& options);

  void multicast(std::span<const std::byte> datagram) override;
  // An address that is none changes nothing. After a name, datagrams go where they went before
  // until locate_peer() is called.
  void set_peer(uint64_t node, std::string_view address) override;
  void remove_peer(uint64_t node) override;
  // Returns the peers that need locate_peer(): those with a name, and those with an IP address
  // that this socket cannot reach.
  const std::unordered_map<uint64_t, MemberAddress>& named_peers() const { return named_peers_; }
  // Sends that peer's datagrams to `address`. Precondition: the bound address can reach it.
  void locate_peer(uint64_t node, const SocketAddress& address);
  void unicast(uint64_t node, std::span<const std::byte> datagram) override;
  void flush() override;
  uint32_t datagram_bytes() const override { return datagram_bytes_; }
  uint32_t take_refused_bytes() override { return std::exchange(refused_bytes_, 0); }

  // What is there; if nothing is, waits for it until the timeout or wake(). Returns how many, 0 of
  // those that woke for another reason. Datagrams that are larger than ours can be are skipped.
  Result<uint32_t> receive(UdpBatch& batch, int64_t timeout_ns);
  UdpBatch make_batch() const { return UdpBatch(received_bytes_max_); }
  void wake();

  bool has_group() const { return group_.is_open(); }
  // What the kernel granted of kReceiveBufferBytes, in the smaller of both sockets: below it bursts
  // are lost. Raise net.core.rmem_max.
  uint32_t receive_buffer_bytes() const { return receive_buffer_bytes_; }
  // Not sent: the kernel had no room, or no way to the receiver.
  uint64_t send_failures() const { return send_failures_; }

  static constexpr uint32_t kReceiveBufferBytes = 8u << 20;

 private:
  static constexpr uint32_t kQueued = 64;

  UdpNetwork() = default;
  Result<void> open_unicast();
  Result<void> open_group(const UdpOptions& options);
  bool join_group(const ip_mreqn& membership, const SocketAddress& group, bool is_looped);
  Result<void> prepare_socket(const arena::OsFile& socket);
  void prepare_queue();
  void note_refused(uint32_t bytes);
  void enqueue(const SocketAddress& to, std::span<const std::byte> datagram);
  void move_to_its_run(uint32_t last);
  uint32_t make_message(uint32_t message, uint32_t first);
  void take_all(UdpBatch& batch) const;
  void watch_buffers();

  arena::OsFile unicast_, group_, waker_;
  SocketAddress bound_, group_address_;
  std::unordered_map<uint64_t, SocketAddress> peers_;
  std::unordered_map<uint64_t, MemberAddress> named_peers_;
  uint32_t datagram_bytes_ = 0;
  uint32_t received_bytes_max_ = 0;  // a peer on IPv4 sends more than an IPv6 socket does
  uint32_t receive_buffer_bytes_ = 0;
  base::HostLimits limits_;
  // Of the receiving thread: datagrams that found a buffer full, and when that was last seen to
  // grow.
  uint32_t overflows_ = 0;
  int64_t next_watch_ns_ = 0, calm_from_ns_ = 0;

  bool joins_ = true;             // the kernel takes several as one
  std::vector<std::byte> bytes_;  // of what is queued
  std::array<SocketAddress, kQueued> destinations_{};
  std::array<iovec, kQueued> pieces_{};
  uint32_t queued_ = 0;
  // What is handed to the kernel, each of one datagram or several.
  std::array<mmsghdr, kQueued> headers_{};
  std::array<UdpControl, kQueued> controls_{};
  uint64_t send_failures_ = 0;
  uint32_t refused_bytes_ = 0;
};

}  // namespace casbook::transport
