// The plainest traffic. Client c moves 1 from the world to its own account, again and again, by the
// payments (c, 1), (c, 2), ... It goes on to the next when it was told that the one before has
// reached the level that it pays for, and until then sends the same one again: so any process may
// go on for it where another was killed, on another host too, and what it was told is known to all.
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

  // Ledger and accounts. Idempotent; errors: those of the session.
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

// What one client was told. In shared memory: a Shared<> or a part of one.
class ClientJournal {
 public:
  static constexpr uint64_t kPaymentsMax = uint64_t{1} << 21;

  // The payment to be sent now; 0: the journal is full.
  uint64_t begin() {
    const uint64_t number = reached() + 1;
    if (number >= kPaymentsMax) return 0;
    begun_.raise(number);
    return number;
  }
  // It has reached its level. False: that was told before, of another position.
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

// Takes all payments of a client, and its balance. Where its level was not `promised` for good,
// what it was told may be lost since.
void reconcile(Reconciler& reconciler, const Clients& clients, uint32_t client,
               const ClientJournal& journal, bool is_promised = true);

// Whether a payer may be told so while daemons come and go. It sends the same payment again.
bool is_passing(Code code);

}  // namespace casbook::workload
