// Threads that share one session by mistake get errors, and do the book no harm.
#include <atomic>
#include <thread>

#include <gtest/gtest.h>

#include "support/small_book.h"

namespace casbook::test_support::shared_session {
namespace {

std::vector<Code> call_everything(Session& session, const Payment& payment, const Lease& lease) {
  const std::chrono::seconds time(5);
  const Account account = payment.postings()[0].account;
  const AccountId id = account_id("new");
  const std::string_view name = "other";
  const SettingChange setting{"app.key", "value"};
  Result<Receipt> batched = Receipt{};
  Result<Receipt> awaited = Receipt{};
  session.prefetch(payment);
  session.pay_batch({&payment, 1}, {&batched, 1});
  session.pay_batch({&payment, 1}, {&awaited, 1}, {Level::durable});
  return {code_of(batched),
          code_of(awaited),
          code_of(session.pay(payment)),
          code_of(session.pay(payment, Level::durable, time)),
          code_of(session.pay_linked({&payment, 1})),
          code_of(session.hold(payment, time)),
          code_of(session.capture(payment.id(), payment)),
          code_of(session.refund({payment.id()}, payment)),
          code_of(session.void_hold(payment.id())),
          code_of(session.expire_holds()),
          code_of(session.forget_refunds({})),
          code_of(session.open_ledger("CHF", 2)),
          code_of(session.open_account(id, {"EUR"})),
          code_of(session.open_accounts({&id, 1}, {"EUR"}).at(0)),
          code_of(session.set_limits(account, {})),
          code_of(session.close_account(account)),
          code_of(session.reopen_account(account)),
          code_of(session.configure({&setting, 1})),
          code_of(session.try_acquire(name)),
          code_of(session.wait_acquire(name, {})),
          code_of(session.wait_acquire_all({&name, 1})),
          code_of(session.renew(lease, time)),
          code_of(session.set_ttl(lease, time)),
          code_of(session.downgrade(lease)),
          code_of(session.release(lease)),
          code_of(session.set_permits(name, 2)),
          code_of(session.request_release(name, {})),
          code_of(session.revoke(name)),
          code_of(session.change_leases([](LeaseStep&) {})),
          code_of(LeaseHandle::acquire(session, name, {}))};
}

TEST(SharedSessionThreads, EveryCallIsRefusedWhileAnotherThreadIsInOne) {
  SmallBook small;
  const Payment payment = Payment(payment_id(1)).debit(small.world, 1).credit(small.open("a"), 1);
  const Lease lease = must(small.session.try_acquire("job")).lease;
  const Position before = small.book.position();
  std::vector<Code> codes;
  must(small.session.change_leases([&](LeaseStep&) {
    std::thread([&] { codes = call_everything(small.session, payment, lease); }).join();
  }));
  EXPECT_EQ(codes, std::vector(30, Code::session_busy));
  EXPECT_EQ(small.book.position(), before);
  std::thread([&] { EXPECT_FALSE(must(small.session.pay(payment)).replayed); }).join();
}

TEST(SharedSessionThreads, RacingPayersMoveExactlyWhatTheirReceiptsSay) {
  constexpr uint64_t kPayments = 20'000;
  CreateOptions options = small_options();
  options.payments = 2 * kPayments;
  SmallBook small(options);
  const Account shop = small.open("shop");
  std::atomic<uint64_t> ids = 0;
  std::atomic<uint64_t> paid = 0;
  const auto pay = [&] {
    while (paid < kPayments) {
      const auto answer =
          small.session.pay(Payment(payment_id(++ids)).debit(small.world, 1).credit(shop, 1));
      paid += answer ? 1 : 0;
      ASSERT_TRUE(answer || answer.error().code == Code::session_busy);
    }
  };
  std::thread other(pay);
  pay();
  other.join();
  EXPECT_EQ(small.available(shop), static_cast<Amount>(paid));
  EXPECT_TRUE(small.audit_is_ok());
}

}  // namespace
}  // namespace casbook::test_support::shared_session
