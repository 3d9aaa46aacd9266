// Long runs of the random workload, in which records leave the ring and the book loses commits.
#include <filesystem>

#include <gtest/gtest.h>

#include "property/support/empty_book.h"
#include "support/ledger/ledger_run.h"
#include "support/run_settings.h"

namespace casbook::ledger_runs_test {
namespace {

using namespace test_support;
using test::LedgerRun;

CreateOptions options_for(uint64_t requests) {
  return {.accounts = 64,
          .payments = 3 * requests,
          .leases = 16,
          .sessions = 8,
          .records = 256,
          .holds = requests};
}

std::string run_steps(LedgerRun& run, EmptyBook& in, uint64_t count) {
  for (uint64_t i = 0; i < count; ++i) {
    pass_virtual_time(std::chrono::microseconds(1'700'300));
    if (const auto outcome = run.step(in.book, in.session); !outcome.is_clean())
      return outcome.text();
  }
  return run.audit(in.book, in.session).text();
}

// Replaces the book by an earlier copy of its file, several times. Returns the first violation.
std::string run_with_losses(uint64_t seed, base::Mutant mutant = base::Mutant::none) {
  EmptyBook in(options_for(1000));
  base::probes.mutant = mutant;
  LedgerRun run(seed, {.accounts_max = 40});
  const std::string path = in.book.status().path;
  for (uint64_t round = 0; round < 8; ++round) {
    std::filesystem::copy_file(path, path + ".copy");
    const Position copied = in.book.position();
    if (std::string found = run_steps(run, in, 40); !found.empty()) return found;
    std::filesystem::rename(path + ".copy", path);
    Book restored = must(Book::attach("book", in.directory.path()));
    in.session = must(restored.open_session());
    in.book = std::move(restored);
    must(in.book.set_quarantine(true));  // This begins a new term, as a recovery does.
    must(in.book.set_quarantine(false));
    run.rewind(copied.lsn());
    if (std::string found = run_steps(run, in, 80); !found.empty()) return found;
  }
  return run.retry_all(in.book, in.session).text();
}

TEST(LedgerRuns, MeetEveryOutcome) {
  const uint64_t requests = scaled_count(40'000);
  EmptyBook in(options_for(requests));
  LedgerRun run(first_seed());
  ASSERT_EQ(run_steps(run, in, requests / 2), "");
  run.options().sends_odd_requests = true;
  ASSERT_EQ(run_steps(run, in, requests / 2), "");
  LedgerRun::Counts counts = run.counts();
  for (const Code code :
       {Code::bad_argument,     Code::payment_conflict, Code::payment_from_future,
        Code::lease_missing,    Code::lease_superseded, Code::account_missing,
        Code::ledger_mismatch,  Code::account_closed,   Code::account_frozen,
        Code::hold_missing,     Code::hold_ended,       Code::hold_exceeded,
        Code::refund_exceeded,  Code::amount_overflow,  Code::insufficient_available,
        Code::ceiling_exceeded, Code::lease_held,       Code::lease_expired,
        Code::account_exists,   Code::ledger_exists,    Code::account_not_empty,
        Code::payment_missing,  Code::account_changed})
    EXPECT_GT(counts.answers[code], 0U) << code_name(code);
  for (const PaymentKind kind :
       {PaymentKind::payment, PaymentKind::capture, PaymentKind::refund, PaymentKind::hold,
        PaymentKind::hold_void, PaymentKind::hold_change})
    EXPECT_GT(counts.executed[kind], 50U) << payment_kind_name(kind);
  EXPECT_GT(counts.answers[kDone], requests / 3);
  EXPECT_GT(std::min({counts.replays, counts.expiries, counts.old_refunds}), 50U);
  LedgerRun copy = run;
  EXPECT_EQ(copy.retry_old(in.book, in.session, 100).text(), "");
  EXPECT_EQ(run.retry_all(in.book, in.session).text(), "");
}

TEST(LedgerRuns, FollowABookThatLosesCommits) {
  const uint64_t first = first_seed();
  const uint64_t seeds = scaled_count(20);
  for (uint64_t seed = first; seed < first + seeds; ++seed)
    ASSERT_EQ(run_with_losses(seed), "") << "seed " << seed;
}

TEST(LedgerRuns, FindAReusedHandle) {
  EXPECT_NE(run_with_losses(1, base::Mutant::handle_unchecked), "");
}

}  // namespace
}  // namespace casbook::ledger_runs_test
