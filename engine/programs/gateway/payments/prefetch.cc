#include "gateway/payments/prefetch.h"

#include "api/session_impl.h"
#include "base/assert.h"

namespace casbook::gateway {
namespace {

// COMMAND id ledger [OF hold] DEBIT account amount [CREDIT account amount], with either side first.
constexpr size_t kPayIdWord = 1;
constexpr size_t kPostingWords = 3;

bool begins_with_posting(Words words) {
  return words.size() >= kPostingWords &&
         (is_keyword(words[0], "debit") || is_keyword(words[0], "credit"));
}

// Returns the words from where such a request has its first posting.
Words find_usual_postings(Words words) {
  if (words.size() < 3 + kPostingWords) return {};
  if (is_keyword(words[0], "casbook.pay") || is_keyword(words[0], "casbook.hold"))
    return words.subspan(3);
  return is_keyword(words[0], "casbook.capture") ? words.subspan(5) : Words();
}

}  // namespace

void prefetch_payments(BookFile& file, std::span<const RequestReader> requests,
                       std::span<const FlatRequest> decoded) {
  CASBOOK_ASSERT(requests.size() <= kPrefetchedRequestsMax);
  std::array<std::string_view, kPrefetchedRequestsMax> ids;
  std::array<std::string_view, AccountCache::kWordsMax> names;
  std::array<const client::Transfer*, kPrefetchedRequestsMax> transfers{};
  size_t count = 0;
  for (const RequestReader& request : requests) {
    if (request.is_frame()) {
      const auto* const transfer = decoded[&request - requests.data()].find<client::Transfer>();
      if (!transfer || transfer->postings.empty()) continue;
      transfers[count] = transfer;
      ids[count] = transfer->id;
      names[2 * count] = transfer->postings[0].account;
      names[2 * count + 1] = transfer->postings[transfer->postings.size() > 1].account;
      ++count;
      continue;
    }
    const Words words = request.words();
    const Words first = find_usual_postings(words);
    if (!begins_with_posting(first)) continue;
    const Words second = first.subspan(kPostingWords);
    ids[count] = words[kPayIdWord];
    names[2 * count] = first[1];
    names[2 * count + 1] = begins_with_posting(second) ? second[1] : first[1];
    ++count;
  }
  if (count < 2) return;
  std::array<std::optional<Account>, AccountCache::kWordsMax> accounts;
  file.accounts().find_all(std::span(names).first(2 * count), std::span(accounts).first(2 * count));
  PaymentRequest request{Payment(PaymentId{})};
  for (size_t i = 0; i < count; ++i) {
    const auto id = ExternalId::parse(ids[i]);
    if (!id || !accounts[2 * i] || !accounts[2 * i + 1]) continue;
    Payment& payment = *std::construct_at(&request.payment, PaymentId{*id});
    payment.debit(*accounts[2 * i], 1).credit(*accounts[2 * i + 1], 1);
    request.terms.kind = transfers[i] ? transfers[i]->kind : PaymentKind::payment;
    if (book::is_step_of_hold(request.terms.kind))
      if (const auto hold = ExternalId::parse(transfers[i]->related))
        request.terms.related = {*hold};
    book::PaymentIds::Key key;
    SessionAccess::impl_of(file.session()).prefetch(request, key);
  }
}

std::string_view guess_sought_id(Words words, const FlatRequest* flat) {
  if (const auto* const transfer = flat ? flat->find<client::Transfer>() : nullptr)
    return transfer->kind == PaymentKind::refund ? transfer->related : std::string_view();
  if (words.size() < 2) return {};
  if (is_keyword(words[0], "casbook.payment")) return words[1];
  if (!is_keyword(words[0], "casbook.refund")) return {};
  for (size_t i = 3; i + 1 < words.size(); ++i)
    if (is_keyword(words[i], "of")) return words[i + 1];
  return {};
}

std::vector<PaymentId> list_sought_ids(RequestReader reader, std::string_view input,
                                       size_t count_max) {
  std::vector<PaymentId> ids;
  FlatRequest flat;
  while (ids.size() < count_max && reader.read(input, true) == RequestReader::Status::complete) {
    input.remove_prefix(find_frames(reader, input).value_or(reader.bytes()));
    const bool is_flat = reader.is_frame() && flat.read(reader.words()[0]);
    const std::string_view word = guess_sought_id(reader.words(), is_flat ? &flat : nullptr);
    if (word.empty()) continue;
    if (const auto id = PaymentId::parse(word)) ids.push_back(*id);
  }
  return ids;
}

}  // namespace casbook::gateway
