// Tables that double in place: lookups in all parts, the holes of the file, and rebuilds.
#include <sys/mman.h>
#include <sys/stat.h>

#include <gtest/gtest.h>

#include "arena/sparse_file.h"
#include "book/pay/due_holds.h"
#include "daemon/serving/resize_request.h"
#include "journal/directory_storage.h"
#include "journal/value_sum.h"
#include "log/log_reader.h"
#include "maintenance/rebuild/next_file.h"
#include "support/forbidden_calls.h"
#include "support/growing_book.h"
#include "support/twin.h"

namespace casbook::test::table_growth_test {
namespace {

using namespace test_support;
using arena::GrowingTable;

constexpr uint64_t kKeys = 300;

class GrowthInPlace : public testing::Test, protected GrowingBook {
 protected:
  static std::string key_of(uint64_t number) { return "k" + std::to_string(number); }

  // Fills each table to its last cell before it doubles, which is the worst case for a lookup.
  void fill() {
    const auto insert = [&](GrowingTable table, const auto& attempt) {
      if (attempt()) return;
      grow(table);
      must(attempt());
    };
    for (uint64_t n = 0; n < kKeys; ++n) {
      insert(GrowingTable::accounts, [&] { return open(session, key_of(n)); });
      insert(GrowingTable::holds, [&] { return hold(session, key_of(n)); });
      insert(GrowingTable::leases, [&] { return acquire(session, key_of(n), 1 + n % 2); });
    }
  }

  static void expect_all_keys(Book& of) {
    Session own = must(of.open_session());
    for (uint64_t n = 0; n < kKeys; ++n) {
      ASSERT_EQ(must(open(own, key_of(n))).index, n + 1);
      ASSERT_EQ(must(of.hold(payment_id(key_of(n)))).state, HoldState::open);
      ASSERT_EQ(code_of(acquire(own, key_of(n))), Code::lease_held);
    }
    EXPECT_EQ(code_of(of.hold(payment_id("other"))), Code::hold_missing);
    EXPECT_EQ(of.leases().size(), kKeys);
    EXPECT_EQ(of.check().problems, std::vector<std::string>());
  }

  uint64_t count_allocated_bytes() const {
    struct stat status{};
    EXPECT_EQ(stat(core->mapping->path().c_str(), &status), 0);
    return static_cast<uint64_t>(status.st_blocks) * 512;
  }

