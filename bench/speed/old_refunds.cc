// The processor time of refunding an archived payment, in a new book and in one that has taken a
// checkpoint for each hour of five years. Both have the same payments.
#include <ctime>
#include <thread>

#include "served/place.h"
#include "served/served_book.h"
#include "speed/parts.h"
#include "speed/sample.h"

namespace casbook::bench {
namespace {

class BookWithCheckpoints {
 public:
  BookWithCheckpoints(uint64_t sales, uint64_t sales_between_checkpoints)
      : sales_(sales), checkpoints_(sales / sales_between_checkpoints) {
    serve();
    served_.fill();
    sell(sales_between_checkpoints);
    served_.lose_arena();
    serve();
    served_.attach();
  }

  // Refunds `count` sales, which are spread over the whole history.
  void take_turn(const char* subject, uint64_t turn, uint64_t count) {
    const int64_t begun_ns = sum_cpu_ns();
    Session session = must(served_.book().open_session());
    for (uint64_t i = 0; i < count; ++i) {
      const uint64_t sale = i * (sales_ / count) + turn;
      must(session.refund({make_series_id(1, sale)}, Payment(make_series_id(2, sale))));
    }
    const auto spent_us = static_cast<double>(sum_cpu_ns() - begun_ns) / 1e3;
    print_sample(subject, {{"checkpoints", static_cast<double>(checkpoints_)},
                           {"cpu_us", spent_us / static_cast<double>(count)}});
  }

 private:
  void serve() {
    if (const std::string why = served_.serve(); !why.empty()) throw std::runtime_error(why);
  }

  void sell(uint64_t sales_between_checkpoints) {
    Session session = must(served_.book().open_session());
    Random random(1);
    uint64_t refused = 0;
    for (uint64_t sale = 0; sale < sales_; ++sale) {
      must(pay_patiently(session, transfer(served_.accounts(), random, 1, sale), refused));
      if ((sale + 1) % sales_between_checkpoints == 0)
        must(served_.book().request_checkpoint(std::chrono::minutes(1)));
    }
  }

  // Returns the processor time that this process and the daemon have used.
  int64_t sum_cpu_ns() const {
    clockid_t daemon_clock{};
    if (clock_getcpuclockid(served_.daemon(), &daemon_clock) != 0)
      throw std::runtime_error("the daemon has ended");
    int64_t sum_ns = 0;
    for (const clockid_t clock : {daemon_clock, CLOCK_PROCESS_CPUTIME_ID}) {
      timespec time{};
      clock_gettime(clock, &time);
      sum_ns += time.tv_sec * 1'000'000'000 + time.tv_nsec;
    }
    return sum_ns;
  }

  const uint64_t sales_;
  const uint64_t checkpoints_;
  const Place place_{"old-refunds"};
  ServedBook served_{place_.path(),
                     {.accounts = 16, .payments = 2000, .window = "forever", .has_archive = true}};
};

}  // namespace

void measure_old_refunds(const Scale& scale) {
  constexpr uint64_t kRefundsInTurn = 20;
  BookWithCheckpoints young(scale.hours, scale.hours);
  BookWithCheckpoints old(scale.hours, 1);
  for (uint32_t turn = 0; turn < scale.turns; ++turn) {
    // The daemons finish their background work meanwhile.
    std::this_thread::sleep_for(std::chrono::duration<double>(scale.absence_seconds));
    young.take_turn("young book", turn, kRefundsInTurn);
    old.take_turn("old book", turn, kRefundsInTurn);
  }
}

}  // namespace casbook::bench
