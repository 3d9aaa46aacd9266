// The extension of a payment record: its link to the record, and its checksum.
#include <functional>
#include <map>

#include <gmock/gmock.h>

#include "log/log_reader.h"
#include "support/id_table.h"

namespace casbook::book_payment_extension_test {
namespace {

using namespace test_support;
using testing::ElementsAre;
using testing::Key;

class Extension : public testing::Test, protected SmallBook {
 protected:
  Extension() : SmallBook(roomy()) {}
  static CreateOptions roomy() {
    CreateOptions options = small_options();
    options.payments = 20'000;
    return options;
  }

  Position pay(Session& by, char letter) {
    Payment payment(fresh_id());
    payment.debit(world, 1).credit(shop_, 1).reference(std::string(20, letter));
    return must(by.pay(payment)).position;
  }
  uint64_t reference_at(Position position) const {
    return below_.store.slot(position.lsn()).hi.load_relaxed();
  }

  // Pays until one payment's record is used again, and at each access meanwhile loads that
  // payment as a late helper would. Counts the results, while the record's status was unchanged.
  std::map<std::string, int> load_until_reused() {
    // The shop's funding has the first slot of the block. When the block is reused, that slot and
    // the next get one payment, which overwrites the extension but not its record in the third.
    const uint64_t reference = reference_at(pay(session, 'x'));
    const commit::Instance instance = below_.store.find_instance(reference);
    const auto is_unchanged = [&] { return instance.owns(instance.status->lo.load_relaxed()); };
    std::map<std::string, int> results;
    static std::function<void()> look;
    look = [&] {
      commit::PaymentImage payment;
      const commit::Loaded loaded = commit::load_payment(below_.store, reference, payment);
      if (!is_unchanged()) return;
      if (loaded == commit::Loaded::whole)
        ++results[std::string(1, static_cast<char>(payment.extension.reference[0]))];
      else
        ++results[loaded == commit::Loaded::damaged ? "damaged" : "reused"];
    };
    while (is_unchanged()) {
      base::probes.access = [](const void*) {
        const auto probe = std::exchange(base::probes.access, nullptr);
        look();
        base::probes.access = probe;
      };
      pay(session, 'y');
      base::probes.access = nullptr;
    }
    return results;
  }

  const Account shop_ = open_with("shop", 1);
  const IdTable below_{*this};
};

TEST_F(Extension, ThatIsOverwrittenIsNeverAttributedToTheOldRecord) {
  EXPECT_THAT(load_until_reused(), ElementsAre(Key("reused"), Key("x")));
}

TEST_F(Extension, MutantThatSkipsTheLinkCheckIsDetected) {
  base::probes.mutant = base::Mutant::extension_link_unchecked;
  EXPECT_THAT(load_until_reused(), ElementsAre(Key("damaged"), Key("x")));
}

TEST_F(Extension, WithAnyChangedWordIsReportedAsDamage) {
  const Position position = pay(session, 'x');
  commit::PaymentRecord& slot = *(below_.store.find_payment(reference_at(position)) - 1);
  std::vector<base::AtomicU64*> words = {&slot.status.lo, &slot.status.hi};
  for (int i = 0; i < 5; ++i) words.push_back(&slot.body.head + i);
  const auto record = std::make_unique<log::Record>();
  for (base::AtomicU64* const word : words) {
    const uint64_t right = word->load_relaxed();
    word->store_relaxed(right ^ 0x1000);
    EXPECT_EQ(log::fetch(below_.store, position.lsn(), *record), log::Fetch::damaged);
    word->store_relaxed(right);
    EXPECT_EQ(log::fetch(below_.store, position.lsn(), *record), log::Fetch::got);
  }
}

TEST_F(Extension, DoesNotReduceTheRingsConfiguredCapacity) {
  std::vector<Position> positions;
  for (int i = 0; i < 3000; ++i) {
    positions.push_back(pay(session, 'x'));
    const size_t oldest = positions.size() - std::min<size_t>(positions.size(), roomy().records);
    ASSERT_LE(log::log_floor(below_.store), positions[oldest].lsn()) << i;
  }
}

}  // namespace
}  // namespace casbook::book_payment_extension_test
