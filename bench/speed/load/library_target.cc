// Executes requests through casbook's public C++ interface, on a single host.
#include <algorithm>
#include <stdexcept>
#include <vector>

#include <casbook/casbook.h>

#include "base/assert.h"
#include "speed/load/target.h"

namespace casbook::load {
namespace {

PaymentId to_payment_id(Uuid id) { return {ExternalId::of_uuid(id.high, id.low)}; }

class LibraryTarget final : public Target {
 public:
  LibraryTarget(std::shared_ptr<Book> book, uint32_t account_count)
      : book_(std::move(book)), session_(*book_->open_session()), accounts_(account_count + 1) {
    for (uint32_t number = 1; number <= account_count; ++number)
      accounts_[number] = *book_->find_account({ExternalId::of_number(number)});
  }

  void execute(std::span<const Request> requests, std::span<Answer> answers) override {
    CASBOOK_ASSERT(!requests.empty() && requests.size() == answers.size());
    if (is_read(requests[0].kind)) {
      for (size_t i = 0; i < requests.size(); ++i) answers[i] = read(requests[i]);
      return;
    }
    if (requests[0].kind == Kind::pay) {
      pay(requests, answers);
    } else {
      for (size_t i = 0; i < requests.size(); ++i) answers[i] = judge(submit(requests[i]));
    }
    // One wait covers the whole batch, because the term does not change while the daemon runs.
    const auto synced = book_->wait(book_->position(), Level::durable, std::chrono::seconds(5));
    if (synced) return;
    for (Answer& answer : answers) answer = judge(synced.error());
  }

 private:
  static constexpr size_t kPiecePayments = 128;  // So many stay in the processor's cache.

  Answer judge(const Error& error) {
    if (error.code == Code::insufficient_available) return {Status::refused};
    if (error.retry() == Retry::never) throw std::runtime_error(error.message());
    return fail(code_name(error.code));
  }

  Answer judge(const Result<Receipt>& receipt) {
    if (!receipt) return judge(receipt.error());
    return {receipt->replayed ? Status::replayed : Status::done};
  }

  void pay(std::span<const Request> requests, std::span<Answer> answers) {
    for (size_t first = 0; first < requests.size(); first += kPiecePayments) {
      const size_t count = std::min(kPiecePayments, requests.size() - first);
      payments_.clear();
      for (const Request& request : requests.subspan(first, count))
        payments_.emplace_back(to_payment_id(request.id))
            .debit(accounts_[request.from], request.cents)
            .credit(accounts_[request.to], request.cents);
      session_.pay_batch(payments_, receipts_);
      for (size_t i = 0; i < count; ++i) answers[first + i] = judge(receipts_[i]);
    }
  }

  Result<Receipt> submit(const Request& request) {
    Payment payment(to_payment_id(request.id));
    if (request.kind == Kind::refund)
      return session_.refund({.of = to_payment_id(request.original)}, payment);
    payment.debit(accounts_[request.from], request.cents);
    if (request.kind == Kind::hold) return session_.hold(payment, kHoldTtl);
    CASBOOK_ASSERT(request.kind == Kind::capture);
    payment.credit(accounts_[request.to], request.cents - kFeeCents);
    payment.credit(accounts_[kFeeAccount], kFeeCents);
    return session_.capture(to_payment_id(request.original), payment);
  }

  Answer read(const Request& request) {
    if (request.kind == Kind::lookup) {
      const auto found = book_->find_payment(to_payment_id(request.id));
      return found ? Answer{Status::done, found->postings[0].amount} : judge(found.error());
    }
    if (request.kind == Kind::statement) {
      const auto page = book_->statement(accounts_[request.from],
                                         {.newest_first = true, .count_max = kStatementLines});
      return page ? Answer{Status::done, std::ssize(page->lines)} : judge(page.error());
    }
    CASBOOK_ASSERT(request.kind == Kind::balance);
    const auto balance = book_->balance(accounts_[request.from]);
    return balance ? Answer{Status::done, balance->available} : judge(balance.error());
  }

  std::shared_ptr<Book> book_;
  Session session_;
  std::vector<Account> accounts_;  // by number
  std::vector<Payment> payments_;
  std::vector<Result<Receipt>> receipts_{kPiecePayments, Receipt{}};
};

}  // namespace

Connector make_library_connector(const std::string& book, const std::string& directory,
                                 uint32_t account_count) {
  const auto attached = std::make_shared<Book>(*Book::attach(book, directory));
  return [=] { return std::make_unique<LibraryTarget>(attached, account_count); };
}

}  // namespace casbook::load
