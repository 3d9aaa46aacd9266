// Does what the commands of an operator do, each in a process of its own, which a fault can strike.
// The client keeps sending requests while the book is served.
#pragma once

#include "machine/support/site.h"

namespace casbook::machine {

class Operator {
 public:
  explicit Operator(Site& site) : site_(site) {}

  void take_checkpoint(Host& host);
  void restart();
  void resize(uint64_t payments);
  void back_up();
  // Makes a backup of a stopped single host in which the terms begin again. The model cannot follow
  // a restore of it.
  void renumber();
  void check_last_backup() const;
  // Restores the last backup on all hosts. If that backup was interrupted, it may be refused.
  void restore();
  // Restores a single host from its own journal, to a time shortly before the present.
  void restore_to_time();
  // Stops a host until the others have dropped the log that it lacks, so that it needs a copy.
  void leave_host_behind(Host& host);

 private:
  struct Backup {
    Host* host = nullptr;
    std::string path;
    bool is_acknowledged = false;
  };

  Result<void> run_beside_client(Host& host, const std::string& name,
                                 std::function<Result<void>()> main);
  std::optional<Position> restore_host(Host& host, const Backup& backup,
                                       std::optional<int64_t> until_ms);
  void stop_all();
  void drop_backup();

  Site& site_;
  std::optional<Backup> backup_;
};

}  // namespace casbook::machine
