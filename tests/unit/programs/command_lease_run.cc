// lease run, and the commands that act on a lease while it runs.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <fstream>
#include "arena/os_file.h"
#include "support/command_book.h"
#include "support/places.h"

namespace casbook::command_lease_run_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

using testing::HasSubstr;

class CommandLeaseRun : public CommandBook {
 protected:
  CommandLeaseRun() : CommandBook(command_path()) {}

  Ended run_job(const Words& command) const {
    Words words{"lease", "run", "b", "work", "--ttl", "1h", "--"};
    words.insert(words.end(), command.begin(), command.end());
    return run(words);
  }
  // Starts a shell with a child that ignores SIGTERM. False: it ended before it got so far.
  bool start(const std::string& ttl, const std::string& on_term) {
    const std::string script =
        "trap '' TERM; sleep 100 & trap '" + on_term + "' TERM; echo $!; wait; wait";
    runner_.emplace(bench_.program(), bench_.words({"lease", "run", "b", "work", "--ttl", ttl,
                                                    "--wait", "20s", "--", "sh", "-c", script}));
    EXPECT_TRUE(await([&] { return !runner_->out_so_far().empty() || runner_->has_ended(); }));
    grandchild_ = std::atoi(runner_->out_so_far().c_str());
    return !runner_->has_ended();
  }
  bool is_job_gone() const {
    std::string pid, name, state;
    std::ifstream("/proc/" + std::to_string(grandchild_) + "/stat") >> pid >> name >> state;
    return state.empty() || state == "Z";
  }
  // A busy machine may miss a short TTL: then a longer one is tried.
  static void with_some_ttl(const std::function<bool(const std::string&)>& shows) {
    EXPECT_TRUE(shows("600ms") || shows("3s") || shows("15s"));
  }
  Ended list() const { return run({"lease", "list", "b", "--json"}); }

  std::optional<Started> runner_;
  int grandchild_ = 0;
};

TEST_F(CommandLeaseRun, TheCommandPaysUnderTheTokenAndGivesItsExitCode) {
  const char* const script =
      "\"$0\" pay $CASBOOK_BOOK --id p --debit alice --credit bob --amount 1 "
      "--ledger CZK --lease $CASBOOK_LEASE --token $CASBOOK_LEASE_TOKEN && exit 7";
  const Ended ended = run_job({"sh", "-c", script, bench_.program()});
  EXPECT_EQ(ended.exit_code, 7) << ended.err;
  EXPECT_EQ(available("bob"), "1.00");
  EXPECT_EQ(list().out, "");
  EXPECT_EQ(run_job({"printf", "<%s>", "[a,b]", "", "--", "--help", "list", "[]"}).out,
            "<[a,b]><><--><--help><list><[]>");
}

TEST_F(CommandLeaseRun, ExitCodesSayWhatKeptTheCommandFromRunning) {
  EXPECT_EQ(run_job({bench_.directory() + "/none"}).exit_code, 127);
  EXPECT_EQ(run_job({bench_.directory()}).exit_code, 126);
  EXPECT_EQ(run_job({"sh", "-c", "kill -PIPE $$"}).exit_code, 128 + SIGPIPE);
  EXPECT_EQ(run({"lease", "run", "none", "work", "--", "true"}).exit_code, 125);
  EXPECT_EQ(run({"lease", "run", "b", "work", "--ttl", "5", "--", "true"}).exit_code, 125);
  EXPECT_EQ(run({"lease", "run", "b", "work", "true"}).exit_code, 125);
  lease_token("work", "1h");
  const Ended held = run_job({"echo", "ran"});
  EXPECT_EQ(held.exit_code, 125);
  EXPECT_EQ(held.out, "");
}

TEST_F(CommandLeaseRun, RenewsBeyondTheTtlAndForwardsSignals) {
  with_some_ttl([&](const std::string& ttl) {
    if (!start(ttl, "exit 9")) return false;
    const Ended rival = run({"lease", "run", "b", "work", "--wait", ttl, "--", "true"});
    runner_->signal(SIGTERM);
    return runner_->wait().exit_code == 9 && rival.exit_code == 125;
  });
  EXPECT_TRUE(await([&] { return is_job_gone(); }));
}

TEST_F(CommandLeaseRun, AKilledRunnerEndsItsJobAndItsLeaseLastsUntilTheTtl) {
  ASSERT_TRUE(start("1h", ":"));
  const std::string pid = std::to_string(runner_->pid());
  runner_.reset();
  EXPECT_TRUE(await([&] { return is_job_gone(); }));
  EXPECT_THAT(list().object().at("value").get<std::string>(), HasSubstr(" pid " + pid + " sh"));
  EXPECT_EQ(run_job({"true"}).exit_code, 125);
}

// A stopped runner cannot renew its lease, so its job must end before another job can start.
TEST_F(CommandLeaseRun, TheJobOfAStoppedRunnerIsGoneBeforeTheLeaseIsFree) {
  with_some_ttl([&](const std::string& ttl) {
    if (!start(ttl, ":")) return false;
    runner_->signal(SIGSTOP);
    EXPECT_TRUE(await([&] { return is_job_gone(); }));
    const bool was_held = run_job({"true"}).exit_code == 125;
    runner_->signal(SIGCONT);
    EXPECT_EQ(runner_->wait().exit_code, 124);
    return was_held;
  });
}

TEST_F(CommandLeaseRun, FailingRenewalsBringSigtermAndThenSigkill) {
  with_some_ttl([&](const std::string& ttl) {
    if (!start(ttl, "echo asked")) return false;
    expect_done({"quarantine", "b", "on"});
    const Ended ended = runner_->wait();
    const bool was_held = list().out.find("\"held\"") != std::string::npos;
    EXPECT_EQ(ended.exit_code, 124);
    expect_done({"quarantine", "b", "off"});
    return was_held && ended.out.ends_with("asked\n");
  });
}

TEST_F(CommandLeaseRun, ARevocationAsksTheJobToEnd) {
  ASSERT_TRUE(start("forever", "exit 0"));
  EXPECT_EQ(run({"lease", "revoke", "b", "work", "--grace", "1h", "--json"}).object().at("taken"),
            0);
  EXPECT_EQ(runner_->wait().exit_code, 124);
  ASSERT_TRUE(start("1h", ":"));
  expect_done({"lease", "revoke", "b", "work", "--grace", "100ms"});
  EXPECT_EQ(runner_->wait().exit_code, 124);
}

TEST_F(CommandLeaseRun, TheJobReadsFromTheTerminal) {
  const arena::OsFile terminal(posix_openpt(O_RDWR | O_NOCTTY));
  if (!terminal.is_open() || unlockpt(terminal.fd()) != 0) GTEST_SKIP() << "no terminals";
  Started shell([&] {
    signal(SIGTTIN, SIG_DFL);
    if (setsid() < 0 || dup2(open(ptsname(terminal.fd()), O_RDWR), 0) < 0 ||
        tcgetpgrp(0) != getpid())
      return 77;
    if (write(terminal.fd(), "42\n", 3) != 3) return 77;
    const int code = run_job({"sh", "-c", "read code; exit $code"}).exit_code;
    return tcgetpgrp(0) == getpid() ? code : 1;
  });
  const int code = shell.wait().exit_code;
  if (code == 77) GTEST_SKIP() << "no controlling terminal";
  EXPECT_EQ(code, 42);
}

}  // namespace
}  // namespace casbook::command_lease_run_test
