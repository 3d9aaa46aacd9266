#include "client/local/receipt_ring.h"

#include <cstring>

namespace casbook::client {

namespace {

// Calls copy(address, bytes) for each flat part of the value. A value that is not const is read
// from those bytes, so its lengths are applied before its contents.
template <class T>
void visit_flat(T& value, const auto& copy) {
  using Plain = std::remove_const_t<T>;
  constexpr bool kReads = !std::is_const_v<T>;
  const auto each = [&](auto&... parts) { (visit_flat(parts, copy), ...); };
  if constexpr (std::is_trivially_copyable_v<Plain>) {
    copy(&value, sizeof value);
  } else if constexpr (std::is_same_v<Plain, Transfer>) {
    // A new member of Transfer fails to compile here.
    auto& [kind, id, ledger, related, ttl, amount, postings, guards, reference, code, user_data,
           keeps_hold, balanced, closes_account, original, payer] = value;
    each(kind, id, ledger, related, ttl, amount, postings, guards, reference, code, user_data,
         keeps_hold, balanced, closes_account, original, payer);
  } else if constexpr (std::is_same_v<Plain, Transfer::Leg>) {
    each(value.side, value.account, value.amount, value.ledger);
  } else if constexpr (std::is_same_v<Plain, Fence>) {
    each(value.lease, value.token, value.epoch);
  } else if constexpr (std::is_same_v<Plain, Money>) {
    bool is_text = value.index() == 1;
    each(is_text);
    if constexpr (kReads) value = is_text ? Money("") : Money();
    std::visit(each, value);
  } else if constexpr (std::is_same_v<Plain, std::optional<Money>>) {
    bool is_set = value.has_value();
    each(is_set);
    if constexpr (kReads) value = is_set ? Plain(Money()) : Plain();
    if (is_set) each(*value);
  } else {
    auto size = static_cast<uint32_t>(value.size());
    each(size);
    if constexpr (kReads) value.resize(size);
    if constexpr (!std::is_same_v<Plain, std::string>)
      std::ranges::for_each(value, each);
    else if (size != 0)
      copy(value.data(), size);
  }
}

}  // namespace

RequestPtr Commitment::make_request(AnyRequest asked, AnyAnswer answer, FilePtr file) const {
  auto request = std::make_shared<Request>(std::move(asked), timeout, began_ns);
  request->last = {std::move(answer)};
  request->add_doubt(base::boot_clock_ns() - (base::monotonic_ns() - began_ns));
  request->step = Step::level;
  request->file = std::move(file);
  request->awaited = awaited;
  return request;
}

[[gnu::flatten]] void ReceiptRing::push(const FilePtr& file, const Commitment& commitment,
                                        const TaggedReceipt& receipt, const Transfer& transfer) {
  CASBOOK_ASSERT(!file_ || file_ == file);
  size_t bytes = 0;
  visit_flat(transfer, [&](const void*, size_t size) { bytes += size; });
  if (end_ + bytes > copies_.size()) {
    std::shift_left(copies_.data(), copies_.data() + end_, static_cast<ptrdiff_t>(begin_));
    end_ -= std::exchange(begin_, 0);
    copies_.resize(std::max(copies_.size(), 2 * (end_ + bytes)));
  }
  char* next = copies_.data() + end_;
  visit_flat(transfer, [&](const void* part, size_t size) {
    std::memcpy(std::exchange(next, next + size), part, size);
  });
  entries_.push_back({commitment, receipt, bytes});
  end_ += bytes;
  timeout_min_ = file_ ? std::min(timeout_min_, commitment.timeout) : commitment.timeout;
  if (!file_) file_ = file;
}

void ReceiptRing::pop() {
  begin_ += entries_.front().bytes;
  entries_.pop_front();
  if (!entries_.empty()) return;
  file_.reset();
  begin_ = end_ = 0;
}

void ReceiptRing::take_reached(uint64_t lsn, std::vector<TaggedReceipt>& into) {
  into.reserve(into.size() + entries_.size());
  for (; file_ && oldest().awaited.lsn() <= lsn; pop()) into.push_back(entries_.front().receipt);
}

RequestPtr ReceiptRing::take_oldest() {
  Transfer transfer;
  const char* next = copies_.data() + begin_;
  visit_flat(transfer, [&](void* part, size_t size) {
    std::memcpy(part, std::exchange(next, next + size), size);
  });
  const TaggedReceipt& receipt = entries_.front().receipt;
  RequestPtr request = oldest().make_request(std::move(transfer), receipt.paid, file_);
  request->tag = receipt.tag;
  pop();
  return request;
}

}  // namespace casbook::client
