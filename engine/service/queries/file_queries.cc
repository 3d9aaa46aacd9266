// Reads what `casbook apply` asks before it pays: payment IDs, and the record of files.
#include "service/queries/queries.h"

#include <unordered_set>

#include "api/book_impl.h"
#include "api/refusal.h"
#include "book/accounts/slot_table.h"
#include "book/pay/file_blocks.h"
#include "service/history/known_ids.h"
#include "service/queries/payment_details.h"

namespace casbook::service {
namespace {

constexpr size_t kIdsInPageMax = 4096;
constexpr size_t kTaggedInPageMax = 1000;

Result<void> check_list(const Inquiry& in, size_t size) {
  if (size <= in.limit(kListItemsMax)) return {};
  return base::bad_argument("expected at most " + std::to_string(kListItemsMax) +
                            " items in a list");
}

StoredAnswer restate_answer(const book::IdAnswer& answer) {
  return {answer.code == 0,
          static_cast<Code>(answer.code),
          {answer.position},
          answer.time_ms,
          answer.content};
}

Result<std::optional<StoredAnswer>> find_stored_answer(const Inquiry& in, const PaymentId& id,
                                                       PaymentDescriber& describer) {
  const auto stored = in.core.ids.find(id);
  if (book::is_unreadable(stored)) return book::spill_unreadable();
  // The table alone knows neither a payment's accounts, nor whether one is between two groups.
  const book::SlotHead head = book::SlotTable(in.core.store).head();
  const bool is_unsharded = !head.is_placed() && !head.awaits_ids;
  if (is_unsharded && (!stored || in.reads_all())) return stored.transform(restate_answer);
  const api::Lookup known(api::look_up(in.book, id, {}));
  if (known.is_absent()) return std::optional<StoredAnswer>();
  const bool has_several_payers = known.is_unknown() && known.error().code == Code::bad_argument;
  if (has_several_payers)
    return std::optional(in.reads_all() ? StoredAnswer{.slot = kSlotCount} : StoredAnswer{});
  if (known.is_unknown()) return known.error();
  if (!describer.may_read(*known)) return std::optional(StoredAnswer{});
  const auto slot = find_slot_of_id(in.core, id);
  if (!slot) return slot.error();
  return std::optional(StoredAnswer{known->executed, known->refusal, known->position,
                                    known->time_ms, stored && in.reads_all() ? stored->content : 0,
                                    *slot});
}

}  // namespace

// A sender with either right can already tell whether an ID is in use.
Result<FindAnswers::Answer> execute(const FindAnswers& request, const Inquiry& in) {
  if (!in.rights.has(Right::pay) && !in.rights.has(Right::read))
    return in.rights.lacks(Right::read);
  if (auto checked = check_list(in, request.ids.size()); !checked) return checked.error();
  PaymentDescriber describer(in.book, in.rights);
  FindAnswers::Answer answers;
  answers.reserve(request.ids.size());
  for (const std::string& text : request.ids) {
    PaymentId id;
    const auto checked = parse_id("payment id", text, id);
    const auto answer = checked ? find_stored_answer(in, id, describer) : checked.error();
    if (!answer) return answer.error();
    answers.push_back(*answer);
  }
  return api::read_in(in.core, Result(std::move(answers)));
}

Result<IdPage> execute(const ScanIds& request, const Inquiry& in) {
  auto done = in.rights.expect_unrestricted_read();
  if (done) done = check_list(in, std::max(request.file_tags.size(), request.contents.size()));
  if (!done) return done.error();
  const std::unordered_set<book::ShortTag> tags(request.file_tags.begin(), request.file_tags.end());
  const std::unordered_set<uint32_t> contents(request.contents.begin(), request.contents.end());
  // The page keeps the oldest IDs, and never some of one position without the others.
  std::multimap<Position, ScannedId> found;
  IdPage page;
  done = scan_ids(in.core, [&](const book::IdForm& form, const book::IdAnswer& answer) {
    const Position position{answer.position};
    if (position <= request.cursor || (page.next && position > *page.next)) return;
    const auto tag = form.find_file_tag();
    const bool is_of_files = tag && tags.contains(*tag);
    if (!is_of_files && !contents.contains(static_cast<uint32_t>(answer.content))) return;
    found.emplace(position, ScannedId{id_of_form(form).value.text(), form.words[0], tag,
                                      restate_answer(answer)});
    const Position newest = found.rbegin()->first;
    if (found.size() <= in.limit(kIdsInPageMax) || found.begin()->first == newest) return;
    found.erase(newest);
    page.next = found.rbegin()->first;
  });
  if (!done) return done.error();
  for (auto& [position, known] : found) page.items.push_back(std::move(known));
  done = name_digests(BookAccess::core_of(in.book), page.items);
  return done ? Result(std::move(page)) : done.error();
}

Result<TaggedPage> execute(const ReadTagged& request, const Inquiry& in) {
  if (auto allowed = in.rights.expect_unrestricted_read(); !allowed) return allowed.error();
  TaggedPage page;
  PaymentDescriber describer(in.book, in.rights);
  const size_t count = in.limit(kTaggedInPageMax);
  const auto has_gap =
      read_executed(BookAccess::core_of(in.book), request.cursor.value_or(Position{}),
                    [&](const PaymentInfo& one) {
                      if (one.user_data[0] == request.tag)
                        page.items.push_back(describer.describe(one));
                      return page.items.size() < count;
                    });
  if (!has_gap) return has_gap.error();
  page.has_gap = *has_gap;
  if (page.items.size() >= count) page.next = Position{page.items.back().view.position.value + 1};
  return page;
}

Result<FileTags> execute(const ListFileTags&, const Inquiry& in) {
  const auto allowed = in.rights.expect_unrestricted_read();
  return allowed ? list_file_tags(BookAccess::core_of(in.book)) : allowed.error();
}

Result<ReadFileBlocks::Answer> execute(const ReadFileBlocks& request, const Inquiry& in) {
  if (auto allowed = in.rights.expect_unrestricted_read(); !allowed) return allowed.error();
  if (request.count > in.limit(book::kFileBlocksInCallMax))
    return base::bad_argument("count: expected at most 512");
  return api::read_in(
      in.core, book::read_file_blocks(in.core.store, in.core.tables, request.first, request.count));
}

}  // namespace casbook::service
