// A TCP connection that reads RESP2 replies item by item, without building a tree of them.
// Its functions throw if the connection breaks, or if the server is silent for two minutes.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace casbook::load {

// A string, an error, an integer, or the header of an array.
struct RespItem {
  char type = 0;
  int64_t number = 0;       // an integer's value, or an array's length
  std::string_view text{};  // It is valid until the connection is used again.
};

struct DeadlinePassed : std::runtime_error {
  DeadlinePassed() : std::runtime_error("the gateway did not answer in time") {}
};

class RespConnection {
 public:
  explicit RespConnection(const std::string& endpoint);
  ~RespConnection();
  RespConnection(const RespConnection&) = delete;
  RespConnection& operator=(const RespConnection&) = delete;

  // Makes later calls throw DeadlinePassed instead of waiting beyond that monotonic time.
  void set_deadline(int64_t deadline_ns) { deadline_ns_ = deadline_ns; }
  void send(std::string_view bytes);
  RespItem read();
  // Discards so many values, including the elements of any arrays among them.
  void skip(int64_t value_count);

 private:
  std::string_view read_line();
  void receive();
  void await_before_deadline(short events) const;

  const int socket_;
  int64_t deadline_ns_ = 0;  // none
  std::vector<char> input_;
  std::string_view unread_;  // a part of input_
};

}  // namespace casbook::load
