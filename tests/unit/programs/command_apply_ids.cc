// Tests that `apply` pays nothing if a spreadsheet has mangled the IDs, and never mistakes ordinary
// IDs for mangled ones.
#include <filesystem>

#include "support/places.h"
#include "unit/support/apply_book.h"

namespace casbook::command_apply_ids_test {
namespace {

using test_support::Ended;
using test_support::kApplyHeader;

class CommandApplyIds : public test_support::ApplyBook {
 protected:
  CommandApplyIds() : ApplyBook(test_support::command_path()) {}

  struct Row {
    std::string id, debit = "bank", credit = "bob";
  };
  // A koruna each.
  static std::string rows(const std::vector<Row>& list) {
    std::string text = kApplyHeader;
    for (const auto& [id, debit, credit] : list)
      text.append("\"").append(id).append("\",").append(debit).append(",").append(credit).append(
          ",1.00,CZK\n");
    return text;
  }
  static std::vector<Row> with_ids(const std::vector<std::string>& ids) {
    std::vector<Row> list(ids.size());
    for (size_t i = 0; i < ids.size(); ++i) list[i].id = ids[i];
    return list;
  }
};

TEST_F(CommandApplyIds, IdsMangledByASpreadsheetPayNothing) {
  struct Case {
    std::vector<Row> list;
    std::string place, cause;
  };
  const Case cases[] = {
      {with_ids({"7300481.0", "7300482.0"}), "line 2, column payment_id", "decimals"},
      {with_ids({"7300481", "7300481.0"}), "line 3, column payment_id", "decimals"},
      {with_ids({"A-1", "7300481,0"}), "line 3, column payment_id", "decimals"},
      {with_ids({"7300481.00"}), "line 2, column payment_id", "decimals"},
      {with_ids({"2.02603E+12"}), "line 2, column payment_id", "rounded"},
      {with_ids({"A-2", "2,02603E+12"}), "line 3, column payment_id", "rounded"},
      {with_ids({"7.300481234567e+17"}), "line 2, column payment_id", "rounded"},
      {with_ids({"1E+15"}), "line 2, column payment_id", "rounded"},
      {with_ids({"7.30048123E14"}), "line 2, column payment_id", "rounded"},
      {with_ids({"7.3004812E7"}), "line 2, column payment_id", "rounded"},
      {with_ids({"A-3", "#NAME?"}), "line 3, column payment_id", "error value"},
      {with_ids({"#N/A"}), "line 2, column payment_id", "error value"},
      {with_ids({"#BEZUG!"}), "line 2, column payment_id", "error value"},
      {with_ids({"########"}), "line 2, column payment_id", "error value"},
      {with_ids({"730048123456789000", "730048123456788000"}), "line 2, column payment_id", "15"},
      {{{"a1"}, {"a2", "bank", "4711.0"}}, "line 3, column credit_account", "decimals"},
      {{{"a3", "4.71123E+11"}}, "line 2, column debit_account", "rounded"},
      {{{"a4", "bank", "#NAME?"}}, "line 2, column credit_account", "error value"},
  };
  for (const Case& one : cases) {
    const Ended ended = apply(rows(one.list), {"--open-accounts"});
    EXPECT_EQ(ended.exit_code, 2) << one.list.back().id << one.list.back().credit;
    EXPECT_NE(ended.err.find(one.place), ended.err.npos) << ended.err << one.place;
    EXPECT_NE(ended.err.find(one.cause), ended.err.npos) << ended.err << one.cause;
    EXPECT_NE(ended.err.find("--ids-as-written"), ended.err.npos) << ended.err;
  }
  EXPECT_EQ(available("bob"), "0.00");
  EXPECT_EQ(run({"account", "list", "b", "--json"}).objects().size(), 3u);
  EXPECT_FALSE(std::filesystem::exists(file() + ".rejects.csv"));
}

TEST_F(CommandApplyIds, IdsAsWrittenAcceptsSpreadsheetNumbers) {
  const Ended ended =
      apply(rows(with_ids({"123.0", "2.02603E+12", "#NAME?"})), {"--ids-as-written"});
  EXPECT_EQ(ended.exit_code, 0) << ended.err;
  EXPECT_EQ(available("bob"), "3.00");
}

TEST_F(CommandApplyIds, OrdinaryIdsAreNotMistakenForMangledOnes) {
  expect_done({"account", "open", "b", "4711.0", "--ledger", "CZK"});
  const std::vector<Row> files[] = {
      with_ids({"123.0", "123.1", "124.0"}),                // numbers of versions
      with_ids({"007.0", "2026.01", "10.0.0"}),             //
      with_ids({"1E5", "12E34", "2E10", "1.2E3", "3E-4"}),  // hexadecimal, places in a store
      with_ids({"12E+15", "E+14", "1E+15-a", "1E-05"}),
      with_ids({std::string(40, '1')}),  // more digits than a number has
      with_ids({"#17", "#A-1", "#12!", "#urgent!", "#"}),
      with_ids({"4000000000000010", "4000000000000020"}),  // two of ten numbers end in 0 by chance
      with_ids({"730048123456788000", "730048123456789012", "730048123456787000"}),
      // Milliseconds, written as nanoseconds.
      with_ids({"1766312870123000000", "1766312870124000000", "1766312870125000000"}),
      {{"known account", "bank", "4711.0"}},
      // Account numbers that are filled with zeros.
      {{"h1", "bank", "117730161111101000000000"}, {"h2", "bank", "117730161111102000000000"}},
  };
  for (const auto& list : files) {
    const Ended ended = apply(rows(list), {"--open-accounts"});
    EXPECT_EQ(ended.exit_code, 0) << list[0].id << ": " << ended.err;
    EXPECT_EQ(ended.object().at("executed"), list.size()) << list[0].id;
  }
}

}  // namespace
}  // namespace casbook::command_apply_ids_test
