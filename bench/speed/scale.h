// The sizes and durations of bench_speed, for a measurement and for a smoke test.
#pragma once

#include <cstdint>

namespace casbook::bench {

// A book's `ids` are its capacity for payment IDs. Each ID stays in it for one second.
struct Scale {
  uint32_t turns = 5;       // of each subject, where a turn is short
  uint32_t long_turns = 3;  // of each subject, where a turn takes many seconds
  uint32_t batch = 8189;    // payments, the most that TigerBeetle takes in one request
  uint32_t calls = 2000;    // of one caller in a turn
  uint32_t rounds = 20;     // of a subject in memory in a turn
  uint64_t few_accounts = 10'000;
  uint64_t some_accounts = 100'000;
  uint64_t many_accounts = 1'000'000;
  uint64_t ids = 8'000'000;
  // A long ID counts as five, so this holds two million of them a second.
  uint64_t ids_for_shapes = 12'000'000;
  // The table has about five entries for each ID of its capacity, and evicts from full buckets
  // only. A book is in its steady state once that many entries have been written.
  uint64_t warm_entries_per_id = 5;
  uint64_t young_history = 200'000;        // payments
  uint64_t hours = 43'800;                 // of five years
  uint64_t lasting_table_ids = 4'000'000;  // of a book whose window is forever
  uint64_t old_random_ids = 100'000'000;
  uint64_t old_dated_ids = 300'000'000;
  double burst_seconds = 1.5;
  double steady_seconds = 4;
  double sustained_seconds = 60;
  double absence_seconds = 3;
  double catch_up_seconds_max = 40;

  static Scale tiny() {
    return {.turns = 1,
            .long_turns = 1,
            .batch = 300,
            .calls = 20,
            .rounds = 1,
            .few_accounts = 256,
            .some_accounts = 256,
            .many_accounts = 256,
            .ids = 1'200'000,
            .ids_for_shapes = 600'000,
            .warm_entries_per_id = 0,
            .young_history = 100,
            .hours = 40,
            .lasting_table_ids = 2000,
            .old_random_ids = 10'000,
            .old_dated_ids = 10'000,
            .burst_seconds = 0.01,
            .steady_seconds = 0.02,
            .sustained_seconds = 0.05,
            .absence_seconds = 0.1};
  }
};

}  // namespace casbook::bench
