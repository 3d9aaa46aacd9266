// A minimal workload. Client c repeatedly moves 1 from the world account to its own, with the
// payments (c, 1), (c, 2) and so on. It retries each payment until it has reached its level. The
// results are in shared memory, so any process can take over from a client that was killed.
#pragma once

#include <array>

#include "workload/reconciler.h"
#include "workload/word.h"

namespace casbook::workload {

class Clients {
 public:
  static AccountId world_id() { return {ExternalId::of_number(1'000'000)}; }
  static PaymentId payment_id(uint32_t client, uint64_t number) {
    return {ExternalId::of_number(client + 1, number)};
  }

  // Opens the ledger and the accounts. It is safe to repeat.
  static Result<void> open(Session& session, uint32_t count);
  static Result<Clients> find(const Book& book, uint32_t count);

  Account account(uint32_t client) const { return accounts_[client]; }
  Payment payment(uint32_t client, uint64_t number) const {
    return Payment(payment_id(client, number)).debit(world_, 1).credit(accounts_[client], 1);
  }

 private:
  Clients(Account world, std::vector<Account> accounts)
      : world_(world), accounts_(std::move(accounts)) {}

  Account world_;
  std::vector<Account> accounts_;
};

// The results that one client has received. Place it in shared memory, with Shared<>.
class ClientJournal {
 public:
  static constexpr uint64_t kPaymentsMax = uint64_t{1} << 21;

  // Returns the number of the payment to send, or 0 if the journal is full.
  uint64_t begin() {
    const uint64_t number = reached() + 1;
    if (number >= kPaymentsMax) return 0;
    begun_.raise(number);
    return number;
  }
  // Records an acknowledgement. Returns false if an earlier one had a different position.
  bool end(uint64_t number, Position position) {
    const bool is_same = answers_[number].set_once(position.value) == position.value;
    reached_.raise(number);
    return is_same;
  }

  uint64_t begun() const { return begun_.load(); }      // 1 .. begun were sent
  uint64_t reached() const { return reached_.load(); }  // 1 .. reached have reached their level
  Answer answer(uint64_t number) const { return Answer(answers_[number].load()); }

 private:
  Word begun_, reached_;
  std::array<Word, kPaymentsMax> answers_;
};

// Checks a client's payments and balance.
void reconcile(Reconciler& reconciler, const Clients& clients, uint32_t client,
               const ClientJournal& journal);

// Returns whether the error is expected while daemons restart, so that the payer should retry.
bool is_passing(Code code);

}  // namespace casbook::workload
