// lease run.
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>

#include <cerrno>
#include <chrono>
#include <climits>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include <casbook/lease_handle.h>

#include "api/book_impl.h"
#include "arena/os_file.h"
#include "base/assert.h"
#include "cli/commands/lease_commands.h"
#include "cli/descendants.h"
#include "cli/lease_guard.h"
#include "client/calls/job_leases.h"
#include "service/requests/book_number.h"
#include "support/stored_key.h"

namespace casbook::cli {
namespace {

// Runs the command of `lease run`. All its processes must end with the runner, and by a deadline. A
// guard process (lease_guard.h) enforces that even if the runner is killed or stopped.
//
// Use only one instance, in a single-threaded process. Forwarded signals stay blocked afterwards.
class LeaseJob {
 public:
  LeaseJob() = default;
  ~LeaseJob() { end(); }
  LeaseJob(const LeaseJob&) = delete;
  LeaseJob& operator=(const LeaseJob&) = delete;

  // Reads the clock of the deadlines, which goes on while the machine sleeps.
  static std::chrono::nanoseconds now();

  // A command that cannot be executed ends with 126 or 127. Errors: io_error, no_memory.
  Result<void> start(std::vector<std::string> command, std::chrono::nanoseconds deadline);
  // Returns false and changes nothing if the previous deadline has passed.
  bool move_deadline(std::chrono::nanoseconds deadline);
  // Send SIGTERM and SIGKILL to the command and all its descendants.
  void terminate() const;
  void kill();
  // Sleeps, and forwards a signal if one comes. Returns the command's exit code, as a shell gives
  // it, once the command and its descendants have ended.
  std::optional<int> wait(std::chrono::nanoseconds at_most);
  // Kills the remaining processes and waits for them.
  void end();

 private:
  std::optional<int> reap_guard(int options);

