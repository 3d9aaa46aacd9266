#include "protocol/original_search.h"

#include "base/error.h"
#include "crossing/order_refund.h"
#include "log/log_reader.h"

namespace casbook::sharding {

namespace {

template <class Question>
Result<typename Question::Answer> ask_for_refund(const OriginalSearch& search, uint32_t group,
                                                 const Question& question) {
  if (book::SlotTable(search.core.store).hosts(group).hosts.empty())
    return base::error_of(Code::past_missing,
                          "group " + std::to_string(group) + " has been removed");
  if (auto reachable = search.check_reachable(group); !reachable) return reachable.error();
  auto answer = search.link.ask(search.core, group, question, search.timeout);
  if (answer) return answer;
  const Code code = answer.error().code;
  const bool is_of_payment =
      code == Code::past_missing || code == Code::payment_too_old || code == Code::slot_moving;
  return base::error_of(is_of_payment ? code : Code::group_unavailable, answer.error().detail);
}

Result<FoundPayment> find_in_group(const OriginalSearch& search, uint32_t group,
                                   const FindPayment& request) {
  if (group == book::SlotTable(search.core.store).head().group) return search.find_here(request);
  auto theirs = ask_for_refund(search, group, request);
  if (!theirs || theirs->found.empty()) return theirs;
  if (theirs->found[0].group == group && theirs->found[0].lines.size() <= kPaymentPostingsMax)
    return theirs;
  return base::error_of(Code::damaged, "another group has described a payment wrongly");
}

Result<FoundPayment> find_in_any_group(const OriginalSearch& search, const FindPayment& request) {
  auto own = search.find_here(request);
  if (own ? !own->found.empty() : own.error().code != Code::past_missing) return own;
  const book::SlotTable table(search.core.store);
  std::optional<Error> failure;
  for (uint32_t group = 1; group <= kGroupsMax; ++group) {
    if (group == table.head().group || table.hosts(group).hosts.empty()) continue;
    auto theirs = find_in_group(search, group, request);
    if (theirs && !theirs->found.empty()) return theirs;
    if (theirs) continue;
    if (theirs.error().code == Code::past_missing)
      own = theirs;
    else if (!failure)
      failure = theirs.error();
  }
  return failure ? Result<FoundPayment>(*failure) : own;
}

// Returns false if the other group has not recorded the payment yet, or one runs release 0.3.
Result<bool> add_other_record(const OriginalSearch& search, Original& original) {
  const RecordedPayment& first = original.records.front();
  const auto remote = std::ranges::find_if(first.lines, &RecordedPayment::Line::is_remote);
  if (first.peer == 0 || remote == first.lines.end() || original.records.size() > 1) return false;
  const auto other =
      find_in_group(search, first.peer, {first.id, remote->account, 0, true, first.attempt});
  if (!other) return other.error();
  if (other->found.empty() || other->found[0].attempt != first.attempt) return false;
  original.records.push_back(other->found[0]);
  return true;
}

// Adds the records and the sums of other groups that the counted lines need.
Result<void> add_counted(const OriginalSearch& search, std::span<const uint32_t> counted,
                         Original& original) {
  const book::SlotTable table(search.core.store);
  for (const uint32_t line : counted) {
    // Ends: a second call fails.
    while (!original.find_booking(line)) {
      const Result<bool> is_added = add_other_record(search, original);
      if (!is_added) return is_added.error();
      if (!*is_added)
        return base::error_of(Code::group_unavailable,
                              "this refund needs both records of its payment, but a group has not "
                              "finished that payment, or has not been upgraded");
    }
    const ExternalId& account = original.whole().lines[line].account;
    const uint32_t slot = slot_of(AccountId{account});
    const book::SlotState state = table.state(slot);
    if (state.group == table.head().group) continue;
    const book::HoldKey key = original.find_booking(line)->key_of_moved_sums(account);
    const auto theirs =
        ask_for_refund(search, state.group, ReadMovedSums{slot, state.epoch, key.words[1]});
    if (!theirs) return theirs.error();
    original.moved_sums.emplace_back(key, theirs->sums);
  }
  return {};
}

}  // namespace

bool may_be_wanted(const FindPayment& request, Account account, const PaymentInfo& payment) {
  if (request.position != 0 && request.position != payment.position.value) return false;
  if (!request.is_of_any_party) return is_refundable_by(payment, account);
  return book::check_refundable(payment) && book::line_of(payment, account.index);
}

Result<MovedSumsReport> read_moved_sums(const api::Core& core, const ReadMovedSums& request) {
  if (request.slot >= kSlotCount) return base::bad_argument("slot: expected less than 16384");
  const book::SlotTable table(core.store);
  const auto is_served = [&] {
    const book::SlotState state = table.state(request.slot);
    return state.group == table.head().group && state.epoch == request.epoch;
  };
  if (!is_served()) return Code::slot_moving;
  const auto cell = book::read_sums(book::HoldTable(core.store, core.tables),
                                    {{book::kMovedRefundsKey + request.slot, request.hash}, 0});
  if (!cell) return cell.error();
  return is_served() ? Result(MovedSumsReport{cell->sums}) : Code::slot_moving;
}

Result<std::optional<Original>> OriginalSearch::find(const FindPayment& request,
                                                     const Order& refund) const {
  const Position asked_at = log::last_position(core.store);
  const auto first = find_in_any_group(*this, request);
  if (!first) return first.error();
  if (first->found.empty()) return std::optional<Original>();
  Original original{.records = {first->found[0]}, .asked_at = asked_at};
  // A half that release 0.3 has recorded is refunded by itself if the payer's record is gone.
  if (!original.whole().has_all_lines)
    if (auto added = add_other_record(*this, original);
        !added && added.error().code == Code::group_unavailable)
      return added.error();
  const Payment asked = list_asked_postings(refund, original);
  if (auto added = add_counted(*this, original.list_counted(book::postings_of(asked)), original);
      !added)
    return added.error();
  return std::optional(original);
}

Result<book::Refunded> OriginalSearch::sum_refunds(const PaymentInfo& payment) const {
  uint32_t own = 0;
  while (own + 1 < payment.posting_count && book::is_booked_elsewhere(payment, own)) ++own;
  const ExternalId account = core.accounts.id_at(payment.postings[own].account.index);
  const auto first = find_here({payment.id.value, account, payment.position.value, true});
  if (!first) return first.error();
  if (first->found.empty()) return Code::past_missing;
  Original original{first->found};
  const std::vector<uint32_t> counted = original.list_counted({});
  if (auto added = add_counted(*this, counted, original); !added) return added.error();
  const auto sums =
      add_up_refunds(core, book::HoldTable(core.store, core.tables), original, counted);
  return sums ? Result(sums->total) : sums.error();
}

}  // namespace casbook::sharding
