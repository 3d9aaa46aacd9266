// The processor time of refunding an archived payment, in a new book and in one that has taken a
// checkpoint for each hour of five years. Both have the same payments.
//
// That many checkpoints would take most of an hour. So only the last ones are taken, and the
// benchmark writes the archive files that the earlier ones would have written.
#include <ctime>
#include <thread>

#include "history/stored.h"
#include "journal/directory_storage.h"
#include "served/place.h"
#include "served/served_book.h"
#include "speed/parts.h"
#include "speed/sample.h"

namespace casbook::bench {
namespace {

constexpr uint64_t kTakenCheckpointsMax = 336;
constexpr size_t kFilesAfterMergeMax = 30;

class BookWithCheckpoints {
 public:
  BookWithCheckpoints(uint64_t sales, bool is_old)
      : sales_(sales), checkpoints_(is_old ? sales : 1) {
    serve();
    served_.fill();
    sell_and_checkpoint(sales - std::min(checkpoints_ / 2, kTakenCheckpointsMax));
    served_.lose_arena();
    if (is_old) split_archive();
    serve();
    served_.attach();
    while (must(archive_.list()).size() > kFilesAfterMergeMax)
      std::this_thread::sleep_for(std::chrono::seconds(1));
    while (sold_ < sales) sell_and_checkpoint(1);
    // This empties the record ring.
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

  void sell_and_checkpoint(uint64_t count) {
    Session session = must(served_.book().open_session());
    uint64_t refused = 0;
    for (; count > 0; --count)
      must(pay_patiently(session, transfer(served_.accounts(), random_, 1, sold_++), refused));
    must(served_.book().request_checkpoint(std::chrono::minutes(1)));
  }

  // Gives each record a file of its own.
  void split_archive() {
    for (const past::ArchiveHeader& file : must(past::list_archive(archive_))) {
      past::ArchiveWriter writer(archive_, file.layout);
      must(past::read_archive_file(archive_, file, file.records(), [&](auto record) {
        must(writer.add(record));
        must(writer.finish());
        return true;
      }));
      if (file.records().count() > 1) must(archive_.remove(file.name()));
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
  uint64_t sold_ = 0;
  Random random_{1};
  const Place place_{"old-refunds"};
  journal::DirectoryStorage archive_ =
      journal::DirectoryStorage::at(past::archive_path(place_.path() + "/journal"));
  ServedBook served_{place_.path(),
                     {.accounts = 16, .payments = 2000, .window = "forever", .has_archive = true}};
};

}  // namespace

void measure_old_refunds(const Scale& scale) {
  constexpr uint64_t kRefundsInTurn = 20;
  BookWithCheckpoints young(scale.hours, false);
  BookWithCheckpoints old(scale.hours, true);
  for (uint32_t turn = 0; turn < scale.turns; ++turn) {
    // The daemons finish their background work meanwhile.
    std::this_thread::sleep_for(std::chrono::duration<double>(scale.absence_seconds));
    young.take_turn("young book", turn, kRefundsInTurn);
    old.take_turn("old book", turn, kRefundsInTurn);
  }
}

}  // namespace casbook::bench
