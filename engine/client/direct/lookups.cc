// The lookups of CommandBook. A payment file looks up each row's accounts and ID, so by name those
// go straight to the book.
#include "client/direct/command_book.h"

#include <strings.h>

#include "api/retry_search.h"
#include "book/accounts/slot_check.h"
#include "service/queries/payment_details.h"

namespace casbook::client {
namespace {

// An ID that several payers have used has no outcome.
void merge_id_answers(std::optional<service::StoredAnswer>& known,
                      const std::optional<service::StoredAnswer>& next) {
  if (!known) known = next;
  if (!next || !next->slot) return;
  if (next->slot == kSlotCount || known->slot.value_or(*next->slot) != next->slot)
    known = service::StoredAnswer{.slot = kSlotCount};
  else
    known->slot = next->slot;
}

// What one group has under an ID.
struct Claim {
  book::PayerSlot slot;  // It is unknown without a record.
  bool is_own;           // The group has booked the payer's side.
  int64_t time_ms;
  book::PayerSlot slot_of_id{};

  book::PayerSlot payer_slot() const { return slot ? slot : slot_of_id; }
};

Claim claim_of_hold(const service::HoldDetails& hold) {
  return {service::slot_of_payer(hold.view.account), true, hold.view.placed_ms};
}

// The payee's group has a payment across groups too, but has not booked its first debit. A group
// has only the ID if the payer has moved to it, or if the payment is unfinished.
Claim claim_of_payment(const service::InspectedPayment& found) {
  const PaymentView& view = found.payment.view;
  if (!found.payment.has_record()) return {{}, false, view.time_ms, found.slot_of_id};
  const size_t debit = book::find_first_debit(service::restore_payment(found.payment));
  const std::string& payer = view.postings[debit].account;
  return {service::slot_of_payer(payer),
          !found.payment.postings[debit].is_remote && !payer.starts_with(book::kTransitPrefix),
          view.time_ms};
}

}  // namespace

std::optional<AccountId> CommandBook::find_payer(const PaymentId& id) const {
  for (const auto& [named, payer] : payers_)
    if (named == id) return payer;
  return std::nullopt;
}

book::PayerSlot CommandBook::find_slot(const PaymentId& id) const {
  const auto payer = find_payer(id);
  return payer ? book::PayerSlot(slot_of(*payer)) : std::nullopt;
}

Result<void> CommandBook::expect_one_book(const char* what) const {
  if (book_ || !is_sharded()) return {};
  return base::bad_argument(std::string(what) +
                            " does not work with the URL of a sharded deployment. Run it on a host "
                            "of each group");
}

// A user who may read everything gets all ledgers in the book's order, and so their own indexes.
std::vector<LedgerInfo> CommandBook::ledgers() const {
  if (book_) return book_->ledgers();
  std::vector<LedgerInfo> all;
  all.reserve(facts_.scales.size());
  for (const auto& [name, scale] : facts_.scales)
    all.push_back({static_cast<uint32_t>(all.size()), name, std::min(scale, kScaleMax)});
  return all;
}

Result<LedgerInfo> CommandBook::find_ledger(std::string_view name) const {
  if (book_) {
    auto found = book_->find_ledger(name);
    return found ? found : doubt_absence(found.error());
  }
  const std::string wanted(name);
  std::string hint = reads_all() ? "" : " is not among the ledgers that this user may use";
  for (const LedgerInfo& ledger : ledgers()) {
    if (ledger.name == wanted) return ledger;
    if (strcasecmp(ledger.name.c_str(), wanted.c_str()) == 0)
      hint = ". Names are case-sensitive, and the book has " + base::quoted(ledger.name);
  }
  return base::error_of(Code::ledger_missing, "ledger " + base::quoted(name) + hint);
}

void CommandBook::note_handle(Account handle, const std::string& id) {
  if (!book_ && handle.index != Account{}.index) ids_of_handles_.try_emplace(handle.index, id);
}

// The account's ledger may have been opened since the login.
Account CommandBook::remember(service::AccountDetails account) {
  auto& scales = facts_.scales;
  const std::pair ledger(account.view.ledger, account.view.scale);
  const auto place = std::ranges::find(scales, ledger) - scales.begin();
  if (place == std::ssize(scales)) scales.push_back(ledger);
  const Account handle{account.handle.index, static_cast<uint32_t>(place)};
  account.handle = handle;
  note_handle(handle, account.view.id);
  if (const auto id = AccountId::parse(account.view.id))
    found_accounts_.insert_or_assign(id->value.canonical().text(), std::move(account));
  return handle;
}

// A file may name more accounts than is bearable with a round trip for each. A page costs a look at
// all accounts, so the pages grow.
void CommandBook::read_ahead() {
  constexpr uint64_t kLookupsPerPage = 64;
  constexpr uint64_t kAccountsPerLookup = 16;
  if (is_sharded() || !next_listing_ || ++account_lookups_ % kLookupsPerPage != 0) return;
  next_listing_->count = static_cast<uint32_t>(kAccountsPerLookup * account_lookups_);
  auto page = peek(*next_listing_);
  knows_all_accounts_ = reads_all() && page && !page->next;
  if (page)
    for (service::AccountDetails& account : page->items) remember(std::move(account));
  if (!page || !page->next) return next_listing_.reset();
  next_listing_->cursor = service::AccountCursor{page->next->last};
}

Result<Account> CommandBook::find_account(const AccountId& id) {
  if (book_) {
    auto account = book_->find_account(id);
    if (account) return account;
    Error error = doubt_absence(account.error());
    if (error.code != Code::account_missing) note_failure(error);
    return error;
  }
  const std::string key = id.value.canonical().text();
  if (const auto known = found_accounts_.find(key); known != found_accounts_.end())
    return known->second.handle;
  if (const auto known = missing_accounts_.find(key); known != missing_accounts_.end())
    return known->second;
  if (auto answered = check_answered(); !answered) return answered.error();
  if (knows_all_accounts_)
    return base::error_of(Code::account_missing, "account " + base::quoted(id.value.text()));
  auto read = peek(service::ReadBalance{id.value.text()});
  const Result<Account> found = read ? Result(remember(std::move(*read))) : read.error();
  if (!found && is_missing_or_hidden(found.error()))
    missing_accounts_.emplace(key, found.error());
  else if (!found)
    note_failure(found.error());
  read_ahead();
  return found;
}

Result<LedgerInfo> CommandBook::find_ledger_of(const AccountId& id) {
  const auto account = find_account(id);
  return account ? Result(ledgers().at(account->ledger)) : account.error();
}

bool CommandBook::may_exist_unseen(const AccountId& id) {
  if (book_) {
    const auto route = book_->route(id);
    return route && !route->is_here;
  }
  if (reads_all()) return false;
  const auto found = find_account(id);
  return !found && (found.error().code == Code::no_permission ||
                    found.error().reason == base::Reason::hidden_account);
}

void CommandBook::forget_missing_accounts() {
  missing_accounts_.clear();
  if (std::exchange(knows_all_accounts_, false)) next_listing_.emplace();
}

Result<AccountView> CommandBook::read_account(const AccountId& id) {
  const auto account = ask(service::ReadBalance{id.value.text()});
  return account ? Result(account->view) : account.error();
}

// A hold or a payment may have named an account that find_account() has not read.
Result<service::AccountDetails> CommandBook::recall_account(uint32_t index) {
  if (book_) {
    const auto info = book_->account_info({index, 0});
    const auto balance = info ? book_->balance(info->account) : info.error();
    if (!balance) return balance.error();
    return service::detail_account(*info, *balance, service::Rights::all());
  }
  const auto named = ids_of_handles_.find(index);
  const auto id =
      named != ids_of_handles_.end() ? AccountId::parse(named->second) : Code::account_missing;
  if (const auto found = id ? find_account(*id) : id.error(); !found) return found.error();
  const auto known = found_accounts_.find(id->value.canonical().text());
  return known != found_accounts_.end() ? Result(known->second) : malformed_reply();
}

// Prefers the latest Claim that is a group's own, and waits for a group that is down only if there
// is none.
template <class Request, class ClaimOf>
Result<typename Request::Answer> CommandBook::ask_owning_group(const Request& request,
                                                               Code if_missing, ClaimOf claim_of) {
  if (book_ || !is_sharded()) return ask(request);
  using Value = Result<typename Request::Answer>;
  const auto is_own = [&](const Value& value) { return value && claim_of(*value).is_own; };
  const auto is_in_gap = [](const Value& value) { return api::Lookup(value).is_in_gap(); };
  std::vector<Value> found;
  for (const bool is_optional : {!needs_all_groups_, false}) {
    const size_t group_count = gateway_->router().group_count();
    found = ask_groups(request, is_optional);
    for (const Value& value : found)
      if (!value && value.error().code != if_missing && !is_in_gap(value)) return value;
    if (found.size() == group_count || std::ranges::any_of(found, is_own)) break;
  }
  const Value& best = *std::ranges::max_element(found, {}, [&](const Value& value) {
    const Claim claim = value ? claim_of(*value) : Claim{};
    return std::tuple(claim.is_own, claim.slot.has_value(), claim.time_ms, !!value,
                      is_in_gap(value));
  });
  const auto is_of_other_payer = [&](const Value& value) {
    if (!is_own(value) && !(value && claim_of(*value).slot_of_id)) return false;
    const book::PayerSlot chosen = claim_of(*best).payer_slot();
    return chosen && claim_of(*value).payer_slot() != chosen;
  };
  if (std::ranges::none_of(found, is_of_other_payer)) return best;
  return book::refuse_shared_id(*PaymentId::parse(request.id));
}

Result<service::HoldDetails> CommandBook::find_hold(const PaymentId& id) {
  const auto payer = book_ || is_sharded() ? find_payer(id) : std::nullopt;
  auto hold = payer ? ask(service::InspectHold{id.value.text(), payer->value.text()})
                    : ask_owning_group(service::InspectHold{id.value.text()}, Code::hold_missing,
                                       claim_of_hold);
  if (hold) note_handle(hold->handle, hold->view.account);
  return hold;
}

Result<service::FindAnswers::Answer> CommandBook::find_answers(std::span<const PaymentId> ids) {
  constexpr size_t kIdsInRequestMax = 2048;
  if (!book_)
    if (auto answered = check_answered(); !answered) return answered.error();
  service::FindAnswers::Answer answers(ids.size());
  const size_t count_max = std::min(count_in_request(kAccountIdBytesMax + 1), kIdsInRequestMax);
  for (size_t first = 0; first < ids.size(); first += count_max) {
    service::FindAnswers request;
    for (const PaymentId& id : ids.subspan(first, std::min(count_max, ids.size() - first)))
      request.ids.push_back(id.value.text());
    // An ID moves with its payer, so a request that can be paid has its ID in a group that is up.
    for (auto& uses : ask_groups(request, is_sharded() && !needs_all_groups_)) {
      if (uses && uses->size() != request.ids.size()) uses = malformed_reply();
      if (!uses && !book_) note_failure(uses.error());
      if (!uses) return uses.error();
      for (size_t i = 0; i < uses->size(); ++i) merge_id_answers(answers[first + i], (*uses)[i]);
    }
  }
  return answers;
}

api::Lookup<PaymentInfo> CommandBook::lookup(const PaymentId& id) {
  using Answer = api::Lookup<PaymentInfo>;
  if (book_) return Answer(api::look_up(*book_, id, find_slot(id)));
  const auto answers = find_answers({&id, 1});
  if (!answers) return Answer(answers.error());
  const std::optional<service::StoredAnswer>& use = answers->front();
  if (!use) return Answer(Code::payment_missing);
  return Answer(PaymentInfo{id, use->executed, use->refusal, use->position, use->time_ms});
}

Result<bool> CommandBook::may_lack_ids() {
  if (book_) return BookAccess::core_of(*book_)->ids.may_lack_ids();
  for (const auto& reply :
       send_to_groups({service::encode_link_request(service::DescribeBook{})}, false)) {
    const auto facts = read_answer<BookFacts>(reply);
    if (!facts) return facts.error();
    if (facts->may_lack_ids) return true;
  }
  return false;
}

Result<service::InspectedPayment> CommandBook::inspect(const api::PaymentSelector& selector,
                                                       bool is_brief) {
  if (selector.position)
    if (auto single = expect_one_book("--position"); !single) return single.error();
  const auto payer = book_ || is_sharded() ? find_payer(selector.id) : std::nullopt;
  const service::InspectPayment request{selector.id.value.text(), payer ? payer->value.text() : "",
                                        selector.position, selector.is_recent, is_brief};
  // The payer's group has the record unless the payer has moved, and then no other is waited for.
  auto found = payer && !book_ ? try_group_of(slot_of(*payer), request) : Code::payment_missing;
  if (!found || !claim_of_payment(*found).is_own)
    found = ask_owning_group(request, Code::payment_missing, claim_of_payment);
  for (size_t i = 0; found && i < found->payment.postings.size(); ++i)
    note_handle(found->payment.postings[i].handle, found->payment.view.postings[i].account);
  return found;
}

// By name the rules need more of a record than an answer has, such as its incarnation.
Result<api::FoundPayment> CommandBook::find_payment(const api::PaymentSelector& selector) {
  if (book_) {
    api::PaymentSelector of_payer = selector;
    if (!of_payer.slot) of_payer.slot = find_slot(selector.id);
    return (history_.finder ? *history_.finder : history_.finder.emplace(*book_)).find(of_payer);
  }
  const auto found = inspect(selector);
  if (!found) return found.error();
  return api::FoundPayment{service::restore_payment(found->payment), {}, found->record_error};
}

Result<service::InspectedPayment> CommandBook::inspect_order(const api::PaymentSelector& selector,
                                                             bool is_brief) {
  return api::find_order(
      selector, [&](const api::PaymentSelector& one) { return inspect(one, is_brief); },
      [](const service::InspectedPayment& one) { return service::restore_payment(one.payment); });
}

Result<std::vector<book::FileBlock>> CommandBook::read_file_blocks(book::FileBlockKey first,
                                                                   size_t count_max) {
  if (book_) return peek(service::ReadFileBlocks{first, count_max});
  if (is_sharded()) return base::error_for(base::Reason::no_file_record, "a sharded book");
  if (!reads_all())
    return base::error_of(Code::no_permission,
                          "the record of payment files needs the permission read for everything");
  std::vector<book::FileBlock> blocks;
  for (bool has_more = true; has_more && blocks.size() < count_max;) {
    const size_t count = std::min(count_max - blocks.size(), book::kFileBlocksInCallMax);
    auto read = peek(service::ReadFileBlocks{{first.series, first.index + blocks.size()}, count});
    if (!read) return read.error();
    if (read->size() > count) return malformed_reply();
    has_more = read->size() == count;
    std::ranges::move(*read, std::back_inserter(blocks));
  }
  return blocks;
}

}  // namespace casbook::client