  void expect_equal_after(const std::function<void(const commit::Store&)>& rebuild) const {
    must(arena::create_unnamed(plan("twin"), [&](arena::Mapping& twin) -> Result<void> {
      commit::Store::format_cells(twin);
      const commit::Store store(twin);
      rebuild(store);
      EXPECT_EQ(twin.doublings(), core->mapping->doublings());
      EXPECT_EQ(first_difference(core->store, store), "");
      return {};
    }));
  }
};

TEST_F(GrowthInPlace, FindsEveryKeyAndTouchesNoHole) {
  Book attached_before = must(Book::attach("book", directory.path()));
  fill();
  expect_all_keys(attached_before);
  EXPECT_TRUE(must(book.audit()).ok);
  EXPECT_EQ(code_of(book.balance({1000, 0})), Code::account_missing);
  const BookStatus status = book.status();
  EXPECT_EQ(status.accounts_max, 512U);
  EXPECT_EQ(status.holds_max, 4 * 74U);
  EXPECT_EQ(status.bytes, count_allocated_bytes());
  EXPECT_LT(2 * status.bytes, core->mapping->header().file_bytes);
}

TEST_F(GrowthInPlace, IsRebuiltFromRecordsAndFromACheckpoint) {
  fill();
  expect_equal_after([&](const commit::Store& twin) {
    apply_all(twin, records_of(core->store, 1, log::log_end(core->store)));
  });
  auto disk = journal::DirectoryStorage::at(directory.path());
  const auto written =
      must(journal::write_checkpoint(core->store, disk, checkpoint_request(core->store)));
  expect_equal_after(
      [&](const commit::Store& twin) { must(journal::load_checkpoint(disk, written.name, twin)); });
}

TEST_F(GrowthInPlace, AResizeJoinsThePartsAndCanGrowAgain) {
  fill();
  const BookStatus before = book.status();
  must(daemon::resize(directory.path(), "book", {.leases = 400}));
  core = must(api::open_core(directory.path(), "book", arena::Access::read_write));
  EXPECT_EQ(log::read_doublings(core->store), arena::Doublings{});
  for (const GrowingTable table : arena::kGrowingTables) grow(table);
  Book resized = BookAccess::wrap(core);
  EXPECT_EQ(resized.status().accounts_max, 2 * before.accounts_max);
  expect_all_keys(resized);
}

TEST_F(GrowthInPlace, AFullTableAsksForGrowthOnlyIfThatIsOffered) {
  must(open(session, "last"));
  EXPECT_EQ(code_of(open(session, "more")), Code::book_full);
  EXPECT_FALSE(log::is_growth_urged(core->store, GrowingTable::accounts));
  log::offer_growth(core->store, GrowingTable::accounts, true);
  EXPECT_EQ(code_of(open(session, "more")), Code::backpressure);
  EXPECT_TRUE(log::is_growth_urged(core->store, GrowingTable::accounts));
  EXPECT_EQ(code_of(session.open_ledger("USD", 2)), Code::book_full);
  grow(GrowingTable::accounts);
  EXPECT_FALSE(log::is_growth_urged(core->store, GrowingTable::accounts));
  EXPECT_EQ(code_of(open(session, "more")), kDone);
}

TEST_F(GrowthInPlace, ACallerCommitsItIfTheDaemonGetsNoSession) {
  Session patient = must(must(Book::attach("book", directory.path())).open_session());
  const Session idle[] = {must(book.open_session()), must(book.open_session())};
  grow(GrowingTable::ledgers);
  EXPECT_EQ(book.status().ledgers_max, 1U);
  EXPECT_EQ(code_of(patient.open_ledger("USD", 2)), kDone);
  EXPECT_EQ(book.status().ledgers_max, 2U);
}

TEST_F(GrowthInPlace, HoldsInLaterPartsBecomeDue) {
  book::DueHolds due(core->store, core->tables);
  due.follow(10);
  fill();
  due.follow(UINT32_MAX);
  uint64_t count = 0;
  due.visit_due(INT64_MAX - 1, [&](const book::HoldCell&) { return ++count != 0; });
  EXPECT_EQ(count, kKeys);
}

TEST_F(GrowthInPlace, ADamagedTableSizeTouchesNoUnallocatedPage) {
  core->store.cell(core->tables.hold(0)).word(arena::kDoublingsWord).lo.store_relaxed(UINT64_MAX);
  (void)journal::sum_values(core->store);
  EXPECT_EQ(count_allocated_bytes(), arena::count_used_bytes(core->mapping->header()));
  EXPECT_EQ(code_of(log::allocate_tables(core->store, log::read_doublings(core->store))),
            Code::damaged);
}

TEST_F(GrowthInPlace, AllocatesWithoutMadviseToo) {
  if (!can_forbid_calls()) GTEST_SKIP() << "the kernel has no seccomp filters";
  const auto doublings = arena::Doublings{}.with(GrowingTable::holds, 5);
  Started child([&] {
    const auto mapping = must(arena::attach(directory.path(), "book", arena::Access::read_write));
    return forbid_calls({SYS_madvise}, EINVAL) &&
                   arena::try_allocate_ranges(*mapping, {}, doublings)
               ? 0
               : 1;
  });
  EXPECT_EQ(child.wait().exit_code, 0);
  EXPECT_EQ(count_allocated_bytes(), arena::count_used_bytes(core->mapping->header(), doublings));
  EXPECT_EQ(book.check().problems, std::vector<std::string>());
}

TEST_F(GrowthInPlace, AProcessThatLocksItsMemoryFillsNoHole) {
  const uint64_t before = count_allocated_bytes();
  if (mlockall(MCL_FUTURE) != 0) GTEST_SKIP() << "mlockall is not permitted";
  const auto mapping = arena::attach(directory.path(), "book", arena::Access::read_write);
  munlockall();
  if (!mapping) GTEST_SKIP() << "the limit on locked memory is too low";
  EXPECT_EQ(count_allocated_bytes(), before);
}

}  // namespace
}  // namespace casbook::test::table_growth_test
