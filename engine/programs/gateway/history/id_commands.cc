// CASBOOK.USED, .IDS and .TAGGED: what `casbook apply` asks before it pays.
#include <map>
#include <set>

#include "book/ids/payment_ids.h"
#include "book/spill/spill_view.h"
#include "gateway/commands/query.h"
#include "gateway/history/payment_reply.h"
#include "gateway/payments/visibility.h"
#include "service/history/known_ids.h"
#include "service/ledger_service.h"

namespace casbook::gateway {

namespace {

constexpr size_t kIdsInPageMax = 4096;
constexpr size_t kTaggedInPageMax = 1000;

Result<std::set<uint64_t>> parse_number_list(std::string_view field, std::string_view list) {
  const auto items = split_list(list);
  if (!items) return items.error();
  std::set<uint64_t> numbers;
  for (const std::string& item : *items) {
    const auto number = parse_integer<uint64_t>(item);
    if (!number) return bad_word(field, "a whole number on each line", item);
    numbers.insert(*number);
  }
  return numbers;
}

// Runs work(core, user) as a job. The request is tried again until that is done, so the job also
// parses the lists.
template <class Work>
auto offload_with_user(Call& call, JobQueue& queue, Work work) {
  return call.offload(queue, std::to_string(call.service.file_number),
                      [core = call.file->share_core(), user = call.client.user,
                       work = std::move(work)] { return work(core, *user); });
}

// A user with either right can already tell whether an ID is in use.
Result<void> begin_asking_for_ids(Query& query) {
  const User& user = query.call.user();
  return begin_reading_here(query, 2, level_options_and(),
                            user.expect(user.has(Right::pay) ? Right::pay : Right::read));
}

struct IdUseReport {
  book::IdAnswer answer;
  bool is_readable = false;
  book::PayerSlot slot{};
};

Result<std::vector<std::optional<IdUseReport>>> find_uses(const api::Core& core, const Book& book,
                                                          const User& user, std::string_view list) {
  const auto ids = parse_id_list<PaymentId>("payment id", list);
  if (!ids) return ids.error();
  std::vector<std::optional<IdUseReport>> uses;
  for (const PaymentId& id : *ids) {
    const auto answer = core.ids.find(id);
    if (book::is_unreadable(answer)) return book::spill_unreadable();
    uses.emplace_back();
    if (!answer) continue;
    IdUseReport use{*answer, user.has_everywhere(Right::read)};
    if (!use.is_readable)
      if (const auto known = book.lookup(id); known && known->position.value == answer->position)
        use.is_readable = may_read_payment(core, user, *known);
    const auto slot = service::find_slot_of_id(core, id);
    if (!slot) return slot.error();
    use.slot = *slot;
    uses.back() = use;
  }
  return uses;
}

Result<void> run_used(Call& call) {
  Query query{call};
  if (auto begun = begin_asking_for_ids(query); !begun) return begun;
  const auto uses = offload_with_user(
      call, call.service.journal_jobs,
      [book = call.file->share_book(), list = std::string(call.words[1])](
          const auto& core, const User& user) { return find_uses(*core, *book, user, list); });
  if (!uses) return uses.error();
  Reply& reply = call.reply.array(uses->size());
  for (const std::optional<IdUseReport>& use : *uses) {
    if (!use || !use->is_readable) {
      reply.integer(use.has_value());
      continue;
    }
    const book::IdAnswer& answer = use->answer;
    reply.map(4 + use->slot.has_value()).text("outcome");
    reply.text(answer.code == 0 ? "executed" : code_name(static_cast<Code>(answer.code)));
    reply.text("position").position({answer.position});
    reply.text("time_ms").integer(answer.time_ms);
    // The hash would let a user try out the indexes of accounts.
    const bool shows_content = call.user().has_everywhere(Right::read);
    reply.text("content").text(std::to_string(shows_content ? answer.content : 0));
    if (use->slot) reply.text("slot").integer(*use->slot);
  }
  return {};
}

struct IdPage {
  std::multimap<Position, service::KnownId> ids;
  Position last{UINT64_MAX};  // the page has no later ID
  Position oldest{UINT64_MAX};

