// Holds, lists, refunds, references and changes of accounts, by command and by file.
#include "support/command_lines.h"
#include "support/places.h"
#include "support/random.h"
#include "unit/support/apply_book.h"

namespace casbook::command_ledger_test {
namespace {

using namespace test_support;
using testing::HasSubstr;

constexpr const char* kWideHeader =
    "payment_id,debit_account,credit_account,amount,ledger,payment_kind,related_id,hold_ttl,link_"
    "id\n";

class CommandLedger : public ApplyBook {
 protected:
  CommandLedger() : ApplyBook(command_path()) {}
  Ended type(const std::string& line, int exit_code = 0) {
    return type_in(bench_, line, exit_code);
  }
  std::string ask(const std::string& line, const std::string& keys) {
    return fields_of(type(line), keys);
  }
  std::string refusal(const std::string& line) {
    return fields_of(type(line, 1), "outcome account");
  }
};

TEST_F(CommandLedger, AHoldIsCapturedInPartAndRefunded) {
  type("hold place b --id h --debit alice --amount 80 --ttl 7d");
  EXPECT_EQ(refusal("hold place b --id i --debit alice --amount 21 --ttl 7d"),
            "insufficient_available alice");
  EXPECT_EQ(ask("hold list b --account alice", "hold amount"), "h 80.00");
  EXPECT_EQ(ask("status b", "holds_open"), "1");
  EXPECT_EQ(ask("hold list b --account bob", "hold"), "");
  EXPECT_EQ(type("hold list b --sum --csv").out, "ledger,holds,held\nCZK,1,80.00\n");
  EXPECT_THAT(run({"hold", "list", "b"}).out, HasSubstr(" days"));
  EXPECT_THAT(refusal("hold capture b h --id c --credit bob --amount 81"),
              HasSubstr("hold_exceeded"));
  const std::string capture =
      "hold capture b h --id c --credit bob=60 --credit bank=2.50 --reference Käse";
  EXPECT_EQ(ask(capture, "replayed postings/0/amount"), "false 62.50");
  EXPECT_EQ(ask(capture, "replayed"), "true");
  EXPECT_EQ(ask("hold show b h", "state captured"), "captured 62.50");
  EXPECT_EQ(refusal("hold void b h"), "hold_ended");
  type("refund b c --id r1 --debit bob=10 --credit alice=10");
  EXPECT_EQ(ask("refund b c --id r2", "postings/0/amount"), "52.50");
  EXPECT_EQ(refusal("refund b c --id r3"), "refund_exceeded");
  EXPECT_EQ(ask("statement b alice", "kind amount held"),
            "opening 0.00; payment 100.00 0.00; hold 0.00 80.00; capture -62.50 0.00; "
            "refund 10.00 0.00; refund 52.50 0.00; closing 0.00");
  EXPECT_EQ(ask("history b bob", "kind related reference"), "capture h Käse; refund c; refund c");
  EXPECT_THAT(run({"log", "b"}).out, HasSubstr("capture of h  \"Käse\""));
  EXPECT_EQ(ask("payment search b --reference KÄS", "id"), "c");
  EXPECT_EQ(ask("payment search b --id c --account bank", "id"), "c; r2");
}

TEST_F(CommandLedger, AHoldIsVoidedOrExpires) {
  type("hold place b --id h --debit alice --amount 5 --ttl forever");
  type("hold place b --id i --debit alice --amount 5 --ttl 1ms");
  EXPECT_EQ(ask("hold void b h", "state"), "voided");
  EXPECT_TRUE(
      await([&] { return type("hold expire b"), ask("hold show b i", "state") == "expired"; }));
  EXPECT_EQ(available("alice"), "100.00");
  EXPECT_EQ(refusal("hold capture b none --id c --credit bob"), "hold_missing");
  EXPECT_THAT(type("hold place b --id j --debit alice --amount 5 --ttl 7", 2).err,
              HasSubstr("ttl"));
  EXPECT_EQ(ask("resize b --holds 3000", "holds"), "3000");
}

TEST_F(CommandLedger, AnExportHasHoldTtlsAndMarksOnlyCompleteListsAsLinked) {
  type("hold place b --id h --debit alice --amount 5 --ttl 90m --reference room");
  type("hold void b h");
  type("payment link b --pay a,alice,bob,9,CZK --pay b,bob,bank,1,CZK");
  EXPECT_THAT(type("payment search b --reference room --csv").out, HasSubstr(",90m,"));
  EXPECT_THAT(type("payment search b --csv").out, HasSubstr("list-"));
  EXPECT_EQ(fields_of(apply(type("history b alice --csv").out), "executed refused"), "0 0");
  EXPECT_THAT(read(file()), testing::Not(HasSubstr("list-")));
}

TEST_F(CommandLedger, APaymentNamesItsLeaseOfSeveralAndIsRefundedInItsLedgerOnly) {
  const std::string tokens = ask("lease acquire b one --with two --with three --ttl 1h", "token");
  for (const char* name : {"one", "two", "three"}) {
    type(std::string("pay b --debit alice --credit bob --amount 5 --ledger CZK --id p") + name +
         " --lease " + name + " --token " + tokens.substr(0, tokens.find(';')));
    EXPECT_THAT(type(std::string("payment show b p") + name).out,
                HasSubstr(std::string("\"lease\":\"") + name));
  }
  EXPECT_EQ(refusal("refund b pone --id r --amount 3 --ledger JPY"), "ledger_mismatch");
  type("refund b pone --id r --amount 3 --ledger CZK");
}

TEST_F(CommandLedger, AListIsPaidAsAWhole) {
  EXPECT_EQ(fields_of(type("payment link b --pay a,alice,bob,9,CZK --pay b,bob,bank,10,CZK", 1),
                      "id account"),
            "b bob");
  EXPECT_EQ(
      ask("payment link b --pay c,alice,bob,9,CZK --pay d,bob,bank,4,CZK,fee", "id reference"),
      "c; d fee");
  EXPECT_EQ(ask("statement b bob", "payment balance"), "0.00; c 9.00; d 5.00; 5.00");
  EXPECT_EQ(type("log b").objects().back()["payments"].size(), 2u);
}

TEST_F(CommandLedger, NoPartOfAListInAFileIsPaidAlone) {
  const std::string good = "a,bank,bob,1,CZK,,,,L\n";
  std::string many;
  for (int i = 0; i < 70; ++i) many += "m" + std::to_string(i) + ",bank,bob,1,CZK,,,,L\n";
  EXPECT_EQ(fields_of(apply(kWideHeader + good + "b,bank,carol,1,CZK,,,,L\n"), "executed"), "0");
  for (const std::string& rows :
       {good + "b,bank,bob,x,CZK,,,,L\n", "b,bank,bob,x,CZK,,,,L\n" + good, good + "b,bank,bo",
        "b,bank,bob,1,5,CZK,,,,L\n" + good, many, good,
        good + "b,bank,bob,1,CZK,,,,\nc,bank,bob,1,CZK,,,,L\n"})
    EXPECT_EQ(apply(kWideHeader + rows).exit_code, 2) << rows;
  EXPECT_EQ(available("bob"), "0.00");
  EXPECT_EQ(ask("apply b " + file() + ".rejects.csv --open-accounts", "executed"), "2");
}

TEST_F(CommandLedger, AnExportGivesAnotherBookTheSamePayments) {
  type("account open b =1+1 --ledger CZK");
  type("pay b --id @p --debit alice=9 --credit bob=7 --credit =1+1=2 --code 7 --time 2026-01-02");
  ASSERT_EQ(
      pay("'-q", "bank", "bob", "1", {"--reference", " \"a\",\n\\x41;=b\x1b\xff\u200f"}).exit_code,
      0);
  type("payment link b --pay c,alice,bob,9,CZK --pay d,bob,bank,4,CZK");
  for (const std::string id : {"h", "i", "j"})
    type("hold place b --debit alice --amount 5 --ttl 1h --id " + id);
  for (const char* line :
       {"hold capture b h --id k --credit bob", "hold void b i", "refund b k --id r --amount 2",
        "create c --accounts 9 --payments 999 --sessions 4 --records 64",
        "ledger open c CZK --scale 2", "account open c bank --ledger CZK --min-available none"})
    type(line);
  const std::string csv = type("log b --csv").out;
  EXPECT_THAT(csv, HasSubstr("'@p,,'=1+1,2.00,CZK,7,2026-01-02"));
  std::ofstream(file()) << csv;
  type("apply c --open-accounts " + file());
  const std::string keys = "id kind related linked code user_data reference";
  EXPECT_EQ(ask("payment search c", keys), ask("payment search b", keys));
  EXPECT_EQ(ask("account list c", "account available held"),
            ask("account list b", "account available held"));
  for (const char* line : {"history b bob --csv", "payment search b --account bob --csv"}) {
    std::ofstream(file()) << type(line).out;
    EXPECT_EQ(ask("apply c " + file(), "executed replayed"), "0 8");
  }
}

std::string make_rows(uint64_t seed) {
  test::Random random(seed);
  const auto pick = [&](const Words& words) { return words[random.below(words.size())]; };
  const auto id = [&](const char* kind) { return kind + std::to_string(random.below(40)); };
  std::string rows = kWideHeader;
  for (int i = 0; i < 200; ++i) {
    const std::string amount = pick({"1", "30", "70"}) + ",CZK,";
    const std::string sides =
        pick({",bank,alice,", ",alice,bob,", ",bob,new,", ",new,bank,", ",ice,bob,"});
    const std::string own = std::to_string(seed * 1000 + i), hold = id("h"), sale = id("s"),
                      any = id("p");
    const std::string list = ",,," + own + "\n";
    const Words forms[] = {{any, sides, amount, ",,,\n"},
                           {own, ",bob,bank,", amount, ",,,\n"},
                           {own, ",bank,alice,", amount, list, "l", own, sides, amount, list},
                           {sale, ",bank,alice,50,CZK,,,,\n"},
                           {own, ",alice,bank,", amount, "refund,", sale, ",,\n"},
                           {hold, ",alice,,50,CZK,hold,,1h,\n"},
                           {own, ",alice,bob,", amount, "capture,", hold, ",,\n"},
                           {hold, ",,,,CZK,hold_void,,,\n"}};
    for (const std::string& part : forms[random.below(std::size(forms))]) rows += part;
  }
  return rows;
}

TEST_F(CommandLedger, CheckPredictsTheResultsOfApply) {
  for (const char* line :
       {"resize b --holds 1000 --payments 9000", "account open b ice --ledger CZK",
        "account freeze b ice", "account set b bob --max-available 90"})
    type(line);
  for (const uint64_t seed : {1, 2, 1}) {
    const std::string before = ask("status b", "position");
    const Ended checked =
        confirm(make_rows(seed), split_words("--open-accounts --min-available 0 --check"));
    EXPECT_EQ(ask("status b", "position"), before);
    const Ended applied =
        confirm(make_rows(seed), split_words("--open-accounts --min-available 0"));
    EXPECT_EQ(fields_of(checked, "would_execute would_replay would_refuse reasons new_accounts"),
              fields_of(applied, "executed replayed refused reasons accounts_opened"));
    EXPECT_GE(applied.object()["reasons"].size(), 6u);
  }
}

TEST_F(CommandLedger, AccountsAreChangedFrozenFilteredAndSummed) {
  const std::string limits = "min_available max_available code";
  EXPECT_EQ(ask("account set b alice --max-available 500 --code 7", limits), "0.00 500.00 7");
  EXPECT_EQ(ask("account set b alice --min-available none", limits), "null 500.00 7");
  type("account set b alice", 2);
  type("hold place b --id h --debit alice --amount 5 --ttl 1h");
  type("account freeze b alice");
  EXPECT_EQ(refusal("pay b --id 1 --debit bank=1 --credit alice=1"), "account_frozen alice");
  type("hold capture b h --id c --credit bank");
  type("account unfreeze b alice --credits");
  type("account close b bob");
  EXPECT_EQ(ask("account list b", "account state"), "bank; alice frozen:debits; bob closed");
  EXPECT_THAT(run({"account", "list", "b"}).out, HasSubstr("closed"));
  EXPECT_EQ(ask("account list b --code 7", "account"), "alice");
  EXPECT_EQ(ask("account list b --prefix b --ledger CZK --sum", "accounts available"), "2 -95.00");
  type("account list b --ledger EUR", 1);
}

TEST_F(CommandLedger, PostingsHaveToBalanceAndARetryNeedsItsTime) {
  for (const std::string wrong : {"alice=3 --credit bob=2", "alice --credit bob=2",
                                  "alice --credit bob --credit bank --amount 1 --ledger CZK"})
    type("pay b --id 1 --debit " + wrong, 2);
  type("account open b [a,b] --ledger CZK");
  const std::string line =
      "pay b --id 1 --debit alice --credit [a,b] --amount 1 --ledger CZK --time ";
  type(line + "2026-01-02");
  EXPECT_THAT(type(line + "2026-01-03", 4).err,
              HasSubstr("time: first 2026-01-02T00:00:00.000Z, now 2026-01-03T00:00:00.000Z"));
}

TEST_F(CommandLedger, LedgerOpenChecksTheLargestAmountAgainstTheScale) {
  EXPECT_THAT(type("ledger open b ETH --scale 18 --largest 1000", 2).err,
              HasSubstr("would fit with --scale 15"));
  EXPECT_EQ(ask("ledger list b", "ledger"), "CZK");
  EXPECT_EQ(ask("ledger open b ETH --scale 18 --largest 9", "largest"), "9.223372036854775807");
}

}  // namespace
}  // namespace casbook::command_ledger_test
