// The durable rate, the memory and the start of a book that remembers every payment ID.
#include <filesystem>
#include <fstream>

#include "arena/beside_book.h"
#include "first_touch.h"
#include "served/place.h"
#include "served/served_book.h"
#include "speed/batch_payer.h"
#include "speed/parts.h"
#include "speed/sample.h"

namespace casbook::bench {
namespace {

namespace fs = std::filesystem;

class LastingBook {
 public:
  LastingBook(const Scale& scale, IdStyle style)
      : scale_(scale),
        style_(style),
        served_(place_.path(), {.accounts = scale.some_accounts,
                                .payments = scale.lasting_table_ids,
                                .window = "forever",
                                .has_default_checkpoints = true}) {
    serve();
    served_.fill();
    touch_book(served_.name());
  }

  // Returns the durable rate.
  double pay(uint64_t count) {
    const BatchRun run =
        pay_in_batches(served_.book(), served_.accounts(),
                       {.shape = {.id = style_}, .batch = scale_.batch}, after_payments(count));
    paid_ += static_cast<double>(run.payments);
    return run.rate();
  }

  // Ends with two reboots: one at once, and one after a checkpoint.
  void report(const char* subject, double first_rate, double last_rate) {
    const std::string path = served_.book().status().path;
    const double filter_bytes = read_size(arena::id_filter_path(path));
    const double memory_bytes = read_size(path) + filter_bytes + read_daemon_bytes();
    double run_bytes = 0;
    std::error_code has_none;
    for (const auto& file : fs::directory_iterator(place_.path() + "/journal/ids", has_none))
      run_bytes += file.path().extension() == ".ids" ? read_size(file.path()) : 0;
    const double start_seconds = time_start();
    served_.attach();
    must(served_.book().request_checkpoint(std::chrono::minutes(10)));
    print_sample(subject, {{"payments", paid_},
                           {"first_rate", first_rate},
                           {"last_rate", last_rate},
                           {"filter_bytes", filter_bytes / paid_},
                           {"run_bytes", run_bytes / paid_},
                           {"memory_gib", memory_bytes / (1 << 30)},
                           {"start_seconds", start_seconds},
                           {"rested_start_seconds", time_start()}});
  }

 private:
  void serve() {
    if (const std::string why = served_.serve(); !why.empty()) throw std::runtime_error(why);
  }

  double time_start() {
    served_.lose_arena();
    const int64_t begun_ns = now_ns();
    serve();
    return static_cast<double>(now_ns() - begun_ns) / 1e9;
  }

  static double read_size(const fs::path& path) {
    std::error_code is_gone;
    const auto size = fs::file_size(path, is_gone);
    return is_gone ? 0 : static_cast<double>(size);
  }

  // Returns the daemon's own memory, without the book and the filter that it maps.
  double read_daemon_bytes() const {
    std::ifstream status("/proc/" + std::to_string(served_.daemon()) + "/status");
    double kib = 0;
    for (std::string word; status >> word;)
      if (word == "RssAnon:") status >> kib;
    return 1024 * kib;
  }

  const Scale& scale_;
  const IdStyle style_;
  const Place place_{"old-ids"};
  ServedBook served_;
  double paid_ = 0;
};

// The first payments are too few to make the book spill.
void measure_random_ids(const Scale& scale) {
  LastingBook book(scale, IdStyle::uuid);
  const double empty_rate = book.pay(scale.lasting_table_ids * 2 / 3);
  book.pay(scale.old_random_ids * 4 / 5);
  book.report("random IDs", empty_rate, book.pay(scale.old_random_ids / 5));
}

void measure_dated_ids(const Scale& scale) {
  LastingBook book(scale, IdStyle::uuid7);
  const uint64_t fifth = scale.old_dated_ids / 5;
  const double first_rate = book.pay(fifth);
  book.pay(3 * fifth);
  book.report("UUIDv7", first_rate, book.pay(fifth));
}

}  // namespace

void measure_old_ids(const Scale& scale) {
  measure_random_ids(scale);
  measure_dated_ids(scale);
}

}  // namespace casbook::bench