  // Keeps the oldest IDs, and never some of one position without the others.
  void add(const service::KnownId& known) {
    if (known.position > last) return;
    ids.emplace(known.position, known);
    if (ids.size() <= kIdsInPageMax || ids.begin()->first == ids.rbegin()->first) return;
    ids.erase(Position(ids.rbegin()->first));
    last = ids.rbegin()->first;
  }
};

struct IdScan {
  std::string prefix_list;
  std::string content_list;
  Position after;

  Result<IdPage> operator()(const std::shared_ptr<api::Core>& core, const User&) const {
    const auto prefixes = split_list(prefix_list);
    if (!prefixes) return prefixes.error();
    const auto contents = parse_number_list("contents", content_list);
    if (!contents) return contents.error();
    const std::set<std::string, std::less<>> heads(prefixes->begin(), prefixes->end());
    const auto has_head = [&](const ExternalId& id) {
      if (heads.empty() || id.kind() != ExternalId::Kind::text) return false;
      const std::string text = id.text();
      return heads.contains(std::string_view(text).substr(0, text.find('/')));
    };
    IdPage page;
    const auto scanned = service::LocalKnownIds(core).scan({}, [&](const service::KnownId& known) {
      page.oldest = std::min(page.oldest, known.position);
      const bool has_content = contents->contains(static_cast<uint32_t>(known.content));
      if (known.position > after && (has_content || has_head(known.id.value))) page.add(known);
    });
    if (!scanned) return scanned.error();
    return page;
  }
};

Result<void> run_ids(Call& call) {
  Query query{call};
  const auto allowed = call.user().expect_unrestricted_read();
  if (auto begun = begin_reading_here(query, 3, level_options_and(kCursorOption), allowed); !begun)
    return begun;
  const auto page = offload_with_user(call, call.service.search_jobs,
                                      IdScan{std::string(call.words[1]), std::string(call.words[2]),
                                             query.since.value_or(Position{})});
  if (!page) return page.error();
  const auto or_none = [](Position position) {
    return position.value == UINT64_MAX ? Position{} : position;
  };
  Reply& reply = call.reply.map(3).text("next").position(or_none(page->last));
  reply.text("oldest").position(or_none(page->oldest));
  reply.text("ids").array(page->ids.size());
  for (const auto& [position, known] : page->ids) {
    reply.map(5).text("id").text(known.id.value.text());
    reply.text("executed").integer(known.is_executed);
    reply.text("position").position(position);
    reply.text("time_ms").integer(known.time_ms);
    reply.text("content").text(std::to_string(known.content));
  }
  return {};
}

struct TaggedPage {
  std::vector<PaymentInfo> payments;
  service::SkippedGap gap;
};

Result<TaggedPage> read_tagged(const std::shared_ptr<api::Core>& core, std::string_view list,
                               Position from) {
  const auto tags = parse_number_list("tags", list);
  if (!tags) return tags.error();
  std::vector<PaymentInfo> payments;
  const auto read =
      service::LocalKnownIds(core).read_payments(from, {}, [&](const PaymentInfo& payment) {
        if (tags->contains(payment.user_data[0])) payments.push_back(payment);
        return payments.size() < kTaggedInPageMax;
      });
  if (!read) return read.error();
  return TaggedPage{std::move(payments), *read};
}

Result<void> run_tagged(Call& call) {
  Query query{call};
  const auto allowed = call.user().expect_unrestricted_read();
  if (auto begun = begin_reading_here(query, 2, level_options_and(kCursorOption), allowed); !begun)
    return begun;
  const auto page = offload_with_user(
      call, call.service.search_jobs,
      [list = std::string(call.words[1]), from = query.since.value_or(Position{})](
          const auto& core, const User&) { return read_tagged(core, list, from); });
  if (!page) return page.error();
  const bool is_full = page->payments.size() >= kTaggedInPageMax;
  call.reply.map(3).text("next").position({is_full ? page->payments.back().position.value + 1 : 0});
  call.reply.text("payments");
  if (auto written = write_payment_details(call, page->payments); !written) return written;
  return answered(call.reply.text("gap_lsn").text(std::to_string(page->gap.last_lsn)));
}

constexpr Command kIdCommands[] = {
    {"casbook.used", -2, run_used},
    {"casbook.ids", -3, run_ids},
    {"casbook.tagged", -2, run_tagged},
};

}  // namespace

Commands id_commands() { return kIdCommands; }

}  // namespace casbook::gateway
