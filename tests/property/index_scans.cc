// Tests on random books that the index changes no statement and no search result, regardless of how
// its keys were extracted.
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include <gtest/gtest.h>

#include "history/account_page.h"
#include "history/book_history.h"
#include "history/index/index_files.h"
#include "history/index/indexer.h"
#include "history/index/run_part.h"
#include "history/journal_pass.h"
#include "property/support/random_journal.h"
#include "support/run_settings.h"

namespace casbook::index_scans_test {
namespace {

using namespace test_support;
using Lsns = std::vector<uint64_t>;
namespace fs = std::filesystem;

constexpr uint64_t kAlwaysParallel = 1;
constexpr uint64_t kNeverParallel = UINT64_MAX;

bool never_stops() { return false; }

std::span<const PaymentInfo> list_payments(const LogRecord& record) {
  if (!record.linked.empty()) return record.linked;
  return {&record.payment, record.payment.record_held ? size_t{1} : 0};
}

bool has_posting(const LogRecord& record, Account account) {
  return std::ranges::any_of(list_payments(record), [&](const PaymentInfo& payment) {
    const auto postings = std::span(payment.postings).first(payment.posting_count);
    return payment.executed && std::ranges::any_of(postings, [&](const Posting& posting) {
             return posting.account.index == account.index;
           });
  });
}

bool names_id(const LogRecord& record, const PaymentId& id) {
  return std::ranges::any_of(list_payments(record), [&](const PaymentInfo& payment) {
    return payment.id == id || payment.related == id;
  });
}

// What the history says of one account.
struct Statement {
  Lsns postings;
  Lsns movements;
  std::vector<uint64_t> newest_page;

  bool operator==(const Statement&) const = default;
};

class IndexScans : public testing::Test {
 protected:
  history::BookHistory open_history() const {
    auto timeline = std::make_unique<history::Timeline>(std::make_shared<history::Catalog>(core_));
    must(timeline->open());
    return {journal_.book().attach(), std::move(timeline)};
  }

  history::JournalPass make_pass(uint64_t parallel_records_min) const {
    return {core_->store, journal_.storage(), RandomJournal::kJournalId,
            [this] { return journal_.records().size() + 1; }, parallel_records_min};
  }

  // Returns the bytes of the runs by their names. Five of them are written, and four are merged.
  std::map<std::string, std::string> index_anew(history::JournalPass* pass) const {
    const std::string directory = history::index_path(journal_.storage().describe());
    fs::remove_all(directory);
    const uint64_t count = journal_.records().size();
    EXPECT_EQ(must(history::update_index(
                  std::make_shared<history::Catalog>(core_),
                  {.new_records_min = 1, .new_records_max = count / 5 + 1, .pass = pass})),
              count);
    std::map<std::string, std::string> runs;
    for (const fs::path& path : fs::directory_iterator(directory))
      runs[path.filename()] = (std::ostringstream() << std::ifstream(path).rdbuf()).str();
    return runs;
  }

  static Statement read_statement(history::BookHistory& history, Account account) {
    Statement statement;
    must(history.read_records_of(account, history.unbroken(), [&](const LogRecord& record) {
      if (has_posting(record, account)) statement.postings.push_back(record.position.lsn());
      return true;
    }));
    must(
        history.read_movements({.account = account}, history.unbroken(), [&](const auto& movement) {
          statement.movements.push_back(movement.record.position.lsn());
          return true;
        }));
    const history::PageRequest page{account, {1, history.end().lsn()}, true, 500, never_stops};
    statement.newest_page = must(history::read_account_page(history.timeline(), page)).records;
    return statement;
  }

