// The sides of `measure.py --locks`. `BOOK WAY SECONDS THREADS` prints how often a second a thread
// holds two accounts. Half of the threads name them in the opposite order, unless WAY is `sorted`.
//
// - `sorted`: two locks, which the program takes in a fixed order.
// - `together`: one lock on both names.
// - `scoped`: two locks, through std::scoped_lock.
#include <array>
#include <future>

#include <casbook/client_lock.h>

#include "print_figure.h"

namespace casbook::bench {
namespace {

using Clock = std::chrono::steady_clock;
using client::LeaseLock;

uint64_t count_turns(client::Client& shop, const std::string& way, size_t thread,
                     Clock::time_point end) {
  const std::array<std::string, 2> names{"account:alice", "account:bob"};
  const size_t own = way == "sorted" ? 0 : thread % 2;
  LeaseLock first(shop, names[own]);
  LeaseLock second(shop, names[1 - own]);
  LeaseLock both(shop, {names[own], names[1 - own]});
  uint64_t count = 0;
  for (; Clock::now() < end; ++count) {
    if (way == "sorted") {
      const std::unique_lock outer(first);
      const std::unique_lock inner(second);
    } else if (way == "together") {
      const std::unique_lock held(both);
    } else {
      const std::scoped_lock held(first, second);
    }
  }
  return count;
}

double measure(std::span<char*> words) {
  if (words.size() != 5) throw std::invalid_argument("usage: see bench/client/locks_of_two.cc");
  client::Client shop = *client::Client::open(words[1]);
  const std::string way = words[2];
  const auto began = Clock::now();
  const auto end = began + std::chrono::seconds(std::stoll(words[3]));
  std::vector<std::future<uint64_t>> threads(std::stoull(words[4]));
  for (size_t i = 0; i < threads.size(); ++i)
    threads[i] = std::async(std::launch::async, count_turns, std::ref(shop), way, i, end);
  uint64_t count = 0;
  for (auto& thread : threads) count += thread.get();
  return static_cast<double>(count) / std::chrono::duration<double>(Clock::now() - began).count();
}

}  // namespace
}  // namespace casbook::bench

int main(int argc, char** argv) {
  return casbook::bench::print_figure(casbook::bench::measure, {argv, argv + argc});
}
