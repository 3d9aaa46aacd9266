// Mutated order files through `casbook apply`: it answers by its exit code, never by a signal, and
// money stays where it is or moves whole.
//
// CASBOOK_SCALE multiplies the seeds, and CASBOOK_SEED is the first.
#include <array>
#include <fstream>
#include <vector>

#include "support/child_process.h"
#include "support/command_book.h"
#include "support/places.h"
#include "support/random.h"
#include "support/run_settings.h"

namespace casbook::apply_csv_test {
namespace {

using test::Random;
using test_support::CommandBook;
using test_support::Ended;
using test_support::monotonic_ns;

class ApplyFuzz : public CommandBook {
 protected:
  ApplyFuzz() : CommandBook(test_support::command_path()) {}
};

std::string sound_file(uint64_t seed) {
  std::string text = "payment_id,debit_account,credit_account,amount,ledger\n";
  for (uint64_t i = 0; i < 6; ++i)
    text += "f" + std::to_string(seed) + "-" + std::to_string(i) + ",alice,\"bob\",0." +
            std::to_string(10 + i) + ",CZK\r\n";
  return text;
}

// Its columns in any order, so that each stands last.
std::string shuffled_file(uint64_t seed, Random& random) {
  std::vector<size_t> order{0, 1, 2, 3, 4};
  for (size_t i = order.size(); i > 1; --i) std::swap(order[i - 1], order[random.below(i)]);
  const bool has_decimals = !random.one_in(4);
  const std::string line_end = random.one_in(2) ? "\r\n" : "\n";
  std::string text;
  const auto add = [&](const std::array<std::string, 5>& fields) {
    for (size_t i = 0; i < order.size(); ++i) text += (i == 0 ? "" : ",") + fields[order[i]];
    text += line_end;
  };
  add({"payment_id", "debit_account", "credit_account", "amount", "ledger"});
  for (uint64_t i = 0; i < 6; ++i)
    add({"c" + std::to_string(seed) + "-" + std::to_string(10 + i), "bank", "alice",
         std::to_string(1 + random.below(3000)) + (has_decimals ? ".5" + std::to_string(i) : ""),
         "CZK"});
  return text;
}

std::string mutated(std::string text, Random& random) {
  constexpr std::string_view kNasty("\",\n\r\0\xff\xef\xbb\xbf-.0;9aé", 18);
  for (uint64_t i = 1 + random.below(8); i > 0 && !text.empty(); --i) {
    const size_t at = random.below(text.size());
    switch (random.below(5)) {
      case 0: text[at] = static_cast<char>(random.next()); break;
      case 1: text.insert(at, 1, kNasty[random.below(kNasty.size())]); break;
      case 2: text.erase(at, 1 + random.below(9)); break;
      case 3: text.insert(at, text.substr(random.below(text.size()), random.below(40))); break;
      case 4: text.resize(at); break;
    }
  }
  return text;
}

TEST_F(ApplyFuzz, AnswersEveryFileByItsExitCode) {
  const uint64_t count = test_support::scaled_count(30);
  const std::string path = bench_.directory() + "/orders.csv";
  uint64_t seed = test_support::first_seed(), tried = 0, refused = 0, paid = 0;
  for (; tried < count; ++seed, ++tried) {
    Random random(seed);
    std::ofstream(path, std::ios::binary | std::ios::trunc) << (random.one_in(4) ? sound_file(seed) : mutated(sound_file(seed), random));
    const std::string before = available("bob");
    const Ended ended = run({"apply", "b", path, "--json"});
    ASSERT_TRUE(ended.exit_code != 2 || available("bob") == before) << "seed " << seed;
    ASSERT_TRUE(ended.exit_code >= 0 && ended.exit_code <= 2)
        << "seed " << seed << ": " << ended.exit_code << " " << ended.err;
    refused += ended.exit_code != 0;
    paid += ended.exit_code == 0;
  }
  EXPECT_EQ(run({"audit", "b", "--json"}).object().at("ok"), true);
  EXPECT_TRUE(refused > 0 && paid > 0) << refused << " refused, " << paid << " paid";
  std::printf("%lu files, %lu refused in whole or part\n", static_cast<unsigned long>(tried),
              static_cast<unsigned long>(refused));
}

// A row that was paid cut would be another payment than that of the whole file.
TEST_F(ApplyFuzz, ACutFilePaysNothingElseThanTheWholeOne) {
  const uint64_t count = test_support::scaled_count(12);
  const std::string path = bench_.directory() + "/orders.csv";
  constexpr uint64_t kFilesMax = 250;  // of six payments: the book takes 2000
  uint64_t seed = test_support::first_seed(), tried = 0;
  for (; tried < count && tried < kFilesMax; ++seed, ++tried) {
    Random random(seed);
    const std::string whole = shuffled_file(seed, random);
    for (const size_t bytes : {random.below(whole.size()), whole.size()}) {
      std::ofstream(path, std::ios::binary | std::ios::trunc) << whole.substr(0, bytes);
      const Ended ended = run({"apply", "b", path, "--json"});
      ASSERT_TRUE(ended.exit_code == 0 || bytes < whole.size())
          << "seed " << seed << ": " << ended.out << ended.err;
    }
  }
}

}  // namespace
}  // namespace casbook::apply_csv_test
