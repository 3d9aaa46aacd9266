#include "gateway/commands/prefetch.h"

#include "base/assert.h"

namespace casbook::gateway {

namespace {

// CASBOOK.PAY id ledger DEBIT account amount CREDIT account amount, with either side first.
constexpr size_t kPayIdWord = 1;
constexpr size_t kPayAccountWords[] = {4, 7};
constexpr size_t kPayWordsMin = 9;

bool names_side(std::string_view word) {
  return is_keyword(word, "debit") || is_keyword(word, "credit");
}

bool is_usual_payment(Words words) {
  return words.size() >= kPayWordsMin && is_keyword(words[0], "casbook.pay") &&
         names_side(words[kPayAccountWords[0] - 1]) && names_side(words[kPayAccountWords[1] - 1]);
}

}  // namespace

void prefetch_payments(BookFile& file, std::span<const RequestReader> requests) {
  CASBOOK_ASSERT(requests.size() <= kPrefetchedRequestsMax);
  std::array<std::string_view, kPrefetchedRequestsMax> ids;
  std::array<std::string_view, AccountCache::kWordsMax> names;
  size_t count = 0;
  for (const RequestReader& request : requests) {
    const Words words = request.words();
    if (!is_usual_payment(words)) continue;
    ids[count] = words[kPayIdWord];
    names[2 * count] = words[kPayAccountWords[0]];
    names[2 * count + 1] = words[kPayAccountWords[1]];
    ++count;
  }
  if (count < 2) return;
  std::array<std::optional<Account>, AccountCache::kWordsMax> accounts;
  file.accounts().find_all(std::span(names).first(2 * count), std::span(accounts).first(2 * count));
  for (size_t i = 0; i < count; ++i) {
    const auto id = ExternalId::parse(ids[i]);
    if (!id || !accounts[2 * i] || !accounts[2 * i + 1]) continue;
    Payment payment(PaymentId{*id});
    payment.debit(*accounts[2 * i], 1).credit(*accounts[2 * i + 1], 1);
    file.session().prefetch(payment);
  }
}

}  // namespace casbook::gateway
