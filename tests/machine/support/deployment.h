// A sharded deployment of three single hosts with real daemons. Each thread of a gateway is a
// process here, and the network between them loses, repeats and delays messages.
#pragma once

#include "machine/support/site.h"
#include "protocol/audit.h"
#include "protocol/original_search.h"
#include "slots/pinned_session.h"

namespace casbook::machine {

class Deployment final : public sharding::Link {
 public:
  static constexpr uint32_t kGroups = 3;

  // What a client's request can use in a gateway.
  struct Gateway {
    sharding::PinnedSession& pinned;
    Book& book;
    Session& session;
    const sharding::GroupReader& groups;
  };
  using Work = std::function<Result<std::string>(Gateway&)>;

  // The groups begin empty, or with the books and the layout of a sample.
  explicit Deployment(const std::string& directory, const StoredSample* stored = nullptr);

  // Runs `work` in the account's group until it returns a text, and what it saw is durable.
  std::string call(const std::string& account, const Work& work);
  // Returns where the layout wants the account.
  uint32_t group_of(const std::string& account) const;
  // The move runs in the background.
  void move(const std::string& account, uint32_t group);
  void await_moves();
  // Soon kills the processes of a host, or cuts its power.
  void strike();
  void await_strikes();
  // Until its restore, all answers of this group to credits are lost.
  void lose_decisions(uint32_t group) { unheard_ = group; }

  // The backup runs in the background.
  void back_up(uint32_t group);
  // Restores that backup, reconciles the book twice, and admits it.
  void restore(uint32_t group, const std::function<void(Host&)>& before_admission);
  // Drains a group other than the first, copies its history with strikes, and stops it for good.
  void remove(uint32_t group, uint32_t heir);
  uint32_t draw_group() const;
  // Returns the number of compared payments.
  uint64_t audit();

 private:
  struct Letter {
    Work work;
    int64_t due_ns = 0;
    std::optional<Result<std::string>> reply{};
  };
  using Mailbox = std::list<std::shared_ptr<Letter>>;
  struct Group {
    Mailbox from_clients, from_groups;
    std::map<std::string, const Command*> roles;
  };
  using Role = std::function<void(Gateway&)>;

  Result<std::string> exchange(uint32_t group, const std::string& request,
                               std::chrono::milliseconds timeout) override;
  static Result<std::string> post(Mailbox& mailbox, const Work& work);
  static void serve(Mailbox& mailbox, Gateway& gateway);
  void deliver_credits(Gateway& gateway, uint32_t target);
  void move_slots(Gateway& gateway);
  void keep_running(uint32_t group, const std::string& name, const Role& role);
  void supervise();
  sharding::DeploymentAudit take_audit();
  Host& host_of(uint32_t group) { return hosts_[group - 1]; }

  std::deque<Host> hosts_;
  Faults faults_;
  std::map<uint32_t, Group> groups_;
  sharding::Layout layout_{.cluster = 7, .revision = 1};
  uint32_t kept_down_ = 0;
  uint32_t unheard_ = 0;
  uint32_t strikes_due_ = 0;
  std::string backup_path_;
  const Command* backup_ = nullptr;
};

}  // namespace casbook::machine
