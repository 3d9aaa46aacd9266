#include "client/calls/transfer_run.h"

#include "service/requests/validation.h"

namespace casbook::client {
namespace {

constexpr size_t kRunBytesMax = 96 << 10;  // which keeps a call and its answer far below a frame
constexpr size_t kKeptBytesMax = 1024 - service::kBatchOverheadBytesMax;
constexpr size_t kTransferPrefixBytes = 2;  // the family, and the index of the alternative

// It is cheaper than check_request(), which words the refusal of all others.
bool is_surely_valid(const Transfer& transfer) {
  const auto has_valid_account = [](const Transfer::Leg& leg) {
    return static_cast<bool>(AccountId::parse(leg.account));
  };
  return !transfer.amount && transfer.payer.empty() && check_fields(transfer) &&
         ExternalId::parse(transfer.id) &&
         (transfer.related.empty() || ExternalId::parse(transfer.related)) &&
         std::ranges::all_of(transfer.postings, has_valid_account);
}

}  // namespace

bool TransferRun::can_keep(const Backend::Submission& sent) {
  const auto* const transfer = std::get_if<Transfer>(&sent.request);
  return transfer && sent.tag && sent.timeout > kDeadlineLead && is_surely_valid(*transfer);
}

bool TransferRun::is_full() const { return size() == size_max_ || bytes_.size() >= kRunBytesMax; }

// Nothing may throw once the run has a member's bytes.
void TransferRun::make_room() {
  CASBOOK_ASSERT(!is_full());
  if (size() < members_.capacity()) return;
  ends_.reserve(7 * size() + 4);
  members_.reserve(7 * size() + 4);
  bytes_.reserve(8 * bytes_.size());
}

[[gnu::flatten]] bool TransferRun::try_keep(const Backend::Submission& sent) {
  make_room();
  const size_t start = bytes_.size();
  service::flat::append(bytes_, service::Family::client, sent.request.index(),
                        std::get<Transfer>(sent.request));
  if (bytes_.size() - start > kKeptBytesMax) {
    bytes_.resize(start);
    return false;
  }
  const int64_t now_ns = base::monotonic_ns();
  ends_.push_back(static_cast<uint32_t>(bytes_.size()));
  members_.push_back({.tag = sent.tag.value_or(0), .began_ns = now_ns, .timeout = sent.timeout});
  due_ns_ = std::min(due_ns_, now_ns + bounded_ns(sent.timeout - kDeadlineLead));
  return true;
}

void TransferRun::add(const RequestPtr& request) {
  make_room();
  service::flat::append(bytes_, service::Family::client, request->asked);
  ends_.push_back(static_cast<uint32_t>(bytes_.size()));
  members_.push_back({request});
}

void TransferRun::clear() {
  bytes_.clear();
  ends_.clear();
  members_.clear();
  answered_count_ = 0;
  due_ns_ = kNever;
}

RequestPtr TransferRun::make_request(size_t index) const {
  const Member& member = members_[index];
  const size_t start = (index == 0 ? 0 : ends_[index - 1]) + kTransferPrefixBytes;
  Transfer transfer;
  const bool is_sound =
      service::flat::Reader(std::string_view(bytes_).substr(start)).read(transfer);
  CASBOOK_ASSERT(is_sound);
  auto request = std::make_shared<Request>(std::move(transfer), member.timeout, member.began_ns);
  request->tag = member.tag;
  return request;
}

void TransferRun::return_as(size_t index, RequestPtr request, AttemptListener& listener) {
  CASBOOK_ASSERT(!members_[index].request);
  listener.adopt(request);
  members_[index].request = std::move(request);
}

void TransferRun::return_member(size_t index, AttemptListener& listener, std::optional<Step> step) {
  if (members_[index].request) return;
  RequestPtr request = make_request(index);
  request->step = step;
  return_as(index, std::move(request), listener);
}

void TransferRun::return_kept(AttemptListener& listener, std::optional<Step> step) {
  if (due_ns_ == kNever) return;
  for (size_t i = answered_count_; i < size(); ++i) return_member(i, listener, step);
  due_ns_ = kNever;
}

bool TransferRun::complete(AttemptListener& listener, size_t end,
                           const std::function<std::optional<Paid>(size_t)>& find_receipt) {
  CASBOOK_ASSERT(answered_count_ <= end && end <= size());
  std::vector<TaggedReceipt> receipts;
  receipts.reserve(due_ns_ == kNever ? 0 : end - answered_count_);
  for (size_t i = answered_count_; i < end; ++i) {
    if (const auto paid = members_[i].request ? std::nullopt : find_receipt(i))
      receipts.push_back({members_[i].tag, *paid});
    else
      return_member(i, listener, Step::forwarded);
  }
  if (!receipts.empty()) listener.complete(receipts);
  answered_count_ = end;
  if (end == size()) due_ns_ = kNever;
  return !receipts.empty();
}

}  // namespace casbook::client
