// A served book with funded accounts, on one host or on three, behind one interface.
//
// Callers run in child processes on the leader's host, so the benchmark itself never attaches.
// One host needs no privilege. Three hosts are network namespaces, which need root.
#pragma once

#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <type_traits>

#include "floor.h"
#include "replicated/served_cluster.h"
#include "served/place.h"
#include "speed/batch_payer.h"

namespace casbook::bench {

// This machine cannot run the measurement. Any other exception means that the measurement failed.
struct Unavailable : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// The book as a caller on the leader's host has it, with every page touched.
struct AttachedBook {
  AttachedBook(const std::string& name, uint64_t account_count);

  Book book;
  std::vector<Account> accounts;
};

class Deployment {
 public:
  // Starts the daemons and opens the accounts. Throws if it cannot. Its files are removed with it.
  // Precondition: `host_count` is 1 or 3.
  Deployment(uint32_t host_count, const ServedShape& shape);

  // Returns the result of `body`, which runs in a child process on the leader's host. Throws if
  // that process fails.
  template <class Body>
  auto run(const Body& body) const {
    using Value = decltype(body());
    static_assert(std::is_trivially_copyable_v<Value>);
    const Lines<Value> value(1);
    await(start([&] { value[0] = body(); }));
    return Value(value[0]);
  }
  // Does the same in two steps, without a result.
  pid_t start(const std::function<void()>& body) const;
  static void await(pid_t child);

  // Runs pay_in_batches() on the leader's host.
  BatchRun pay(const BatchLoad& load, const IsOver& is_over) const;
  // Precondition: the caller is the body of run() or start().
  AttachedBook attach() const { return {name(), account_count_}; }

  // Returns the bytes that the leader's daemon has sent to the disk, including checkpoints and
  // zeroed segments.
  double read_disk_bytes() const;

  const std::string& name() const { return cluster_ ? cluster_->name() : book_->name(); }
  const std::string& folder() const { return place_.path(); }
  uint32_t leader() const { return leader_; }
  // Precondition: there are three hosts.
  ServedCluster& cluster();

 private:
  void serve_alone(const ServedShape& shape);
  void serve_cluster(uint32_t host_count, const ServedShape& shape);

  const Place place_{"speed"};
  const uint64_t account_count_;
  std::optional<ServedBook> book_;
  std::optional<test_support::Hosts> hosts_;
  std::optional<ServedCluster> cluster_;
  uint32_t leader_ = 0;
};

}  // namespace casbook::bench
