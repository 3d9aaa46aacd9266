// Tests that the short path of holds and refunds gives the same answers and records as the general
// path.
#include <cstdlib>
#include <future>

#include <gtest/gtest.h>

#include "api/session_impl.h"
#include "book/pay/common_compound.h"
#include "log/log_reader.h"
#include "support/small_book.h"
#include "workload/random.h"

namespace casbook::book_common_compound_test {
namespace {

using namespace test_support;

CreateOptions roomy() {
  CreateOptions options = small_options();
  options.records = 1 << 14;
  options.payments = 40'000;
  options.holds = 8000;
  return options;
}

// Sends the same random requests either through the short path first, or only through the general
// one. Time moves only when a request says so.
class Traffic : SmallBook {
 public:
  Traffic(uint64_t seed, bool has_short_path)
      : SmallBook(roomy()), random_(seed), has_short_path_(has_short_path) {
    base::injected_clock.virtual_ns = 1'800'000'000'000'000'000;
    must(session.close_account(accounts_[4]));
    must(session.change_account(accounts_[5], {.frozen = Frozen::debits}));
    must(session.release(stale_));
    held_ = must(session.try_acquire("job", {.ttl = std::chrono::hours(20)})).lease;
    // This admits users, amounts of zero and all earlier features.
    must(session.hold(Payment(fresh_id()).debit(world, 0).user("ann"), kHoldForever));
  }

