// Tests that `apply` pays no incomplete row of a truncated file, and reports the truncation.
#include "support/places.h"
#include "unit/support/apply_book.h"

namespace casbook::command_apply_cut_test {
namespace {

using test_support::Ended;
using test_support::kApplyHeader;
using test_support::Words;

constexpr const char* kAmountLast = "payment_id,debit_account,credit_account,ledger,amount\n";

class CommandApplyTruncation : public test_support::ApplyBook {
 protected:
  CommandApplyTruncation() : ApplyBook(test_support::command_path()) {}
};

TEST_F(CommandApplyTruncation, TheLastFieldDecidesWhetherAnUnterminatedRowIsTruncated) {
  for (const auto& [name, scale] : {std::pair{"JPY", "0"}, {"CZ", "2"}}) {
    expect_done({"ledger", "open", "b", name, "--scale", scale});
    expect_done({"account", "open", "b", std::string("from ") + name, "--ledger", name,
                 "--min-available", "none"});
    expect_done({"account", "open", "b", std::string("to ") + name, "--ledger", name});
  }
  const std::string amounts = kAmountLast, ledgers = kApplyHeader;
  const std::string times = "payment_id,debit_account,credit_account,amount,ledger,time\n";
  const std::string accounts = "payment_id,debit_account,amount,ledger,credit_account\n";
  const std::string texts = "payment_id,debit_account,credit_account,amount,ledger,reference\n";
  const std::string days = "payment_id,debit_account,credit_account,amount,ledger,Due date\n";
  // What the refusal says.
  constexpr std::string_view kPaid, kDoubtful = "--last-row-complete", kCut = "truncated";
  const std::pair<std::string, std::string_view> cases[] = {
      {amounts + "a1,bank,bob,CZK,10.25\na2,bank,bob,CZK,52", kDoubtful},
      {amounts + "b1,bank,bob,CZK,10.25\nb2,bank,bob,CZK,52.", "line 3: amount"},
      {amounts + "c1,bank,bob,CZK,10.2\nc2,bank,bob,CZK,52.1", kDoubtful},
      {amounts + "d1,bank,bob,CZK,10.25\nd2,bank,bob,CZK,52.10", kPaid},
      {amounts + "e1,bank,bob,CZK,10.2\ne2,bank,bob,CZK,10.25\ne3,bank,bob,CZK,52.10", kPaid},
      {amounts + "f1,bank,bob,CZK,10\nf2,bank,bob,CZK,\"52\"", kPaid},
      {amounts + "g1,bank,bob,CZK,10.25", kPaid},
      {"id;from;to;ledger;amount\ng2;bank;bob;CZK;1.23", kDoubtful},  // of 1.234,50, perhaps
      {amounts + "h1,from JPY,to JPY,JPY,10\nh2,from JPY,to JPY,JPY,10", kDoubtful},
      {ledgers + "i1,bank,bob,1,CZK\ni2,bank,bob,1,CZK", kPaid},
      {ledgers + "j1,from CZ,to CZ,1,CZ\nj2,from CZ,to CZ,1,CZ", kDoubtful},  // of CZK, perhaps
      {ledgers + "k1,bank,bob,1,CZK\nk2,from JPY,to JPY,1,JPY", kPaid},
      {ledgers + "k3,bank,bob,1,CZK\nk4,from JPY,to JPY,1,JP", "line 3: the book has no ledger"},
      {ledgers + "l1,bank,bob,1,CZK\nl2,bank,bob,1", kCut},
      {ledgers + "m1,bank,bob,1,CZK\nm2,bank,bob,1\n", "fields"},
      {ledgers + "n1,bank,bob,1,CZK\r\nn2,bank,bob,1,CZK\r", kCut},
      {ledgers + "o1,bank,bob,1,CZK\no2,bank,b\xc3", kCut},
      {times + "p1,bank,bob,1,CZK,2026-03-01\np2,bank,bob,1,CZK,2026-03-01", kPaid},
      {days + "q1,bank,bob,1,CZK,\nq2,bank,bob,1,CZK,", kPaid},
      {days + "q3,bank,bob,1,CZK,2020-01-31\nq4,bank,bob,1,CZK,", kDoubtful},
      {days + "q5,bank,bob,1,CZK,2020-01-3", kDoubtful},
      {days + "q6,bank,bob,1,CZK,1.1.2020", kPaid},
      {accounts + "r1,bank,1,CZK,bob\nr2,bank,1,CZK,bob", kDoubtful},
      {texts + "s1,bank,bob,1,CZK,Rent", kPaid},
  };
  for (const auto& [text, refusal] : cases) {
    const std::string before = available("bob");
    const Ended ended = apply(text);
    ASSERT_EQ(ended.exit_code, refusal.empty() ? 0 : 2) << text << ended.err;
    if (refusal.empty()) {
      EXPECT_EQ(ended.object().at("executed"), ended.object().at("rows")) << text;
      EXPECT_EQ(ended.err, "") << text;
    } else {
      EXPECT_TRUE(ended.err.contains(refusal)) << text << ended.err;
      EXPECT_EQ(available("bob"), before) << text;
    }
  }
}

TEST_F(CommandApplyTruncation, ATotalOrAnOptionConfirmsADoubtfulLastRow) {
  const std::string text = std::string(kAmountLast) + "a,bank,bob,CZK,10\nb,bank,bob,CZK,52";
  EXPECT_EQ(apply(text, {"--expect-rows", "2"}).exit_code, 2);
  EXPECT_EQ(apply(text, {"--expect-total", "62.50"}).exit_code, 2);
  const std::string ids = "from,to,ledger,amount,id\nbank,bob,CZK,1,c10\nbank,bob,CZK,1,c1";
  EXPECT_EQ(apply(ids, {"--expect-total", "2"}).exit_code, 2);
  EXPECT_EQ(available("bob"), "0.00");
  EXPECT_EQ(apply(text, {"--expect-total", "62"}).object().at("executed"), 2);
  EXPECT_EQ(apply(text).object().at("replayed"), 2);
  EXPECT_EQ(apply(text + "\nc,bank,bob,CZK,5", {"--last-row-complete"}).object().at("executed"), 1);
  EXPECT_EQ(apply(ids + "1", {"--expect-total", "2"}).object().at("executed"), 2);
}

// Were an id, an amount or a name paid cut, the next longer file would not agree with it.
TEST_F(CommandApplyTruncation, NoTruncationPaysAnythingThatTheWholeFileDoesNot) {
  const std::string files[] = {
      std::string(kAmountLast) + "a10,bank,bob,CZK,10.25\na11,bank,\"bob\",CZK,1234.50\r\n",
      "ledger,amount,credit_account,debit_account,payment_id\nCZK,21.75,bob,bank,b10\n"
      "CZK,13.50,bob,bank,b11\n"};
  expect_done({"account", "open", "b", "bo", "--ledger", "CZK"});
  for (const std::string& whole : files) {
    for (size_t bytes = whole.find('\n'); bytes < whole.size(); ++bytes) {
      const Ended ended = apply(whole.substr(0, bytes));
      const bool is_answered = !ended.out.empty() && ended.exit_code >= 0 && ended.exit_code <= 2;
      EXPECT_TRUE(is_answered) << ended.err;
    }
    const Ended ended = apply(whole);
    EXPECT_EQ(ended.exit_code, 0) << rejects();
    EXPECT_EQ(ended.object().at("rows"), 2);
  }
  EXPECT_EQ(available("bob"), "1280.00");
  EXPECT_EQ(available("bank"), "-1380.00");
}

TEST_F(CommandApplyTruncation, AFileThatEndsInItsHeaderOrInQuotesPaysNothing) {
  const std::pair<std::string, std::string> files[] = {
      {"", "the file is empty"},
      {"payment_id,debit_acc", "the file ends in this line"},
      {"payment_id,debit_account,credit_account,amount", "the file ends in this line"},
      {std::string(kApplyHeader) + "a,bank,bob,1,CZK\nb,bank,\"bo", "line 3"}};
  for (const auto& [text, message] : files) {
    const Ended ended = apply(text);
    EXPECT_EQ(ended.exit_code, 2) << text;
    EXPECT_NE(ended.err.find(message), ended.err.npos) << ended.err;
    EXPECT_NE(ended.err.find(text.empty() ? "empty" : "truncated"), ended.err.npos) << ended.err;
  }
  EXPECT_EQ(available("bob"), "0.00");
}

TEST_F(CommandApplyTruncation, UnexpectedRowCountsOrTotalsPayNothing) {
  expect_done({"ledger", "open", "b", "JPY", "--scale", "0"});
  const std::string one = std::string(kApplyHeader) + "a,bank,bob,1.25,CZK\nb,bank,bob,2,CZK\n";
  const std::string two = one + "c,from,to,500,JPY\n";
  struct Case {
    std::string text;
    Words options;
    std::string message;
  };
  const Case refused[] = {
      {one, {"--expect-rows", "3"}, "--expect-rows: expected 3 rows, but the file has 2"},
      {one, {"--expect-rows", "1"}, "--expect-rows: expected 1 row, but the file has 2"},
      {one, {"--expect-total", "3.26"}, "expected 3.26 CZK, but the file has 3.25 CZK"},
      {one, {"--expect-total", "3,25"}, "--expect-total: amount \"3,25\""},
      {one, {"--expect-total", "EUR=3.25"}, "no ledger \"EUR\""},
      {one, {"--expect-total", "3.25", "--expect-total", "CZK=3.25"}, "given twice for CZK"},
      {one, {"--expect-total", "3.25", "--expect-total", "JPY=500"}, "the file has 0 JPY"},
      {one, {"--expect-total", "3.25", "--expect-rows", "1"}, "--expect-rows"},
      {two, {"--expect-total", "3.25"}, "--expect-total CZK=AMOUNT --expect-total JPY=AMOUNT"},
      {two, {"--expect-total", "CZK=3.25"}, "--expect-total CZK=AMOUNT --expect-total JPY=AMOUNT"},
      {one + "d,bank,bob,1", {"--expect-rows", "3"}, "The file may be truncated"},
      {kApplyHeader, {"--expect-total", "1"}, "expected 1.00 CZK, but the file has 0.00 CZK"}};
  for (const auto& [text, options, message] : refused) {
    Words all = options;
    all.push_back("--open-accounts");
    const Ended ended = apply(text, all);
    EXPECT_EQ(ended.exit_code, 2) << message;
    EXPECT_NE(ended.err.find(message), ended.err.npos) << ended.err << message;
  }
  EXPECT_EQ(available("bob"), "0.00");
  EXPECT_EQ(run({"account", "list", "b", "--json"}).objects().size(), 3u);
  EXPECT_EQ(apply(kApplyHeader, {"--expect-total", "0", "--expect-rows", "0"}).exit_code, 0);
  EXPECT_EQ(apply(one, {"--expect-total", "3.25", "--expect-rows", "2"}).exit_code, 0);
  expect_done({"account", "open", "b", "from", "--ledger", "JPY", "--min-available", "none"});
  const Words both{"--expect-total", "JPY=500", "--expect-total", "CZK=3.25", "--open-accounts"};
  EXPECT_EQ(apply(two, both).object().at("executed"), 1);
  // A row that the book refuses is in the file all the same.
  const std::string wrong = std::string(kApplyHeader) + "e,bank,none,1,CZK\nf,bank,bob,1,CZK\n";
  EXPECT_EQ(apply(wrong, {"--expect-total", "2", "--expect-rows", "2"}).object().at("executed"), 1);
}

}  // namespace
}  // namespace casbook::command_apply_cut_test
