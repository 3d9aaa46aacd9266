// lease run.
#include <climits>
#include <cstdlib>
#include <filesystem>

#include <casbook/lease_handle.h>

#include "cli/commands/lease_commands.h"
#include "cli/commands/lease_job.h"

namespace casbook::cli {

namespace {

constexpr CommandText kLeaseRunText{
    "run", "Run a command while holding a lease",
    "Acquires the lease, runs the command, renews the lease while the command runs,\n"
    "and then releases it. Signals are forwarded to the command. Its environment\n"
    "contains CASBOOK_DIR, CASBOOK_BOOK, CASBOOK_LEASE and CASBOOK_LEASE_TOKEN.\n"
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
  return text.substr(0, kLeaseTextBytesMax - arguments.name.size());
}

Result<LeaseHandle> acquire_for_job(Session& session, const LeaseArguments& arguments,
                                    const std::string& program) {
  AcquireOptions options = arguments.options;
  if (options.value.empty()) options.value = describe_runner(arguments, program);
  auto lease = LeaseHandle::acquire(session, arguments.name, options);
  if (lease || lease.error().code != Code::format_older) return lease;
  return LeaseHandle::acquire(session, arguments.name, arguments.options);  // format 7 has no value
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
  setenv("CASBOOK_LEASE", arguments.name.c_str(), 1);
  setenv("CASBOOK_LEASE_TOKEN", std::to_string(lease->lease().token.value).c_str(), 1);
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
