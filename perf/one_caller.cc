#include <memory>
#include <optional>
#include <vector>

#include "cells.h"
#include "scenarios.h"

namespace casbook::perf {
namespace {

using bench::must;

// A book that goes with what is made of it.
class Bench {
 public:
  Bench(uint64_t accounts, uint64_t payments)
      : book_(make(name_, accounts, payments)) {
    session_.emplace(must(book_.open_session(Level::memory)));
    must(session_->open_ledger("EUR", 2));
    bank_ = must(session_->open_account({ExternalId::of_number(0)}, {.ledger = "EUR", .limits = kNoLimits}));
    for (uint64_t i = 1; i <= accounts; ++i)
      accounts_.push_back(must(session_->open_account(
          {ExternalId::of_number(i)}, {.ledger = "EUR", .limits = {.min_available = 0}})));
    poor_ = accounts_.back();
    accounts_.pop_back();
    for (uint64_t i = 0; i < accounts_.size(); i += kTogether) fund(i);
    lease_ = must(session_->try_acquire("guard", {.ttl = std::chrono::hours(1)})).lease;
  }

  PaymentId fresh_id() { return {ExternalId::of_number(7, ++ids_)}; }
  Account any() {
    random_ ^= random_ << 13, random_ ^= random_ >> 7, random_ ^= random_ << 17;
    return accounts_[(random_ >> 32) * accounts_.size() >> 32];
  }
  Payment payment() {
    const Account from = any();
    Account to = any();
    while (to.index == from.index) to = any();
    Payment made(fresh_id());
    made.debit(from, 1).credit(to, 1);
    return made;
  }
  // One debit, and credits of the accounts behind it.
  Payment wide_payment(uint32_t postings) {
    const uint64_t first = any().index;
    Payment made(fresh_id());
    made.debit(accounts_[first % accounts_.size()], postings - 1);
    for (uint32_t i = 1; i < postings; ++i)
      made.credit(accounts_[(first + i) % accounts_.size()], 1);
    return made;
  }
  // The payment is one of so many that are made together, when the last of them is there.
  void pay_in_batches(uint64_t count) {
    batch_.push_back(payment());
    if (batch_.size() < count) return;
    answers_.assign(count, Receipt{});
    session_->pay_batch(batch_, answers_);
    for (auto& answer : answers_) must(answer);
    batch_.clear();
  }

  Session& session() { return *session_; }
  const Book& book() const { return book_; }
  const Lease& lease() const { return lease_; }
  const std::vector<Account>& accounts() const { return accounts_; }
  Account poor() const { return poor_; }

 private:
  static constexpr uint64_t kTogether = kPaymentPostingsMax - 1;

  static Book make(const std::string& name, uint64_t accounts, uint64_t payments) {
    CreateOptions options;
    options.accounts = accounts + 1;
    options.payments = payments;
    return must(Book::create(name, options));
  }
  void fund(uint64_t first) {
    const uint64_t end = std::min<uint64_t>(first + kTogether, accounts_.size());
    Payment payment(fresh_id());
    payment.debit(bank_, kFunds * static_cast<Amount>(end - first));
    for (uint64_t i = first; i < end; ++i) payment.credit(accounts_[i], kFunds);
    must(session_->pay(payment));
  }
  static constexpr Amount kFunds = 1'000'000'000'000;

  const std::string name_ = bench::own_name();
  Book book_;
  const bench::DestroyedAtEnd end_{name_};
  std::optional<Session> session_;
  Account bank_, poor_;
  std::vector<Account> accounts_;
  Lease lease_;
  std::vector<Payment> batch_;
  std::vector<Result<Receipt>> answers_;
  uint64_t ids_ = 0, random_ = 88172645463325252;
};

template <class Body>
OneCaller in_book(uint64_t accounts, Body body, uint64_t together = 1) {
  return {accounts,
          [accounts, body](uint64_t payments) -> Operation {
            return [bench = std::make_shared<Bench>(accounts, payments), body] {
              body(*bench);
            };
          },
          together};
}

// The layer below: two cells, a record, no payment around them.
OneCaller commit_of_two_cells() {
  struct Work {
    bench::OwnArena arena{16};
    bench::Transfers<log::LogWriter> transfers{arena, arena.open_session()};
    bench::Random random{7};
  };
  return {16, [](uint64_t) -> Operation {
            return [work = std::make_shared<Work>()] {
              if (!work->transfers.transfer(work->random.two_below(16))) std::abort();
            };
          }};
}

void expect(bool is_right, const char* what) {
  if (is_right) return;
  std::fprintf(stderr, "perf_driver: %s\n", what);
  std::exit(1);
}

}  // namespace

const std::map<std::string, OneCaller>& scenarios_of_one() {
  constexpr uint64_t kFew = 17, kMany = 1'000'001, kBatch = 64;
  const auto pay = [](Bench& b) { expect(bool(b.session().pay(b.payment())), "refused"); };
  const auto guarded = [](Bench& b) {
    expect(bool(b.session().pay(b.payment().guard(b.lease()))), "refused");
  };
  const auto wide = [](uint32_t postings) {
    return [postings](Bench& b) {
      expect(bool(b.session().pay(b.wide_payment(postings))), "refused");
    };
  };
  const auto refusal = [](Bench& b) {
    const auto answer =
        b.session().pay(Payment(b.fresh_id()).debit(b.poor(), 1).credit(b.any(), 1));
    expect(!answer && answer.error().code == Code::insufficient_available, "not refused");
  };
  const auto replay = [](Bench& b) {
    static const Payment first = b.payment();
    expect(bool(b.session().pay(first)), "refused");
  };
  const auto lease = [](Bench& b) {
    const Grant grant = must(b.session().try_acquire("turn"));
    must(b.session().release(grant.lease));
  };
  const auto balance = [](Bench& b) { expect(bool(b.book().balance(b.any())), "no balance"); };
  const auto snapshot = [](Bench& b) {
    expect(bool(b.book().balances(b.accounts())), "no snapshot");
  };
  static const std::map<std::string, OneCaller> all = {
      {"commit-2", commit_of_two_cells()},
      {"pay-16", in_book(kFew, pay)},
      {"pay-1m", in_book(kMany, pay)},
      {"guarded-16", in_book(kFew, guarded)},
      {"guarded-1m", in_book(kMany, guarded)},
      {"postings-3", in_book(kFew, wide(3))},
      {"postings-8", in_book(kFew, wide(8))},
      {"batch-16", in_book(
                       kFew, [](Bench& b) { b.pay_in_batches(kBatch); }, kBatch)},
      {"refusal", in_book(kFew, refusal)},
      {"replay", in_book(kFew, replay)},
      {"lease", in_book(kFew, lease)},
      {"balance", in_book(kFew, balance)},
      {"snapshot-16", in_book(kFew, snapshot)},
  };
  return all;
}

}  // namespace casbook::perf
