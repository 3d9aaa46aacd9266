// One caller's connection to a ledger. Only one thread at a time may use a target.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "speed/load/request.h"

namespace casbook::load {

using ErrorCounts = std::map<std::string, uint64_t>;

class Target {
 public:
  virtual ~Target() = default;

  // Returns when all answers are durable. Throws after an error that no retry can mend.
  // A batch is not empty, and consists of plain payments, of other changes, or of reads.
  virtual void execute(std::span<const Request> requests, std::span<Answer> answers) = 0;

  // Starts one change without waiting. Either this call or a later collect() appends its answer.
  // Targets that share a client must not have tags open at the same time.
  virtual void submit(const Request&, uint32_t /*tag*/, std::vector<TaggedAnswer>&) {
    throw std::runtime_error("this target takes only batches");
  }
  // Appends the answers that have arrived. If there is none, it waits up to `wait_ns` for one.
  virtual void collect(int64_t /*wait_ns*/, std::vector<TaggedAnswer>&) {}

  // Returns whether the target retries by itself, so that a new request may end as a replay.
  virtual bool retries_itself() const { return false; }

  // Returns the errors behind the failed answers since the last call.
  ErrorCounts take_errors() { return std::exchange(errors_, {}); }

 protected:
  Answer fail(std::string_view code) {
    ++errors_[std::string(code)];
    return {Status::failed};
  }

 private:
  ErrorCounts errors_;
};

// Makes the target of one more caller.
using Connector = std::function<std::unique_ptr<Target>()>;

// All callers share one Client. `book` is a name or a URL. The book must have the accounts
// account-1 and so on, in the ledger EUR.
Connector make_client_connector(const std::string& book, const std::string& directory);

// Takes only plain payments. The book must have the accounts already, in the ledger EUR.
Connector make_library_connector(const std::string& book, const std::string& directory,
                                 uint32_t account_count);

struct GatewayOptions {
  std::string endpoints;  // IP:PORT, or several with commas, which the callers take in turn
  std::string password_file;
  bool uses_paybatch = false;
  // If this is not 0, a caller closes its connection when a batch has taken that long, and counts
  // the rest as failed. It gives the gateway half of the time as its TIMEOUT.
  uint32_t patience_ms = 0;
};
// Takes plain payments and the card flow. The book must have the accounts already.
Connector make_gateway_connector(const GatewayOptions& options);
// Creates any missing accounts. Throws if the program was built without TigerBeetle's client.
Connector make_tigerbeetle_connector(const std::string& addresses, uint32_t account_count,
                                     bool has_references);

}  // namespace casbook::load
