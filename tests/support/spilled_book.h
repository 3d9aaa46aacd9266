// A small book that counts as served, with the daemon's steps of a spill as plain calls.
#pragma once

#include "api/book_impl.h"
#include "book/spill/spill_state.h"
#include "book/spill/spilled_entries.h"
#include "log/log_reader.h"
#include "spill/id_store.h"
#include "support/small_book.h"

namespace casbook::test_support {

class SpilledBook : public SmallBook {
 public:
  static constexpr uint64_t kJournalId = 7;

  explicit SpilledBook(CreateOptions options = tiny_options()) : SmallBook(std::move(options)) {
    log::set_journal(core->store, {kJournalId, kTermMax});
  }
  ~SpilledBook() { core->attachment->close_session(own_session_); }
  SpilledBook(const SpilledBook&) = delete;
  SpilledBook& operator=(const SpilledBook&) = delete;

  // These do not wait for the journal, which no daemon writes.
  Account open(std::string_view id, const AccountLimits& limits = {.min_available = 0}) {
    return must(session.open_account(account_id(id), {.ledger = "EUR", .limits = limits},
                                     {.level = Level::memory}));
  }
  Account open_with(std::string_view id, Amount amount) {
    const Account account = open(id);
    fund(account, amount);
    return account;
  }

  Payment sale(const PaymentId& id, Amount amount = 10) const {
    return Payment(id).debit(world, amount).credit(shop, amount);
  }

  void begin() {
    book::begin_spill(writer_, core->tables);
    log::publish_durable(core->store, log::last_position(core->store));
  }
  void write() { must(ids.spill(never)); }
  void end() { book::end_spill(writer_, core->tables, ids.state().published.covered); }
  void spill() {
    begin();
    write();
    end();
  }
  // Spills, and has other payments take the place of all that the table holds.
  void push_out() {
    constexpr int kRounds = 12;
    constexpr int kInRound = 60;
    const uint64_t last = book.position().value;
    for (int round = 0; round < kRounds; ++round) {
      spill();
      for (int i = 0; i < kInRound; ++i) must(pay_filler());
    }
    // Some entries are evicted only from a table that has no others to give.
    while (has_ids_up_to(last)) {
      spill();
      for (int refused = 0; refused < kInRound;) refused += !pay_filler();
      finish_spill();
    }
  }

  static bool never() { return false; }

  const std::shared_ptr<const api::Core> core = BookAccess::core_of(book);
  const Account shop = open("shop");
  spill::IdStore ids{core->store, core->mapping->path(), directory.path(), kJournalId};

 private:
  Result<Receipt> pay_filler() {
    const PaymentId id = payment_id("f" + std::to_string(fillers_ + 1));
    auto receipt = session.pay(Payment(id).debit(world, 1).credit(sink_, 1));
    fillers_ += static_cast<bool>(receipt);
    return receipt;
  }
  // The payer that was refused has begun a spill, after which it may have paid more.
  void finish_spill() {
    spill();
    spill();
  }

  bool has_ids_up_to(uint64_t position) const {
    bool has_some = false;
    must(book::scan_tables(core->store, {0, position}, [&](const book::SpillEntry& entry) {
      has_some |= entry.is_id();
      return Result<void>();
    }));
    return has_some;
  }

  static CreateOptions tiny_options() {
    CreateOptions options = small_options();
    options.payments = 80;
    return options;
  }

  const Account sink_ = open("sink");
  const uint32_t own_session_ = must(core->attachment->open_session());
  log::LogWriter writer_{core->store, own_session_};
  uint64_t fillers_ = 0;
};

}  // namespace casbook::test_support
