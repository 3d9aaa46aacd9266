// Executes batches of payments through a session of casbook's library, on a single host.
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
      : book_(std::move(book)),
        session_(*book_->open_session(Level::memory)),
        accounts_(account_count + 1) {
    for (uint32_t number = 1; number <= account_count; ++number)
      accounts_[number] = *book_->find_account({ExternalId::of_number(number)});
  }

  void execute(std::span<const Request> requests, std::span<Answer> answers) override {
    CASBOOK_ASSERT(!requests.empty() && requests.size() == answers.size());
    if (requests[0].kind == Kind::balance) {
      answers[0] = read_balance(requests[0].from);
      return;
    }
    if (requests[0].kind != Kind::pay)
      throw std::runtime_error("the target library takes only plain payments");
    pay(requests, answers);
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

  Answer read_balance(uint32_t account) {
    const auto balance = book_->balance(accounts_[account]);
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
