#include "maintenance/host/introduction.h"

#include <algorithm>
#include <cstring>

#include <unistd.h>

#include "base/clock.h"
#include "base/random_word.h"
#include "support/event_log.h"
#include "support/service_manager.h"

namespace casbook::daemon {

namespace {

base::AtomicU64 files_lost{};  // of the one book that a process serves

}  // namespace

void count_lost_file(std::string_view book, const arena::Mapping& file) {
  files_lost.add_relaxed(1);  // for people
  log_event(Severity::error, "file_lost",
            {{"book", book},
             {"path", file.path()},
             {"hint",
              "the book's file was removed, renamed or replaced. The daemon is rebuilding the book "
              "from the journal"}});
  notify_status("rebuilding the book because its file was lost");
}

void publish_journal_directory(arena::JournalLines& lines, std::string_view journal_directory) {
  constexpr size_t kWords = sizeof lines.directory / sizeof(uint64_t);
  uint64_t words[kWords] = {};
  std::memcpy(words, journal_directory.data(),
              std::min(journal_directory.size(), sizeof words - 1));
  for (size_t i = 0; i < kWords; ++i) lines.directory[i].store_relaxed(words[i]);
}

void introduce_daemon(arena::JournalLines& lines, std::string_view journal_directory) {
  publish_journal_directory(lines, journal_directory);
  lines.files_lost.store_relaxed(files_lost.load_relaxed());
  lines.pid.store_relaxed(static_cast<uint64_t>(getpid()));
  lines.started_ms.store_relaxed(static_cast<uint64_t>(base::wall_clock_ms()));
}

uint64_t random_number() { return base::random_word(); }

}  // namespace casbook::daemon
