// A program on a simulated host that uses the public API, including its blocking and forwarded
// calls. It runs in a coroutine, which gives way to the simulation whenever the library sleeps.
#pragma once

#include <casbook/session.h>

#include "sim/support/sim_caller.h"
#include "support/coroutine.h"

namespace casbook::test {

class SimProcess {
 public:
  using Work = std::function<void(const Book&, Session&)>;

  // Events refer to it, so it has to live as long as they run.
  SimProcess(SimEvents& events, SimNode& host) : events_(events), host_(host) {}
  ~SimProcess() { kill(); }
  SimProcess(const SimProcess&) = delete;
  SimProcess& operator=(const SimProcess&) = delete;

  SimNode& host() const { return host_; }
  SimCallTraffic& traffic() { return traffic_; }
  bool is_busy() const { return coroutine_ != nullptr; }
  // Starts `work`, unless the host has no book. Precondition: the process is not busy.
  void start(Work work);
  // Abandons the work and detaches the book. The next start() attaches it again.
  void kill();

 private:
  struct Killed {};

  bool attach();
  void resume();
  void wake_at(int64_t ns);
  static void sleep_until(int64_t ns);

  SimEvents& events_;
  SimNode& host_;
  SimCallTraffic traffic_;
  std::optional<Book> book_;
  std::optional<Session> session_;
  std::unique_ptr<Coroutine> coroutine_;
  uint64_t resumptions_ = 0;
  bool is_killed_ = false;
};

}  // namespace casbook::test
