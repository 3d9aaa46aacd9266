// Fuzzes manifests, archive files and calls to the catalog with altered content and valid
// checksums.
//
// CASBOOK_SCALE multiplies the seeds, and CASBOOK_SEED is the first.
#include <cstring>
#include <fstream>
#include <random>

#include "backup/manifest.h"
#include "history/archive_format.h"
#include "history/catalog_calls.h"
#include "history/index/indexer.h"
#include "log/incarnations.h"
#include "support/command_lines.h"
#include "support/daemon_process.h"
#include "support/faulty_storage.h"
#include "support/places.h"
#include "support/run_settings.h"
#include "support/small_book.h"

namespace casbook::history_inputs_test {
namespace {

using namespace test_support;
using Words = std::vector<uint64_t>;
namespace fs = std::filesystem;

constexpr uint64_t kSales = 1800;

Words load_words(const std::string& path) {
  Words words(fs::file_size(path) / sizeof(uint64_t));
  std::ifstream(path).read(reinterpret_cast<char*>(words.data()), std::ssize(words) * 8);
  return words;
}

class HistoryInputs : public testing::Test {
 protected:
  void SetUp() override {
    DaemonProcess daemon(place_);
    ASSERT_TRUE(daemon.await_serving()) << daemon.events();
    type_in(bench_, "ledger open b EUR --scale 0", 0);
    type_in(bench_, "account open b bank shop --ledger EUR --min-available none", 0);
    Book book = must(Book::attach("b", place_.shm));
    Session session = must(book.open_session(Level::memory));
    const Account bank = must(book.find_account(account_id("bank")));
    const Account shop = must(book.find_account(account_id("shop")));
    for (uint64_t n = 1; n <= kSales; ++n)
      must(session.pay(Payment(payment_id(n)).debit(bank, 1).credit(shop, 1)));
    type_in(bench_, "backup b " + backup_, 0);
    ASSERT_EQ(daemon.stop().exit_code, 0);
  }

  void spoil(std::span<uint64_t> words) {
    uint64_t& word = words[random_() % words.size()];
    const uint64_t flipped = word ^ uint64_t{1} << random_() % 64;
    const uint64_t values[] = {0, word - 1, word + 1, flipped, random_(), UINT64_MAX};
    word = values[random_() % std::size(values)];
  }

  // `attempt` returns whether its input was accepted. Both outcomes must occur.
  void repeat(uint64_t times, const std::function<bool()>& attempt) {
    const uint64_t count = scaled_count(times);
    const uint64_t first = first_seed();
    uint64_t accepted = 0;
    for (uint64_t seed = first; seed < first + count; ++seed) {
      random_.seed(seed);
      accepted += attempt();
      ASSERT_FALSE(HasFailure()) << "CASBOOK_SEED=" << seed;
    }
    EXPECT_GT(accepted, 0u);
    EXPECT_LT(accepted, count);
  }

  CommandBench bench_{instrumented_command_path()};
  DiskDirectory disk_;
  const std::string backup_ = disk_.path() + "/backup";
  DaemonPlace place_{
      .program = bench_.program(),
      .shm = bench_.directory(),
      .journal = disk_.path() + "/journal",
      .limits = split_words("--accounts 8 --payments 9000 --sessions 4 --records 2048")};
  std::mt19937_64 random_{first_seed()};
};

TEST_F(HistoryInputs, AnyManifestIsRestoredOrRefused) {
  constexpr size_t kWordsOfTwoFiles = 28;
  const std::string path = backup_ + "/" + backup::kManifestName;
  const std::string target = disk_.path() + "/restored/journal";
  const Words whole = load_words(path);
  repeat(60, [&] {
    Words words = whole;
    spoil(random_() % 2
              ? std::span(words).first(offsetof(backup::ManifestHead, shape) / 8)
              : std::span(words).subspan(sizeof(backup::ManifestHead) / 8, kWordsOfTwoFiles));
    words.back() = base::hash_bytes(words.data(), (words.size() - 1) * 8, backup::kManifestMagic);
    std::ofstream(path).write(reinterpret_cast<const char*>(words.data()), std::ssize(words) * 8);
    fs::remove_all(disk_.path() + "/restored");
    const Ended ended = bench_.run({"restore", backup_, "--dir", target});
    EXPECT_THAT(ended.exit_code, testing::AnyOf(0, 1, 2, 3)) << ended.err;
    EXPECT_EQ(fs::exists(target + "/state"), ended.exit_code == 0) << ended.err;
    if (ended.exit_code == 0) type_in(bench_, "journal verify " + target, 0);
    return ended.exit_code == 0;
  });
}

TEST_F(HistoryInputs, AnyDirectoryOfFramesGivesTheWantedRecordsOrAnError) {
  const auto archive = journal::DirectoryStorage::at(history::archive_path(backup_));
  const history::ArchiveHeader header = std::ranges::max(must(history::list_archive(archive)), {},
                                                         &history::ArchiveHeader::file_bytes);
  const Words whole = load_words(archive.describe() + "/" + header.name());
  ASSERT_GT(whole[journal::kBlockBytes / 8 + 1], 1u) << "a reader must be able to skip a frame";
  repeat(1000, [&] {
    Words words = whole;
    const std::span section = std::span(words).subspan(journal::kBlockBytes / 8);
    spoil(section.subspan(2, 3 * section[1]));
    history::FrameDirectory directory;
    std::memcpy(&directory, section.data(), sizeof directory);
    section[0] = directory.sum(header.first.lsn());
    const auto bytes = std::as_bytes(std::span(words));
    test::FaultyStorage disk(1);
    disk.put(header.name(), std::vector(bytes.begin(), bytes.end()));
    uint64_t next = header.first.lsn() + random_() % header.records().count();
    const auto read =
        history::read_archive_file(disk, header, {next, UINT64_MAX}, [&](auto record) {
          EXPECT_EQ(history::position_in(record).lsn(), next++);
          return true;
        });
    EXPECT_EQ(code_of(read), next > header.last.lsn() ? kDone : Code::damaged);
    return static_cast<bool>(read);
  });
}

TEST_F(HistoryInputs, AnyCallToTheCatalogLeavesItsAnswersUnchanged) {
  const auto core = must(api::open_core(place_.shm, "b", arena::Access::read_only));
  const auto catalog = std::make_shared<history::Catalog>(core);
  must(history::update_index(catalog, {.new_records_min = 1}));
  const uint64_t incarnation = log::current_incarnation(core->store);
  const Words calls[] = {{1, incarnation},
                         {2, incarnation, 2, 5, 9, 300, 310},
                         {3, incarnation, 1, 5, 300, 10, 2, 7, 9},
                         {4, incarnation, 5, 300}};
  repeat(2000, [&] {
    const Words& sound = calls[random_() % std::size(calls)];
    const Words expected = must(history::answer_catalog_call(*catalog, sound));
    Words call = sound;
    for (uint64_t changes = 1 + random_() % 2; changes > 0; --changes) spoil(call);
    if (random_() % 4 == 0) call.resize(random_() % 12);
    const auto reply = history::answer_catalog_call(*catalog, call);
    EXPECT_THAT(code_of(reply),
                testing::AnyOf(kDone, Code::bad_argument, Code::book_moved, Code::past_missing));
    EXPECT_EQ(must(history::answer_catalog_call(*catalog, sound)), expected);
    return static_cast<bool>(reply);
  });
}

}  // namespace
}  // namespace casbook::history_inputs_test