  RandomJournal journal_{seed_of_run(), scaled_count(12'000)};
  const std::shared_ptr<api::Core> core_ = journal_.core();
};

TEST_F(IndexScans, CoverEveryKindOfPayment) {
  std::map<PaymentKind, int> executed;
  int lists = 0;
  int refusals = 0;
  history::BookHistory unindexed = open_history();
  must(unindexed.read_records(unindexed.unbroken(), [&](const LogRecord& record) {
    lists += !record.linked.empty();
    for (const PaymentInfo& payment : list_payments(record))
      ++(payment.executed ? executed[payment.kind] : refusals);
    return true;
  }));
  for (const PaymentKind kind :
       {PaymentKind::payment, PaymentKind::capture, PaymentKind::refund, PaymentKind::hold,
        PaymentKind::hold_void, PaymentKind::hold_change})
    EXPECT_GT(executed[kind], 100) << payment_kind_name(kind);
  EXPECT_GT(executed[PaymentKind::hold_expiry], 0);
  EXPECT_GT(lists, 100);
  EXPECT_GT(refusals, 0);
}

TEST_F(IndexScans, GiveTheSameStatements) {
  std::vector<Statement> scanned;
  history::BookHistory unindexed = open_history();
  size_t idle_postings = 0;
  for (const Account account : journal_.accounts()) {
    const Statement& statement = scanned.emplace_back(read_statement(unindexed, account));
    for (const uint64_t lsn : statement.postings)
      idle_postings += !std::ranges::binary_search(statement.movements, lsn);
  }
  EXPECT_GT(idle_postings, 500u) << "postings that write no balance";
  history::JournalPass pass = make_pass(kNeverParallel);
  for (history::JournalPass* const source : {&pass, static_cast<history::JournalPass*>(nullptr)}) {
    index_anew(source);
    history::BookHistory indexed = open_history();
    for (const history::IndexPart& part : history::Index(indexed.timeline()).list_parts())
      ASSERT_TRUE(part.is_indexed);
    for (size_t i = 0; i < scanned.size(); ++i)
      EXPECT_TRUE(read_statement(indexed, journal_.accounts()[i]) == scanned[i])
          << "account " << i << (source ? ", with a pass" : ", without a pass");
  }
}

// A daemon whose replies about its index are malformed.
class GarbledSource final : public history::Source {
 public:
  GarbledSource(std::shared_ptr<const history::Source> sound, std::function<void(Lsns&)> garble)
      : sound_(std::move(sound)), garble_(std::move(garble)) {}

  const history::Contents& contents() const override { return sound_->contents(); }
  Result<void> read(history::Selection& wanted, const LayoutSink& begin,
                    const history::WordSink& sink) const override {
    return sound_->read(wanted, begin, sink);
  }
  Result<Lsns> find(const history::IndexQuery& query) const override {
    Lsns lsns = must(sound_->find(query));
    garble_(lsns);
    return lsns;
  }
  Result<std::vector<history::Dates>> read_chunks(history::Range records) const override {
    return sound_->read_chunks(records);
  }

 private:
  const std::shared_ptr<const history::Source> sound_;
  const std::function<void(Lsns&)> garble_;
};

TEST_F(IndexScans, GiveTheSameStatementIfTheIndexAnswersOutOfOrderOrOutOfRange) {
  index_anew(nullptr);
  history::BookHistory indexed = open_history();
  const Account account = journal_.accounts()[0];
  const Statement expected = read_statement(indexed, account);
  ASSERT_GT(expected.movements.size(), 1u);
  const auto listing = must(history::Catalog(core_).list());
  const std::function<void(Lsns&)> garblings[] = {[](Lsns& lsns) { std::ranges::reverse(lsns); },
                                                  [](Lsns& lsns) { lsns = {UINT64_MAX}; }};
  for (const auto& garble : garblings) {
    const auto source = std::make_shared<GarbledSource>(listing, garble);
    history::BookHistory garbled(journal_.book().attach(),
                                 std::make_unique<history::Timeline>(core_, source));
    EXPECT_TRUE(read_statement(garbled, account) == expected);
  }
}

// A page that goes forward uses only the index, and one that goes backward follows links.
TEST_F(IndexScans, GiveTheSameLinesByLinksAsByTheIndex) {
  index_anew(nullptr);
  size_t search_count = 0;
  const auto source = std::make_shared<GarbledSource>(must(history::Catalog(core_).list()),
                                                      [&](Lsns&) { ++search_count; });
  history::Timeline timeline(core_, source);
  const auto read_lsns = [&](const history::PageRequest& request) {
    Lsns lsns;
    for (const HistoryLine& line : must(history::read_account_lines(timeline, request)).lines)
      lsns.push_back(line.payment.position.lsn());
    return lsns;
  };
  size_t pages_without_search = 0;
  for (const Account account : journal_.accounts()) {
    const Lsns forward =
        read_lsns({account, {1, timeline.end().lsn()}, false, UINT32_MAX, never_stops});
    for (const uint64_t lines_max : {2 + forward.size() / 20, 1 + forward.size()}) {
      Lsns backward;
      history::Range rest{1, timeline.end().lsn()};
      for (Lsns page{0}; !page.empty(); backward.append_range(page)) {
        search_count = 0;
        page = read_lsns({account, rest, true, lines_max, never_stops});
        if (page.empty()) continue;
        rest.last = page.back() - 1;
        pages_without_search += search_count == 0 && page.front() != page.back();
      }
      std::ranges::reverse(backward);
      ASSERT_EQ(backward, forward) << "account " << account.index << ", pages of " << lines_max;
    }
  }
  EXPECT_GT(pages_without_search, 0u);
}

TEST_F(IndexScans, FindTheSameRecordsOfAnId) {
  std::vector<PaymentId> ids;
  for (size_t i = 0; i < journal_.ids().size(); i += journal_.ids().size() / 150)
    ids.push_back(journal_.ids()[i]);
  std::vector<Lsns> scanned(ids.size());
  history::BookHistory unindexed = open_history();
  must(unindexed.read_records(unindexed.unbroken(), [&](const LogRecord& record) {
    for (size_t i = 0; i < ids.size(); ++i)
      if (names_id(record, ids[i])) scanned[i].push_back(record.position.lsn());
    return true;
  }));
  EXPECT_GT(std::ranges::count_if(scanned, [](const Lsns& lsns) { return lsns.size() > 1; }), 10);
  history::JournalPass pass = make_pass(kNeverParallel);
  index_anew(&pass);
  history::BookHistory indexed = open_history();
  for (size_t i = 0; i < ids.size(); ++i) {
    Lsns found;
    must(indexed.read_records_of(ids[i], indexed.unbroken(), [&](const LogRecord& record) {
      found.push_back(record.position.lsn());
      return true;
    }));
    EXPECT_EQ(found, scanned[i]) << ids[i].value.text();
  }
}

TEST_F(IndexScans, OnePassYieldsTheSameRunsChecksumAndArchiveAsAFullDecode) {
  const auto expected_runs = index_anew(nullptr);
  const std::vector<std::vector<uint64_t>>& records = journal_.records();
  journal::ValueSum expected_sum(commit::kFirstLsn);
  uint64_t expected_bytes = 0;
  for (const std::vector<uint64_t>& record : records) {
    expected_sum.add_record(record);
    expected_bytes += std::span(record).size_bytes();
  }
  auto archive =
      journal::DirectoryStorage::at(history::archive_path(journal_.storage().describe()));
  const journal::PrefixedStorage pending(archive, history::kPendingPrefix);
  for (const uint64_t parallel_records_min : {kNeverParallel, kAlwaysParallel}) {
    history::JournalPass pass = make_pass(parallel_records_min);
    // A checkpoint takes the pass ahead of the index.
    const auto early =
        pass.cut(pass.pause(), history::position_in(records[records.size() / 2]), never_stops);
    EXPECT_TRUE(index_anew(&pass) == expected_runs);
    const auto late = pass.cut(pass.pause(), history::position_in(records.back()), never_stops);
    ASSERT_TRUE(early.sum && late.sum);
    EXPECT_EQ(early.sum->value + late.sum->value, expected_sum.value());
    std::vector<std::vector<uint64_t>> archived;
    uint64_t bytes = 0;
    for (const history::ArchiveHeader& file : late.files) {
      bytes += file.record_bytes;
      must(history::read_archive_file(pending, file, file.records(), [&](auto words) {
        archived.emplace_back(words.begin(), words.end());
        return true;
      }));
    }
    EXPECT_TRUE(archived == records);
    EXPECT_EQ(bytes, expected_bytes);
  }
}

TEST_F(IndexScans, APassThatIsStoppedVisitsNothingMoreAndGoesOnLater) {
  const history::Range all{1, journal_.records().size()};
  journal::ValueSum expected_sum(commit::kFirstLsn);
  for (const std::vector<uint64_t>& record : journal_.records()) expected_sum.add_record(record);
  for (const uint64_t parallel_records_min : {kNeverParallel, kAlwaysParallel}) {
    history::JournalPass pass = make_pass(parallel_records_min);
    std::vector<history::Range> parts;
    const auto take_two = [&](const history::RunPart& part) {
      parts.push_back(part.records());
      return parts.size() < 2;
    };
    pass.read(all, take_two, never_stops);
    ASSERT_EQ(parts.size(), 2u);
    EXPECT_EQ(parts[1].first, parts[0].last + 1);
    EXPECT_LT(parts[1].last, all.last);
    const auto yield =
        pass.cut(pass.pause(), history::position_in(journal_.records().back()), never_stops);
    ASSERT_TRUE(yield.sum);
    EXPECT_EQ(yield.sum->value, expected_sum.value());
  }
}

}  // namespace
}  // namespace casbook::index_scans_test
