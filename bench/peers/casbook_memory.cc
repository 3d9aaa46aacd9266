// A book in memory: no daemon, no disk.
#include "cells.h"
#include "peers/casbook_caller.h"
#include "peers/designs.h"
#include "workload/accounts.h"

namespace casbook::peers {
namespace {

About about_of(Guard guard, bool has_random_ids) {
  const bool has_lease = guard != Guard::none_needed;
  About about{.name = "casbook-plain",
              .group = Group::casbook,
              .form = guard == Guard::taken_out ? Form::control : Form::safe,
              .has_lock = has_lease,
              .uses_ttl = has_lease,
              .floor = "one robust mutex locked and unlocked",
              .store = "the book",
              .work = "one payment; the book checks funds and id",
              .death = "nobody has to: whoever meets what it left finishes or undoes it"};
  if (has_random_ids) {
    about.name = "casbook-random-ids";
    about.work = "as casbook-plain, with random UUIDs as payment ids";
  }
  if (!has_lease) return about;
  about.name = guard == Guard::lease ? "casbook-lease" : "casbook-lease-unguarded";
  about.work = guard == Guard::lease
                   ? "a lease for each account, funds checked by the caller, both tokens guard the "
                     "payment"
                   : "the same without the guards";
  about.death = "the kernel, at once; a stopped holder's leases expire, and its tokens with them";
  return about;
}

class CasbookMemory : public Design {
 public:
  explicit CasbookMemory(Guard guard, bool has_random_ids = false)
      : Design(about_of(guard, has_random_ids)), spare_(1) {
    place_.has_random_ids = has_random_ids;
    place_.guard = guard;
    bench::make_robust(spare_[0].mutex);
  }
  ~CasbookMemory() override {
    if (getpid() == owner_) (void)Book::destroy(place_.name);
  }

  std::unique_ptr<Caller> connect() override {
    return CasbookCaller::attach(place_, shape(), &spare_[0].mutex);
  }
  // No call makes a book forget its IDs, so this marks the entries of each bucket as free.
  void forget() override {
    const bench::Cells cells(place_.name);
    for (uint64_t index = 0; index < cells.tables().payment_buckets(); ++index) {
      commit::Cell& bucket = cells.store().cell(cells.tables().payments(index));
      // Relaxed: no caller pays between two rounds.
      for (const uint32_t word : {book::kSummary, book::kOver})
        bucket.word(word).lo.store_relaxed(0);
    }
  }

 private:
  std::string make() override {
    static int books = 0;
    owner_ = getpid();
    place_.name = "peers-" + std::to_string(owner_) + "-" + std::to_string(++books);
    CreateOptions options;
    options.accounts = shape().accounts + 1;  // and the bank
    options.payments = shape().payments;
    options.leases = 256;
    auto book = Book::create(place_.name, options);
    if (!book) return book.error().message();
    auto session = book->open_session(Level::memory);
    return session ? open_casbook_accounts(*session, shape(), place_) : session.error().message();
  }

  CasbookPlace place_;
  bench::Lines<bench::LockedAccount> spare_;  // for the floor
  pid_t owner_ = 0;
};

}  // namespace

std::string open_casbook_accounts(Session& session, const Shape& shape, CasbookPlace& place) {
  AccountOptions options{.ledger = "EUR", .limits = kNoLimits};
  if (auto ledger = session.open_ledger("EUR", 2); !ledger) return ledger.error().message();
  const auto bank = session.open_account({*ExternalId::parse("bank")}, options);
  if (!bank) return bank.error().message();
  if (place.guard == Guard::none_needed) options.limits.min_available = 0;
  auto accounts =
      workload::open_accounts(session, workload::numbered_accounts(1, shape.accounts), options);
  if (!accounts) return accounts.error().message();
  place.first_account = accounts->front(), place.account_count = accounts->size();
  for (uint32_t i = 0; i < accounts->size(); ++i)
    if ((*accounts)[i].index != place.account(i).index) return "the handles do not run";
  const auto funded =
      workload::pay_all(session, workload::fundings(*bank, *accounts, shape.funds, 1));
  return funded ? "" : funded.error().message();
}

std::unique_ptr<Design> make_casbook_lease() {
  return std::make_unique<CasbookMemory>(Guard::lease);
}
std::unique_ptr<Design> make_casbook_lease_unguarded() {
  return std::make_unique<CasbookMemory>(Guard::taken_out);
}
std::unique_ptr<Design> make_casbook_plain() {
  return std::make_unique<CasbookMemory>(Guard::none_needed);
}
std::unique_ptr<Design> make_casbook_random_ids() {
  return std::make_unique<CasbookMemory>(Guard::none_needed, true);
}

}  // namespace casbook::peers
