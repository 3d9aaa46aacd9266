#include "files/matching/known_ids.h"

#include <ranges>

#include "book/accounts/payment_record.h"
#include "book/accounts/slot_check.h"
#include "book/ids/id_form.h"

namespace casbook::files {
namespace {

KnownId make_known_id(const PaymentId& id, std::optional<book::ShortTag> file_tag,
                      const service::StoredAnswer& answer) {
  return {id,
          file_tag,
          answer.content,
          answer.position,
          answer.time_ms,
          answer.executed || answer.refusal == Code::outcome_unknown};
}

}  // namespace

void KnownIds::prefetch(std::span<const PaymentId> ids) {
  const auto answers = book_.find_answers(ids);
  if (!answers) failure_ = answers.error();
  for (size_t i = 0; answers && i < ids.size(); ++i) {
    std::optional<KnownId>& known = looked_up_[ids[i].value.canonical().text()];
    if (const auto& answer = (*answers)[i]) known = make_known_id(ids[i], {}, *answer);
  }
}

Result<Position> KnownIds::find_position(const PaymentId& id) {
  if (!failure_) return failure_.error();
  if (book_.local()) {
    const auto known = book_.lookup(id);
    if (known.is_unknown()) return known.error();
    return known.is_found() ? known->position : Position{};
  }
  const std::string key = id.value.canonical().text();
  if (!looked_up_.contains(key)) prefetch({&id, 1});
  if (!failure_) return failure_.error();
  const std::optional<KnownId>& known = looked_up_.at(key);
  return known ? known->position : Position{};
}

std::vector<uint64_t> KnownIds::hash_contents(const Payment& payment) const {
  book::PaymentContent content;
  content.take(payment);
  const auto core = book_.local() ? BookAccess::core_of(*book_.local()) : nullptr;
  if (!core || !book::SlotTable(core->store).head().is_placed()) return {content.hash()};
  return {content.hash(), book::placed_content(core->store, core->tables, payment)};
}

std::unordered_map<uint64_t, PaymentId> KnownIds::index_digests(std::vector<PaymentId> ids) const {
  for (const auto& [key, known] : looked_up_)
    if (known) ids.push_back(known->id);
  std::unordered_map<uint64_t, PaymentId> by_digest;
  for (const PaymentId& id : ids) {
    book::IdForm form{};
    form.take(id.value);
    if (form.kind == book::kDigestKind) by_digest.emplace(form.words[0], id);
  }
  return by_digest;
}

Result<std::vector<KnownId>> KnownIds::scan(
    std::span<const book::ShortTag> tags, std::span<const uint64_t> contents,
    const std::function<std::vector<PaymentId>()>& list_likely_ids) {
  if (!failure_) return failure_.error();
  std::map<std::pair<Position, std::string>, KnownId> found;
  for (const auto& [key, known] : looked_up_)
    if (known) found.try_emplace({known->position, key}, *known);
  std::optional<std::unordered_map<uint64_t, PaymentId>> likely;
  const auto add = [&](const service::ScannedId& item) {
    if (item.id.empty() && !likely) likely = index_digests(list_likely_ids());
    const auto parsed = PaymentId::parse(item.id);
    const PaymentId id = item.id.empty() ? (*likely)[item.digest] : parsed ? *parsed : PaymentId{};
    const KnownId known = make_known_id(id, item.file_tag, item.answer);
    found.try_emplace({known.position, known.has_text() ? id.value.canonical().text()
                                                        : '\0' + std::to_string(item.digest)},
                      known);
    return true;
  };
  // Each of the two lists gets half of a request.
  const size_t count_max = book_.count_in_request(2 * (sizeof(uint32_t) + 1));
  while (!tags.empty() || !contents.empty()) {
    service::ScanIds request;
    for (; !tags.empty() && request.file_tags.size() < count_max; tags = tags.subspan(1))
      request.file_tags.push_back(tags.front());
    for (; !contents.empty() && request.contents.size() < count_max; contents = contents.subspan(1))
      request.contents.push_back(static_cast<uint32_t>(contents.front()));
    if (auto read = book_.read_items(request, add); !read) return read.error();
  }
  return std::ranges::to<std::vector>(std::views::values(found));
}

}  // namespace casbook::files
