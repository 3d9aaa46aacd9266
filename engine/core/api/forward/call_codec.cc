#include "api/forward/call_codec.h"

namespace casbook::api {

namespace {

// Beside the values of ExternalId::Kind: the text that has to be parsed again.
constexpr uint64_t kLongId = 0x7f;
constexpr uint64_t kTextFromFile = 0x7e;
constexpr size_t kBinaryIdBytes = 16;

}  // namespace

void CallWriter::put_text(std::string_view text) {
  put_number(text.size());
  const auto bytes = std::as_bytes(std::span(text));
  into_.insert(into_.end(), bytes.begin(), bytes.end());
}

// The words lack a long text.
void CallWriter::put(const ExternalId& id) {
  if (!id.long_text().empty()) {
    put_number(kLongId);
    return put_text(id.long_text());
  }
  const bool is_text = id.kind() == ExternalId::Kind::text;
  put_number(is_text && id.is_from_file() ? kTextFromFile : static_cast<uint64_t>(id.kind()));
  const size_t bytes = std::min<size_t>(id.size(), sizeof id.words());
  put_text({reinterpret_cast<const char*>(id.words().data()), is_text ? bytes : kBinaryIdBytes});
}

// One posting or guard too many is sent as a count, so that the leader refuses it too.
void CallWriter::put(const Payment& payment) {
  (*this)(payment.id(), payment.code(), payment.user_data());
  put_text(payment.reference());
  put_text(payment.user());
  first_of(payment.postings(), payment.posting_count());
  put(payment.posting_count() > kPaymentPostingsMax);
  first_of(payment.guards(), payment.guard_count());
  put(payment.guard_count() > kPaymentGuardsMax);
}

uint64_t CallReader::get_number(uint64_t max) {
  uint64_t number = 0;
  for (uint32_t shift = 0; is_good_ && !rest_.empty() && shift < 64; shift += 7) {
    const auto byte = static_cast<uint64_t>(rest_.front());
    rest_ = rest_.subspan(1);
    number |= (byte & 0x7f) << shift;
    if (byte >= 0x80) continue;
    if (number <= max) return number;
    break;
  }
  is_good_ = false;
  return 0;
}

std::string_view CallReader::get_text() {
  const uint64_t size = get_number();
  is_good_ &= size <= rest_.size();
  if (!is_good_) return {};
  const std::string_view text(reinterpret_cast<const char*>(rest_.data()), size);
  rest_ = rest_.subspan(size);
  return text;
}

// Bytes that are no ID become the empty ID, which every call refuses.
void CallReader::get(ExternalId& id) {
  const uint64_t kind = get_number(kLongId);
  const std::string_view text = get_text();
  if (kind == kLongId) {
    const auto parsed = ExternalId::parse(text);
    id = parsed ? *parsed : ExternalId{};
    return;
  }
  std::array<uint64_t, 5> words{};
  const size_t size = text.copy(reinterpret_cast<char*>(words.data()), sizeof words);
  const bool is_from_file = kind == kTextFromFile;
  id = ExternalId::of_words(
      is_from_file ? ExternalId::Kind::text : static_cast<ExternalId::Kind>(kind),
      static_cast<uint8_t>(size), words);
  id.mark_from_file(is_from_file);
}

void CallReader::get(PaymentList& payments) {
  const uint64_t count = get_number(std::min<uint64_t>(kItemsMax, rest_.size()));
  payments.owned.reserve(count);
  for (uint64_t i = 0; i < count && is_good_; ++i) {
    PaymentId id;
    uint32_t code = 0;
    std::array<uint64_t, 2> user_data{};
    (*this)(id, code, user_data);
    Payment& payment = payments.owned.emplace_back(id);
    payment.code(code).user_data(user_data[0], user_data[1]).reference(get_text());
    payment.user(get_text());
    for (uint64_t left = get_number(kPaymentPostingsMax); left > 0; --left) {
      Posting posting;
      get(posting);
      is_good_ &= posting.side == Side::debit || posting.side == Side::credit;
      payment.add(posting);
    }
    if (get_number(1) != 0) payment.add({});
    for (uint64_t left = get_number(kPaymentGuardsMax); left > 0; --left) {
      Lease guard;
      get(guard);
      payment.guard(guard);
    }
    if (get_number(1) != 0) payment.guard({});
  }
  payments.items = payments.owned;
}

}  // namespace casbook::api
