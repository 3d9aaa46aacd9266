// What `casbook demo` starts: a served book of its own, six processes on it, three kinds of
// incidents, and a verdict on the book that the daemon rebuilds from the journal in the end.
//
//   daemon           `casbook serve`: writes the journal, which makes payments durable
//   order service    submits made-up payments in durable batches, some of them twice
//   worker 1, 2      settle: pay out to merchants, under leases, guarded by the token
//   risk             takes consistent snapshots, read-only
//   supervisor       this process: starts, kills, stops, watches, judges; never pays while they run
//
// Exit status: as of the command; 1 where a claim does not hold. The book and its journal are gone
// at the end, also when SIGINT, SIGTERM or SIGHUP end the process: that is delayed until then.
// SIGKILL leaves both behind, but no process.
#include <algorithm>
#include <optional>

#include "arena/os_file.h"
#include "demo/card.h"
#include "demo/economy.h"
#include "demo/number_text.h"
#include "demo/order_service.h"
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
constexpr uint64_t kPaymentsMin = 100'000;
constexpr int64_t kTickUs = 2'000;
constexpr int64_t kJoinNsMax = 10 * kSecond;

Result<Economy> set_up(Book& book) {
  auto session = book.open_session(Level::memory);
  if (!session) return session.error();
  return open_economy(*session, kSize);
}

// The run itself, from the first payment to the last process's end.
class Run {
 public:
  Run(const DemoOptions& options, const Setting& setting, Book book, ServedBook& served,
      Progress& progress)
      : options_(options),
        setting_(setting),
        book_(std::move(book)),
        served_(served),
        progress_(progress) {
    const Board& board = setting.records.board();
    crew_.add("order service", board.order_service.pulse,
              [this] { return run_order_service(setting_); });
    const uint32_t first = crew_.add("worker 1", board.workers[0].vitals.pulse,
                                     [this] { return run_worker(setting_, 0); });
    crew_.add("worker 2", board.workers[1].vitals.pulse,
              [this] { return run_worker(setting_, 1); });
    crew_.add("risk", board.risk.pulse, [this] { return run_risk(setting_); });
    incidents_.emplace(setting_, book_, served, crew_, first,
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
    assemble(signals);
    const int64_t start = monotonic_ns();
    setting_.records.board().started.store(1);
    progress_.start();
    std::optional<std::string> daemon_failure;
    while (!signals.has_signal() && crew_.failures().empty()) {
      daemon_failure = served_.find_daemon_failure();
      if (daemon_failure) break;
      const double progress = progress_since(start);
      if (progress >= 1 && incidents_->may_end()) break;
      crew_.watch();
      incidents_->step(progress);
      progress_.draw();
      sleep_us(kTickUs);
    }
    Course course;
    course.run_ns = monotonic_ns() - start;
    incidents_->finish();
    // The daemon dies while payments are in flight, so that it cannot catch up with them first.
    served_.kill_daemon();
    setting_.records.board().stopping.store(1);
    course.all_ended = crew_.join(kJoinNsMax);
    course.audit = audit_claim(book_);
    course.incidents = incidents_->counts();
    course.failures = crew_.failures();
    if (daemon_failure) course.failures.push_back(*daemon_failure);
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
                    orders / static_cast<double>(setting_.records.orders_max));
  }

  const DemoOptions& options_;
  const Setting& setting_;
  const Book book_;  // owned, so that its memory is free when the daemon rebuilds it
  ServedBook& served_;
  Progress& progress_;
  Crew crew_;
  std::optional<Incidents> incidents_;
};

ExitCode give_up(const Error& error) {
  if (error.code != Code::wait_cancelled) cli::print_error(error.message());
  return ExitCode::environment;
}

ExitCode run_on(const DiskFolder& folder, const DemoOptions& options, const SignalDelay& signals) {
  // A payout takes many orders together: of the ids, a twentieth is for payouts.
  const uint64_t payments =
      std::max(kPaymentsMin, std::min(options.payments, folder.count_affordable_payments()));
  const Records records(payments * 9 / 10, payments / 40);
  Progress progress(records.board(), options.json);
  ServedBook served(options, folder);
  auto book = served.serve(signals);
  if (!book) return give_up(book.error());
  progress.say("the daemon serves book " + served.name() + " (" +
               with_commas(book->status().bytes >> 20) + " MiB), with its journal in " +
               folder.path().string());
  auto economy = set_up(*book);
  if (!economy) return give_up(economy.error());
  const Setting setting{served.name(), options.directory, options.seed, *economy, records};
  std::vector<CardAnswer> card_answers;
  const Claim card = pay_by_card(*book, *economy, card_answers);
  progress.say("a card payment: " + card.evidence);
  progress.say("starting an order service, two settlement workers and a risk process on this book");
  progress.say("orders go in batches of " + with_commas(kBatchOrders) +
               ", and a payment counts only when it is on disk");
  Course course = Run(options, setting, std::move(*book), served, progress).course(signals);
  if (signals.has_signal()) return ExitCode::environment;
  course.card_answers = std::move(card_answers);

  served.lose_memory();
  progress.say("as in a reboot, the daemon was killed and the book was deleted from shared memory");
  const int64_t lost_ns = monotonic_ns();
  const auto rebuilt = served.serve(signals);
  if (!rebuilt) return give_up(rebuilt.error());
  course.rebuild_ns = monotonic_ns() - lost_ns;
  progress.say("a new daemon has rebuilt the book from the journal");
  progress.say("looking up every acknowledged payment in it, which takes several seconds");
  std::vector<Claim> claims = judge(setting, *rebuilt, course);
  claims.insert(claims.begin(), card);
  print_report(setting, course, claims, options.json);
  const bool all_hold =
      std::all_of(claims.begin(), claims.end(), [](const Claim& claim) { return claim.holds; });
  return all_hold ? ExitCode::done : ExitCode::refused;
}

ExitCode run_demo(const DemoOptions& options) {
  const SignalDelay signals;
  const auto folder = DiskFolder::create();
  if (!folder) return give_up(folder.error());
  return run_on(*folder, options, signals);
}

}  // namespace

}  // namespace casbook::demo

int main(int argc, char** argv) try {
  using namespace casbook::cli;
  casbook::arena::open_missing_streams();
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
