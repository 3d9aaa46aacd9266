// Sends the random workload to a real book, and compares every answer with the model. At the end,
// the audit must pass, the log must give the cells, and past balances must be what they were.
//
// A failure prints its seed and the shortest sequence; RC_PARAMS="seed=..." runs it again.
#include <cstdlib>
#include <map>
#include <set>
#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include "api/book_impl.h"
#include "commit/read.h"
#include "property/support/empty_book.h"
#include "support/lanes.h"
#include "support/ledger/ledger_run.h"

namespace casbook::book_model_test {
namespace {

using namespace test_support;

[[maybe_unused]] const bool enough = setenv("RC_PARAMS", "max_success=1000 seed=1", 0) == 0;

// As RC_ASSERT, whose text gets lost on the way.
void ensure(bool is_so, int line = __builtin_LINE()) {
  if (!is_so) RC_FAIL("the expectation of line " + std::to_string(line));
}

void ensure_clean(const test::LedgerOutcome& outcome) {
  if (!outcome.is_clean()) RC_FAIL(outcome.text());
}

class Run {
 public:
  // Bit n: payments of n accounts begin in the slow lane.
  Run(uint32_t slow, bool binds_leases) : slow_(slow) {
    base::tuning.begin_slow = slow;
    ledger_.options().binds_leases = binds_leases;
  }

  // Each step has its own seed, so that RapidCheck can remove steps from a failing sequence.
  void take(uint64_t seed) {
    test::Random random(seed);
    // A session takes an unchanged date to mean that no time has passed. With the odd millisecond,
    // a step of the wall clock never cancels the elapsed time exactly.
    if (random.one_in(16))
      step_wall_clock((static_cast<int64_t>(random.below(6)) - 2) * 60'000 + 1);
    if (random.one_in(10)) pass_virtual_time(std::chrono::seconds(10 * random.below(11)));
    ledger_.reseed(random.next());
    for (int i = 0; i < 2; ++i) {
      const test::LedgerRequestPtr request = ledger_.draw();
      const bool is_other = request->is_bound ? request->owner == 2 : random.one_in(2);
      send(is_other ? other_ : book_.session, request);
    }
  }

  void check_all() {
    ensure_clean(ledger_.audit(book_.book, book_.session));
    ensure_clean(test::audit_payment_ids(book_.book, ledger_.model().state()));
    for (const auto& [position, accounts] : past_) {
      std::vector<Account> then;
      for (const auto& [index, account] : accounts) then.push_back({index, account.profile.ledger});
      const auto read = must(book_.book.balances(then, position));
      for (const auto& [index, account] : accounts)
        ensure(read[index].available == account.available && read[index].held == account.held);
    }
    replay_the_log();
  }

 private:
  void send(Session& session, const test::LedgerRequestPtr& request) {
    const uint64_t unexplained_before = count_unexplained_commits();
    const uint64_t slow_before = made_slow(book_.book);
    ensure_clean(ledger_.send(book_.book, session, request));
    // A payment may also record the book's age, and once the first use of each later stored format.
    const uint64_t extra = count_unexplained_commits() - unexplained_before;
    const uint64_t format_notes = extra - (extra != 0 && !request->transfers.empty());
    ensure(format_notes <= (!request->transfers.empty() || request->call == test::LedgerCall::open_account));
    noted_formats_ += format_notes;
    ensure(noted_formats_ <= 2);
    const test::LedgerAnswer& answer = ledger_.last_answer();
    for (const test::TransferReceipt& receipt : answer.receipts) ensure(!receipt.available.empty());
    const bool commits = answer.is_recorded && !answer.is_replayed;
    if (commits) {
      ensure(answer.position == book_.book.position());
      past_[answer.position] = ledger_.model().state().accounts.all();
    }
    if (!request->is_plain_payment()) return;
    // Without contention, a payment stays in its first lane. The account's flags refuse it earlier.
    const bool is_slow = slow_ >> account_count(request->transfers[0]) & 1;
    const bool is_flagged =
        answer.code == Code::account_closed || answer.code == Code::account_frozen;
    ensure(made_slow(book_.book) - slow_before == (commits && is_slow && !is_flagged));
  }

  uint64_t count_unexplained_commits() const {
    return book_.book.position().lsn() - ledger_.counts().commits - ledger_.counts().expiries;
  }

  static size_t account_count(const test::LedgerTransfer& transfer) {
    std::set<uint32_t> accounts;
    for (const test::LedgerLeg& leg : transfer.legs) accounts.insert(leg.account.handle.index);
    return accounts.size();
  }

  void replay_the_log() {
    std::map<std::pair<uint64_t, uint32_t>, uint64_t> words;
    auto reader = must(book_.book.read_log());
    for (auto record = must(reader.next()); record; record = must(reader.next()))
      for (const WordChange& change : record->changes) {
        uint64_t& value = words[{change.cell, change.word}];
        ensure(value == change.old_value);
        value = change.new_value;
      }
    const auto core = BookAccess::core_of(book_.book);
    for (const auto& [where, value] : words)
      ensure(commit::peek_word(core->store, where.first, where.second).value == value);
  }

  const uint32_t slow_;
  uint64_t noted_formats_ = 0;
  EmptyBook book_{{.accounts = 64, .payments = 1000, .leases = 16, .sessions = 8, .records = 1024}};
  Book other_book_ = must(Book::attach("book", book_.directory.path()));
  Session other_ = must(other_book_.open_session());
  test::LedgerRun ledger_{
      0, {.accounts_max = 9, .weights = {.lease = 16}, .sends_odd_requests = true}};
  std::map<Position, std::map<uint32_t, test::ModelAccount>> past_;
};

RC_GTEST_PROP(BookModel, AnswersAsTheModelSays, ()) {
  const auto any_seed = rc::gen::noShrink(rc::gen::resize(100, rc::gen::arbitrary<uint64_t>()));
  const auto steps = *rc::gen::container<std::vector<uint64_t>>(any_seed);
  const bool binds_leases = *rc::gen::arbitrary<bool>();
  Run run(*rc::gen::inRange<uint32_t>(0, 2u << kPaymentPostingsMax), binds_leases);
  for (const uint64_t step : steps) run.take(step);
  run.check_all();
}

}  // namespace
}  // namespace casbook::book_model_test
