#include "machine/support/faults.h"

#include <cerrno>
#include <iostream>

#include "base/assert.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

constexpr const char* kFaultNames[] = {"power loss", "blackout",    "kill",     "kill",
                                       "read error", "write error", "full disk"};
static_assert(std::size(kFaultNames) == static_cast<size_t>(Fault::count));

bool is_crash(Fault fault) { return fault < Fault::read_error; }
bool is_change(Operation operation) { return (test::only(operation) & test::kChanges) != 0; }

bool can_strike(Fault fault, Operation operation) {
  if (fault == Fault::read_error) return operation == Operation::read;
  if (fault == Fault::full_disk)
    return operation == Operation::create || operation == Operation::allocate;
  return is_change(operation);
}

// Returns a number from 1 to 2^bits, in which each order of magnitude is equally likely.
uint64_t draw_magnitude(uint64_t bits) {
  test::Random& random = scheduler().random();
  return 1 + random.below(uint64_t{1} << random.below(bits + 1));
}

}  // namespace

Faults::Faults(std::deque<Host>& hosts) : hosts_(hosts) {
  for (Host& host : hosts_) {
    host.disk().before = std::bind_front(&Faults::before, this, std::ref(host));
    host.disk().honours_sync = std::bind_front(&Faults::honours_sync, this);
  }
}

bool Faults::honours_sync(const std::string& kind) {
  note("sync " + kind);
  if (!armed_ || kind != dropped_sync_) return true;
  has_dropped_sync_ = true;
  return false;
}

void Faults::arm_blackout(uint64_t nth, const std::string& part, const std::string& dropped_sync) {
  CASBOOK_ASSERT(nth > 0);
  armed_ = Fault::blackout;
  dropped_sync_ = dropped_sync;
  countdown_ = nth;
  counted_part_ = part;
}

bool Faults::is_due(Operation operation, const std::string& path) {
  if (!armed_ || !can_strike(*armed_, operation)) return false;
  if (!dropped_sync_.empty()) return has_dropped_sync_ && --countdown_ == 0;
  const std::string& thread = scheduler().own_name();
  if (counted_part_ && (path.find(*counted_part_) == std::string::npos || thread == "collector" ||
                        thread == "completer" || thread == "preparer"))
    return false;
  if (countdown_ != 0) return --countdown_ == 0;
  const uint64_t seen = ++seen_[{operation, thread + name_kind(path)}];
  return scheduler().random().one_in(12 * hosts_.size() + 4 * seen);
}

void Faults::strike(Host& host) {
  const Fault fault = *std::exchange(armed_, {});
  countdown_ = 0;
  note(kFaultNames[static_cast<size_t>(fault)] + (" in " + scheduler().own_name()));
  if (!is_crash(fault)) {
    failing_host_ = &host;
    failure_ = fault;
    failing_until_ns_ =
        scheduler().now_ns() + static_cast<int64_t>(draw_magnitude(19)) * kMicrosecond;
    return;
  }
  host.kill_processes();
  for (Host& each : hosts_)
    if (fault == Fault::blackout || (fault == Fault::power_loss && &each == &host))
      each.cut_power();
  if (fault != Fault::kill_then_power) return;
  armed_ = Fault::blackout;
  countdown_ = 10 + draw_magnitude(7);
}

int Faults::find_error(const Host& host, Operation operation) const {
  if (&host != failing_host_ || scheduler().now_ns() > failing_until_ns_ ||
      !can_strike(failure_, operation))
    return 0;
  if (failure_ == Fault::full_disk) return ENOSPC;
  return scheduler().random().one_in(2) ? EIO : 0;
}

int Faults::before(Host& host, Operation operation, const std::string& path) {
  const bool is_test = scheduler().is_test_running();
  reads_ += operation == Operation::read && (is_test || scheduler().own_name() == "connection");
  if (is_change(operation) && !is_test)
    scheduler().sleep(static_cast<int64_t>(draw_magnitude(12)) * kMicrosecond);
  if (is_due(operation, path)) strike(host);
  if (!scheduler().own_process().is_alive) scheduler().sleep(0);  // which never returns
  const int error_number = find_error(host, operation);
  errors_ += error_number != 0;
  if ((is_change(operation) || error_number != 0) && is_traced())
    std::cerr << "[" << scheduler().own_name() << "] " << test::operation_name(operation) << ' '
              << path << (error_number != 0 ? " fails\n" : "\n");
  return error_number;
}

void Faults::finish() {
  if (armed_ && is_crash(*armed_)) strike(hosts_[scheduler().random().below(hosts_.size())]);
  armed_.reset();
  counted_part_.reset();
  countdown_ = 0;
  failing_host_ = nullptr;
}

}  // namespace casbook::machine
