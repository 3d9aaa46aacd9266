#include "served/served_book.h"

#include <csignal>
#include <fstream>

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "arena/arena.h"
#include "served/place.h"
#include "workload/accounts.h"
#include "workload/process.h"

namespace casbook::bench {
namespace {

constexpr const char* kArenaDirectory = "/dev/shm";
constexpr int64_t kReadyNsMax = 600'000'000'000;  // recovery of a large journal included

ExternalId id(const char* text) { return must(ExternalId::parse(text)); }

void write_config(const std::string& path, const std::string& book, const std::string& journal,
                  const ServedShape& shape) {
  std::ofstream file(path);
  file << "book = \"" << book << "\"\n"
       << "[arena]\n"
       << "accounts = " << shape.accounts + 1 << "\n"  // and the bank
       << "payments = " << shape.payments << "\n"
       << "records = " << shape.records << "\n"
       << "leases = 64\nsessions = " << shape.sessions << "\n"
       << "[journal]\ndirectory = \"" << journal << "\"\n";
  if (shape.spin_us != 0) file << "spin_us = " << shape.spin_us << "\n";
  file << "[checkpoint]\nevery_bytes = " << shape.checkpoint_bytes << "\n"
       << "every = \"0s\"\n";
  const std::string users = path + ".users";
  std::ofstream(users) << "default nopass read lease pay operate\n";
  chmod(users.c_str(), 0600);
  file << "[gateway]\nusers = \"" << users << "\"\n";
}

// Leaves out the page, whose port another book may have.
void copy_init_config(const std::string& from, const std::string& to) {
  std::ifstream source(from);
  std::ofstream copy(to);
  for (std::string line; std::getline(source, line);)
    if (line != "[metrics]" && !line.starts_with("address = ")) copy << line << "\n";
}

// Returns an empty text until the gateway is ready.
std::string find_gateway_address(const std::string& log_path) {
  constexpr std::string_view kHost = "127.0.0.1:";
  std::ifstream log(log_path);
  std::string address;
  for (std::string line; std::getline(log, line);) {
    if (line.find("event=gateway_ready") != std::string::npos) return address;
    const size_t at = line.find(kHost);
    if (at != std::string::npos && line.find("event=listening") != std::string::npos)
      address = line.substr(at, line.find_first_of("\" ", at) - at);
  }
  return {};
}

// What a service manager listens on: the daemon says READY=1 there when the book is served.
class ReadySocket {
 public:
  explicit ReadySocket(std::string path)
      : path_(std::move(path)), fd_(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
    sockaddr_un address{.sun_family = AF_UNIX};
    const timeval patience{.tv_usec = 100'000};
    path_.copy(address.sun_path, sizeof(address.sun_path) - 1);
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    unlink(path_.c_str());
    if (path_.size() < sizeof(address.sun_path) &&
        bind(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0)
      return;
    std::fprintf(stderr, "benchmark: no socket at %s\n", path_.c_str());
    std::exit(1);
  }
  ~ReadySocket() {
    close(fd_);
    unlink(path_.c_str());
  }
  ReadySocket(const ReadySocket&) = delete;
  ReadySocket& operator=(const ReadySocket&) = delete;

  const std::string& path() const { return path_; }
  // Waits a little.
  bool was_told() const {
    char text[512];
    const ssize_t bytes = recv(fd_, text, sizeof(text), 0);
    return bytes > 0 && std::string_view(text, static_cast<size_t>(bytes)).find("READY=1") !=
                            std::string_view::npos;
  }

 private:
  std::string path_;
  int fd_;
};

}  // namespace

struct ServedBook::View {
  std::unique_ptr<arena::Mapping> mapping;
  explicit View(std::unique_ptr<arena::Mapping> mapped) : mapping(std::move(mapped)) {}
};

ServedBook::ServedBook(std::string folder, const ServedShape& shape)
    : folder_(std::move(folder)), name_(own_name()), shape_(shape) {
  const std::string journal = folder_ + "/journal";
  mkdir(journal.c_str(), 0700);
  write_config(folder_ + "/casbook.toml", name_, journal, shape_);
  // If this fails, the daemon refuses to start and serve() says why.
  (void)run_to_end({.words = {casbook_command(), "format", folder_ + "/casbook.toml"},
                    .output = folder_ + "/command.log"});
}

ServedBook::ServedBook(std::string folder) : folder_(std::move(folder)), name_(own_name()) {
  const std::string log = folder_ + "/command.log";
  if (!run_to_end({.words = {casbook_command(), "init", name_, "--dir", folder_}, .output = log})) {
    std::fprintf(stderr, "benchmark: %s\n", last_line(log).c_str());
    std::exit(1);
  }
  copy_init_config(folder_ + "/" + name_ + ".toml", folder_ + "/casbook.toml");
}

ServedBook::~ServedBook() { lose_arena(); }

std::string ServedBook::serve() {
  ReadySocket ready(folder_ + "/ready");
  daemon_ = Process({.words = {casbook_command(), "serve", folder_ + "/casbook.toml"},
                     .output = folder_ + "/daemon.log",
                     .environment = {{"NOTIFY_SOCKET", ready.path()}}});
  for (const int64_t until = now_ns() + kReadyNsMax; !ready.was_told();) {
    if (!daemon_.is_running()) return "casbook serve ended: " + said();
    if (now_ns() > until) return "casbook serve was not ready in time: " + said();
  }
  ready_ns_ = now_ns();
  view_ =
      std::make_unique<View>(must(arena::attach(kArenaDirectory, name_, arena::Access::read_only)));
  return {};
}

std::string ServedBook::start_gateway() {
  const std::string log = folder_ + "/gateway.log";
  gateway_ = Process({.words = {casbook_command(), "gateway", folder_ + "/casbook.toml", "--listen",
                                "127.0.0.1:0", "--socket", "none"},
                      .output = log});
  std::string address;
  workload::await([&] {
    address = find_gateway_address(log);
    return !address.empty() || !gateway_.is_running();
  });
  if (address.empty()) return "casbook gateway did not get ready: " + last_line(log);
  const std::string password = last_line(folder_ + "/" + name_ + ".password");  // only from init
  gateway_url_ = "redis://" + (password.empty() ? "" : "default:" + password + "@") + address;
  return {};
}

const arena::JournalLines& ServedBook::journal() const { return view_->mapping->journal(); }

void ServedBook::fill() {
  book_.emplace(must(Book::attach(name_, kArenaDirectory)));
  Session session = must(book_->open_session(Level::memory));
  accounts_ = open_accounts(session, shape_.accounts);
}

bool ServedBook::grow_to_one_voter() {
  const std::string file = folder_ + "/casbook.toml", key = folder_ + "/key";
  std::ofstream config(file, std::ios::app);
  config << "[cluster]\nid = 'one'\nnode = 1\nmode = 'unicast'\ndigest_bytes_per_second = 0\n"
         << "election_timeout = '10s'\nkey_file = '" << key << "'\nnodes = [";
  for (const int id : {1, 2, 3})
    config << "{id = " << id << ", address = '127.77.0." << id << ":17400'},";
  config << "]" << std::endl;
  const auto cluster = [](std::vector<std::string> words) {
    words.insert(words.begin(), {casbook_command(), "cluster"});
    return run_to_end({.words = words});
  };
  cluster({"keygen", key});
  cluster({"grow", file, "--timeout", "3s"});  // no other host comes
  return cluster({"remove", name_, "2"}) && cluster({"remove", name_, "3"});
}

void ServedBook::attach() {
  book_.emplace(must(Book::attach(name_, kArenaDirectory)));
  accounts_.clear();
  for (uint64_t i = 0; i < shape_.accounts; ++i)
    accounts_.push_back(must(book_->find_account({ExternalId::of_number(i + 1)})));
}

void ServedBook::lose_arena() {
  book_.reset();
  view_.reset();
  gateway_.stop(SIGKILL);
  daemon_.stop(SIGKILL);
  (void)Book::destroy(name_, kArenaDirectory);
}

int ServedBook::stop() {
  book_.reset();
  view_.reset();
  return daemon_.stop(SIGTERM);
}

Command ServedBook::command(const char* subcommand) const {
  return {.words = {casbook_command(), subcommand, name_}, .output = folder_ + "/command.log"};
}

std::vector<Account> open_accounts(Session& session, uint64_t count) {
  must(session.open_ledger("EUR", 2));
  const Account bank = must(session.open_account({id("bank")}, {.ledger = "EUR", .limits = kNoLimits}));
  std::vector<Account> accounts = must(
      workload::open_accounts(session, workload::numbered_accounts(1, static_cast<uint32_t>(count)),
                              {.ledger = "EUR", .limits = {.min_available = 0}}));
  if (const auto funded =
          workload::pay_all(session, workload::fundings(bank, accounts, kFundsEach, 1));
      !funded)
    must(Result<Account>(funded.error()));
  return accounts;
}

Result<Receipt> pay_patiently(Session& session, const Payment& payment, uint64_t& refused) {
  for (;;) {
    auto receipt = session.pay(payment);
    if (receipt || receipt.error().code != Code::backpressure) return receipt;
    ++refused;
    const timespec t{.tv_sec = 0, .tv_nsec = 50'000};
    nanosleep(&t, nullptr);
  }
}

}  // namespace casbook::bench
