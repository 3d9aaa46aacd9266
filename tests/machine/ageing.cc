// Ten years of one book with tiny tables. The clock jumps from one business day to the next.
#include <cmath>
#include <filesystem>
#include <utility>

#include <gtest/gtest.h>

#include "book/spill/filter_file.h"
#include "machine/support/checks.h"
#include "machine/support/operator.h"
#include "machine/support/random_life.h"
#include "spill/run_directory.h"
#include "support/run_settings.h"

namespace casbook::machine {
namespace {

constexpr uint64_t kYears = 10;

struct TreeSize {
  uint64_t files = 0;
  uint64_t bytes = 0;
};

TreeSize measure_tree(const std::string& directory) {
  TreeSize size;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    size.files += entry.is_regular_file();
    size.bytes += entry.is_regular_file() ? entry.file_size() : 0;
  }
  return size;
}

// A scrub reads the whole archive, so it is rarer than with `init`.
SiteOptions make_ageing_site() {
  SiteOptions options;
  options.config.create.payments = 400;
  options.config.checkpoint.every = std::chrono::days(14);
  options.config.scrub.every = std::chrono::days(30);
  return options;
}

class AgeingBook {
 public:
  AgeingBook(const std::string& directory, uint64_t business_days)
      : site_(directory, make_ageing_site()), business_days_(business_days) {}

  void run() {
    std::puts(
        "year  payment IDs  files  ID runs  shared memory (KiB)  reads for: a retry  a search");
    for (uint64_t year = 1; year <= kYears; ++year) {
      ledger_.options().accounts_max = 12 * year;
      ledger_.options().hold_ttl_max = std::chrono::days(30);
      for (uint64_t day = 0; day < business_days_; ++day) run_day(day);
      report(year);
    }
    check_book(site_);
    check_history(site_);
    must(verify_files(host_.journal()), "the files");
  }

 private:
  bool happens(uint64_t times_a_year) { return random_.below(business_days_) < times_a_year; }

  void run_day(uint64_t day) {
    change_mix(ledger_.options());
    if (happens(2)) site_.faults().arm(Fault::power_loss);
    site_.send_requests(random_.below(200));
    if (happens(4)) operator_.restart();
    site_.faults().finish();
    if (day == business_days_ / 2) operator_.back_up();
    if (day == business_days_ / 2 + 2) operator_.restore();
    site_.insist("the retries", [](test::LedgerRun& ledger, const Book& book, Session& session) {
      return ledger.retry_old(book, session, 5);
    });
    site_.await_jobs();
    scheduler().skip(1461 * kDay / 4 / static_cast<int64_t>(business_days_));
  }

  // Returns the average number of reads from files that `look_up` needs for an old payment.
  double count_reads(uint64_t samples,
                     const std::function<Result<PaymentInfo>(const PaymentId&)>& look_up) {
    const auto& payments = ledger_.model().state().payments.all();
    const uint64_t before = site_.faults().reads();
    for (uint64_t taken = 0; taken < samples;) {
      const auto& [id, payment] =
          *std::next(payments.begin(), static_cast<ptrdiff_t>(random_.below(payments.size())));
      if (!payment.is_refundable()) continue;
      require(must(look_up(*PaymentId::parse(id)), id).position == payment.position,
              "a lookup finds another payment " + id);
      ++taken;
    }
    return static_cast<double>(site_.faults().reads() - before) / static_cast<double>(samples);
  }

  void report(uint64_t year) {
    site_.await_jobs();
    check_book(site_, 200);
    const Book& book = site_.client().book();
    const uint64_t ids = ledger_.model().state().payments.all().size();
    const uint64_t runs =
        must(spill::list_runs(book::id_runs_path(host_.journal())), "list").size();
    const double retry = count_reads(50, [&](const PaymentId& id) { return book.lookup(id); });
    // A search takes no simulated time. Without a pause, all of them would fall into the 20 ms
    // after a change, in which the catalog lists its directories again for each search.
    const double search = count_reads(20, [&](const PaymentId& id) {
      scheduler().sleep(25 * kMillisecond);
      return book.find_payment(id);
    });
    const uint64_t files = measure_tree(host_.journal()).files;
    std::printf("%4lu %12lu %6lu %8lu %20lu %19.1f %9.1f\n", year, ids, files, runs,
                measure_tree(host_.shared_memory()).bytes >> 10, retry, search);
    // At most seven runs remain for each factor of eight in size (book/spill/README.md).
    require(std::cmp_less_equal(runs, 7 * (std::bit_width(ids) / 3)),
            "the ID runs pile up: " + std::to_string(runs));
    // The bounds are logarithmic in the volume so far, which is the same for each business day.
    // Tiers of files fill and empty, so the bounds have some room.
    const double doublings = std::log2(year * business_days_) - std::log2(52);
    require(static_cast<double>(files) <= 55 + 6 * doublings, "the files pile up");
    require(std::max(retry, search) <= 25 + 4 * doublings, "the reads of a lookup grow with age");
  }

  test::Random& random_ = scheduler().random();
  Site site_;
  const uint64_t business_days_;  // in a year
  Operator operator_{site_};
  const Host& host_ = site_.hosts().front();
  test::LedgerRun& ledger_ = site_.client().ledger();
};

Outcome age_book(uint64_t seed, uint64_t business_days, base::Mutant mutant = base::Mutant::none) {
  return simulate(seed, [&](const std::string& directory) {
    base::probes.mutant = mutant;
    AgeingBook(directory, business_days).run();
  });
}

TEST(TenYears, OfOperationNeverStopTheBookOrPayAnOldIdAgain) {
  const bool is_long = test_support::number_from("CASBOOK_LONG", 0) != 0;
  Outcome outcome = age_book(test_support::first_seed(), is_long ? 365 : 52);
  EXPECT_EQ(outcome.violation, "");
  EXPECT_EQ(outcome.counts["restore done"], kYears);
  EXPECT_GT(outcome.counts["restart done"], kYears);
  EXPECT_GT(outcome.counts["sync ids: write spill.new"], book::kIdRunsMax);
}

TEST(TenYears, DetectTheMutantThatNeverMergesUnevenRuns) {
  // The runs also make lookups read more, and with some seeds that bound is met first.
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    const Outcome outcome = age_book(seed, 52, base::Mutant::uneven_runs_unmerged);
    ASSERT_NE(outcome.violation, "") << seed;
    if (outcome.violation.find("the ID runs pile up") != std::string::npos) return;
  }
  FAIL() << "the bound on the ID runs is never met";
}

}  // namespace
}  // namespace casbook::machine
