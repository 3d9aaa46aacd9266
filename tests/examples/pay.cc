// A retry loop around a session, as programs of release 0.3 have it.
#include <casbook/casbook.h>

#include <algorithm>
#include <iostream>
#include <thread>

using namespace casbook;
using namespace std::chrono_literals;

struct Transfer {
  std::string id, from, to;
  Amount amount = 0;  // minor units
};

// After a conflict, a different payment may have been made under this ID.
bool is_refusal(Code code) { return code_settles(code) && code != Code::payment_conflict; }

// Use one Payer in each thread.
class Payer {
 public:
  Payer(std::string directory, std::string name)
      : directory_(std::move(directory)), name_(std::move(name)) {}

  Result<Receipt> pay(const Transfer& transfer) {
    const auto deadline = std::chrono::steady_clock::now() + 30s;
    for (auto pause = 10ms;; pause = std::min(2 * pause, 500ms)) {
      Result<Receipt> result = attempt(transfer);
      if (result) return result;
      if (result.error().code == Code::book_moved) {
        session_.reset();
        book_.reset();
      }
      if (!code_is_transient(result.error().code)) return result;
      if (std::chrono::steady_clock::now() >= deadline) return result;
      std::cerr << "retrying: " << result.error().message() << '\n';
      std::this_thread::sleep_for(pause);
    }
  }

 private:
  Result<Receipt> attempt(const Transfer& transfer) {
    try {
      if (!session_) {
        book_ = *Book::attach(name_, directory_);
        session_ = *book_->open_session();
      }
      Payment payment(*PaymentId::parse(transfer.id));
      payment.debit(*book_->find_account(*AccountId::parse(transfer.from)), transfer.amount);
      payment.credit(*book_->find_account(*AccountId::parse(transfer.to)), transfer.amount);
      return session_->pay(payment, Level::durable, 5s);
    } catch (const BadResultAccess& failure) {
      return failure.error();
    }
  }

  std::string directory_, name_;
  std::optional<Book> book_;
  std::optional<Session> session_;
};

int main(int argc, char** argv) try {
  if (argc != 3) {
    std::cerr << "usage: pay DIRECTORY NAME <PAYMENTS\n";
    return 2;
  }
  Payer payer(argv[1], argv[2]);
  Transfer transfer;
  while (std::cin >> transfer.id >> transfer.from >> transfer.to >> transfer.amount) {
    const Result<Receipt> result = payer.pay(transfer);
    if (result) {
      std::cout << transfer.id << " paid" << std::endl;
    } else {
      const char* state = is_refusal(result.error().code) ? " refused " : " unresolved ";
      std::cout << transfer.id << state << code_name(result.error().code) << std::endl;
    }
  }
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
