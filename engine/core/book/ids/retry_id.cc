#include "book/ids/retry_id.h"

#include "base/hash.h"

namespace casbook::book {

PaymentId make_retry_id(const PaymentId& id) {
  const ExternalId canonical = id.value.canonical();
  const std::string text = canonical.text().append(kRetrySuffix);
  const int64_t time_ms = canonical.own_time_ms();
  if (time_ms < 0 && text.size() <= sizeof canonical.words())
    if (const auto readable = PaymentId::parse(text)) return *readable;
  const XXH128_hash_t hash = XXH3_128bits(text.data(), text.size());
  const uint64_t high = time_ms < 0
                            ? (hash.high64 & ~uint64_t{0xf000}) | 0x8000
                            : static_cast<uint64_t>(time_ms) << 16 | 0x7000 | (hash.high64 & 0xfff);
  return {ExternalId::of_uuid(high, hash.low64 >> 2 | uint64_t{1} << 63)};
}

}  // namespace casbook::book
