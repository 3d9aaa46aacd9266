#include "files/matching/known_ids.h"

#include <ranges>

#include "book/accounts/payment_record.h"
#include "book/accounts/slot_check.h"

namespace casbook::files {
namespace {

KnownId make_known_id(const PaymentId& id, const service::StoredAnswer& answer) {
  return {id, answer.content, answer.position, answer.time_ms,
          answer.executed || answer.refusal == Code::outcome_unknown};
}

}  // namespace

void KnownIds::prefetch(std::span<const PaymentId> ids) {
  const auto answers = book_.find_answers(ids);
  if (!answers) failure_ = answers.error();
  for (size_t i = 0; answers && i < ids.size(); ++i) {
    std::optional<KnownId>& known = looked_up_[ids[i].value.canonical().text()];
    if (const auto& answer = (*answers)[i]) known = make_known_id(ids[i], *answer);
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

Result<std::vector<KnownId>> KnownIds::scan(std::span<const std::string> heads,
                                            std::span<const uint64_t> contents) {
  if (!failure_) return failure_.error();
  std::map<std::pair<Position, std::string>, KnownId> found;
  for (const auto& [key, known] : looked_up_)
    if (known) found.try_emplace({known->position, key}, *known);
  const auto add = [&](const std::pair<std::string, service::StoredAnswer>& item) {
    if (const auto id = PaymentId::parse(item.first))
      found.try_emplace({item.second.position, id->value.canonical().text()},
                        make_known_id(*id, item.second));
    return true;
  };
  // Each of the two lists gets half of a request.
  const size_t heads_max = book_.count_in_request(2 * (kAccountIdBytesMax + 1));
  const size_t contents_max = book_.count_in_request(2 * (sizeof(uint32_t) + 1));
  while (!heads.empty() || !contents.empty()) {
    service::ScanIds request;
    for (; !heads.empty() && request.heads.size() < heads_max; heads = heads.subspan(1))
      request.heads.push_back(heads.front());
    for (; !contents.empty() && request.contents.size() < contents_max;
         contents = contents.subspan(1))
      request.contents.push_back(static_cast<uint32_t>(contents.front()));
    if (auto read = book_.read_items(request, add); !read) return read.error();
  }
  return std::ranges::to<std::vector>(std::views::values(found));
}

}  // namespace casbook::files
