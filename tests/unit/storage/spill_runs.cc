// Tests payment IDs on disk: the answers that payers get, and merged and damaged runs.
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "backup/book_restore.h"
#include "backup/saved_states.h"
#include "book/spill/spilled_entries.h"
#include "journal/directory_storage.h"
#include "spill/id_audit.h"
#include "spill/record_entries.h"
#include "spill/run_builder.h"
#include "spill/run_copy.h"
#include "spill/run_writer.h"
#include "support/random.h"
#include "support/spilled_book.h"

namespace casbook::test::spill_runs_test {
namespace {

using namespace test_support;
using book::SpillRange;
using Ranges = std::vector<SpillRange>;

std::string uuid7(int64_t ms, uint64_t serial, bool has_hyphens = true) {
  char text[40];
  std::snprintf(text, sizeof text, "%08lx-%04lx-7000-8000-%012lx", ms >> 16, ms & 0xffff, serial);
  std::string id = text;
  if (!has_hyphens) std::erase(id, '-');
  return id;
}

void flip_byte(const std::string& path, std::streamoff at, int bits = 1) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  const int byte = file.seekg(at).get();
  file.seekp(at).put(static_cast<char>(byte ^ bits));
}

class Spilled : public SpilledBook {
 public:
  using SpilledBook::SpilledBook;

