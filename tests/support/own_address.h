// Gives each test process a loopback address of its own, so that its servers meet no other socket.
// A port that is found by binding to 0 and closing again can be taken before the server binds it.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include <unistd.h>

namespace casbook::test_support {

// Derives an address from the process ID. The last byte is one that the Python tests do not use.
inline std::string own_ip() {
  const pid_t pid = getpid();
  return "127." + std::to_string(1 + pid / 256 % 254) + "." + std::to_string(pid % 256) + ".1";
}

// Returns a port below Linux's range for outgoing connections. It repeats after 10,000 calls.
inline uint16_t next_own_port() {
  static std::atomic<uint32_t> calls{0};
  return static_cast<uint16_t>(20'000 + calls.fetch_add(1) % 10'000);
}

// Returns "IP:PORT" for another server, free for both TCP and UDP.
inline std::string next_own_address() { return own_ip() + ":" + std::to_string(next_own_port()); }

}  // namespace casbook::test_support