  // Returns the request's kind, its answer, and what it has recorded.
  std::string send_next() {
    if (random_.one_in(200)) step_time(60'000);
    if (random_.one_in(10)) fund(accounts_[1 + random_.below(2)], 40);
    if (sent_.empty() || !random_.one_in(15)) sent_.push_back(draw_request());
    const PaymentRequest& request = sent_.back();
    const Result<Receipt> answer = submit(request);
    const std::string kind = payment_kind_name(request.terms.kind);
    if (!answer) return kind + ": " + answer.error().message();
    if (request.terms.kind == PaymentKind::hold) holds_.push_back(request);
    if (request.terms.kind <= PaymentKind::capture) sales_.push_back(request.payment.id());
    return kind + ": " +
           testing::PrintToString(std::tuple(answer->position.value, answer->time_ms,
                                             answer->replayed, answer->balances_known,
                                             answer->balance_count, answer->available)) +
           describe_record(answer->position);
  }

  std::string describe_book() const {
    std::vector<int64_t> state;
    for (const Account account : accounts_) {
      const Balance balance = must(book.balance(account));
      state.insert(state.end(), {balance.available, balance.held});
      for (const HoldInfo& hold : must(book.holds(account)))
        state.insert(state.end(), {hold.amount, hold.captured, hold.code, hold.placed_ms,
                                   static_cast<int64_t>(hold.placed.value),
                                   hold.remaining ? hold.remaining->count() : -1});
    }
    EXPECT_TRUE(audit_is_ok());
    EXPECT_EQ(book.check().problems, std::vector<std::string>{});
    std::string text;
    for (const int64_t number : state) text += std::to_string(number) + " ";
    return text;
  }

  uint32_t count_short(PaymentKind kind) const { return short_counts_[static_cast<size_t>(kind)]; }

 private:
  Result<Receipt> submit(const PaymentRequest& request) {
    const auto compound = book::Compound::of_one(request.payment, request.terms);
    if (has_short_path_ && book::check_compound(compound)) {
      std::vector<book::Guard> guards;
      if (request.payment.guard_count() != 0)
        guards.push_back(place_.guard_of(request.payment.guards()[0]));
      book::PaymentIds::Key key;
      ids_.make_key(request.payment.id(), key);
      if (Receipt receipt; payer_.try_pay(compound, guards, key, receipt)) {
        ++short_counts_[static_cast<size_t>(request.terms.kind)];
        return receipt;
      }
    }
    base::tuning.begin_slow = 1;
    Result<Receipt> answer = session.submit(request, {.timeout = {}});
    base::tuning.begin_slow = 0;
    return answer;
  }

  // The general path accepts any version of an account here, so only the writes are compared.
  std::string describe_record(Position position) const {
    const auto record = std::make_unique<log::Record>();
    EXPECT_EQ(log::fetch(place_.core->store, position.lsn(), *record), log::Fetch::got);
    std::string text = " kind " + std::to_string(static_cast<int>(record->kind));
    for (const uint64_t note : std::span(record->notes, record->note_count))
      text += " " + std::to_string(note);
    for (const log::Change& change : std::span(record->changes, record->change_count))
      if (change.writes())
        for (const uint64_t word :
             {change.unit(), uint64_t{change.word()}, change.old_value, change.new_value})
          text += " " + std::to_string(word);
    return text;
  }

  PaymentId draw_id() {
    const std::string number = std::to_string(sent_.size());
    constexpr size_t kPaddings[] = {0, 1, 14, 22, 50, 110};
    return payment_id(std::string(kPaddings[random_.below(std::size(kPaddings))], 'p') + number);
  }
  Account draw_account() { return accounts_[random_.below(random_.one_in(8) ? 7 : 4)]; }
  Amount draw_amount() { return random_.one_in(40) ? INT64_MAX : random_.below32(20); }
  template <class T>
  const T& draw_recent(const std::vector<T>& all) {
    return all[all.size() - 1 - random_.below(std::min<size_t>(all.size(), 4))];
  }

  Payment draw_head() {
    Payment payment(draw_id());
    payment.code(random_.below32(3)).user_data(sent_.size(), 7);
    if (random_.one_in(2)) payment.reference(std::string(random_.below(kReferenceBytesMax), 'r'));
    if (random_.one_in(4)) payment.user("ann");
    if (random_.one_in(4)) payment.guard(random_.one_in(4) ? stale_ : held_);
    return payment;
  }

  Payment draw_sale(Account payer) {
    Payment payment = draw_head();
    const Amount amount = 1 + random_.below32(8);
    const Amount fee = random_.below32(2);
    if (random_.one_in(2)) return payment.credit(draw_account(), amount).debit(payer, amount);
    return payment.debit(payer, amount).credit(draw_account(), amount - fee).credit(fees_, fee);
  }

  PaymentRequest draw_request() {
    const uint64_t choice = holds_.empty() || sales_.empty() ? random_.below(4) : random_.below(10);
    if (choice == 0) return draw_sale(draw_account());
    if (choice < 4) {
      const auto ttl = random_.one_in(2) ? kHoldForever : std::chrono::milliseconds(30'000);
      const Account account = draw_account();
      const Amount amount = draw_amount();
      return PaymentRequest::hold(draw_head().debit(account, amount), ttl);
    }
    if (choice < 6) {
      const PaymentId sale = draw_recent(sales_);
      const auto amount = random_.one_in(2) ? std::optional(draw_amount()) : std::nullopt;
      return PaymentRequest::refund({sale, amount}, draw_head());
    }
    const Payment& hold = draw_recent(holds_).payment;
    if (choice == 6 && random_.one_in(2)) return PaymentRequest::void_hold(hold.id(), draw_head());
    if (choice == 6) {
      const HoldChange change{draw_amount(), std::chrono::minutes(5)};
      return PaymentRequest::change_hold(hold.id(), draw_head(), change);
    }
    const Payment sale = draw_sale(hold.postings()[0].account);
    return choice == 7 ? PaymentRequest::capture_part(hold.id(), sale)
                       : PaymentRequest::capture(hold.id(), sale);
  }

  workload::Random random_;
  const bool has_short_path_;
  const std::vector<Account> accounts_ = {world,
                                          open("a"),
                                          open("b", {.min_available = -20}),
                                          open("c", {.min_available = 0, .max_available = 30}),
                                          open("closed"),
                                          open("frozen", kNoLimits),
                                          world_usd};
  const Account fees_ = open("fees", kNoLimits);
  const Lease stale_ = must(session.try_acquire("job")).lease;
  Lease held_;
  std::vector<PaymentRequest> sent_;
  std::vector<PaymentRequest> holds_;
  std::vector<PaymentId> sales_;
  std::array<uint32_t, 8> short_counts_{};

  SessionAccess::Impl::Place& place_ = *SessionAccess::impl_of(session).place;
  book::PaymentIds ids_{place_.core->store, place_.core->tables};
  book::Holds table_{place_.writer, place_.core->tables, ids_.age()};
  book::TablePlan plan_{place_.core->store, place_.core->tables, ids_, table_};
  commit::WriteSet set_;
  book::CommonCompoundPayer payer_{place_.writer, place_.core->tables, ids_, plan_, set_};
};

std::vector<std::string> run_traffic(uint64_t seed, bool has_short_path) {
  const auto traffic = std::make_unique<Traffic>(seed, has_short_path);
  std::vector<std::string> seen(2500);
  for (std::string& answer : seen) answer = traffic->send_next();
  seen.push_back(traffic->describe_book());
  using enum PaymentKind;
  for (const PaymentKind kind : {hold, capture, refund, hold_change, hold_void})
    EXPECT_EQ(traffic->count_short(kind) > 20, has_short_path) << payment_kind_name(kind);
  return seen;
}

// With CASBOOK_HASH_SEED, the first book of each thread puts a key into the same cell.
std::vector<std::string> run_in_equal_book(uint64_t seed, bool has_short_path) {
  const bool had_hash_seed = std::getenv("CASBOOK_HASH_SEED") != nullptr;
  setenv("CASBOOK_HASH_SEED", "1", 0);
  auto seen = std::async(std::launch::async, run_traffic, seed, has_short_path).get();
  if (!had_hash_seed) unsetenv("CASBOOK_HASH_SEED");
  return seen;
}

TEST(CommonCompound, AnswersAndRecordsAsTheGeneralPathDoes) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    const std::vector<std::string> general = run_in_equal_book(seed, false);
    const std::vector<std::string> common = run_in_equal_book(seed, true);
    for (size_t i = 0; i < general.size(); ++i)
      ASSERT_EQ(common[i], general[i]) << "seed " << seed << ", request " << i;
  }
}

}  // namespace
}  // namespace casbook::book_common_compound_test
