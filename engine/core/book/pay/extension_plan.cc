#include "book/pay/extension_plan.h"

#include <cstring>

#include "book/postings.h"

namespace casbook::book {

namespace {

// Returns the sides as ExtensionShape has them, or 0 if the short path does not take the postings.
uint32_t find_sides(std::span<const Posting> postings, uint64_t account_count) {
  uint32_t sides = 0;
  WideAmount sum = 0;
  for (size_t i = 0; i < postings.size(); ++i) {
    const Posting& posting = postings[i];
    if (posting.amount <= 0 || posting.side > Side::credit ||
        posting.account.index >= account_count ||
        posting.account.ledger != postings[0].account.ledger)
      return 0;
    for (const Posting& earlier : postings.first(i))
      if (earlier.account.index == posting.account.index) return 0;
    sides |= static_cast<uint32_t>(posting.side) << i;
    sum += signed_amount(posting);
  }
  return sum == 0 ? sides : 0;
}

// Precondition: the text ends in the last of the words.
void copy_padded(std::string_view text, std::span<uint64_t> words) {
  words.back() = 0;
  std::memcpy(words.data(), text.data(), text.size());
}

void describe_id(const ExternalId& id, const IdForm& form, commit::PaymentExtension& extension) {
  commit::ExtensionShape& shape = extension.shape;
  shape.id_text_bytes = id.size() == form.bytes ? 0 : id.size();
  if (id.has_digest())
    copy_padded(id.long_text(), {extension.id_text, shape.id_text_words()});
  else if (shape.id_text_bytes != 0)
    std::ranges::copy(id.words(), extension.id_text);
}

}  // namespace

void describe_user(std::string_view name, commit::PaymentExtension& extension) {
  CASBOOK_ASSERT(name.size() <= sizeof extension.user);
  extension.shape.user_words = commit::count_user_words(name.size());
  std::ranges::fill(extension.user, 0);
  name.copy(reinterpret_cast<char*>(extension.user), sizeof extension.user);
}

bool describe_extension(const Payment& payment, const PaymentIds::Key& key, uint64_t account_count,
                        commit::PaymentExtension& extension) {
  if (payment.posting_count() > kPostingsMax || defect_beside_postings(payment)) return false;
  commit::ExtensionShape& shape = extension.shape;
  shape.postings = payment.posting_count();
  shape.sides = find_sides(postings_of(payment), account_count);
  if (shape.sides == 0) return false;
  describe_id(payment.id().value, key.form, extension);
  const std::string_view reference = payment.reference();
  shape.reference_bytes = static_cast<uint32_t>(reference.size());
  if (!reference.empty())
    copy_padded(reference, {extension.reference, commit::count_reference_words(reference.size())});
  describe_user(payment.user(), extension);
  return true;
}

}  // namespace casbook::book
