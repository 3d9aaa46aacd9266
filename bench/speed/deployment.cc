#include "speed/deployment.h"

#include <csignal>
#include <fstream>

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "first_touch.h"

namespace casbook::bench {
namespace {

// Three saturated hosts share the cores and the disk. With the default timeout, a stall of the
// machine would start an election and end the measurement.
constexpr uint32_t kElectionTimeoutMs = 1000;

}  // namespace

AttachedBook::AttachedBook(const std::string& name, uint64_t account_count)
    : book(must(Book::attach(name))), accounts(accounts_of(book, account_count)) {
  touch_book(name);
}

Deployment::Deployment(uint32_t host_count, const ServedShape& shape)
    : account_count_(shape.accounts) {
  CASBOOK_ASSERT(host_count == 1 || host_count == 3);
  if (host_count == 1) {
    serve_alone(shape);
  } else {
    serve_cluster(host_count, shape);
  }
}

void Deployment::serve_alone(const ServedShape& shape) {
  book_.emplace(folder(), shape);
  if (const std::string why = book_->serve(); !why.empty()) throw std::runtime_error(why);
  await(start([&] {
    book_->fill();
    must(book_->book().wait(book_->book().position(), Level::durable, std::chrono::minutes(1)));
  }));
}

void Deployment::serve_cluster(uint32_t host_count, const ServedShape& shape) {
  hosts_.emplace(test_support::HostsOptions{
      .count = host_count, .wire = test_support::Wire::bridge, .folder = folder(), .memory = "8g"});
  if (!hosts_->are_there()) throw Unavailable("three hosts need root: " + hosts_->why_not());
  ServedShape patient = shape;
  patient.election_timeout_ms = kElectionTimeoutMs;
  cluster_.emplace(*hosts_, patient);
  if (const std::string why = cluster_->serve(); !why.empty()) throw std::runtime_error(why);
  leader_ = cluster_->find_leader();
  if (leader_ == 0) throw std::runtime_error("the cluster has no leader");
}

pid_t Deployment::start(const std::function<void()>& body) const {
  if (cluster_) return cluster_->start_on(leader_, body);
  const pid_t child = fork();
  if (child != 0) return child;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  body();
  _exit(0);
}

void Deployment::await(pid_t child) {
  int status = -1;
  if (child <= 0 || waitpid(child, &status, 0) != child || status != 0)
    throw std::runtime_error("a caller failed");
}

BatchRun Deployment::pay(const BatchLoad& load, const IsOver& is_over) const {
  return run([&] {
    AttachedBook attached = attach();
    return pay_in_batches(attached.book, attached.accounts, load, is_over);
  });
}

double Deployment::read_disk_bytes() const {
  const pid_t daemon = cluster_ ? cluster_->daemon(leader_) : book_->daemon();
  std::ifstream file("/proc/" + std::to_string(daemon) + "/io");
  double bytes = 0;
  for (std::string key; file >> key >> bytes;)
    if (key == "write_bytes:") return bytes;
  throw std::runtime_error("the kernel does not count the bytes that the daemon writes");
}

ServedCluster& Deployment::cluster() {
  CASBOOK_ASSERT(cluster_.has_value());
  return *cluster_;
}

}  // namespace casbook::bench
