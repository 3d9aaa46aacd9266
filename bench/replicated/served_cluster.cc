#include "replicated/served_cluster.h"

#include <csignal>
#include <fstream>
#include <sstream>
#include <thread>

#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "floor.h"
#include "served/place.h"
#include "support/hosts/cluster_config.h"

namespace casbook::bench {
namespace {

constexpr int64_t kLeaderNsMax = 60'000'000'000;

std::string arena_lines(const ServedShape& shape) {
  std::ostringstream lines;
  lines << "accounts = " << shape.accounts + 1 << "\npayments = " << shape.payments
        << "\nrecords = " << shape.records
        << "\nleases = 64\nsessions = 16\n";
  return lines.str();
}

// Whether a commit is taken here now.
bool leads(const std::string& name) {
  auto book = Book::attach(name);
  return book && book->activity().cluster.leads;
}

}  // namespace

ServedCluster::ServedCluster(const test_support::Hosts& hosts, const ServedShape& shape)
    : hosts_(hosts), name_(own_name()), shape_(shape), daemons_(hosts.count()) {}

std::string ServedCluster::serve() {
  const std::string log = folder(1) + "/keygen.log";
  if (!run_to_end({.words = {casbook_command(), "cluster", "keygen", key_file()}, .output = log}))
    return "casbook cluster keygen: " + last_line(log);
  for (uint32_t host = 1; host <= hosts(); ++host) join(host);
  const uint32_t leader = find_leader();
  for (uint32_t host = 1; host <= hosts(); ++host)
    if (!daemons_[host - 1].is_running()) return "casbook serve ended: " + said(host);
  if (leader == 0) return "nobody leads within a minute: " + said(1);
  const bool is_filled = run_on(leader, [this] {
    Book book = must(Book::attach(name_));
    Session session = must(book.open_session(Level::memory));
    open_accounts(session, shape_.accounts);
    must(book.wait(book.position(), Level::durable, std::chrono::seconds(60)));
  });
  return is_filled ? "" : "the accounts could not be opened on the leader: " + said(leader);
}

void ServedCluster::join(uint32_t host) {
  mkdir((folder(host) + "/journal").c_str(), 0700);
  std::ofstream(folder(host) + "/casbook.toml") << config_of(host);
  // This fails on a host that joins, which needs no format.
  (void)run_to_end({.words = {casbook_command(), "format", folder(host) + "/casbook.toml"},
                    .output = folder(host) + "/format.log"});
  start_daemon(host);
}

std::string ServedCluster::config_of(uint32_t host) const {
  const std::string checkpoints =
      "[checkpoint]\nevery_bytes = " + std::to_string(shape_.checkpoint_bytes) +
      "\nevery = \"0s\"\n";
  return test_support::cluster_config(
      hosts_, host,
      {.book = name_,
       .key_file = key_file(),
       .arena = arena_lines(shape_),
       .more = checkpoints,
       .cluster = "catch_up_bytes_per_second = \"0\"\n",
       .members = hosts(),
       .mode = "multicast",
       .election_timeout_ms = shape_.election_timeout_ms});
}

void ServedCluster::start_daemon(uint32_t host) {
  daemons_[host - 1] =
      Process({.words = {casbook_command(), "serve", folder(host) + "/casbook.toml"},
               .output = folder(host) + "/daemon.log",
               .before = [this, host] { hosts_.enter(host); }});
}

uint32_t ServedCluster::find_leader() {
  for (const int64_t until = now_ns() + kLeaderNsMax; now_ns() < until;) {
    bool any_runs = false;
    for (uint32_t host = 1; host <= hosts(); ++host) {
      if (run_on(host, [this] { _exit(leads(name_) ? 0 : 1); })) return host;
      any_runs |= daemons_[host - 1].is_running();
    }
    if (!any_runs) return 0;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return 0;
}

bool ServedCluster::is_whole_within(double seconds) {
  const int64_t until = now_ns() + static_cast<int64_t>(seconds * 1e9);
  const uint32_t leader = find_leader();
  const uint64_t lsn = leader == 0 ? 0 : lsn_of(leader);
  for (uint32_t host = 1; leader != 0 && host <= hosts();) {
    // A killed leader's arena says that it leads until its next daemon has built another.
    const bool is_there = host == leader || run_on(host, [&] {
                            auto book = Book::observe(name_);
                            _exit(book && book->activity().cluster.role == "following" &&
                                          book->position().lsn() >= lsn
                                      ? 0
                                      : 1);
                          });
    if (is_there) {
      ++host;
      continue;
    }
    if (now_ns() > until) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return leader != 0;
}

uint64_t ServedCluster::lsn_of(uint32_t host) const {
  const Lines<uint64_t> lsn(1);
  run_on(host, [&] {
    if (auto book = Book::observe(name_)) lsn[0] = book->position().lsn();
  });
  return lsn[0];
}

pid_t ServedCluster::start_on(uint32_t host, const std::function<void()>& body) const {
  const pid_t pid = fork();
  if (pid != 0) return pid;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  hosts_.enter(host);
  body();
  _exit(0);
}

bool ServedCluster::run_on(uint32_t host, const std::function<void()>& body) const {
  const pid_t pid = start_on(host, body);
  int status = -1;
  return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

std::vector<Account> accounts_of(const Book& book, uint64_t count) {
  std::vector<Account> accounts;
  for (uint64_t i = 0; i < count; ++i)
    accounts.push_back(must(book.find_account({ExternalId::of_number(i + 1)})));
  return accounts;
}

}  // namespace casbook::bench
