#include "service/history/forgotten_payments.h"

#include "api/core.h"
#include "book/accounts/payment_record.h"
#include "book/ids/id_entry.h"
#include "history/index/index.h"

namespace casbook::service {

namespace {

class ForgottenPayments final : public PaidHistory {
 public:
  explicit ForgottenPayments(std::shared_ptr<api::Core> core) : timeline_(std::move(core)) {
    if (opened_) index_.emplace(timeline_);
  }

  bool is_needed() const { return opened_ || forgotten_lsn_ != 0; }

  bool may_be_forgotten(const PaymentId& id) override {
    if (id.value.own_time_ms() >= 0) return false;
    // An ID that has left the window may be evicted at any moment. A refusal may belong to a late
    // duplicate, and the user would then send the row again under a new ID.
    const auto answer = timeline_.core().ids.find(id);
    if (book::is_unreadable(answer)) return true;
    return !answer || answer->position <= window_horizon_ ||
           (answer->code != 0 && answer->code != book::kCrossing);
  }

  bool add(const PaymentId& id) override {
    keys_.push_back(history::key_of_payment(id));
    return keys_.size() < kIdsInSearch;
  }

  Result<Coverage> search(const std::function<bool(const PaymentInfo&)>& visit) override {
    if (keys_.empty()) return Coverage::whole;
    if (!opened_) return opened_.error();
    std::ranges::sort(keys_);
    const auto read = index_->read_any(std::exchange(keys_, {}), [&](const log::Record& record) {
      const auto payments = book::read_payments(timeline_.core().tables, record);
      return std::ranges::all_of(
          payments, [&](const PaymentInfo& paid) { return !paid.executed || visit(paid); });
    });
    if (!read) return read.error();
    if (forgotten_lsn_ == 0 || timeline_.has({1, forgotten_lsn_})) return Coverage::whole;
    const history::Contents& contents = timeline_.contents();
    const bool has_gap =
        contents.is_archive_active && !timeline_.has({contents.dropped_lsn + 1, forgotten_lsn_});
    return has_gap ? Coverage::gap : Coverage::partial;
  }

 private:
  static constexpr size_t kIdsInSearch = size_t{1} << 20;

  history::Timeline timeline_;
  const Result<void> opened_ = timeline_.open(history::Timeline::Tail::omitted);
  const uint64_t forgotten_lsn_ =
      Position{timeline_.core().ids.age().peek_forgotten_horizon()}.lsn();
  const uint64_t window_horizon_ = timeline_.core().ids.age().peek_horizon();
  std::optional<history::Index> index_;
  std::vector<history::IndexKey> keys_;
};

}  // namespace

std::unique_ptr<PaidHistory> open_forgotten_payments(std::shared_ptr<api::Core> core) {
  auto history = std::make_unique<ForgottenPayments>(std::move(core));
  return history->is_needed() ? std::move(history) : nullptr;
}

}  // namespace casbook::service
