#include "base/shell_word.h"

#include <gtest/gtest.h>

namespace casbook::base {
namespace {

TEST(ShellWord, LeavesPlainTextAsItIs) {
  EXPECT_EQ(shell_word("/var/lib/casbook/shop-2.toml"), "/var/lib/casbook/shop-2.toml");
  EXPECT_EQ(shell_word("127.0.0.1:7400"), "127.0.0.1:7400");
}

TEST(ShellWord, QuotesWhatAShellWouldSplitDropOrExpand) {
  EXPECT_EQ(shell_word(""), "''");
  EXPECT_EQ(shell_word("my books"), "'my books'");
  EXPECT_EQ(shell_word("~/shop"), "'~/shop'");
  EXPECT_EQ(shell_word("=shop"), "'=shop'");
  EXPECT_EQ(shell_word("\"$HOME\"*"), "'\"$HOME\"*'");
  EXPECT_EQ(shell_word("ann's"), "'ann'\\''s'");
}

TEST(ShellWord, SpellsOutOnlyWhatATerminalWouldNotShow) {
  EXPECT_EQ(shell_word("März"), "'März'");
  EXPECT_EQ(shell_word("due\n'\\\xe4"), R"($'due\x0a\x27\x5c\xe4')");
}

TEST(ShellWord, KeepsAPathFromLookingLikeAnOption) {
  EXPECT_EQ(shell_path("-shop"), "./-shop");
  EXPECT_EQ(shell_path("-my books"), "'./-my books'");
}

}  // namespace
}  // namespace casbook::base
