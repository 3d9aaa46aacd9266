// Tests `apply` with the file formats that banks, spreadsheets and scripts produce.
#include "support/command_lines.h"
#include "support/daemon_process.h"
#include "support/places.h"
#include "unit/support/apply_book.h"

namespace casbook::command_apply_forms_test {
namespace {

using namespace test_support;
using namespace std::string_literals;
using testing::HasSubstr;
using testing::Not;

const std::string kCommas = kApplyHeader;
const std::string kSemicolons = "id;from;to;amount;currency\r\n";

std::string replaced(std::string text, const std::string& old, const std::string& now) {
  return text.replace(text.find(old), old.size(), now);
}

std::string pain(const std::string& message, const std::string& date) {
  const std::string transfer =
      "<CdtTrfTxInf><PmtId><EndToEndId>NOTPROVIDED</EndToEndId></PmtId><Amt><InstdAmt "
      "Ccy='CZK'>1.500"
      "</InstdAmt></Amt><CdtrAcct><Id><IBAN>bob</IBAN></Id></CdtrAcct><RmtInf><Ustrd>A &amp; "
      "B</Ustrd>"
      "</RmtInf></CdtTrfTxInf>\n";
  const auto batch = [&](const std::string& id, const std::string& day) {
    return "<PmtInf><PmtInfId>" + id + "</PmtInfId><ReqdExctnDt><Dt>" + day +
           "</Dt></ReqdExctnDt>"
           "<DbtrAcct><Id><Othr><Id>bank</Id></Othr></Id></DbtrAcct>" +
           transfer + transfer + "</PmtInf>";
  };
  return "<Document><CstmrCdtTrfInitn><GrpHdr><MsgId>" + message +
         "</MsgId><NbOfTxs>4</NbOfTxs><CtrlSum>6</CtrlSum></GrpHdr>" + batch("B1", "2020-01-01") +
         batch("B2", date) + "</CstmrCdtTrfInitn></Document>";
}

class ApplyForms : public ApplyBook {
 protected:
  ApplyForms() : ApplyBook(command_path()) {}
  void expect_refused(const std::string& text, const std::string& message) {
    const Ended ended = apply(text);
    EXPECT_EQ(ended.exit_code, 2) << text.substr(0, 200);
    EXPECT_THAT(ended.err, HasSubstr(message));
  }
  // "$0" is the command.
  Ended shell(const std::string& line) {
    return Started("/bin/sh", {"-c", "cd $CASBOOK_DIR && " + line, bench_.program()},
                   {"CASBOOK_DIR=" + bench_.directory()})
        .wait();
  }
};

TEST_F(ApplyForms, InconsistentNumberFormatsOrHeadersRefuseTheFile) {
  expect_refused(kCommas + "p,bank,bob,1.250.000,CZK\nq,bank,bob,1.50,CZK\n", "different formats");
  expect_refused(kCommas + "p,bank,bob,1.50,CZK\nq,bank,bob,1.250.000,CZK\n", "line 3: amount");
  expect_refused(
      kCommas + "p,bank,bob,1,CZK\n\xef\xbb\xbfid,to,from,amount,ledger\nq,bob,bank,9,CZK\n",
      "line 3: ");
  EXPECT_EQ(available("bob"), "0.00");
  run({"ledger", "open", "b", "CLP", "--scale", "0"});
  expect_refused(kCommas + "p,x,y,15.000,CLP\n", "ambiguous");
}

TEST_F(ApplyForms, OneCellSettlesTheFormatOfItsColumn) {
  EXPECT_EQ(apply(kCommas + "p,bank,bob,1.500,CZK\nq,bank,bob,1.250.000,CZK\n").exit_code, 0);
  EXPECT_EQ(available("bob"), "1251500.00");
  EXPECT_EQ(apply(kSemicolons + "r;bank;alice;1.500;CZK\ns;bank;alice;2.25;CZK\n").exit_code, 0);
  EXPECT_EQ(available("alice"), "103.75");
}

TEST_F(ApplyForms, TextAfterAClosingQuoteRefusesTheFile) {
  for (const char* row : {"p,bank,bob,\"12\"34.00,CZK\n", "q,bank,\"bob\" Ltd,5,CZK\n"})
    expect_refused(kCommas + row, "line 2: a field has text after its closing quote");
}

TEST_F(ApplyForms, InchMarksAndSeparateDateAndTimeColumnsAreAccepted) {
  EXPECT_EQ(fields_of(apply("id,from,to,amount,ledger,Date,Time,Item\np,bank,bob,1,CZK,31.01.2026,"
                            "12:30,Monitor 27\" black\n",
                            {"--ignore-column", "Item"}),
                      "executed"),
            "1");
  EXPECT_EQ(
      fields_of(apply("id,from,to,amount,ledger,time\np,bank,bob,1,CZK,2026-01-31T12:30:00Z\n"),
                "replayed"),
      "1");
}

TEST_F(ApplyForms, ACheckWarnsOfMoreRowsThanABookWithoutADaemonTakes) {
  run({"resize", "b", "--payments", "100"});
  std::string rows = kCommas;
  for (int i = 0; i < 500; ++i) rows += "p" + std::to_string(i) + ",bank,bob,1,CZK\n";
  EXPECT_THAT(apply(rows, {"--check"}).err, HasSubstr("has space for only about"));
}

TEST_F(ApplyForms, CommonFileFormatsYieldTheSamePayment) {
  const std::string row = "p,bank,Gärtner,1480.25,CZK";
  EXPECT_EQ(
      fields_of(apply(kCommas + row + "\n", {"--open-accounts"}), "accounts_opened first_opened/0"),
      "1 Gärtner");
  EXPECT_EQ(fields_of(shell("gzip <rows.csv | $0 apply b - --json"), "replayed"), "1");
  EXPECT_THAT(shell("gzip <rows.csv | head -c -4 | $0 apply b -").err, HasSubstr("truncated"));
  std::string utf16 = "\xff\xfe";
  for (const char c : "id\tfrom\tto\tamount\tledger\np\tbank\tG\xe4rtner\t1480.25\tCZK\n"s)
    utf16 += {c, '\0'};
  const Words forms = {
      utf16,
      kSemicolons + "p;bank;Gärtner;1.480,25;CZK\r\n",
      "\xef\xbb\xbfsep=;\n" + kSemicolons + "p;bank;Gärtner; 1 480,2500 ;CZK;;\n;;;;\n",
      "Costs, \"January\n,,,,\n" + kCommas + "\np,bank,Gärtner,\"1,480.25\",CZK\n" + kCommas,
      "Payment ID,Debit account,CREDIT-ACCOUNT,Amount,Ledger,Note,\n" + row + ",,",
      replaced(kCommas, "\n", "\r") + row + "\r"};
  for (const std::string& text : forms)
    EXPECT_EQ(fields_of(apply(text), "rows replayed"), "1 1") << text;
  const std::pair<std::string, const char*> with_options[] = {
      {kSemicolons + "p;bank;G\xe4rtner;1.480,25;CZK\r\n", "--encoding windows-1252"},
      {"id,from,to,amount,ledger,Note,\n" + row + ",\"a\nb\",", "--ignore-column Note"},
      {"Reference,from,to,amount,ledger,id\n" + row + ",7\n",
       "--column payment_id=Reference --ignore-column id"}};
  for (const auto& [text, options] : with_options)
    EXPECT_EQ(fields_of(apply(text, split_words(options)), "rows replayed"), "1 1") << text;
  EXPECT_THAT(run({"apply", "--help"}).out, HasSubstr("beneficiary"));
  const std::string dated = "id;from;to;amount;ledger;time\nt;bank;bob;1;CZK;";
  EXPECT_EQ(fields_of(apply(dated + "2026-01-31 21:15:00+00\n"), "executed"), "1");
  for (const char* time : {"2026-02-01T02:45+0530", "2026-01-31 21:15 UTC", "31.1.2026 21:15",
                           "1/31/2026 9:15 PM", "20260131T211500Z"})
    EXPECT_EQ(fields_of(apply(dated + time + "\n"), "replayed"), "1") << time;
}

TEST_F(ApplyForms, AStatedCodePageIsDecodedAndNoIdIsPaidUnderTwoEncodings) {
  const auto read_as = [&](const std::string& name, const std::string& encoding) {
    const std::string text = kCommas + "p,bank," + name + ",1,CZK\n";
    expect_refused(text, "--encoding");
    return fields_of(apply(text, {"--check", "--encoding", encoding}), "first_new_accounts/0");
  };
  EXPECT_EQ(read_as("S\xf8ren Pe\xf1on", "windows-1252"), "Søren Peñon");
  EXPECT_EQ(read_as("Dvo\xf8\xe1k", "windows-1250"), "Dvořák");
  EXPECT_EQ(read_as("\xc8\xe2\xe0\xed", "windows-1251"), "Иван");
  EXPECT_EQ(read_as("M\x81ller", "cp850"), "Müller");
  ASSERT_EQ(pay("M\xe4rz", "bank", "bob", "1").exit_code, 0);  // as release 0.1 applied it
  const std::string text = kCommas + "M\xe4rz,bank,bob,1,CZK\nKo\xe8ka,bank,bob,1,CZK\n";
  EXPECT_EQ(fields_of(apply(text, {"--encoding", "windows-1252"}), "executed replayed"), "1 1");
  EXPECT_EQ(fields_of(apply(text, {"--encoding", "windows-1250"}), "executed replayed"), "0 2");
}

TEST_F(ApplyForms, AmbiguousInputIsNotPaid) {
  expect_refused(kSemicolons + "a;bank;bob;1;CZK\nb;bank;bob;1.230;CZK\n",
                 "it is 1.23 with --decimal point, and 1230 with --decimal comma");
  expect_refused(kCommas + "a,bank,bob,\"1,000\",CZK\n", "ambiguous");
  expect_refused("id,from,to,amount,ledger,date\na,bank,bob,1,CZK,03/04/2026\n",
                 "it is 2026-04-03 with --dates dmy, and 2026-03-04 with --dates mdy");
  expect_refused("id,from,to,ledger,amount,note\na,bank,bob,CZK,1,480.25,\n", "expected 6 fields");
  expect_refused("id,from,to,ledger,amount,\na,bank,bob,CZK,1,480.25\n", "expected 5 fields");
  expect_refused("id;from;to;ledger;amount\na;bank;none;CZK;2,50\nb;bank;bob;CZK;1.48",
                 "different formats");
  expect_refused("id,from,payer,to,amount,ledger\n", "one of: from, payer");
  expect_refused("a,bank,bob,1,CZK\n" + kCommas, "above the header");
  EXPECT_EQ(available("bob"), "0.00");
}

TEST_F(ApplyForms, RejectsAreCorrectedAndAppliedAsTheyAre) {
  const Ended first = apply(
      "Nr;from;to;ledger;date;Clerk;Betrag\n=a;bank;bop;CZK;03/04/2026;@x;1.230\n"
      "b;bank;bob;CZK;;;2,50\n",
      split_words("--column payment_id=Nr --column amount=Betrag --decimal comma --dates dmy "
                  "--ignore-column Clerk"));
  EXPECT_THAT(first.err, testing::AllOf(HasSubstr("line 2: account_missing"),
                                        HasSubstr(file() + ".rejects.csv")));
  EXPECT_THAT(rejects(), testing::StartsWith("line,payment_id,reason,detail,final,from,to,ledger,"
                                             "date,Clerk (not read),amount\n2,'=a,"));
  EXPECT_THAT(rejects(), HasSubstr("false,bank,bop,CZK,2026-04-03,'@x,1230\n"));
  EXPECT_EQ(fields_of(apply(replaced(rejects(), ",bop,", ",bob,")), "rows executed"), "1 1");
  EXPECT_EQ(fields_of(type_in(bench_, "payment show b =a"), "postings/0/amount"), "1230.00");
  EXPECT_EQ(apply("line,payment_id,reason,detail,final\n").exit_code, 0);
}

TEST_F(ApplyForms, ReasonsQuoteNonAsciiFieldsReadably) {
  expect_refused(kCommas + "a,bank,bob,1,Kč\n", R"(ledger "Kč")");
  expect_refused(kCommas + "b,bank,bob,1 €,CZK\n", R"(amount "1 €")");
  expect_refused(kCommas + "c,bank,bob,1,\\xc4\\x8d\n", R"(ledger "\\xc4\\x8d")");
  EXPECT_THAT(apply(kCommas + "d,bank,Dvořák,1,CZK\n").err, HasSubstr(R"(account "Dvořák")"));
  EXPECT_THAT(rejects(), HasSubstr(R"(account ""Dvořák"")"));
}

TEST_F(ApplyForms, Pain001IsPaidOnceAndNotBeforeItsDay) {
  EXPECT_EQ(fields_of(apply(pain("M", "2999-01-01")), "executed reasons/payment_from_future"),
            "2 2");
  EXPECT_EQ(fields_of(apply(rejects()), "executed rejected"), "0 2");
  EXPECT_EQ(fields_of(apply(pain("M", "2020-01-02")), "executed replayed"), "2 2");
  EXPECT_EQ(fields_of(type_in(bench_, "payment show b M/B2/2"), "reference postings/0/amount"),
            "A & B 1.50");
  EXPECT_EQ(fields_of(confirm(pain("2026/1", "2020-01-02")), "executed"), "4");
  // Were it another in a later release, the file would be paid again.
  EXPECT_EQ(type_in(bench_, "history b bob").objects().back()["payment"],
            "b53b404b-c882-8b0f-a3da-089fd25f7bf7");
}

TEST_F(ApplyForms, UnsupportedOrMalformedFilesAreIdentifiedAndPayNothing) {
  const std::string xml = pain("M", "2020-01-02");
  std::string deep;
  for (int i = 0; i < 300; ++i) deep += "<a>";
  const std::pair<std::string, const char*> files[] = {
      {xml.substr(0, xml.size() - 5), "truncated or malformed"},
      {"<!DOCTYPE a [<!ENTITY b 'c'>]>" + xml, "DOCTYPE"},
      {replaced(xml, ">4<", ">5<"), "NbOfTxs"},
      {replaced(xml, ">6<", ">6.01<"), "CtrlSum"},
      {replaced(xml, "B2", "B1"), "two batches"},
      {replaced(xml, "B2", deep), "nested"},
      {replaced(xml, "B2", std::string(70'000, 'x')), "64 KiB"},
      {"<Document xmlns='urn:iso:std:iso:20022:tech:xsd:camt.053.001.08'/>", "camt.053"},
      {":20:A\n:25:1\n:60F:C270130EUR0,00\n", "MT940"},
      {"101 000000000 0000000002701310900A094101BANK\n", "NACHA"},
      {"PK\3\4 xl/workbook.xml", ".xlsx"},
      {kCommas + std::string(2 << 20, 'x'), "1 MiB"}};
  for (const auto& [text, message] : files) expect_refused(text, message);
  EXPECT_THAT(shell("$0 apply b - </dev/zero").err, HasSubstr("binary"));
  EXPECT_THAT(shell("yes | $0 apply b -").err, HasSubstr("header"));
  EXPECT_EQ(available("bob"), "0.00");
}

TEST_F(ApplyForms, AFileThatGrowsIsRefused) {
  const Words check = words(kCommas, {"--check"});
  std::ofstream writer(file(), std::ios::app);
  // Again, where this process did not get to run while the command looked.
  EXPECT_TRUE(await(
      [&] {
        Started started(bench_.program(), check);
        await([&] { return writer << std::endl, started.has_ended(); });
        return started.wait().err.find("changed while") != std::string::npos;
      },
      30));
}

TEST_F(ApplyForms, ALargeFileIsKeptOnDisk) {
  std::string text = "id,from,to,amount,ledger,note\n";
  for (int i = 0; i < 600; ++i)
    text += std::to_string(i) + (i % 100 ? ",bank" : ",none") + ",bob,1,CZK,\"" +
            std::string(4000, '\n') + "\"\n";
  const Words options{"--ignore-column", "note"};
  EXPECT_THAT(apply(text, options, {"TMPDIR=" + file()}).err, HasSubstr("TMPDIR"));
  const DiskDirectory disk;
  EXPECT_EQ(fields_of(apply(text, options, {"TMPDIR=" + disk.path()}), "executed refused"),
            "594 6");
  EXPECT_THAT(rejects(), HasSubstr("\n2000502,500,account_missing"));
  EXPECT_TRUE(std::filesystem::is_empty(disk.path()));
}

TEST_F(ApplyForms, CheckCountsAndWritesNothing) {
  const Ended ended =
      confirm(kCommas + "a,alice,bob,60,CZK\na,alice,bob,60,CZK\nb,alice,new,60,CZK\n",
              {"--check", "--open-accounts"});
  EXPECT_EQ(ended.exit_code, 1);
  EXPECT_EQ(fields_of(ended,
                      "rows duplicates would_refuse new_accounts ledgers/0/total ledgers/0/to_pay"),
            "3 1 1 1 180.00 60.00");
  EXPECT_EQ(rejects(), "");
}

TEST_F(ApplyForms, OutputEscapesControlAndBidiCharacters) {
  const std::string turn{'\xe2', '\x80', '\xae'};
  const std::string text =
      "id,from,to,amount,ledger,reference\na,bank,x" + turn + ",1,CZK,\x1b[2J\n";
  std::string all = apply(text + "b,bank,\x1b" + turn + ",1,CZK,\n", {"--open-accounts"}).err;
  EXPECT_THAT(all, HasSubstr("line 3: credit account"));
  all += apply(text + "b,y" + turn + ",bob,1,CZK,\x1b\n", {"--open-accounts"}).err;
  EXPECT_THAT(rejects(), HasSubstr("y\\u202e"));
  all += rejects();
  for (const char* line :
       {"account list b", "account list b --json", "account list b --csv", "log b", "log b --csv",
        "history b bank", "statement b bank", "payment show b a"}) {
    const std::string out = run(split_words(line)).out;
    EXPECT_THAT(out, HasSubstr("x\\u202e")) << line;
    all += out;
  }
  EXPECT_THAT(all, Not(testing::AnyOf(HasSubstr(turn), HasSubstr("\x1b"))));
}

}  // namespace
}  // namespace casbook::command_apply_forms_test
