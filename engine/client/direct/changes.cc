// The changes of CommandBook, under the client's rules (calls/resolution.h).
#include "client/direct/command_book.h"

#include "api/forward/calls.h"
#include "book/accounts/payment_record.h"
#include "client/remote/remote_requests.h"
#include "service/queries/payment_details.h"
#include "service/requests/refusal_codes.h"
#include "service/requests/request_fields.h"
#include "service/requests/validation.h"

namespace casbook::client {
namespace {

// Returns in which field the request differs from the first use of its ID. An account is numbered
// by its first posting there, so that this needs no handles.
Error compare_with_first(const service::NamedRequest& request, const service::PaymentDetails& first,
                         const CommandBook& book) {
  const std::vector<PostingView>& made = first.view.postings;
  const auto number = [&](const Result<AccountId>& id) {
    const auto same = std::ranges::find_if(made, [&](const PostingView& posting) {
      const auto other = AccountId::parse(posting.account);
      return id && other && *id == *other;
    });
    return Account{static_cast<uint32_t>(same - made.begin()), 0};
  };
  const auto read_units = [&](const service::WrittenAmount& amount, const std::string& ledger) {
    const auto known = book.find_ledger(ledger);
    const auto units = request.parse_units(service::decimal_of(amount), known ? known->scale : 0);
    return units ? *units : -1;
  };
  PaymentInfo recorded = service::restore_payment(first);
  for (size_t i = 0; i < made.size(); ++i)
    recorded.postings[i].account = number(AccountId::parse(made[i].account));
  Payment sent = book::head_of(request.payment, request.id());
  for (const service::NamedPosting& posting : request.postings)
    sent.add({number(posting.account), posting.side, read_units(posting.amount, posting.ledger)});
  PaymentTerms terms = request.terms;
  if (request.amount) terms.amount = read_units(*request.amount, request.ledger);
  return book::describe_conflict({sent, 0, terms}, recorded);
}

Result<void> drop_answer(const Result<std::string>& reply) {
  return reply ? Result<void>() : reply.error();
}

}  // namespace

Result<void> CommandBook::resolve_refusal(std::span<const service::NamedRequest> requests,
                                          const Error& first,
                                          const std::function<Result<void>()>& attempt_again) {
  CASBOOK_ASSERT(!requests.empty());
  // A usage error is not about the book.
  if (first.recorded || first.code == Code::bad_argument) return first;
  Linked list;
  for (const service::NamedRequest& one : requests) list.transfers.push_back(make_transfer(one));
  if (const auto payer = find_payer(requests[0].id()); payer && !requests[0].find_payer())
    list.transfers[0].payer = payer->value.text();
  Request request(std::move(list), {}, 0);
  const auto end_attempts = [&](const FloorKey& key) -> Result<bool> {
    if (book_) return end_attempts_here(key.id, key.slot());
    if (!gateway_->failure())
      return gateway_->failure().error();  // Each row would wait for it again.
    forget_missing_accounts();
    GatewayRequest ending = write_ending_request(key);
    ending.level = service::ask_for(level_.named());
    return read_answer<service::EndAttempts::Answer>(gateway_->send(ending));
  };
  // Progress: the rules ask for another attempt only once, when an earlier one has used the ID.
  for (Result<void> last = first; !last; last = attempt_again()) {
    request.last = {last.error()};
    Ended ended = resolve(request);
    if (!ended && request.refusal) {
      const Result<bool> is_used = end_attempts(*find_floor_key(request.asked));
      request.is_id_used = is_used && *is_used;
      // A sharded deployment needs the payer for that, and the refusal then stays unresolved.
      if (!is_used && is_used.error().code != Code::bad_argument) last = is_used.error();
      request.last = {is_used ? Result(AnyAnswer(Done{})) : last.error()};
      ended = resolve(request);
    }
    if (!ended) continue;
    // Unlike a client's caller, the command needs the reason of any other error for its message.
    const bool is_open_refusal =
        ended->resolution != Resolution::declined && service::is_refusal_code(last.error().code);
    return is_open_refusal ? without_retry(last.error()) : last.error();
  }
  return {};
}

// Says in which field a request differs from the first use of its ID, if the book has not.
Error CommandBook::explain_conflict(const service::NamedRequest& request, Error error) {
  if (error.code != Code::payment_conflict) return error;
  const bool is_bare = error.detail.empty();
  if (is_bare ? conflict_searches_left_ == 0 : error.reason != base::Reason::other_user_data)
    return error;
  conflict_searches_left_ -= is_bare;
  const auto first = inspect({.id = request.id(), .is_recent = true});
  if (!first || !first->payment.has_record()) {
    if (is_bare && (first || first.error().code != Code::no_permission))
      error.detail =
          "the accounts, amount, code, time or reference differ from the first payment, whose "
          "record is no longer kept";
    return error;
  }
  const Error difference = is_bare ? compare_with_first(request, first->payment, *this) : error;
  error.detail = difference.detail;
  const auto now = service::format_order_time(request.payment.user_data());
  const auto then = service::format_order_time(first->payment.view.user_data);
  if (difference.reason == base::Reason::other_user_data && now && then)
    error.detail = "differs in: time: first " + (then->empty() ? "none" : *then) + ", now " +
                   (now->empty() ? "none" : *now);
  return error;
}

// A gateway gets a list of one request as that request.
Result<std::vector<Paid>> CommandBook::submit(RequestStep requests, bool is_list) {
  CASBOOK_ASSERT(access_ == Access::write && (is_list ? !requests.empty() : requests.size() == 1));
  const std::vector<service::NamedRequest> given(requests.begin(), requests.end());
  const auto attempt = [&] {
    std::ranges::copy(given, requests.begin());
    return book_ ? submit_here(requests, is_list) : send_step(requests, true);
  };
  auto paid = make_final(requests, attempt(), attempt);
  if (paid || book_) return paid;
  Error error = paid.error();
  // A gateway tells the position of the first payment only to a user who may read it.
  if (error.code == Code::payment_conflict)
    if (const auto first = lookup(requests[error.payment.value_or(0)].id()); first.is_found()) {
      error.position = first->position.value;
      error.time_ms = first->time_ms;
    }
  const bool is_of_member = base::proof_of(error.code) != base::Proof::nothing ||
                            error.code == Code::payment_missing ||
                            error.code == Code::past_missing || error.code == Code::overrun;
  return is_list && requests.size() == 1 && is_of_member ? service::at_member(error, 0) : error;
}

std::vector<Result<void>> CommandBook::open_accounts(std::span<const AccountId> ids,
                                                     const AccountOptions& options) {
  constexpr size_t kOpeningsInPipeline = 1024;
  std::vector<Result<void>> results;
  if (book_) {
    for (const auto& account : session_->open_accounts(ids, options, level_.to_change_in(*book_)))
      results.push_back(account ? Result<void>() : account.error());
    return results;
  }
  knows_all_accounts_ = false;
  std::vector<GatewayRequest> requests;
  for (const AccountId& id : ids) {
    const OpenAccount opening{id.value.text(), options.ledger, bounds_of(options.limits),
                              options.code};
    requests.push_back(write_change(opening, slot_of(id)));
    missing_accounts_.erase(id.value.canonical().text());
    if (requests.size() < kOpeningsInPipeline && &id != &ids.back()) continue;
    for (const auto& reply : gateway_->send_all(std::exchange(requests, {})))
      results.push_back(drop_answer(reply));
    if (!gateway_->failure()) break;
  }
  results.resize(ids.size(), gateway_->failure());
  return results;
}

Result<void> CommandBook::change(const AnyRequest& request, const AccountView* before) {
  if (book_) return change_here(request, before);
  const std::string* const account = find_changed_account(request);
  if (!account)
    return drop_answer(
        gateway_->send(write_change(request, slot_of(std::get<OpenLedger>(request).name))));
  const auto read = before ? Result(*before) : read_account(checked_account(*account));
  if (!read && !is_missing_or_hidden(read.error())) return read.error();
  const uint32_t slot = slot_of(checked_account(*account));
  GatewayRequest sent = write_change(request, slot);
  // A user who may not read the account sends the change without a condition, and so only once.
  sent.is_stamped = static_cast<bool>(read);
  if (read) sent.unchanged_since = read->position;
  const uint64_t group = gateway_->router().identify_group(slot);
  return drop_answer(gateway_->send(sent, [&](bool is_in_doubt) -> Result<void> {
    if (read ? group == gateway_->router().identify_group(slot) : !is_in_doubt) return {};
    return base::error_of(Code::outcome_unknown, "another attempt could overwrite a later change");
  }));
}

Result<void> CommandBook::write_file_blocks(book::FileBlockKey first, std::string_view bytes) {
  if (book_) return write_blocks_here(first, bytes);
  if (is_sharded()) return base::error_for(base::Reason::no_file_record, "a sharded book");
  // Under a quota, the next request waits until this many commits are paid off.
  constexpr size_t kCommitsInRequest = 32;
  const size_t count = std::min(kCommitsInRequest * book::kFileBlocksInCommit,
                                count_in_request(book::kFileBlockBytes));
  std::vector<GatewayRequest> requests;
  for (size_t done = 0; done * book::kFileBlockBytes < bytes.size(); done += count) {
    const service::CommandRequest part = service::WriteFileBlocks{
        {first.series, first.index + done},
        std::string(bytes.substr(done * book::kFileBlockBytes, count * book::kFileBlockBytes))};
    requests.push_back({.bytes = service::flat::encode(service::Family::command, part),
                        .is_change = true,
                        .level = service::AskedLevel::best});
  }
  for (const auto& reply : gateway_->send_all(requests))
    if (!reply) return reply.error();
  return {};
}

// Through a gateway, each pipeline costs a round trip and a sync.
PipelineRules CommandBook::begin_pipelines() {
  constexpr size_t kPrefetchedStepsMax = 8;
  if (!book_) return {.steps_max = 1024, .keeps_order = !is_sharded()};
  const ClusterStatus cluster = book_->activity().cluster;
  const bool is_forwarding = cluster.clustered && !cluster.leads;
  confirming_level_ = level_.level_in(*book_);
  // The leader sends without a timeout, so that a change of leader ends the pipeline.
  if (cluster.clustered)
    sending_level_ =
        is_forwarding ? Until{Level::durable, level_.timeout} : Until{Level::memory, {}};
  durable_before_ = book_->durable_position();
  return {.steps_max = is_forwarding ? api::kPayCallPaymentsMax : kPrefetchedStepsMax,
          .needs_confirmation = confirming_level_ != Level::memory};
}

}  // namespace casbook::client
