// What `casbook demo` starts: a book of its own, five processes on it, two kinds of accidents, and
// what is left to say about it in the end.
//
//   gateway          submits made-up payments as fast as they are answered, some of them twice
//   worker 1, 2      settle: pay out to merchants, under leases, guarded by the token
//   risk             takes consistent snapshots, read-only
//   supervisor       this process: starts, kills, stops, watches, judges; never pays while they run
//
// Exit status: as of the command; 1 where a claim does not hold. The book's name is gone at the
// end, also when SIGINT, SIGTERM or SIGHUP end the process: that is delayed until then. SIGKILL
// leaves the book behind.
#include <algorithm>
#include <optional>

#include <unistd.h>

#include "arena/available_memory.h"
#include "demo/card.h"
#include "demo/economy.h"
#include "demo/gateway.h"
#include "demo/number_text.h"
#include "demo/progress.h"
#include "demo/report.h"
#include "demo/risk.h"
#include "demo/settlement.h"
#include "demo/signal_delay.h"
#include "shared/demo_options.h"
#include "shared/exit_code.h"
#include "shared/output.h"

namespace casbook::demo {

using cli::DemoOptions;
using cli::ExitCode;

namespace {

constexpr EconomySize kSize;
// An id in its table, and the demo's own word for its answer.
constexpr uint64_t kBytesPerPaymentPlanned = 220;
constexpr uint64_t kPaymentsMin = 100'000;
constexpr uint32_t kNamesTriedMax = 100;
constexpr int64_t kTickUs = 2'000;
constexpr int64_t kJoinNsMax = 10 * kSecond;

// Half of the memory that is available is left to others.
uint64_t affordable_payments(uint64_t wanted) {
  const auto available = arena::available_memory_bytes();
  if (!available) return wanted;
  return std::clamp(*available / 2 / kBytesPerPaymentPlanned, kPaymentsMin,
                    std::max(wanted, kPaymentsMin));
}

// A book under a name of its own, which is gone with this object.
class OwnBook {
 public:
  // Where memory or the directory is too small, with fewer payments.
  static Result<OwnBook> create(const DemoOptions& options) {
    CreateOptions create;
    create.directory = options.directory;
    create.accounts = account_count(kSize);
    create.payments = affordable_payments(options.payments);
    create.leases = kDesks;
    create.sessions = 16;
    for (uint32_t number = 1;; ++number) {
      std::string name = "demo-" + std::to_string(getpid());
      if (number > 1) name += "-" + std::to_string(number);
      auto book = Book::create(name, create);
      if (book) return OwnBook(name, create, std::move(*book));
      const Code code = book.error().code;
      if (code == Code::no_memory && create.payments / 2 >= kPaymentsMin)
        create.payments /= 2;
      else if (code != Code::book_exists || number == kNamesTriedMax)
        return book.error();
    }
  }
  OwnBook(OwnBook&&) = default;
  ~OwnBook() {
    if (!name_.empty()) (void)Book::destroy(name_, create_.directory);
  }

  const Book& book() const { return *book_; }
  Book& book() { return *book_; }
  const std::string& name() const { return name_; }
  const CreateOptions& options() const { return create_; }

 private:
  OwnBook(std::string name, CreateOptions create, Book book)
      : name_(std::move(name)), create_(std::move(create)), book_(std::move(book)) {}

  std::string name_;
  CreateOptions create_;
  std::optional<Book> book_;
};

Result<Economy> set_up(Book& book) {
  auto session = book.open_session();
  if (!session) return session.error();
  return open_economy(*session, kSize);
}

// The run itself, from the first payment to the last process's end.
class Run {
 public:
  Run(const DemoOptions& options, const Setting& setting, const Book& book, Progress& progress)
      : options_(options), setting_(setting), progress_(progress) {
    const Board& board = setting.records.board();
    crew_.add("gateway", board.gateway.pulse, [this] { return run_gateway(setting_); });
    const uint32_t first = crew_.add("worker 1", board.workers[0].vitals.pulse,
                                     [this] { return run_worker(setting_, 0); });
    crew_.add("worker 2", board.workers[1].vitals.pulse,
              [this] { return run_worker(setting_, 1); });
    crew_.add("risk", board.risk.pulse, [this] { return run_risk(setting_); });
    incidents_.emplace(setting_, book, crew_, first,
                       [this](const std::string& text) { progress_.say(text); });
  }

