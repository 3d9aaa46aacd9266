#include "demo/served_book.h"

#include <fstream>

#include <fcntl.h>

#include "base/assert.h"
#include "base/error.h"
#include "demo/crew.h"
#include "shared/output.h"

namespace casbook::demo {

namespace {

constexpr int64_t kReadyPollUs = 10'000;

// Returns the book's name, demo-XXXXXX, which is as unique as the name of the folder.
std::string name_book_after(const DiskFolder& folder) {
  const std::string name = folder.path().filename();
  return "demo" + name.substr(name.rfind('-'));
}

// Returns the number of payment IDs that the book keeps in memory. Older ones move to disk.
uint64_t choose_id_capacity(const std::string& directory) {
  constexpr uint64_t kRoomyBytes = 256 << 20;
  std::error_code ignored;  // The daemon reports a directory that it cannot use.
  return std::filesystem::space(directory, ignored).available < kRoomyBytes ? 100'000 : 500'000;
}

// A JSON string is a TOML string too.
std::string toml_string(const std::string& text) { return cli::Json(text).dump(); }

std::string read_last_line(const std::string& path) {
  std::ifstream file(path);
  std::string last;
  for (std::string line; std::getline(file, line);) last = line;
  return last;
}

}  // namespace

ServedBook::ServedBook(const cli::DemoOptions& options, const DiskFolder& folder)
    : command_(options.command),
      directory_(std::filesystem::absolute(options.directory)),
      name_(name_book_after(folder)),
      config_path_(folder.path() / "demo.toml"),
      log_path_(folder.path() / "daemon.log"),
      journal_path_(folder.path() / "journal") {}

Result<Book> ServedBook::serve(const SignalDelay& signals) {
  if (auto written = write_config(); !written) return written.error();
  if (!std::filesystem::exists(journal_path_))
    if (auto formatted = format_journal(); !formatted) return formatted.error();
  start_daemon();
  // Progress: the daemon becomes ready or exits. A rebuild takes as long as the journal requires.
  while (!is_ready()) {
    if (signals.has_signal()) return Code::wait_cancelled;
    if (const auto failure = find_daemon_failure()) return base::error_of(Code::io_error, *failure);
    sleep_us(kReadyPollUs);
  }
  return Book::attach(name_, directory_);
}

Result<void> ServedBook::format_journal() const {
  if (workload::Child([this] { execute("format"); }).succeeded()) return {};
  return base::error_of(Code::io_error, "casbook format has failed: " + read_last_line(log_path_));
}

void ServedBook::execute(const char* verb) const {
  setsid();                   // Signals from the terminal are for the supervisor alone.
  unsetenv("NOTIFY_SOCKET");  // This daemon is not the service that may be running the demo.
  const int log = open(log_path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  dup2(log, STDOUT_FILENO);
  dup2(log, STDERR_FILENO);
  execl(command_.c_str(), "casbook", verb, config_path_.c_str(), nullptr);
  std::perror(command_.c_str());
  _exit(127);
}

void ServedBook::start_daemon() {
  CASBOOK_ASSERT(!daemon_);
  daemon_.emplace([this] { execute("serve"); });
}

// Book::destroy() would shut the book first, which a reboot does not. It would also miss the
// temporary file of a daemon that was killed while it created the book.
void ServedBook::lose_memory() {
  kill_daemon();
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(directory_, ignored)) {
    const std::string file = entry.path().filename();
    if (file.contains("." + name_)) std::filesystem::remove(entry, ignored);
  }
}

std::optional<std::string> ServedBook::find_daemon_failure() {
  if (!daemon_ || !daemon_->has_ended()) return std::nullopt;
  const int status = daemon_->wait();
  const std::string end = describe_end("the daemon", status);
  return WIFEXITED(status) ? end + ": " + read_last_line(log_path_) : end;
}

// Writes what `casbook init` writes, but with small fixed tables and without any listening port.
Result<void> ServedBook::write_config() const {
  std::ofstream file(config_path_);
  file << "book = " << toml_string(name_) << "\n"
       << "[arena]\n"
       << "directory = " << toml_string(directory_) << "\n"
       << "accounts = 16000\n"
       << "sessions = 16\n"
       << "payments = " << choose_id_capacity(directory_) << "\n"
       << "[journal]\n"
       << "directory = " << toml_string(journal_path_) << "\n";
  if (!file.flush()) return base::error_of(Code::io_error, "cannot write " + config_path_);
  return {};
}

bool ServedBook::is_ready() const {
  CASBOOK_ASSERT(daemon_);
  const auto book = Book::observe(name_, directory_);
  if (!book) return false;
  const BookStatus status = book->status();
  return status.open && status.journal.state == "serving" && status.journal.pid == daemon_->pid();
}

}  // namespace casbook::demo
