// A book behind its gateways, and the connections of one thread to them.
#pragma once

#include <mutex>

#include "client/calls/validation.h"
#include "client/wire/gateway_client.h"

namespace casbook::client {

// What all threads of a client share. Thread-safe.
class RemoteBook {
 public:
  explicit RemoteBook(GatewayUrl url) : url_(std::move(url)) {}

  const GatewayUrl& url() const { return url_; }
  std::stop_source& stop() { return stop_; }
  // Returns the `book` of CASBOOK.IDENTITY, once a gateway has told it.
  std::optional<uint64_t> identity();
  void set_identity(uint64_t identity);
  // Takes another identity, as after a restore, if all gateways of the URL agree on it. A URL that
  // names two books by mistake must not pay in both.
  void follow_replacement();

 private:
  const GatewayUrl url_;
  std::stop_source stop_;
  std::mutex mutex_;
  std::optional<uint64_t> identity_;
};

struct BookFacts {
  uint64_t identity = 0;
  Level best_level = Level::memory;
  bool is_sharded = false;
  bool is_replicated = false;
  bool reads_all = false;
  size_t request_bytes_max = 0;
  std::map<std::string, uint32_t> scales{};
};

// One thread.
class RemoteLine final : public ScaleSource {
 public:
  // `level` is a word of CASBOOK.LEVEL, and `timeout` bounds the silence of a gateway.
  RemoteLine(RemoteBook& book, std::string level, std::chrono::milliseconds timeout)
      : book_(book), level_(std::move(level)), timeout_(timeout) {}

  // Comes before each batch. The other functions need one that has succeeded.
  Result<void> prepare();
  const BookFacts& facts() const { return *facts_; }
  GatewayClient& gateways() { return *gateways_; }
  // Asks again for an unknown ledger, once in a batch.
  Result<uint32_t> find_scale(const std::string& ledger) override;

 private:
  Result<void> read_facts();

  RemoteBook& book_;
  const std::string level_;
  const std::chrono::milliseconds timeout_;
  std::optional<GatewayClient> gateways_;
  std::optional<BookFacts> facts_;
  std::optional<Result<void>> refreshed_;
};

}  // namespace casbook::client
