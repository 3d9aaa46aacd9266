// The counters of a book and their metrics. These lists generate the transport's fields and the
// code that publishes, reads and prints each counter. Only the fields of the arena and of the
// public structs are written by hand, because their layouts are fixed.
//
// Each entry is COUNTER(field and JSON key, metric after "casbook_", help[, `reason` label]).
#pragma once

// clang-format off
// Stored in each SessionSlot, and summed in BookActivity.
#define CASBOOK_SESSION_COUNTERS(COUNTER) \
  COUNTER(commits, "commits_total", "Commits of every kind") \
  COUNTER(payments, "payments_total", "Payments executed") \
  COUNTER(denials, "denials_total", \
          "Payments refused, with the refusal recorded under the payment ID") \
  COUNTER(conflicts, "aborts_total", "Commit attempts aborted because of a concurrent commit") \
  COUNTER(helps, "helps_total", "Commits that one session finished on behalf of another") \
  COUNTER(slow_lane, "slow_lane_total", \
          "Payments that took the slower commit path for contended accounts")

// Stored in JournalLines, and reported in JournalStatus.
#define CASBOOK_JOURNAL_COUNTERS(COUNTER) \
  COUNTER(segments, "journal_segments", "Journal segment files on disk") \
  COUNTER(checkpoint_failures, "checkpoint_failures_total", "Checkpoints that failed") \
  COUNTER(files_lost, "files_lost_total", \
          "Times that the book's file was removed or replaced and the daemon rebuilt it")

// Stored in ReplicationLines, and reported in ClusterStatus.
#define CASBOOK_NODE_COUNTERS(COUNTER) \
  COUNTER(digests, "digests_total", "Digests of the book that this node computed or compared") \
  COUNTER(elections, "elections_total", "Elections that this node won") \
  COUNTER(step_downs, "step_downs_total", "Times that this node stopped being the leader")

// Counted in TransportCounts, stored in ReplicationLines, and reported in ClusterStatus.
#define CASBOOK_NETWORK_COUNTERS(COUNTER) \
  COUNTER(datagrams_sent, "datagrams_sent_total", "Datagrams sent") \
  COUNTER(datagrams_received, "datagrams_received_total", "Datagrams received") \
  COUNTER(bytes_sent, "network_sent_bytes_total", "Bytes sent to other nodes") \
  COUNTER(bytes_received, "network_received_bytes_total", "Bytes received from other nodes") \
  COUNTER(payload_sent, "payload_sent_bytes_total", \
          "Bytes of log entries sent, without retransmissions") \
  COUNTER(repairs_asked, "repairs_asked_total", "Retransmissions that this node requested") \
  COUNTER(repairs_sent, "repairs_sent_total", "Retransmissions that this node sent") \
  COUNTER(repair_bytes, "repair_bytes_total", "Bytes sent in retransmissions") \
  COUNTER(dropped_forged, "dropped_datagrams_total", "Datagrams dropped, by reason", "forged") \
  COUNTER(dropped_replayed, "dropped_datagrams_total", "", "replayed") \
  COUNTER(dropped_foreign, "dropped_datagrams_total", "", "foreign") \
  COUNTER(dropped_malformed, "dropped_datagrams_total", "", "malformed") \
  COUNTER(dropped_newer, "dropped_datagrams_total", "", "newer") \
  COUNTER(refused_disks, "refused_disks_total", \
          "Replies rejected because the node's disk is not the one that it had before")
// clang-format on

// Adds a counter of `lines` to `status`. The load is relaxed because it is only a statistic.
#define CASBOOK_READ_COUNTER(name, ...) status.name += lines.name.load_relaxed();
#define CASBOOK_COUNTER_JSON(name, ...) {#name, status.name},
