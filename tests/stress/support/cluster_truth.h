// What was answered to those who pay into a book that several hosts keep, written down outside all
// of them.
//
// They are the clients of workload/clients.h. Each is served by whichever host leads, so a payment
// whose answer was lost with one leader is sent again, under its id, to the next. Two hosts may
// serve one client at a time: while one believes that it still leads.
#pragma once

#include <array>
#include <atomic>

#include <casbook/casbook.h>

#include "support/hosts/link_faults.h"
#include "workload/clients.h"

namespace casbook::test_support {

constexpr uint32_t kClients = 6;
constexpr uint32_t kUndoneMax = 4096;

// How a client pays.
enum class ClientKind {
  durable,        // pay(payment, durable)
  waits_durable,  // pay(payment), then wait(position, durable)
};
constexpr ClientKind kind_of(uint32_t client) { return static_cast<ClientKind>(client % 2); }

// A position that was said to be undone.
struct Undone {
  std::atomic<uint64_t> client, number, position;
};

enum class Lie : uint32_t {
  two_positions,  // one payment reached its level at two positions
  token_fell,     // a grant asked for after a durable one has a token that is not higher
  token_twice,
  not_to_be_expected,  // an error that no payer may get here
  count
};
constexpr const char* kLieNames[] = {"a payment at two positions", "a token fell",
                                     "a token came twice", "an answer not to be expected"};

struct ClusterTruth {
  std::array<workload::ClientJournal, kClients> clients;
  std::array<Undone, kUndoneMax> undone;
  std::atomic<uint64_t> undone_count;
  workload::Word token;  // highest that was durable
  std::atomic<uint64_t> grants, not_leader, unknown, leader_changes, last_leader;
  std::array<std::atomic<uint64_t>, static_cast<size_t>(Lie::count)> lies;
  std::atomic<uint32_t> must_stop;
  std::atomic<uint64_t> pause_us;  // of a payer, after each payment

  void note_lie(Lie lie) { ++lies[static_cast<size_t>(lie)]; }
  uint64_t reached() const {
    uint64_t sum = 0;
    for (const workload::ClientJournal& client : clients) sum += client.reached();
    return sum;
  }
};

}  // namespace casbook::test_support
