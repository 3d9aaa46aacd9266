// A small book, and files that `apply` is to pay there.
#pragma once

#include <fstream>
#include <sstream>

#include "support/command_book.h"

namespace casbook::test_support {

constexpr const char* kApplyHeader = "payment_id,debit_account,credit_account,amount,ledger\n";

class ApplyBook : public CommandBook {
 protected:
  using CommandBook::CommandBook;

  std::string file() const { return bench_.directory() + "/rows.csv"; }
  std::string rejects() const { return read(file() + ".rejects.csv"); }
  static std::string read(const std::string& path) {
    std::ostringstream text;
    text << std::ifstream(path, std::ios::binary).rdbuf();
    return text.str();
  }
  Words words(const std::string& text, const Words& more = {}) const {
    std::remove(file().c_str());  // apply gives an old file that was just written time to grow
    std::ofstream(file(), std::ios::binary) << text;
    Words all{"apply", "b", file(), "--json"};
    all.insert(all.end(), more.begin(), more.end());
    return bench_.words(all);
  }
  Ended apply(const std::string& text, const Words& more = {}, const Words& settings = {}) const {
    return Started(bench_.program(), words(text, more), settings).wait();
  }
  // Expects doubts, and applies the file again with the option that the refusal proposes.
  Ended confirm(const std::string& text, Words more = {}) const {
    const Ended refused = apply(text, more);
    EXPECT_EQ(refused.exit_code, 2) << refused.err;
    EXPECT_TRUE(refused.err.contains("doubt: ")) << refused.err;
    std::istringstream option(refused.err.substr(refused.err.rfind(" --") + 1));
    for (std::string word; option >> word;) more.push_back(word);
    return apply(text, more);
  }
};

}  // namespace casbook::test_support
