// The command's arguments: what is said about wrong ones, and the exit codes of failures.
#include <fcntl.h>

#include "support/command_book.h"
#include "support/places.h"

namespace casbook::command_usage_test {
namespace {

using test_support::CommandBench;
using test_support::CommandBook;
using test_support::Ended;
using test_support::Started;
using test_support::Words;
using ::testing::Test;

class CommandUsage : public CommandBook {
 protected:
  CommandUsage() : CommandBook(test_support::command_path()) {}

  // Exit code 2, and each of the words is in the message.
  void expect_usage(const Words& words, const Words& message) const {
    const Ended ended = run(words);
    EXPECT_EQ(ended.exit_code, 2) << ended.err;
    EXPECT_EQ(ended.out, "");
    for (const std::string& word : message)
      EXPECT_NE(ended.err.find(word), ended.err.npos) << word << " in: " << ended.err;
  }
};

TEST_F(CommandUsage, MessagesNameTheArgumentAndWhatWasExpected) {
  expect_usage({}, {"subcommand", "casbook --help"});
  expect_usage({"pey"}, {"\"pey\"", "subcommand"});
  expect_usage({"account", "opn"}, {"\"opn\"", "casbook account --help"});
  expect_usage({"create"}, {"BOOK", "required", "casbook create --help"});
  expect_usage({"create", "x", "--accounts", "1e3"}, {"--accounts", "whole number", "\"1e3\""});
  expect_usage({"create", "x", "--accounts", "-1"}, {"--accounts", "whole number"});
  expect_usage({"create", "x", "--accounts", "0"}, {"accounts 0", "expected 1 to"});
  expect_usage({"lease", "acquire", "b", "x", "--ttl", "24"}, {"--ttl", "90m", "\"24\""});
  expect_usage({"create", "x", "--window", "24h"}, {"--window"});
  expect_usage({"create", "x", "--payments-per-day", "5"}, {"--payments-per-day"});
  expect_usage({"resize", "b", "--drop-history"}, {"--drop-history"});
  expect_usage({"create", "x", "--mode", "rw"}, {"--mode", "octal", "\"rw\""});
  expect_usage({"create", "x", "--owner", "no such user"}, {"--owner", "user"});
  expect_usage({"create", "x/y"}, {"name"});
  expect_usage({"ledger", "open", "b", "CZK"}, {"--scale", "required"});
  expect_usage({"ledger", "open", "b", "EUR", "--scale", "19"}, {"scale", "0 to 18"});
  expect_usage({"account", "open", "b", ""}, {"ACCOUNT", "1 to 64 bytes"});
  expect_usage({"account", "open", "b", "c", "--ledger", "CZK", "--min-available", "0.001"},
               {"--min-available", "2 decimals"});
  expect_usage({"account", "open", "b", "c", "--ledger", "CZK", "--max-available", "x"},
               {"--max-available", "decimal number"});
  expect_usage({"balance", "b", "alice", "--at", "now"}, {"--at", "whole number"});
  expect_usage({"balance", "b", "alice", "--jsn"}, {"--jsn"});
  expect_usage({"lease", "acquire", "b", "l"}, {"--ttl", "required"});
  expect_usage({"lease", "acquire", "b", "l", "--ttl", "5"}, {"--ttl", "\"5\""});
  expect_usage({"lease", "acquire", "b", "l", "--ttl", "36526d"}, {"ttl", "100 years"});
  expect_usage({"lease", "release", "b", "l", "--token", "t"}, {"--token", "whole number"});
  expect_usage({"apply", "b"}, {"FILE", "required"});
  expect_usage({"apply", "b", "f", "--wait", "1ms"}, {"--wait", "100ms to 24h"});
  expect_usage({"apply", "b", "f", "--min-available", "0"}, {"--min-available", "--open-accounts"});
}

TEST_F(CommandUsage, AMistypedWordIsNamedWithTheNearest) {
  expect_usage({"blaance", "b"}, {"did you mean casbook balance?"});
  expect_usage({"freeze", "b"}, {"casbook account freeze?"});
  expect_usage({"transfer", "b"}, {"did you mean casbook pay", "casbook cluster transfer"});
  expect_usage({"ledger", "open", "b", "EUR", "--sacle", "2"}, {"\"--sacle\"", "mean --scale?"});
  expect_usage({"help", "hold", "viod"}, {"casbook hold void?"});
}

TEST_F(CommandUsage, BooksAreListedAndMayBeCalledLikeSubcommands) {
  for (const char* name : {"demo", "list"}) {
    const Ended made =
        run({"--json", "create", name, "--payments", "9", "--records", "64", "--sessions", "2"});
    EXPECT_EQ(made.object().at("payments"), 9);
    EXPECT_EQ(run({"ledger", "--json", "open", name, "pay", "--scale", "0"}).object().at("ledger"),
              "pay");
  }
  const auto books =
      Started(bench_.program(), {"list", "--json"}, {"CASBOOK_DIR=" + bench_.directory()})
          .wait()
          .objects();
  ASSERT_EQ(books.size(), 3u);
  EXPECT_EQ(books[1].at("book"), "demo");
  EXPECT_EQ(run({"health", "demo"}).exit_code, 0);
  expect_done({"quarantine", "demo", "on"});
  EXPECT_EQ(run({"health", "demo"}).exit_code, 1);
  EXPECT_EQ(run({"health", "none"}).exit_code, 3);
  EXPECT_EQ(run({"version"}).out, run({"--version"}).out);
  EXPECT_EQ(run({"help", "hold", "void"}).out, run({"hold", "void", "--help"}).out);
}

TEST_F(CommandUsage, AWrongPaymentChangesNothing) {
  for (const std::string amount : {"1.234", "0", "1e2", "9223372036854775808"})
    EXPECT_EQ(pay("p", "alice", "bob", amount).exit_code, 2) << amount;
  EXPECT_EQ(pay("p", "alice", "alice", "1").exit_code, 2);
  EXPECT_EQ(pay(std::string(129, 'x'), "alice", "bob", "1").exit_code, 2);
  EXPECT_EQ(pay("p", "alice", "bob", "1", {"--code", "x"}).exit_code, 2);
  EXPECT_EQ(pay("p", "alice", "bob", "1", {"--time", "yesterday"}).exit_code, 2);
  EXPECT_EQ(pay("p", "alice", "bob", "1", {"--lease", "l"}).exit_code, 2);  // no token
  EXPECT_EQ(available("alice"), "100.00");
  EXPECT_EQ(run({"payment", "show", "b", "p"}).exit_code, 1);
}

TEST_F(CommandUsage, EverySubcommandHasHelpWithAnExample) {
  const std::vector<Words> commands = {{"create"},
                                       {"destroy"},
                                       {"status"},
                                       {"audit"},
                                       {"ledger", "open"},
                                       {"account", "open"},
                                       {"account", "show"},
                                       {"account", "list"},
                                       {"account", "close"},
                                       {"pay"},
                                       {"payment", "show"},
                                       {"apply"},
                                       {"balance"},
                                       {"history"},
                                       {"log"},
                                       {"lease", "acquire"},
                                       {"lease", "renew"},
                                       {"lease", "release"},
                                       {"lease", "list"},
                                       {"lease", "run"},
                                       {"lease", "revoke"},
                                       {"lease", "watch"},
                                       {"lease", "permits"},
                                       {"sessions"}};
  for (Words words : commands) {
    std::string example = "\n  casbook";
    for (const std::string& word : words) example += " " + word;
    words.push_back("--help");
    const Ended ended = Started(bench_.program(), words).wait();
    EXPECT_EQ(ended.exit_code, 0);
    EXPECT_NE(ended.out.find(example + " "), ended.out.npos) << example << " in: " << ended.out;
    EXPECT_NE(ended.out.find("--dir"), ended.out.npos) << ended.out;
  }
  EXPECT_EQ(Started(bench_.program(), {"--help"}).wait().exit_code, 0);
}

TEST_F(CommandUsage, ManualAndCompletionKnowWhatHelpKnows) {
  const std::vector<Words> documents = {
      {"manual"}, {"completion", "bash"}, {"completion", "zsh"}, {"completion", "fish"}};
  for (const Words& words : documents) {
    const Ended ended = Started(bench_.program(), words).wait();
    EXPECT_EQ(ended.exit_code, 0) << ended.err;
    EXPECT_NE(ended.out.find("casbook lease acquire"), ended.out.npos) << words.back();
    EXPECT_EQ(ended.out.find("casbook manual"), ended.out.npos) << "it is hidden";
  }
  expect_usage({"completion", "csh"}, {"SHELL", "bash"});
}

TEST_F(CommandUsage, TheDirectoryMayStandAfterTheSubcommandToo) {
  const Words words{"audit", "b", "--dir", bench_.directory(), "--json"};
  EXPECT_EQ(Started(bench_.program(), words).wait().object().at("ok"), true);
}

TEST_F(CommandUsage, WhatTheEnvironmentLacksIsExitCode3) {
  for (const Words& words :
       {Words{"status", "none"}, Words{"destroy", "none"}, Words{"account", "list", "none"},
        Words{"apply", "b", "none.csv"}, Words{"create", "b"}})
    EXPECT_EQ(run(words).exit_code, 3) << words[0];
  EXPECT_NE(run({"status", "none"}).err.find("casbook.none"), std::string::npos);
  const Words no_directory{"--dir", "/nowhere", "create", "b"};
  EXPECT_NE(Started(bench_.program(), no_directory).wait().exit_code, 0);
}

TEST_F(CommandUsage, AFullDiskUnderTheOutputIsAFailure) {
  const int full = open("/dev/full", O_WRONLY);
  Started started(bench_.program(), bench_.words({"account", "list", "b"}), {}, full);
  close(full);
  const Ended ended = started.wait();
  EXPECT_EQ(ended.exit_code, 3);
  EXPECT_NE(ended.err.find("standard output"), ended.err.npos) << ended.err;
}

TEST_F(CommandUsage, AReaderThatWentAwayIsNone) {
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  close(ends[0]);
  Started started(bench_.program(),
                  bench_.words({"pay", "b", "--id", "q", "--debit", "alice", "--credit", "bob",
                                "--amount", "1", "--ledger", "CZK"}),
                  {}, ends[1]);
  close(ends[1]);
  const Ended ended = started.wait();
  EXPECT_EQ(ended.exit_code, 0);
  EXPECT_EQ(ended.err, "");
  EXPECT_EQ(available("bob"), "1.00");
}

}  // namespace
}  // namespace casbook::command_usage_test
