// Does what the commands of an operator do, each in a process of its own, which a fault can strike.
// The client keeps sending requests while the book is served.
#pragma once

#include "history/retention.h"
#include "machine/support/site.h"

namespace casbook::machine {

// These two are what `casbook backup` and `casbook restore` do on a host.
Result<void> run_backup(const Host& host, const std::string& target, uint64_t rounds,
                        const std::function<void(Position)>& acknowledge);
Result<void> run_restore(const Host& host, const std::string& source, const std::string& target,
                         std::optional<int64_t> until_ms);

class Operator {
 public:
  explicit Operator(Site& site) : site_(site) {}

  void take_checkpoint(Host& host);
  void restart();
  void resize(uint64_t payments);
  // Adds to the last backup if that is of the leader's present incarnation, or else begins one.
  void back_up();
  // Does the same, and then follows the journal for long enough to merge small files.
  void follow();
  // Makes a backup of a stopped single host in which the terms begin again. The model cannot follow
  // a restore of it.
  void renumber();
  void drop_history(Host& host, history::Retention drop);
  void check_last_backup() const;
  // Restores the last backup on all hosts. If that backup was interrupted, it may be refused.
  void restore();
  // Notes the present time and lets it pass. A resize may come before or after it.
  void choose_time();
  // Restores all hosts to such a time, from the leader's journal or backup.
  void restore_to_time();
  // Stops a host until the others have dropped the log that it lacks, so that it needs a copy.
  void leave_host_behind(Host& host);

 private:
  struct Backup {
    Host* host = nullptr;
    std::string path;
    bool is_acknowledged = false;
    bool may_continue = false;
    bool is_interrupted = false;
    Position acknowledged{};
  };

  Result<void> run_beside_client(Host& host, const std::string& name,
                                 std::function<Result<void>()> main, uint64_t requests_max = 15);
  std::optional<Position> restore_host(Host& host, const Backup& backup,
                                       std::optional<int64_t> until_ms);
  void update_backup(uint64_t rounds);
  void stop_all();
  void drop_backup();

  Site& site_;
  std::optional<Backup> backup_;
  std::optional<int64_t> until_ms_;
  uint64_t kept_lsn_ = 0;  // It was durable at that time.
};

}  // namespace casbook::machine
