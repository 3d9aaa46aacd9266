#include "client/local/receipt_ring.h"

#include "client/calls/transfer_run.h"

namespace casbook::client {

RequestPtr PendingReceipt::make_request(AnyRequest asked, AnyAnswer answer, FilePtr file) const {
  auto request = std::make_shared<Request>(std::move(asked), timeout, began_ns);
  request->last = {std::move(answer)};
  request->is_in_doubt = true;
  request->step = Step::level;
  request->file = std::move(file);
  request->awaited = awaited;
  return request;
}

[[gnu::flatten]] void ReceiptRing::push(const FilePtr& file, const PendingReceipt& commitment,
                                        const TaggedReceipt& receipt, const Transfer& transfer) {
  CASBOOK_ASSERT(!file_ || file_ == file);
  const size_t room = service::flat::bound(transfer);
  if (end_ + room > copies_.size()) {
    std::shift_left(copies_.data(), copies_.data() + end_, static_cast<ptrdiff_t>(begin_));
    end_ -= std::exchange(begin_, 0);
    copies_.resize(std::max(copies_.size(), 2 * (end_ + room)));
  }
  char* const copy = copies_.data() + end_;
  const auto bytes = static_cast<size_t>(service::flat::write(copy, transfer) - copy);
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
  const TaggedReceipt& receipt = entries_.front().receipt;
  RequestPtr request = oldest().make_request(
      read_kept_transfer({copies_.data() + begin_, end_ - begin_}), receipt.paid, file_);
  request->tag = receipt.tag;
  pop();
  return request;
}

}  // namespace casbook::client
