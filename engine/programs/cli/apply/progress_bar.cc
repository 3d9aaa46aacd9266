#include "cli/apply/progress_bar.h"

#include <unistd.h>

#include "base/clock.h"
#include "files/formats/spool.h"
#include "shared/output.h"

namespace casbook::cli {

void enable_progress_bar() {
  if (!isatty(STDERR_FILENO)) return;
  files::show_progress = [](const char* stage, uint64_t done, uint64_t total) {
    constexpr uint64_t kColumns = 30;
    constexpr int64_t kRedrawMs = 100;
    static int64_t drawn = 0;
    if (const int64_t now = base::wall_clock_ms() / kRedrawMs; std::exchange(drawn, now) == now) return;
    if (total == 0) return print_progress(stage + (": " + std::to_string(done)) + " rows");
    const uint64_t filled = done * kColumns / total;
    print_progress("[" + std::string(filled, '#') + std::string(kColumns - filled, '.') + "] " + std::to_string(done * 100 / total) + "% " + stage);
  };
  files::show_progress("reading", 0, 0);
}

}  // namespace casbook::cli
