#include "lookup/forgotten_payments.h"

#include <algorithm>

#include "api/core.h"
#include "base/assert.h"
#include "book/accounts/payment_record.h"
#include "book/ids/id_entry.h"
#include "history/index/index.h"

namespace casbook::lookup {

struct ForgottenPayments::Impl {
  explicit Impl(std::shared_ptr<api::Core> core) : timeline(std::move(core)) {}

  past::Timeline timeline;
  uint64_t horizon = timeline.core().ids.age().peek_forgotten_horizon();
  uint64_t window_horizon = horizon;  // of the present window alone
  std::optional<past::Index> index;
  std::vector<past::IndexKey> keys;
};

ForgottenPayments::ForgottenPayments(std::shared_ptr<api::Core> core)
    : impl_(std::make_unique<Impl>(std::move(core))) {}

ForgottenPayments::~ForgottenPayments() = default;

bool ForgottenPayments::has_forgotten() const { return impl_->horizon != 0; }

Result<void> ForgottenPayments::open() {
  auto opened = impl_->timeline.open(past::Timeline::Tail::omitted);
  impl_->horizon = impl_->timeline.core().ids.age().peek_forgotten_horizon();
  impl_->window_horizon = impl_->timeline.core().ids.age().peek_horizon();
  if (opened) impl_->index.emplace(impl_->timeline);
  return opened;
}

bool ForgottenPayments::is_partial() const {
  CASBOOK_ASSERT(impl_->index.has_value());
  return has_forgotten() && !impl_->timeline.has({1, Position{impl_->horizon}.lsn()});
}

bool ForgottenPayments::has_gap() const {
  const past::Contents& contents = impl_->timeline.contents();
  return is_partial() && contents.is_archive_active &&
         !impl_->timeline.has({contents.dropped_lsn + 1, Position{impl_->horizon}.lsn()});
}

bool ForgottenPayments::may_be_forgotten(const PaymentId& id) const {
  if (id.value.own_time_ms() >= 0) return false;
  // An ID that has left the window may be evicted at any moment. A refusal may belong to a late
  // duplicate, and the user would then send the row again under a new ID.
  const auto answer = impl_->timeline.core().ids.find(id);
  if (book::is_unreadable(answer)) return true;
  return !answer || answer->position <= impl_->window_horizon ||
         (answer->code != 0 && answer->code != book::kCrossing);
}

void ForgottenPayments::add(const PaymentId& id) {
  impl_->keys.push_back(past::key_of_payment(id));
}

Result<void> ForgottenPayments::search(const std::function<bool(const PaymentInfo&)>& visit) {
  CASBOOK_ASSERT(impl_->index.has_value());
  std::vector<past::IndexKey> keys = std::exchange(impl_->keys, {});
  std::ranges::sort(keys);
  return impl_->index->read_any(keys, [&](const log::Record& record) {
    const auto payments = book::read_payments(impl_->timeline.core().tables, record);
    return std::ranges::all_of(
        payments, [&](const PaymentInfo& paid) { return !paid.executed || visit(paid); });
  });
}

}  // namespace casbook::lookup