  // Waits until all are attached: what is measured then is work. Ends early with a signal or a
  // failure, which course() then finds.
  void assemble(const SignalDelay& signals) {
    while (!crew_.all_heard()) {
      if (signals.has_signal() || !crew_.failures().empty()) return;
      crew_.watch();
      sleep_us(kTickUs);
    }
  }

  // Returns when the time is over, the orders are, a process failed, or a signal came.
  Course course(const SignalDelay& signals) {
    const int64_t start = monotonic_ns();
    setting_.records.board().started.store(1);
    progress_.start();
    while (!signals.has_signal() && crew_.failures().empty()) {
      const double progress = progress_since(start);
      if (progress >= 1 && incidents_->is_quiet()) break;
      crew_.watch();
      incidents_->step(progress);
      progress_.draw();
      sleep_us(kTickUs);
    }
    Course course;
    course.run_ns = monotonic_ns() - start;
    incidents_->finish();
    setting_.records.board().stopping.store(1);
    course.all_ended = crew_.join(kJoinNsMax);
    course.incidents = incidents_->counts();
    course.failures = crew_.failures();
    course.silence_ns = crew_.silence_ns();
    course.silent_name = crew_.silent_name();
    progress_.finish();
    return course;
  }

 private:
  // By time or by orders, whichever is further: the accidents are spread over it.
  double progress_since(int64_t start) const {
    const double seconds = static_cast<double>(monotonic_ns() - start) / kSecond;
    const auto orders = static_cast<double>(setting_.records.board().orders.load());
    return std::max(seconds / static_cast<double>(options_.seconds),
                    orders / static_cast<double>(setting_.records.orders.size()));
  }

  const DemoOptions& options_;
  const Setting& setting_;
  Progress& progress_;
  Crew crew_;
  std::optional<Incidents> incidents_;
};

ExitCode give_up(const Error& error) {
  cli::print_error(error.message());
  return ExitCode::environment;
}

ExitCode run_on(OwnBook& own, const DemoOptions& options, const SignalDelay& signals) {
  // A payout takes many orders together: of the ids, a twentieth is for payouts.
  const uint64_t payments = own.options().payments;
  const Records records(payments * 9 / 10, payments / 40);
  Progress progress(records.board(), options.json);
  const BookStatus status = own.book().status();
  progress.say("created book " + own.name() + ": " + with_commas(status.bytes >> 20) + " MiB for " +
               with_commas(status.accounts_max) + " accounts and " + with_commas(payments) +
               " payments");
  auto economy = set_up(own.book());
  if (!economy) return give_up(economy.error());
  const Setting setting{own.name(), options.directory, options.seed, *economy, records};
  const Claim card = pay_by_card(own.book(), *economy);  // leaves every balance as it was
  progress.say("a card payment: " + card.evidence);
  progress.say("starting a gateway, two settlement workers and a risk process on this book");
  Run run(options, setting, own.book(), progress);
  run.assemble(signals);
  const Course course = run.course(signals);
  if (signals.has_signal()) return ExitCode::environment;
  progress.say("all processes have exited; comparing the book with the results that they received");
  std::vector<Claim> claims = judge(setting, own.book(), course);
  claims.insert(claims.begin(), card);
  print_report(setting, course, claims, options.json);
  const bool all_hold =
      std::all_of(claims.begin(), claims.end(), [](const Claim& claim) { return claim.holds; });
  return all_hold ? ExitCode::done : ExitCode::refused;
}

ExitCode run_demo(const DemoOptions& options) {
  const SignalDelay signals;
  auto own = OwnBook::create(options);
  if (!own) return give_up(own.error());
  return run_on(*own, options, signals);
}

}  // namespace

}  // namespace casbook::demo

int main(int argc, char** argv) try {
  using namespace casbook::cli;
  signal(SIGPIPE, SIG_IGN);  // a reader that went away is no reason to leave a book behind
  const auto options = DemoOptions::of_words({argv + 1, argv + argc});
  if (!options) {
    print_error("do not start this program directly: run `casbook demo` (see --help)");
    return static_cast<int>(ExitCode::usage);
  }
  const ExitCode code = casbook::demo::run_demo(*options);
  if (!finish_output() && code == ExitCode::done) return static_cast<int>(ExitCode::environment);
  return static_cast<int>(code);
} catch (const std::exception& failure) {  // of the standard library: no memory, no thread
  std::fprintf(stderr, "casbook demo: %s\n", failure.what());
  return static_cast<int>(casbook::cli::ExitCode::environment);
}
