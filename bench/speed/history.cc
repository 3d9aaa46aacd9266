// The time of questions about the past, in a young book and in one with a hundred times its
// history.
#include <filesystem>
#include <thread>

#include "served/place.h"
#include "served/served_book.h"
#include "speed/parts.h"
#include "speed/sample.h"

namespace casbook::bench {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kStatementLines = 100;
constexpr uint64_t kOldToYoung = 100;
constexpr auto kIndexQuiet = std::chrono::seconds(3);

// The account "1" makes kStatementLines sales, at even distances, and has no other payments.
class BookWithHistory {
 public:
  BookWithHistory(const Scale& scale, uint64_t payments)
      : payments_(payments),
        served_(place_.path(), {.accounts = scale.few_accounts,
                                .payments = std::max<uint64_t>(payments / 20, 2000),
                                .has_default_checkpoints = true,
                                .has_archive = true}) {
    if (const std::string why = served_.serve(); !why.empty()) throw std::runtime_error(why);
    served_.fill();
    pay();
    await_index();
  }

  // Each turn asks about another early sale, whose ID has been evicted.
  void take_turn(const char* subject, uint32_t turn) const {
    const std::string& book = served_.name();
    const std::string sale = name_sale(turn);
    const double show_ms = time_command({"payment", "show", book, sale});
    const double statement_ms = time_command({"statement", book, "1"});
    const double refund_ms = time_command({"refund", book, sale, "--id", "refund-" + sale});
    const double index_bytes = sum_index_bytes() / static_cast<double>(payments_);
    print_sample(subject, {{"payments", static_cast<double>(payments_)},
                           {"show_ms", show_ms},
                           {"statement_ms", statement_ms},
                           {"refund_ms", refund_ms},
                           {"index_bytes", index_bytes}});
  }

 private:
  static std::string name_sale(uint64_t number) { return "sale-" + std::to_string(number); }

  static double time_command(std::vector<std::string> words) {
    words.insert(words.begin(), casbook_command());
    words.insert(words.end(), {"--dir", "/dev/shm"});
    const int64_t begun_ns = now_ns();
    if (!run_to_end({.words = words})) throw std::runtime_error("casbook " + words[1] + " failed");
    return static_cast<double>(now_ns() - begun_ns) / 1e6;
  }

  void pay() {
    Session session = must(served_.book().open_session());
    const std::vector<Account>& accounts = served_.accounts();
    const std::vector<Account> others(accounts.begin() + 1, accounts.end());
    const uint64_t distance = payments_ / kStatementLines;
    Random random(1);
    uint64_t refused = 0;
    for (uint64_t number = 0; number < payments_; ++number) {
      Payment payment = transfer(others, random, 1, number + 1);
      if (number % distance == 0)
        payment = Payment(must(PaymentId::parse(name_sale(number / distance))))
                      .debit(others[0], 1)
                      .credit(accounts[0], 1);
      must(pay_patiently(session, payment, refused));
    }
  }

  double sum_index_bytes() const {
    double bytes = 0;
    std::error_code is_gone;
    for (const auto& file :
         fs::directory_iterator(place_.path() + "/journal/archive/index", is_gone))
      if (const auto size = file.file_size(is_gone); !is_gone) bytes += static_cast<double>(size);
    return bytes;
  }

  void await_index() const {
    for (double before = -1; before != sum_index_bytes(); std::this_thread::sleep_for(kIndexQuiet))
      before = sum_index_bytes();
  }

  const Place place_{"history"};
  const uint64_t payments_;
  ServedBook served_;
};

}  // namespace

void measure_history(const Scale& scale) {
  const BookWithHistory young(scale, scale.young_history);
  const BookWithHistory old(scale, kOldToYoung * scale.young_history);
  for (uint32_t turn = 0; turn < scale.turns; ++turn) {
    young.take_turn("young book", turn);
    old.take_turn("old book", turn);
  }
}

}  // namespace casbook::bench
