#include "speed/load/workload.h"

#include "base/assert.h"

namespace casbook::load {
namespace {

constexpr uint32_t kSeriesMax = (1 << 13) - 1;
constexpr uint32_t kHoldsPerRefusal = 20;
constexpr uint32_t kCapturesPerRefund = 20;
constexpr uint32_t kRequestsPerRepeat = 100;
constexpr uint64_t kUuidVariant = uint64_t{1} << 63;

// Returns bits that look random. Different numbers give different bits.
uint64_t scramble(uint64_t number) {
  constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
  number = (number ^ number >> 32) * kOdd;
  number = (number ^ number >> 29) * kOdd;
  return number ^ number >> 32;
}

uint32_t scale_below(uint32_t bits, uint32_t end) { return uint64_t{bits} * end >> 32; }

int64_t make_cents(uint64_t number) { return 100 + scale_below(scramble(~number), 9'900); }

Uuid make_random_uuid(uint64_t number) {
  const uint64_t bits = scramble(number);
  return {(bits & ~uint64_t{0xf000}) | 0x4000, kUuidVariant | scramble(bits) >> 3 << 1};
}

}  // namespace

Workload::Workload(const WorkloadOptions& options, uint32_t caller)
    : options_(options),
      last_number_((uint64_t{options.series} * kCallersMax + caller) << 40),
      draw_count_(scramble(last_number_)) {
  CASBOOK_ASSERT(options.series <= kSeriesMax && caller < kCallersMax);
  CASBOOK_ASSERT(options.account_count >= kFirstCustomer && options.old_payment_count > 0);
}

void Workload::fill(std::vector<Request>& batch, size_t count) {
  CASBOOK_ASSERT(count > 0);
  now_ms_ = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  if (options_.flow == Flow::card) return fill_card(batch, count);
  batch.resize(count);
  for (Request& request : batch)
    request = options_.flow == Flow::plain ? make_payment(++last_number_) : make_read();
}

uint32_t Workload::draw_below(uint32_t end) { return scale_below(scramble(++draw_count_), end); }

Uuid Workload::make_id(uint64_t number) const {
  if (options_.has_random_ids) return make_random_uuid(number);
  return {now_ms_ << 16 | 0x7000, kUuidVariant | number << 1};
}

Request Workload::make_payment(uint64_t number) const {
  const uint32_t choice_count = options_.account_count + 1 - kFirstMerchant;
  const uint64_t bits = scramble(number | kUuidVariant);  // unrelated to the bits of the ID
  const uint32_t from = kFirstMerchant + scale_below(bits >> 32, choice_count);
  const uint32_t other = kFirstMerchant + scale_below(bits, choice_count - 1);
  return {.from = from,
          .to = other < from ? other : other + 1,
          .cents = make_cents(number),
          .id = make_id(number)};
}

Request Workload::make_read() {
  const uint64_t number = 1 + draw_below(options_.old_payment_count);
  Request request = make_payment(number);
  request.kind = options_.flow == Flow::lookup ? Kind::lookup : Kind::statement;
  request.id = make_random_uuid(number);
  return request;
}

Request Workload::make_hold() {
  const uint32_t customer =
      kFirstCustomer + draw_below(options_.account_count + 1 - kFirstCustomer);
  ++last_number_;
  return {.kind = Kind::hold,
          .from = draw_below(kHoldsPerRefusal) == 0 ? kEmptyAccount : customer,
          .to = kFirstMerchant + draw_below(kFirstCustomer - kFirstMerchant),
          .cents = make_cents(last_number_),
          .id = make_id(last_number_)};
}

Request Workload::follow_oldest(std::deque<Request>& originals, Kind kind) {
  CASBOOK_ASSERT(!originals.empty());
  Request request = originals.front();
  originals.pop_front();
  request.kind = kind;
  request.original = request.id;
  request.id = make_id(++last_number_);
  return request;
}

void Workload::fill_card(std::vector<Request>& batch, size_t count) {
  batch.clear();
  while (!to_repeat_.empty() && batch.size() < count) {
    batch.push_back(to_repeat_.front());
    batch.back().is_repeat = true;
    to_repeat_.pop_front();
  }
  size_t answered_holds = to_capture_.size();
  size_t answered_captures = to_refund_.size();
  while (batch.size() < count) {
    if (answered_captures > 0 && to_refund_.size() > options_.refund_age / kCapturesPerRefund) {
      --answered_captures;
      batch.push_back(follow_oldest(to_refund_, Kind::refund));
    } else if (answered_holds > 0 && to_capture_.size() > options_.open_hold_count) {
      --answered_holds;
      batch.push_back(follow_oldest(to_capture_, Kind::capture));
      if (draw_below(kCapturesPerRefund) == 0) to_refund_.push_back(batch.back());
    } else {
      batch.push_back(make_hold());
      if (batch.back().from != kEmptyAccount) to_capture_.push_back(batch.back());
    }
    if (draw_below(kRequestsPerRepeat) == 0) to_repeat_.push_back(batch.back());
  }
}

}  // namespace casbook::load
