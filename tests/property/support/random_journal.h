// A book with random requests, and a journal of all its records. It has no daemon.
//
// Many postings change no balance: those of zero, those of an account that is on both sides, and
// the debits of whole captures. There are also voids, lists, fees, references and every form of ID.
#pragma once

#include <memory>
#include <vector>

#include "api/core.h"
#include "journal/appender.h"
#include "journal/directory_storage.h"
#include "support/daemon_process.h"
#include "support/random.h"
#include "support/small_book.h"

namespace casbook::test_support {

class RandomJournal {
 public:
  static constexpr uint64_t kJournalId = 7;

  // The archive has no files. The ring has only the newest records.
  RandomJournal(uint64_t seed, uint64_t requests);

  const SmallBook& book() const { return book_; }
  const std::shared_ptr<api::Core>& core() const { return core_; }
  const journal::Storage& storage() const { return *storage_; }
  const std::vector<Account>& accounts() const { return accounts_; }
  const std::vector<PaymentId>& ids() const { return ids_; }
  // Returns the encoded records from LSN 1 on.
  const std::vector<std::vector<uint64_t>>& records() const { return records_; }

 private:
  struct OpenHold {
    PaymentId id;
    Account account;
    Amount amount;
  };

  // The records of the accounts after these lie far apart.
  static constexpr size_t kBusyAccounts = 9;
  Account draw_account() {
    return accounts_[random_.below(random_.below(30) == 0 ? accounts_.size() : kBusyAccounts)];
  }
  Amount draw_amount();
  Payment begin_payment();
  Payment draw_payment(Account from, Amount amount);
  PaymentRequest draw_request();
  PaymentRequest draw_step_of(const OpenHold& hold);
  void note_executed(const PaymentRequest& request);
  void commit_unwritten_credit();
  void send_request();
  void write_entries();

  test::Random random_;
  SmallBook book_;
  const std::shared_ptr<api::Core> core_;
  DiskDirectory disk_;
  std::unique_ptr<journal::Storage> storage_;
  std::unique_ptr<journal::Appender> appender_;
  std::vector<Account> accounts_;
  std::vector<PaymentId> ids_;
  std::vector<PaymentId> paid_;
  std::vector<OpenHold> holds_;
  std::vector<std::vector<uint64_t>> records_;
};

}  // namespace casbook::test_support
