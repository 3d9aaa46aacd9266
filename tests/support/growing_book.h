// A tiny book whose tables grow in place. The test does the daemon's part.
#pragma once

#include "api/book_impl.h"
#include "api/plan.h"
#include "log/growth.h"
#include "maintenance/upkeep/table_growth.h"
#include "support/small_book.h"

namespace casbook::test_support {

class GrowingBook {
 public:
  GrowingBook() {
    must(session.open_ledger("EUR", 2));
    bank = must(open(session, "bank"));
  }

  arena::CreateRequest plan(const char* name) const {
    auto request = must(api::plan_arena(name, {.directory = directory.path(),
                                               .accounts = 2,
                                               .payments = 400,
                                               .leases = 1,
                                               .ledgers = 1,
                                               .sessions = 4,
                                               .records = 4096}));
    api::reserve_for_growth(request);
    return request;
  }
  arena::Doublings doubled(arena::GrowingTable table) const {
    return core->mapping->doublings().with(table, core->mapping->count_doublings(table) + 1);
  }
  void grow(arena::GrowingTable table) const { must(daemon::grow_in_place(*core, doubled(table))); }

  static Result<Account> open(Session& own, const std::string& id) {
    return own.open_account(account_id(id), {.ledger = "EUR", .limits = kNoLimits});
  }
  Result<Receipt> hold(Session& own, const std::string& id) const {
    return own.hold(Payment(payment_id(id)).debit(bank, 1), std::chrono::hours(1));
  }
  static Result<Grant> acquire(Session& own, const std::string& name, uint32_t permits = 1) {
    return own.try_acquire(name,
                           {.ttl = std::chrono::hours(1), .detached = true, .permits = permits});
  }

  Restored restored;
  ScratchDirectory directory;
  std::shared_ptr<api::Core> core = create();
  Book book = BookAccess::wrap(core);  // Its calls do not wait for a growth.
  Session session = must(book.open_session(Level::memory));
  Account bank;

 private:
  std::shared_ptr<api::Core> create() const {
    must(arena::create(plan("book"), [](arena::Mapping& mapping) -> Result<void> {
      commit::Store::format(mapping, true);
      return {};
    }));
    return must(api::open_core(directory.path(), "book", arena::Access::read_write));
  }
};

}  // namespace casbook::test_support