  pid_t guard_ = -1;
  std::vector<pid_t> inherited_;  // children that this process had before; not part of the job
  sigset_t awaited_{};
  std::chrono::nanoseconds deadline_ = std::chrono::nanoseconds::max();
  arena::OsFile timer_, orders_;
};

timespec job_timespec(std::chrono::nanoseconds time) {
  return {time.count() / 1'000'000'000, time.count() % 1'000'000'000};
}

std::vector<pid_t> list_inherited() {
  std::vector<pid_t> pids;
  if (siginfo_t any{}; waitid(P_ALL, 0, &any, WEXITED | WNOHANG | WNOWAIT) != 0) return pids;
  for (const Descendant& process : list_descendants()) pids.push_back(process.pid);
  return pids;
}

std::chrono::nanoseconds LeaseJob::now() {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

Result<void> LeaseJob::start(std::vector<std::string> command, std::chrono::nanoseconds deadline) {
  ::signal(SIGCHLD, SIG_DFL);  // if it is ignored, the kernel drops the exit code
  GuardOptions setting{.command = std::move(command)};
  sigemptyset(&setting.forwarded);
  for (const int signal :
       {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH, SIGCONT})
    sigaddset(&setting.forwarded, signal);
  awaited_ = setting.forwarded;
  for (const int signal : {SIGCHLD, SIGTSTP, SIGTTIN, SIGTTOU}) sigaddset(&awaited_, signal);
  sigprocmask(SIG_BLOCK, &awaited_, &setting.command_mask);
  inherited_ = list_inherited();
  timer_ = arena::OsFile(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC));
  int ends[2];
  // Become a subreaper too, to inherit the job's processes if the guard is killed.
  if (!timer_.is_open() || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 ||
      socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return arena::os_error(errno, "prepare", setting.command[0]);
  const arena::OsFile guards_end(ends[0]);
  orders_ = arena::OsFile(ends[1]);
  setting.orders = guards_end.fd();
  setting.timer = timer_.fd();
  move_deadline(deadline);
  guard_ = fork();
  if (guard_ == 0) {
    orders_.close();
    run_lease_guard(std::move(setting));
  }
  if (guard_ < 0) return arena::os_error(errno, "start", setting.command[0]);
  return {};
}

bool LeaseJob::move_deadline(std::chrono::nanoseconds deadline) {
  if (now() >= deadline_) return false;
  // A time of 0 would disarm it.
  const itimerspec timer{{}, job_timespec(std::max(deadline, std::chrono::nanoseconds(1)))};
  timerfd_settime(timer_.fd(), TFD_TIMER_ABSTIME, &timer, nullptr);
  if (now() >= deadline_) return false;  // the guard may have seen it run out
  deadline_ = deadline;
  return true;
}

void LeaseJob::terminate() const {
  if (orders_.is_open()) (void)send(orders_.fd(), "", 1, MSG_NOSIGNAL);
}

void LeaseJob::kill() {
  orders_.close();
  if (guard_ > 0) ::kill(guard_, SIGCONT);  // in case it was stopped
}

std::optional<int> LeaseJob::reap_guard(int options) {
  int status = 0;
  if (waitpid(guard_, &status, options) != guard_) return std::nullopt;
  guard_ = -1;
  if (WIFEXITED(status)) return WEXITSTATUS(status);
  kill_descendants(inherited_);
  return kJobSignalled + WTERMSIG(status);
}

std::optional<int> LeaseJob::wait(std::chrono::nanoseconds at_most) {
  CASBOOK_ASSERT(guard_ > 0);
  const timespec timeout = job_timespec(at_most);
  const int signal = sigtimedwait(&awaited_, nullptr, &timeout);
  const bool is_own =
      signal == SIGCHLD || signal == SIGTSTP || signal == SIGTTIN || signal == SIGTTOU;
  if (signal > 0 && !is_own) ::kill(guard_, signal);
  return reap_guard(WNOHANG);
}

void LeaseJob::end() {
  kill();
  if (guard_ > 0) reap_guard(0);
}

constexpr CommandText kLeaseRunText{
    "run", "Run a command while holding a lease",
    "Acquires the lease, runs the command, renews the lease while the command runs,\n"
    "and then releases it. Signals are forwarded to the command. Its environment\n"
    "contains CASBOOK_DIR, CASBOOK_BOOK, CASBOOK_LEASE and CASBOOK_LEASE_TOKEN.\n"
    "The lease guards every payment that the job makes with casbook or with a client,\n"
    "so the book refuses them once the lease is lost.\n"
    "\n"
    "The command and all its descendants receive SIGTERM if the lease is being\n"
    "revoked, or if no renewal has succeeded for half the TTL. They receive SIGKILL\n"
    "before the lease expires, or if casbook itself is killed. Descendants that\n"
    "outlive the command are killed too.\n"
    "\n"
    "The exit status is the command's own, except in these cases:\n"
    "  124      The lease was lost.\n"
    "  125      The lease was not acquired, or the usage was wrong.\n"
    "  126      The command cannot be executed.\n"
    "  127      The command was not found.\n"
    "  128 + N  The command was ended by signal N.\n"
    "\n"
    "Example:\n"
    "  casbook lease run demo settlement --ttl 30s --wait 5m -- ./settle --all"};

std::string describe_runner(const LeaseArguments& arguments, const std::string& program) {
  char host[HOST_NAME_MAX + 1] = {};
  gethostname(host, sizeof host - 1);
  // Omit the command's arguments, which may contain secrets.
  const std::string text = host + (" pid " + std::to_string(getpid())) + " " + program;
  return text.substr(0, count_lock_value_room(arguments.name));
}

Result<LeaseHandle> acquire_for_job(Session& session, const LeaseArguments& arguments,
                                    const std::string& program) {
  AcquireOptions options = arguments.options;
  if (options.value.empty()) options.value = describe_runner(arguments, program);
  const auto described = describe_options(arguments.name, options);
  if (!described) return described.error();
  return LeaseHandle::acquire(session, arguments.lease, *described);
}

// The job is killed before the lease ends, by a margin of a tenth of the TTL or grace time.
class KillTime {
 public:
  explicit KillTime(const LeaseHandle& lease) : lease_(lease) {}

  std::chrono::nanoseconds next() {
    const auto now = LeaseJob::now();
    const auto left = std::min<std::chrono::nanoseconds>(lease_.remaining(), kLeaseTtlMax);
    const bool was_moved = std::chrono::abs(now + left - end_) > margin_ / 2;
    if (was_moved) margin_ = left / 10;
    end_ = now + left;
    return end_ - margin_;
  }

 private:
  const LeaseHandle& lease_;
  std::chrono::nanoseconds end_{}, margin_{};
};

ExitCode supervise(LeaseHandle& lease, LeaseJob& job, KillTime& kill_time) {
  bool is_lost = false;
  // The loop ends with the child. After the lease is lost, that takes at most the TTL or the grace
  // time.
  for (std::chrono::nanoseconds pause{};;) {
    const std::optional<int> exit_code = job.wait(pause);
    if (!exit_code && (!is_lost || lease.state() == LeaseState::revoking)) pause = lease.tend();
    const LeaseState state = lease.state();
    const bool is_over = !job.move_deadline(kill_time.next()) || has_ended(state);
    if (is_over) job.kill();
    if (!is_lost && (is_over || (!exit_code && state != LeaseState::held))) {
      is_lost = true;
      job.terminate();
      const bool is_unrenewed = state == LeaseState::held || state == LeaseState::in_doubt;
      print_error(std::string("the lease is lost (") +
                  (is_unrenewed ? "not renewed in time" : lease_state_name(state)) +
                  "), so the command is being terminated");
    }
    if (exit_code) return is_lost ? ExitCode::lease_lost : static_cast<ExitCode>(*exit_code);
  }
}

ExitCode run_under_lease(const LeaseArguments& arguments, const Common& common) {
  const auto not_got = [&](const Error& error) {
    return refuse_about(common, error, "lease", arguments.name), ExitCode::lease_not_got;
  };
  const std::vector<std::string>& command = common.after_dashes;
  if (command.empty())
    return not_got(
        {.code = Code::bad_argument, .detail = "COMMAND: expected a program to run after --"});
  auto writer = service::open_writer(arguments.book, common.directory);
  if (!writer) return not_got(writer.error());
  auto lease = acquire_for_job(writer->session, arguments, command[0]);
  if (!lease) return not_got(lease.error());
  std::error_code no_working_directory;  // then a relative one had no book
  setenv("CASBOOK_DIR", std::filesystem::absolute(common.directory, no_working_directory).c_str(),
         1);
  setenv("CASBOOK_BOOK", arguments.book.c_str(), 1);
  const auto core = BookAccess::core_of(writer->book);
  const book::SlotTable slots(core->store);
  const uint32_t epoch = slots.own_group() != 0 ? slots.state(slot_of(arguments.name)).epoch : 0;
  client::export_job_lease(service::number_of_book(*core),
                           {arguments.name, lease->lease().token, epoch});
  KillTime kill_time(*lease);
  LeaseJob job;
  if (auto started = job.start(command, kill_time.next()); !started)
    return not_got(started.error());
  const ExitCode code = supervise(*lease, job, kill_time);
  job.end();
  if (const auto released = lease->release(); !released && code != ExitCode::lease_lost)
    print_error("the lease could not be released, and will expire after its TTL: " +
                message_of(released.error()));
  return code;
}

}  // namespace

void add_lease_run_command(Menu& menu, CLI::App& group) {
  const LeaseCommand command(menu, group, kLeaseRunText, run_under_lease);
  command.arguments->options.ttl = std::chrono::seconds(30);
  command.add_ttl("Time to live (default: setting lease.ttl, or 30s)");
  command.add_request();
  command.app.add_option("COMMAND", "Program to run and its arguments, given after --")
      ->expected(1, -1)
      ->allow_extra_args()
      ->take_all()
      ->required()
      ->type_name("");
}

}  // namespace casbook::cli
