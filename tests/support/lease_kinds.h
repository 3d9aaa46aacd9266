// One lease of each kind, and what must be true of them in whatever file or host the book goes on.
// Failures throw, so both also serve a child process.
#pragma once

#include "support/small_book.h"

namespace casbook::test_support {

class LeaseKinds {
 public:
  // By a clock that is `ahead`, as that of another host or boot.
  void grant(Session& session, std::chrono::milliseconds ahead = {}) {
    step_boot_clock(ahead.count());
    const auto take = [&](const char* name, std::chrono::milliseconds ttl, uint32_t permits) {
      return must(session.try_acquire(
                      name, {.ttl = ttl, .detached = true, .permits = permits, .value = value()}))
          .lease.token;
    };
    endless_ = take("endless", kNoEnd, 1);
    century_ = take("century", kLeaseTtlMax, 1);
    for (Position& token : permits_) token = take("permits", kTtl, 2);
    reader_ = take("readers", kTtl, kSharedLease);
    revoked_ = take("readers", kTtl, kSharedLease);
    must(session.revoke("readers", {.token = revoked_}));
    asked_ = take("asked", kNoEnd, 1);
    must(session.request_release("asked", {.grace = kTtl}));
    step_ = must(session.change_leases([](LeaseStep& step) {
      for (const char* name : kStepNames) step.grant(name, value(), kTtl);
    }));
    step_boot_clock(-ahead.count());
  }
  Position last() const { return step_; }

  void expect_kept(Book& book, Level level) const {
    Session session = must(book.open_session(Level::memory));
    must(session.open_ledger("KINDS", 0));
    const Account from =
        must(session.open_account(account_id("kinds 1"), {.ledger = "KINDS", .limits = kNoLimits}));
    const Account to =
        must(session.open_account(account_id("kinds 2"), {.ledger = "KINDS", .limits = kNoLimits}));
    const auto pays = [&](const Lease& lease) {
      Payment payment(payment_id("k" + std::to_string(book.position().value)));
      return static_cast<bool>(session.pay(payment.debit(from, 1).credit(to, 1).guard(lease), level,
                                           std::chrono::seconds(30)));
    };
    const auto kept = [&](const char* name, Position token, std::chrono::nanoseconds ttl) {
      const LeaseStatus status = must(book.lease_status(name, token));
      expect(status.remaining > ttl - kTtl / 2 && status.remaining <= ttl, name,
             "has another time");
      expect(pays(status.lease), name, "does not pay");
      expect(!pays({status.lease.place, revoked_}), name, "pays under a revoked token");
      expect(must(book.lease(name)).value == value(), name, "has another value");
      expect(code_of(session.try_acquire(name)) == Code::lease_held, name, "is free");
      return status;
    };
    kept("endless", endless_, kNoEndRemaining);
    kept("century", century_, kLeaseTtlMax);
    for (const Position token : permits_) kept("permits", token, kTtl);
    expect(!session.try_acquire("permits", {.permits = 2}), "permits", "has a third");
    kept("readers", reader_, kTtl);
    expect(has_ended(must(book.lease_status("readers", revoked_)).state), "readers", "is back");
    const LeaseStatus asked = kept("asked", asked_, kTtl);
    expect(asked.state == LeaseState::revoking &&
               must(session.renew(asked.lease, kNoEnd)).remaining <= kTtl,
           "asked", "is not asked any more");
    for (const char* name : kStepNames) kept(name, step_, kTtl);
    expect(book.check().ok, "the book", "is damaged");
  }

 private:
  static constexpr std::chrono::minutes kTtl{60};
  static constexpr const char* kStepNames[] = {"step 1", "step 2", "step 3"};  // a wide commit

  static std::string value() { return std::string(130, '\xfe').append("\0end", 4); }
  static void expect(bool is_right, const std::string& name, const char* otherwise) {
    if (!is_right) throw std::runtime_error(name + " " + otherwise);
  }

  Position endless_, century_, permits_[2], reader_, revoked_, asked_, step_;
};

}  // namespace casbook::test_support
