#include "cli/apply/known_ids.h"

#include "api/book_impl.h"

namespace casbook::cli {

namespace {

class LocalKnownIds final : public KnownIds {
 public:
  explicit LocalKnownIds(const Book& book) : book_(book), ids_(BookAccess::core_of(book)) {}

  void prefetch(std::span<const PaymentId>) override {}

  Result<Position> find_position(const PaymentId& id) override {
    const api::Lookup known(book_.lookup(id));
    if (known.is_unknown()) return known.error();
    return known.is_found() ? known->position : Position{};
  }

  std::vector<uint64_t> hash_contents(const Payment& payment) override {
    return ids_.hash_contents(payment);
  }

  Result<Position> scan(const WantedIds&,
                        const std::function<void(const KnownId&)>& visit) override {
    Position oldest;
    const auto scanned = ids_.scan([&](const KnownId& known) {
      oldest = oldest == Position{} ? known.position : std::min(oldest, known.position);
      visit(known);
    });
    return scanned ? Result(oldest) : scanned.error();
  }

  Result<SkippedGap> read_payments(Position from, const std::unordered_set<uint64_t>&,
                                   const std::function<void(const PaymentInfo&)>& visit) override {
    return ids_.read_payments(from, [&](const PaymentInfo& payment) {
      visit(payment);
      return true;
    });
  }

 private:
  const Book& book_;
  const lookup::KnownIds ids_;
};

}  // namespace

std::unique_ptr<KnownIds> KnownIds::open(const ApplyTarget& target, BookClient& book) {
  if (target.remote()) return open_remote_known_ids(*target.remote());
  return std::make_unique<LocalKnownIds>(*book.local());
}

}  // namespace casbook::cli
