// The state that all commands share. Only the loop's thread changes it.
#pragma once

#include <algorithm>
#include <array>

#include "api/measured_waits.h"
#include "gateway/cluster/forwarder.h"
#include "gateway/cluster/topology.h"
#include "gateway/commands/client.h"
#include "gateway/history/subscriptions.h"
#include "gateway/keys/channels.h"
#include "gateway/limits/quotas.h"
#include "gateway/locks/grants.h"
#include "gateway/locks/lock_turns.h"
#include "gateway/lua/scripts.h"
#include "gateway/peers/shared_peer_state.h"
#include "gateway/protocol/passwords.h"
#include "log/incarnations.h"

namespace casbook::gateway {

// Totals since the gateway started, which INFO shows.
struct Counters {
  uint64_t connections = 0, connections_refused = 0, connections_evicted = 0;
  uint64_t requests = 0, errors = 0, logins_refused = 0;
  uint64_t handshakes_refused = 0, requests_delayed = 0;
  uint64_t requests_shed = 0;
  uint64_t wait_attempts = 0;
  uint64_t confirmation_rounds = 0;
  uint64_t parallel_requests = 0;
};

// What a thread uses in place of the Service's members in a parallel phase (parallel_turn.h).
struct Worker {
  BookFile* file = nullptr;  // null if the book has no session for this thread
  uint64_t turn_ms = 0;
  Counters counters{};
};

struct Service {
  Loop& loop;
  const GatewayConfig config;

  Result<std::unique_ptr<BookFile>> attached = Code::book_missing;
  uint64_t file_number = 0;                 // counts the files that were attached
  uint64_t lost_file_count = 0;             // of those that no daemon has handed over
  std::optional<uint64_t> down_since_ms{};  // since when the book is closed or lacks its daemon
  uint64_t turn_ms = 0;                     // how long this turn of the loop has run requests
  uint64_t crossing_begun_ms = 0;           // when the latest crossing began
  Topology topology{config};
  SharedPeerState peer_state{};
  Forwarder forwarder{loop};
  LeaderProbe leader_probe{loop};
  bool is_in_cluster = false;  // as of the last file

  Users users{};
  VerifiedPasswords passwords{};
  RateLimiter rates{};
  std::map<std::pair<std::string, QuotaKind>, UsageEstimate> stored_ranges{};  // by the user's name
  std::map<std::string, MarkCount> marks{};                                    // likewise
  uint64_t next_handshake_event_ms = 0;
  Scripts scripts{};
  JobQueue password_jobs{loop}, ring_jobs{loop}, journal_jobs{loop};
  JobQueue subscription_jobs{loop};  // those that read the disk
  JobQueue search_jobs{loop};        // they may read the whole history
  JobQueue usage_jobs{loop};
  JobQueue peer_jobs{loop}, statement_jobs{loop};  // they may wait for other groups
  JobQueue backup_jobs{loop};

  std::map<uint64_t, Client*> clients{};
  GrantMemory grants{};
  RequestWaitQueues lines{};       // of those that wait for an element of a list
  RequestWaitQueues lock_waits{};  // only to count and cancel them, because `turns` has their order
  LockTurns turns{loop};
  Subscriptions subscriptions{ring_jobs};
  Channels channels{};
  size_t client_bytes = 0;
  Counters counters{};
  bool is_in_parallel_phase = false;

  BookFile* file() const { return attached ? attached->get() : nullptr; }
  // Returns a number other than 0, which changes whenever the book may have lost durable commits.
  uint64_t make_pin(const BookFile& served) const {
    return log::current_incarnation(served.core().store) + 2 * lost_file_count;
  }
  // main() gives libuv's pool a thread for each of these queues.
  bool has_jobs() const {
    return !std::ranges::all_of(
        std::array{&password_jobs, &ring_jobs, &journal_jobs, &subscription_jobs, &search_jobs,
                   &usage_jobs, &peer_jobs, &statement_jobs, &backup_jobs},
        &JobQueue::is_idle);
  }
  AnswerQueue::WaitObserver wait_recorder() const {
    return [this](int64_t began_ns) {
      if (file()) api::record_wait(file()->core(), began_ns);
    };
  }
  Topology& observe_topology() {
    CASBOOK_ASSERT(!is_in_parallel_phase);
    topology.observe(file(), loop.now_ms());
    if (file()) is_in_cluster = file()->is_replicated();
    return topology;
  }
  std::shared_ptr<const User> find_user(std::string_view name) const {
    const auto found = users.find(name);
    return found == users.end() ? nullptr : found->second;
  }
};

}  // namespace casbook::gateway