  Code pay(const std::string& id, Amount amount = 10) {
    return code_of(session.pay(sale(payment_id(id), amount)));
  }
  bool is_replayed(const std::string& id) {
    return must(session.pay(sale(payment_id(id)))).replayed;
  }
  void compact() {
    while (must(ids.compact(never))) continue;
  }
  std::string first_run() const { return ids.directory() + "/" + ids.state().sound.front().name(); }
};

TEST(SpilledIds, OfEveryFormKeepTheirFirstAnswer) {
  Spilled b;
  const int64_t now = base::wall_clock_ms();
  const std::vector<std::string> forms{"7",
                                       "short",
                                       std::string(40, 'm'),
                                       std::string(128, 'l'),
                                       "5f0c2e7a-81d4-4c3b-a6e9-000000000001",
                                       "01JG3ZB1C8R2V5T7W9X0Y4K6MN",
                                       uuid7(now, 1),
                                       uuid7(now + 30'000, 2),
                                       uuid7(now, 3, false)};
  std::vector<Receipt> first;
  first.reserve(forms.size());
  for (const std::string& id : forms) first.push_back(must(b.session.pay(b.sale(payment_id(id)))));
  const Payment overdraft = Payment(payment_id("no")).debit(b.shop, 1000).credit(b.world, 1000);
  ASSERT_EQ(code_of(b.session.pay(overdraft)), Code::insufficient_available);
  b.push_out();
  b.fund(b.shop, 1000);
  for (const bool is_merged : {false, true}) {
    if (is_merged) b.compact();
    for (size_t i = 0; i < forms.size(); ++i) {
      const Receipt again = must(b.session.pay(b.sale(payment_id(forms[i]))));
      EXPECT_EQ(again.position, first[i].position) << forms[i];
      EXPECT_EQ(again.time_ms, first[i].time_ms);
      EXPECT_EQ(b.pay(forms[i], 11), Code::payment_conflict) << forms[i];
      EXPECT_EQ(must(b.book.lookup(payment_id(forms[i]))).position, first[i].position);
    }
    EXPECT_TRUE(b.is_replayed(uuid7(now, 1, false)));
    EXPECT_TRUE(b.is_replayed(uuid7(now, 3)));
    EXPECT_EQ(code_of(b.session.pay(overdraft)), Code::insufficient_available);
  }
  EXPECT_LT(b.ids.state().sound.size(), 8u);
  EXPECT_FALSE(b.is_replayed(uuid7(now - 86'400'000, 4)));
  EXPECT_EQ(b.available(b.shop), 1000 + 10 * static_cast<Amount>(forms.size() + 1));
}

TEST(SpilledIds, ThatAreSequentialOrDatedTakeNoRoomInTheFilter) {
  Spilled b;
  for (uint64_t round = 0; round < 20; ++round) {
    for (uint64_t i = 1; i <= 70; ++i) {
      const uint64_t number = 70 * (round / 2) + i;
      ASSERT_EQ(b.pay(round % 2 ? uuid7(base::wall_clock_ms(), number) : std::to_string(number)),
                kDone);
    }
    b.spill();
  }
  EXPECT_EQ(b.ids.state().published.ids, 1400u);
  EXPECT_EQ(b.ids.state().published.inserted, 0u);
  for (uint64_t number = 1; number <= 700; ++number)
    ASSERT_TRUE(b.is_replayed(std::to_string(number)));
  EXPECT_FALSE(b.is_replayed("701"));
}

TEST(SpilledIds, ThatOnlyLookLikeAUuidOfTheFutureAreTaken) {
  constexpr int64_t kFarMs = 0xc4ca4238a0b9;
  Spilled b;
  const std::array list{b.sale(payment_id(uuid7(kFarMs, 0))), b.sale(payment_id("other"))};
  must(b.session.pay_linked(list));
  uint64_t end = 1;
  while (b.pay(uuid7(kFarMs, end)) == kDone) ++end;
  ASSERT_EQ(b.pay(uuid7(kFarMs, end)), Code::backpressure);
  EXPECT_TRUE(b.is_replayed(uuid7(kFarMs, 1)));
  b.push_out();
  for (uint64_t n = 1; n < end; ++n) EXPECT_TRUE(b.is_replayed(uuid7(kFarMs, n, n % 2 == 0)));
  must(b.session.pay_linked(list));
  EXPECT_EQ(b.available(b.shop), 10 * static_cast<Amount>(end + 1));
  const int64_t gone_ms =
      must(book::scan_tables(b.core->store, {}, [](const auto&) { return Result<void>(); }));
  EXPECT_LE(gone_ms, base::wall_clock_ms() + kFutureToleranceMs);
}

TEST(SpilledIds, AreRememberedAfterYearsAndMerges) {
  Spilled b;
  const int64_t begun_ms = base::wall_clock_ms();
  ASSERT_EQ(b.pay(uuid7(begun_ms, 1)), kDone);
  ASSERT_EQ(b.pay("plain"), kDone);
  const PaymentInfo original = must(b.book.lookup(payment_id("plain")));
  must(b.session.refund({.of = original.id, .amount = 3}, Payment(payment_id("back"))));
  b.push_out();
  step_time(int64_t{1000} * 86'400'000);
  b.push_out();
  const uint64_t count = b.ids.state().published.ids;
  b.compact();
  EXPECT_EQ(b.ids.state().published.ids, count);
  EXPECT_TRUE(b.is_replayed(uuid7(begun_ms, 1)));
  EXPECT_TRUE(b.is_replayed("plain"));
  EXPECT_FALSE(b.is_replayed(uuid7(begun_ms, 2)));
  EXPECT_EQ(must(b.book.refunded(original))[0], 3);
}

TEST(SpilledHolds, AndRefundsMakeRoomAndAreRemembered) {
  Spilled b;
  std::vector<PaymentInfo> captures;
  for (int i = 0; i < 400; ++i) {
    const std::string serial = std::to_string(i);
    const PaymentId hold = payment_id("h" + serial);
    must(b.session.hold(Payment(hold).debit(b.world, 10), std::chrono::hours(1)));
    must(b.session.capture(hold, b.sale(payment_id("c" + serial))));
    captures.push_back(must(b.book.lookup(payment_id("c" + serial))));
    must(b.session.refund({.of = captures.back().id, .amount = 4},
                          Payment(payment_id("r" + serial))));
    if (i % 20 == 19) b.spill();
  }
  EXPECT_EQ(must(b.book.hold(payment_id("h0"))).state, HoldState::captured);
  EXPECT_EQ(code_of(b.session.capture(payment_id("h0"), b.sale(payment_id("again")))),
            Code::hold_ended);
  EXPECT_EQ(code_of(b.session.void_hold(payment_id("h0"))), Code::hold_ended);
  const auto refund = [&](const char* id, Amount amount) {
    return code_of(
        b.session.refund({.of = captures[0].id, .amount = amount, .original = captures[0]},
                         Payment(payment_id(id))));
  };
  EXPECT_EQ(refund("much", 7), Code::refund_exceeded);
  EXPECT_EQ(refund("rest", 6), kDone);
  b.push_out();
  EXPECT_EQ(refund("more", 1), Code::refund_exceeded);
}

TEST(SpilledIds, AreRefusedWhileTheirRunCannotBeRead) {
  Spilled b;
  ASSERT_EQ(b.pay("old"), kDone);
  b.push_out();
  const std::string path = b.first_run();
  for (const std::streamoff at : {20, 4096 + 100}) {
    flip_byte(path, at);
    EXPECT_EQ(b.pay("old"), Code::backpressure);
    EXPECT_EQ(code_of(b.book.lookup(payment_id("old"))), Code::backpressure);
    const std::array list{b.sale(payment_id("new")), b.sale(payment_id("old"))};
    EXPECT_EQ(code_of(b.session.pay_linked(list)), Code::backpressure);
    EXPECT_EQ(code_of(spill::verify_runs(b.ids.directory())), Code::damaged);
    flip_byte(path, at);
  }
  std::filesystem::rename(path, path + ".away");
  must(b.ids.check(Spilled::never));
  EXPECT_EQ(b.pay("old"), Code::backpressure);
  EXPECT_EQ(b.pay("new"), kDone);
  std::filesystem::rename(path + ".away", path);
  EXPECT_TRUE(b.is_replayed("old"));
}

TEST(SpilledIds, NeedAFilter) {
  for (const base::Mutant mutant : {base::Mutant::none, base::Mutant::spill_filter_optional}) {
    Spilled b;
    ASSERT_EQ(b.pay("old"), kDone);
    b.push_out();
    std::filesystem::remove(arena::id_filter_path(b.core->mapping->path()));
    Book other = b.attach();
    Session session = must(other.open_session(Level::memory));
    base::probes.mutant = mutant;
    EXPECT_EQ(code_of(session.pay(b.sale(payment_id("old")))),
              mutant == base::Mutant::none ? Code::backpressure : kDone);
    must(b.ids.check(Spilled::never));
    EXPECT_TRUE(must(session.pay(b.sale(payment_id("old")))).replayed);
  }
}

TEST(SpilledIds, AreNotHiddenByAnyBitThatTheFilterLoses) {
  Spilled b;
  const std::vector<std::string> ids{"old", "1", "70", uuid7(base::wall_clock_ms(), 1)};
  for (const std::string& id : ids) ASSERT_EQ(b.pay(id), kDone);
  for (int number = 2; number < 70; ++number) ASSERT_EQ(b.pay(std::to_string(number)), kDone);
  b.push_out();
  b.compact();
  const std::string path = arena::id_filter_path(b.core->mapping->path());
  std::ifstream file(path, std::ios::binary);
  for (std::streamoff at = 0; file.peek() != EOF; ++at) {
    for (int rest = file.get(); rest != 0; rest &= rest - 1) {
      flip_byte(path, at, rest & -rest);
      for (const std::string& id : ids)
        ASSERT_NE(code_of(b.book.lookup(payment_id(id))), Code::payment_missing) << id << " " << at;
      flip_byte(path, at, rest & -rest);
    }
  }
  flip_byte(path, 0);
  must(b.ids.check(Spilled::never));
  EXPECT_TRUE(b.attach().lookup(payment_id("old")));
}

TEST(SpilledIds, OutgrowTheirFilter) {
  Spilled b;
  while (b.ids.state().published.ids < 8000) {
    b.push_out();
    b.compact();
  }
  const auto filter = must(
      book::FilterFile::open(b.core->mapping->path(),
                             {Spilled::kJournalId, b.core->mapping->geometry().hash_seed}, false));
  const uint64_t count = b.ids.state().published.ids;
  EXPECT_GE(filter->bits(), 32 * count);
  for (uint64_t i = 1; i <= count; ++i)
    ASSERT_TRUE(b.book.lookup(payment_id("f" + std::to_string(i))));
}

// Adds a run with that many running numbers, each of which is also its own position.
void add_run(Spilled& b, uint64_t count) {
  const uint64_t after = b.ids.state().reach;
  const auto storage = must(journal::DirectoryStorage::open(b.ids.directory()));
  spill::RunBuilder builder(b.core->store, {});
  for (uint64_t n = after + 1; n <= after + count; ++n) {
    const book::IdForm form{.words = {n}, .kind = book::kNumberKind, .bytes = 16};
    builder.add(book::SpillEntry(book::encode_spilled_id(form, {.position = n}).data()));
  }
  must(builder.write(*storage, "test", {after, after + count}, -1));
  must(b.ids.publish(Spilled::never));
}

TEST(IdRuns, OfUnevenSizesThatHaveFilledTheCatalogAreMerged) {
  Spilled b;
  for (size_t i = 0; i < book::kIdRunsMax; ++i) add_run(b, i % 6 == 0 ? 4100 : 100);
  ASSERT_EQ(code_of(b.ids.spill(Spilled::never)), Code::backpressure);
  b.compact();
  EXPECT_LE(b.ids.state().published.run_count, 21u);
  EXPECT_EQ(must(spill::verify_runs(b.ids.directory())).ids, b.ids.state().reach);
  EXPECT_TRUE(b.ids.spill(Spilled::never));
}

TEST(IdRuns, ThatArriveDuringALongMergeDoNotWaitForIt) {
  Spilled b;
  for (int i = 0; i < 8; ++i) add_run(b, 10'000);
  int arrived = 0;
  EXPECT_TRUE(must(b.ids.compact([&] {
    for (; arrived < 8; ++arrived) add_run(b, 100);
    return false;
  })));
  EXPECT_EQ(b.ids.state().sound, (Ranges{{0, 80'000}, {80'000, 80'800}}));
  EXPECT_EQ(must(spill::verify_runs(b.ids.directory())).ids, 80'800u);
}

// The book looks a text up by its digest, so such a run would let it pay again.
TEST(IdRuns, WithALongIdAreNotUsedByAConvertedBook) {
  Spilled b;
  const std::string id = "an ID of more than 16 bytes";
  const Position paid = must(b.session.pay(b.sale(payment_id(id)))).position;
  b.push_out();
  const SpillRange range = b.ids.state().sound.front();
  const auto read_format = [&] {
    return must(book::RunReader::open(b.ids.directory(), range)).header().format;
  };
  EXPECT_EQ(read_format(), book::kDigestRunFormat);
  const book::IdForm former{.words = payment_id(id).value.words(),
                            .kind = book::kTextKind,
                            .bytes = static_cast<uint8_t>(id.size())};
  spill::RunBuilder builder(b.core->store, {});
  builder.add(book::SpillEntry(book::encode_spilled_id(former, {.position = paid.value}).data()));
  must(builder.write(*must(journal::DirectoryStorage::open(b.ids.directory())), "test", range, -1));
  EXPECT_EQ(read_format(), book::kIdRunFormat);
  must(b.ids.publish(Spilled::never));
  EXPECT_EQ(b.ids.list_gaps(range.until), Ranges{range});
  EXPECT_EQ(b.pay(id), Code::backpressure);
}

TEST(IdRuns, FindEveryEntryAlsoIfOneHashFillsPages) {
  const Spilled b;
  const uint64_t seed = b.core->mapping->geometry().hash_seed;
  const ScratchDirectory directory;
  const auto storage = must(journal::DirectoryStorage::open(directory.path()));
  spill::RunBuilder builder(b.core->store, {});
  const auto form_of = [](uint64_t n) {
    return book::IdForm{.words = {n < 300 ? 0 : n}, .kind = book::kUuidKind, .bytes = 16};
  };
  constexpr uint64_t kCount = 20'000;
  for (uint64_t n = 0; n < kCount; ++n)
    builder.add(book::SpillEntry(book::encode_spilled_id(form_of(n), {.position = n + 1}).data()));
  must(builder.write(*storage, "test", {0, kCount}, -1));
  const auto count_found = [&](SpillRange range, uint64_t n) {
    uint64_t found = 0;
    must(must(book::RunReader::open(directory.path(), range))
             .find(book::hash_spilled_id(form_of(n), seed), [&](const auto&) { ++found; }));
    return found;
  };
  EXPECT_EQ(count_found({0, kCount}, 0), 300u);
  for (uint64_t n = 300; n < kCount + 100; ++n) ASSERT_EQ(count_found({0, kCount}, n), n < kCount);
  must(spill::trim_runs(directory.path(), 1000));
  EXPECT_EQ(count_found({0, 1000}, 999), 1u);
  EXPECT_EQ(count_found({0, 1000}, 1000), 0u);
  EXPECT_EQ(must(spill::verify_runs(directory.path())).ids, 1000u);
}

TEST(IdRuns, AreCopiedOnlyAsFarAsTheyAreSound) {
  Spilled b;
  b.push_out();
  const ScratchDirectory whole;
  const ScratchDirectory part;
  const uint64_t reach = b.ids.state().reach;
  const auto save = [&](uint64_t spilled) {
    backup::FileList files;
    return backup::save_runs(b.directory.path(), whole.path(), {spilled}, spilled, files, true);
  };
  must(save(reach));
  EXPECT_EQ(must(spill::verify_runs(book::id_runs_path(whole.path()))).ids,
            b.ids.state().published.ids);
  EXPECT_EQ(code_of(save(reach + 1)), Code::damaged);
  flip_byte(b.ids.directory() + "/" + b.ids.state().sound[3].name(), 5000);
  EXPECT_EQ(code_of(save(reach)), Code::damaged);
  backup::RestoreSource source;
  source.storage = must(journal::DirectoryStorage::observe(b.directory.path()));
  EXPECT_EQ(code_of(backup::restore_runs({.name = "", .part = &source}, reach, part.path())),
            Code::damaged);
  EXPECT_EQ(spill::find_gaps(must(spill::list_runs(book::id_runs_path(part.path()))), reach),
            Ranges{b.ids.state().sound[3]});
}

TEST(IdRuns, FromBeforeTheConversionAreNotRestoredInPlaceOfItsOwn) {
  Spilled b;
  b.push_out();
  const uint64_t reach = b.ids.state().reach;
  backup::RestoreSource source;
  source.storage = must(journal::DirectoryStorage::observe(b.directory.path()));
  source.starts.push_back({.name = "", .part = &source});
  journal::CheckpointHeader& newest = source.starts.front().header;
  newest.shape.header.geometry.former_window_ms = 3'600'000;
  const ScratchDirectory to;
  const auto restore_up_to = [&](uint64_t conversion) {
    newest.position = conversion;
    must(backup::restore_later_runs(source, conversion, to.path()));
    return must(spill::list_runs(book::id_runs_path(to.path())));
  };
  EXPECT_EQ(spill::find_gaps(restore_up_to(reach), reach), Ranges{});
  EXPECT_EQ(restore_up_to(reach + 1), Ranges{});
}

TEST(IdRuns, AreNotRebuiltFromARecordWhoseCellsLackWhatItsPaymentNeeds) {
  Spilled b;
  ASSERT_EQ(b.pay("sale"), kDone);
  const Receipt refund =
      must(b.session.refund({.of = payment_id("sale"), .amount = 3}, Payment(payment_id("back"))));
  spill::RecordEntries entries(*b.core, spill::RecordEntries::Scope::all);
  const auto take_without = [&](commit::Unit first, commit::Unit end) {
    const auto record = std::make_unique<log::Record>();
    EXPECT_EQ(log::fetch(b.core->store, refund.position.lsn(), *record), log::Fetch::got);
    for (log::Change& change : std::span(record->changes, record->change_count))
      if (change.unit() >= first && change.unit() < end)
        change.where = commit::make_where(change.unit(), 0, commit::Mode::guard);
    return code_of(entries.take(*record, b.core->mapping->header()));
  };
  EXPECT_EQ(take_without(0, 0), kDone);
  EXPECT_EQ(entries.entries().size(), 2u);
  const book::Tables& tables = b.core->tables;
  EXPECT_EQ(take_without(tables.payments(0), tables.payments(tables.payment_buckets())),
            Code::damaged);
  EXPECT_EQ(take_without(tables.hold(0), tables.hold(tables.hold_cells())), Code::damaged);
}

TEST(IdRuns, AChainPrefersTheWidestRunsAndReportsGaps) {
  const Ranges files{{0, 5}, {0, 20}, {5, 20}, {10, 30}, {20, 25}, {40, 50}};
  EXPECT_EQ(spill::choose_chain(files), (Ranges{{0, 20}, {10, 30}, {40, 50}}));
  EXPECT_EQ(spill::find_gaps(files, 60), (Ranges{{30, 40}, {50, 60}}));
  EXPECT_EQ(spill::find_gaps(files, 35), (Ranges{{30, 35}}));
  EXPECT_TRUE(spill::is_covered({41, 50}, files));
  EXPECT_FALSE(spill::is_covered({25, 45}, files));
}

TEST(IdAudit, FindsAnIdThatTheBookHasForgotten) {
  SmallBook b;
  const auto core = BookAccess::core_of(b.book);
  const auto audit = [&] { return must(spill::audit_ids(b.book)).problems; };
  const Payment sale = Payment(payment_id("lost")).debit(b.world, 1).credit(b.open("shop"), 1);
  const std::string first = std::to_string(must(b.session.pay(sale)).position.value);
  EXPECT_TRUE(audit().empty());
  book::PaymentIds::Key key;
  core->ids.make_key(sale.id(), key);
  core->store.cell(core->ids.bucket(key, 0)).word(book::kSummary).lo.store_relaxed(0);
  const std::string start = "payment ID \"lost\" was executed ";
  EXPECT_EQ(audit(),
            std::vector{start + "at position " + first + ", but the book has forgotten it"});
  const std::string second = std::to_string(must(b.session.pay(sale)).position.value);
  EXPECT_EQ(audit(), std::vector{start + "twice, at positions " + first + " and " + second});
}

// Memory that fails while a run is written leaves wrong entries under a valid checksum.
TEST(IdRuns, WithMalformedEntriesAreDamageAndNotADefect) {
  Spilled b;
  for (const char* id : {"first", "second", "third"}) ASSERT_EQ(b.pay(id), kDone);
  b.spill();
  const SpillRange range = b.ids.state().sound.front();
  std::vector<std::vector<uint64_t>> entries;
  must(must(book::RunReader::open(b.ids.directory(), range)).scan([&](const auto& entry) {
    entries.emplace_back(entry.words().begin(), entry.words().end());
  }));
  ASSERT_GE(entries.size(), 3u);
  const ScratchDirectory directory;
  auto storage = journal::DirectoryStorage::at(directory.path());
  const spill::NewIdRun run{range, b.core->store.mapping().geometry().hash_seed};
  spill::IdRunWriter reversed(storage, "reversed", run);
  for (auto words = entries.rbegin(); words != entries.rend(); ++words)
    must(reversed.add(book::SpillEntry(words->data()), 0));
  must(reversed.finish({}, -1));
  const auto input = must(book::RunReader::open(directory.path(), range));
  EXPECT_EQ(code_of(spill::merge_id_runs({&input, 1}, {storage, "merge", 1}, b.never)),
            Code::damaged);

  entries[0][0] &= ~book::SpillEntry::kFilteredBit;
  spill::IdRunWriter unfiltered(storage, "unfiltered", run);
  EXPECT_EQ(code_of(unfiltered.add(book::SpillEntry(entries[0].data()), 0)), Code::damaged);
}

TEST(NumberRanges, NeverLoseANumber) {
  Random random(1);
  book::NumberRanges ranges;
  std::vector<book::IdNumber> added;
  for (int i = 0; i < 200; ++i) {
    added.push_back(book::IdNumber{random.below(1000)} << 60);
    ranges.add(book::NumberSpan(added.back(), added.back() + 10));
    for (const book::IdNumber number : added) ASSERT_TRUE(ranges.has(number + 10));
  }
  EXPECT_EQ(ranges.spans().size(), book::NumberRanges::kSpansMax);
}

}  // namespace
}  // namespace casbook::test::spill_runs_test
