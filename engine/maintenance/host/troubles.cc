#include "maintenance/host/troubles.h"

#include <algorithm>
#include <mutex>
#include <optional>
#include <sstream>
#include <thread>

#include <sys/stat.h>

#include "arena/arena.h"
#include "arena/trouble_file.h"
#include "base/clock.h"
#include "maintenance/host/stop_signal.h"

namespace casbook::daemon {

namespace {

// Events are written under the mutex, so that their order is that of the changes.
struct TroubleList {
  std::mutex mutex;
  std::vector<Trouble> standing;
  std::optional<arena::TroubleFile> file;

  // Writes one line per trouble, with its severity, name, subject and text separated by tabs.
  void publish() {
    std::string text;
    for (const Trouble& trouble : standing)
      text += std::string(name_of(trouble.severity)) + '\t' + trouble.name + '\t' +
              trouble.subject + '\t' + trouble.text + '\n';
    if (file) file->write(text);
  }

  bool clear(std::string_view name, std::optional<std::string_view> subject) {
    const std::lock_guard lock(mutex);
    const size_t count = std::erase_if(standing, [&](const Trouble& trouble) {
      if (trouble.name != name || (subject && trouble.subject != *subject)) return false;
      log_event(Severity::info, "trouble_over", {{"trouble", name}, {"subject", trouble.subject}});
      return true;
    });
    if (count != 0) publish();
    return count != 0;
  }
} trouble_list;

// A path or a peer's text may contain bytes that would break a line, a terminal or a scrape.
void make_printable(Trouble& trouble) {
  for (std::string* text : {&trouble.name, &trouble.subject, &trouble.text}) {
    text->resize(std::min(text->size(), kTroubleTextBytesMax));
    for (char& c : *text)
      if (c < ' ' || c > '~') c = '?';
  }
}

// Returns when the file of arena::TroubleFile was written. As in arena::read_trouble_file(), a file
// that belongs to a stranger does not count.
std::optional<int64_t> read_refresh_time_ms(const std::string& directory, const std::string& book) {
  const auto book_path = arena::book_path(directory, book);
  struct stat own{};
  struct stat of_book{};
  if (!book_path || lstat(book_path->c_str(), &of_book) != 0 ||
      lstat((directory + "/.casbook-troubles." + book).c_str(), &own) != 0)
    return std::nullopt;
  if (own.st_uid != 0 && own.st_uid != of_book.st_uid && own.st_gid != of_book.st_gid)
    return std::nullopt;
  return own.st_mtim.tv_sec * 1000 + own.st_mtim.tv_nsec / base::kNsPerMs;
}

}  // namespace

void raise_trouble(Trouble trouble, std::initializer_list<Field> fields) {
  make_printable(trouble);
  const std::lock_guard lock(trouble_list.mutex);
  std::vector<Trouble>& standing = trouble_list.standing;
  const auto same = std::find_if(standing.begin(), standing.end(), [&](const Trouble& other) {
    return other.name == trouble.name && other.subject == trouble.subject;
  });
  const bool is_new = same == standing.end();
  if (is_new ? standing.size() == kTroublesMax : *same == trouble) return;
  (is_new ? standing.emplace_back() : *same) = trouble;
  trouble_list.publish();
  std::vector<Field> all = fields;
  if (!trouble.subject.empty()) all.emplace_back("subject", trouble.subject);
  all.emplace_back("hint", trouble.text);
  log_event_of(trouble.severity, trouble.name, all);
}

bool clear_trouble(std::string_view name, std::string_view subject) {
  return trouble_list.clear(name, subject);
}

void clear_troubles(std::string_view name) { trouble_list.clear(name, std::nullopt); }

std::vector<Trouble> standing_troubles() {
  const std::lock_guard lock(trouble_list.mutex);
  return trouble_list.standing;
}

base::HostLimits daemon_limits() {
  const auto report = [](const char* name, const std::string& text) {
    if (text.empty()) return clear_troubles(name);
    raise_trouble({.name = name, .severity = Severity::warn, .text = text});
  };
  return {.report = report, .may_wait = [] { return !StopSignal::is_asked(); }};
}

PublishedTroubles::PublishedTroubles(const std::string& directory, const std::string& book) {
  const std::lock_guard lock(trouble_list.mutex);
  trouble_list.file.emplace(directory, book);
  trouble_list.publish();
}

PublishedTroubles::~PublishedTroubles() {
  const std::lock_guard lock(trouble_list.mutex);
  trouble_list.file.reset();
  trouble_list.standing.clear();
}

void PublishedTroubles::refresh() {
  const std::lock_guard lock(trouble_list.mutex);
  trouble_list.publish();
}

std::vector<Trouble> read_troubles(const std::string& directory, const std::string& book) {
  std::vector<Trouble> troubles;
  std::istringstream text(arena::read_trouble_file(directory, book));
  for (std::string level; std::getline(text, level, '\t');) {
    Trouble& trouble = troubles.emplace_back();
    for (const Severity severity : {Severity::debug, Severity::info, Severity::warn})
      if (level == name_of(severity)) trouble.severity = severity;
    std::getline(text, trouble.name, '\t');
    std::getline(text, trouble.subject, '\t');
    std::getline(text, trouble.text);
    make_printable(trouble);
  }
  return troubles;
}

bool is_daemon_frozen(const std::string& directory, const std::string& book) {
  constexpr int64_t kFrozenAfterMs = 10'000;
  const auto refreshed_ms = read_refresh_time_ms(directory, book);
  if (!refreshed_ms || base::wall_clock_ms() - *refreshed_ms < kFrozenAfterMs) return false;
  // The clock may have been set forward since the last refresh.
  std::this_thread::sleep_for(std::chrono::seconds(2));
  return read_refresh_time_ms(directory, book) == refreshed_ms;
}

}  // namespace casbook::daemon
