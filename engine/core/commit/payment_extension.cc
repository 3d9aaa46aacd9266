#include "commit/payment_extension.h"

#include "base/assert.h"
#include "commit/store.h"

namespace casbook::commit {

namespace {

constexpr ExtensionShape kLargestShape{.postings = kPostingsMax,
                                       .sides = 1,
                                       .id_text_bytes = kPaymentIdBytesMax,
                                       .reference_bytes = kReferenceBytesMax,
                                       .has_id_rest = true,
                                       .user_words = kUserWordsMax,
                                       .is_placed = true};
constexpr uint32_t kExtensionSlotsMax = kLargestShape.slots();
static_assert(kExtensionSlotsMax == 4 && kLargestShape.is_valid());
static_assert(ExtensionShape::unpack(kLargestShape.pack()).words() == kLargestShape.words());

// The stored form. Word 0 is the shape, below a checksum of the shape and all other words.
using StoredExtension = uint64_t[kExtensionSlotsMax * kPaymentWords];

// Calls each(word) for the words after word 0, in their stored order.
template <class Extension, class Each>
void visit_extension_words(Extension& extension, Each each) {
  const ExtensionShape shape = extension.shape;
  each(extension.credited_amount);
  for (auto& posting : std::span(extension.further, shape.postings - 2)) {
    each(posting.account);
    each(posting.amount);
    each(posting.version);
    each(posting.before);
  }
  if (shape.has_id_rest) {
    for (auto& word : extension.id_rest) each(word);
    for (auto& word : extension.former_rest) each(word);
  }
  for (auto& word : std::span(extension.id_text, shape.id_text_words())) each(word);
  for (auto& word : std::span(extension.reference, count_reference_words(shape.reference_bytes)))
    each(word);
  for (auto& word : std::span(extension.user, shape.user_words)) each(word);
  if (!shape.is_placed) return;
  each(extension.placed_content);
  each(extension.slots_version);
}

uint64_t link_of(uint64_t slot_status, uint64_t reference) { return slot_status ^ reference; }

// Returns false if the slot does not belong to that payment, or stopped doing so meanwhile.
bool load_extension_slot(const PaymentRecord& slot, uint64_t reference, std::span<uint64_t> into) {
  const uint64_t status = slot.status.lo.load_relaxed();
  const uint64_t link = slot.status.hi.load_relaxed();
  const base::AtomicU64* const body = &slot.body.head;
  for (size_t i = 0; i < into.size(); ++i) into[i] = body[i].load_relaxed();
  // [recycle] Fence: the link and the words before the second look.
  base::acquire_fence();
  if (base::mutated(base::Mutant::extension_link_unchecked)) return true;
  return slot.status.lo.load_relaxed() == status && link == link_of(status, reference);
}

bool parse_extension(const StoredExtension& stored, uint32_t slots, PaymentExtension& extension) {
  const auto packed_shape = static_cast<uint32_t>(stored[0]);
  extension.shape = ExtensionShape::unpack(packed_shape);
  if (!extension.shape.is_valid() || extension.shape.slots() != slots) return false;
  uint64_t sum = base::crc32c(UINT32_MAX, packed_shape);
  const uint64_t* next = stored + 1;
  visit_extension_words(extension, [&](uint64_t& word) {
    word = *next++;
    sum = base::crc32c(sum, word);
  });
  return sum == stored[0] >> 32;
}

}  // namespace

void store_extension(const Store& store, const PaymentExtension& extension, PaymentRecord& record,
                     uint64_t reference) {
  CASBOOK_ASSERT(extension.shape.is_valid() && !extension.shape.has_id_rest);
  StoredExtension stored;
  uint64_t sum = base::crc32c(UINT32_MAX, extension.shape.pack());
  uint32_t count = 1;
  visit_extension_words(extension, [&](uint64_t word) {
    stored[count++] = word;
    sum = base::crc32c(sum, word);
  });
  stored[0] = extension.shape.pack() | sum << 32;
  PaymentRecord* slot = &record - extension.shape.slots();
  for (uint32_t done = 0; done < count; done += kPaymentWords, ++slot) {
    const uint64_t status = make_payment_status(store.next_reference(*slot), State::initial);
    // [recycle] Release and fence: as in Committer::publish().
    slot->status.lo.store_release(status);
    base::release_fence();  // [recycle]
    slot->status.hi.store_relaxed(link_of(status, reference));
    base::store_words_relaxed(&slot->body.head, stored + done,
                              std::min(count - done, kPaymentWords));
    base::fault_point(base::FaultPoint::payment_after_extension_slot);
  }
}

Loaded load_payment(const Store& store, uint64_t reference, PaymentImage& image) {
  const PaymentRecord* const record = store.find_payment(reference);
  CASBOOK_ASSERT(record != nullptr);
  image.words = load_words(*record);
  const uint32_t slots = count_extension_slots(image.words);
  if (slots == 0) [[likely]]
    return Loaded::whole;
  if (slots > std::min(kExtensionSlotsMax, store.count_slots_before(reference)))
    return Loaded::damaged;
  StoredExtension stored;
  for (uint32_t i = 0; i < slots; ++i) {
    const std::span into(stored + size_t{i} * kPaymentWords, kPaymentWords);
    if (!load_extension_slot(*(record - slots + i), reference, into))
      return Loaded::extension_reused;
  }
  return parse_extension(stored, slots, image.extension) ? Loaded::whole : Loaded::damaged;
}

}  // namespace casbook::commit
