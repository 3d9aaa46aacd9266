#include "speed/load/workload.h"

#include "base/assert.h"

namespace casbook::load {
namespace {

constexpr uint32_t kSeriesMax = (1 << 13) - 1;
constexpr int kCounterBits = 40;
constexpr uint64_t kNineDigits = 100'000'000;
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

// Returns a different order for each number. The first hundred million of the series 1 to 9 have
// nine digits.
uint64_t make_order(uint64_t number, uint32_t caller_count) {
  const uint64_t series = (number >> kCounterBits) / kCallersMax;
  const uint64_t caller = (number >> kCounterBits) % kCallersMax;
  const uint64_t index = number % (uint64_t{1} << kCounterBits) * caller_count + caller;
  return (index / kNineDigits * (kSeriesMax + 1) + series) * kNineDigits + index % kNineDigits;
}

bool will_be_refunded(const Request& capture) {
  return scale_below(scramble(capture.order), kCapturesPerRefund) == 0;
}

}  // namespace

Workload::Workload(const WorkloadOptions& options, uint32_t caller)
    : options_(options),
      last_number_((uint64_t{options.series} * kCallersMax + caller) << kCounterBits),
      draw_count_(scramble(last_number_)) {
  CASBOOK_ASSERT(options.series <= kSeriesMax && caller < options.caller_count);
  CASBOOK_ASSERT(options.caller_count <= kCallersMax);
  CASBOOK_ASSERT(options.account_count >= kFirstCustomer && options.old_payment_count > 0);
}

void Workload::fill(std::vector<Request>& batch, size_t count) {
  CASBOOK_ASSERT(count > 0);
  if (options_.series != 0 && options_.flow != Flow::lookup)
    now_ms_ = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  batch.resize(count);
  for (Request& request : batch) request = make_request();
}

void Workload::note_answered(const Request& request) {
  const bool is_card = options_.flow == Flow::card;
  if (request.is_repeat || !(is_card || options_.flow == Flow::steps)) return;
  if (request.kind == Kind::hold && request.from != kEmptyAccount) to_capture_.push_back(request);
  if (request.kind == Kind::capture && (!is_card || will_be_refunded(request)))
    to_refund_.push_back(request);
  if (is_card && draw_below(kRequestsPerRepeat) == 0) to_repeat_.push_back(request);
}

uint32_t Workload::draw_below(uint32_t end) { return scale_below(scramble(++draw_count_), end); }

Uuid Workload::make_id(uint64_t number) const {
  if (options_.has_random_ids) return make_random_uuid(number);
  return {now_ms_ << 16 | 0x7000, kUuidVariant | number << 1};
}

Request Workload::make_request() {
  if (options_.flow == Flow::plain) return make_payment(++last_number_);
  if (options_.flow == Flow::purchase) return make_purchase(Kind::pay);
  if (options_.flow == Flow::fee) return make_purchase(Kind::pay_with_fee);
  if (options_.flow == Flow::card) return make_card_request();
  return options_.flow == Flow::steps ? make_step() : make_read();
}

Request Workload::make_payment(uint64_t number) const {
  const uint32_t choice_count = options_.account_count + 1 - kFirstMerchant;
  const uint64_t bits = scramble(number | kUuidVariant);  // unrelated to the bits of the ID
  const uint32_t from = kFirstMerchant + scale_below(bits >> 32, choice_count);
  const uint32_t other = kFirstMerchant + scale_below(bits, choice_count - 1);
  return {.from = from,
          .to = other < from ? other : other + 1,
          .cents = make_cents(number),
          .order = make_order(number, options_.caller_count),
          .id = make_id(number)};
}

Request Workload::make_read() {
  const uint64_t number = 1 + draw_below(options_.old_payment_count);
  Request request = make_payment(number);
  request.kind = options_.flow == Flow::lookup ? Kind::lookup : Kind::statement;
  request.order = make_order(number, 1);
  return request;
}

Request Workload::make_purchase(Kind kind) {
  const uint32_t customer =
      kFirstCustomer + draw_below(options_.account_count + 1 - kFirstCustomer);
  ++last_number_;
  return {.kind = kind,
          .from = customer,
          .to = kFirstMerchant + draw_below(kFirstCustomer - kFirstMerchant),
          .cents = make_cents(last_number_),
          .order = make_order(last_number_, options_.caller_count),
          .id = make_id(last_number_)};
}

Request Workload::follow_oldest(std::deque<Request>& originals, Kind kind) {
  CASBOOK_ASSERT(!originals.empty());
  Request request = originals.front();
  originals.pop_front();
  request.kind = kind;
  request.has_failed = false;
  request.original = request.id;
  request.id = make_id(++last_number_);
  return request;
}

Request Workload::make_card_request() {
  if (!to_repeat_.empty()) {
    Request repeat = to_repeat_.front();
    to_repeat_.pop_front();
    repeat.is_repeat = true;
    return repeat;
  }
  if (!to_refund_.empty() && due_refund_count_ > options_.refund_age / kCapturesPerRefund) {
    --due_refund_count_;
    return follow_oldest(to_refund_, Kind::refund);
  }
  if (!to_capture_.empty() && open_hold_count_ > options_.open_hold_count) {
    --open_hold_count_;
    const Request capture = follow_oldest(to_capture_, Kind::capture);
    due_refund_count_ += will_be_refunded(capture);
    return capture;
  }
  Request hold = make_purchase(Kind::hold);
  if (draw_below(kHoldsPerRefusal) == 0) hold.from = kEmptyAccount;
  open_hold_count_ += hold.from != kEmptyAccount;
  return hold;
}

Request Workload::make_step() {
  if (open_hold_count_ >= options_.open_hold_count) {
    if (!to_capture_.empty()) return follow_oldest(to_capture_, Kind::capture);
    if (!to_refund_.empty()) return follow_oldest(to_refund_, Kind::refund);
  }
  ++open_hold_count_;
  return make_purchase(Kind::hold);
}

}  // namespace casbook::load
