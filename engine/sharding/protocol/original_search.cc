#include "protocol/original_search.h"

#include "base/error.h"
#include "base/quote.h"
#include "crossing/order_refund.h"
#include "log/log_reader.h"
#include "protocol/statement_search.h"

namespace casbook::sharding {

namespace {

const ExternalId& find_first_debited(const RecordedPayment& payment) {
  return payment.lines[book::find_first_debit(payment.as_info())].account;
}

Result<FoundPayment> find_in_group(const GroupReader& groups, uint32_t group, FindPayment request) {
  request.group = group;
  auto answer = groups.ask(request);
  const auto is_sound = [group](const RecordedPayment& payment) {
    return payment.group == group && !payment.lines.empty() &&
           payment.lines.size() <= kPaymentPostingsMax;
  };
  if (!answer || std::ranges::all_of(answer->found, is_sound)) return answer;
  return base::error_of(Code::damaged, "another group has described a payment wrongly");
}

// Keeps the latest payment of the only payer that the request can mean.
Result<FoundPayment> choose_original(std::vector<RecordedPayment> found,
                                     const FindPayment& request) {
  const auto lacks_payer = [&](const RecordedPayment& payment) {
    return request.payer && book::net_of(book::postings_of(payment.as_info()),
                                         payment.find_line(*request.payer)) >= 0;
  };
  if (!std::ranges::all_of(found, lacks_payer)) std::erase_if(found, lacks_payer);
  const auto slot_of_payer = [](const RecordedPayment& payment) {
    return slot_of(AccountId{find_first_debited(payment)});
  };
  if (std::ranges::count(found, slot_of_payer(found.front()), slot_of_payer) == std::ssize(found))
    return FoundPayment{{*std::ranges::max_element(found, {}, &RecordedPayment::time_ms)}};
  return base::bad_argument("several payers have paid " + base::quoted(request.account.text()) +
                            " with the ID " + base::quoted(request.id.text()) +
                            ". Give postings that credit the payer first, or POSITION");
}

// Each group in which the account has been may have such a payment from another payer.
Result<FoundPayment> find_in_any_group(const GroupReader& groups, const FindPayment& request) {
  std::vector<RecordedPayment> found;
  std::optional<Error> failure;
  const auto is_lasting = [&] {
    return failure->code == Code::past_missing || failure->code == Code::payment_too_old;
  };
  std::vector<uint32_t> asked{groups.own_group()};
  for (size_t i = 0; i < asked.size(); ++i) {
    auto answer = find_in_group(groups, asked[i], request);
    if (answer && !answer->found.empty() &&
        request.is_settled_by(find_first_debited(answer->found[0])))
      return answer;
    if (answer)
      found.insert(found.end(), answer->found.begin(), answer->found.end());
    else if (!failure || (is_lasting() && answer.error().code != Code::past_missing))
      failure = answer.error();
    if (i != 0) continue;
    const auto former = StatementSearch(groups, request.account).list_groups();
    asked = former ? *former : groups.list_groups();
  }
  if (failure && !found.empty())
    failure->detail += ". It is not needed for a refund with postings or POSITION";
  if (failure && (found.empty() || !is_lasting())) return *failure;
  return found.empty() ? FoundPayment{} : choose_original(std::move(found), request);
}

// Returns false if the other group has not recorded the payment yet.
Result<bool> add_other_record(const GroupReader& groups, Original& original) {
  const RecordedPayment& first = original.records.front();
  const auto remote = std::ranges::find_if(first.lines, &RecordedPayment::Line::is_remote);
  if (first.peer == 0 || remote == first.lines.end() || original.records.size() > 1) return false;
  const auto other =
      find_in_group(groups, first.peer, {first.id, remote->account, 0, true, first.attempt});
  if (!other) return other.error();
  if (other->found.empty() || other->found[0].attempt != first.attempt) return false;
  original.records.push_back(other->found[0]);
  return true;
}

// Adds the records and the sums of other groups that the counted lines need.
Result<void> add_counted(const GroupReader& groups, std::span<const uint32_t> counted,
                         Original& original) {
  const book::SlotTable table(groups.core.store);
  for (const uint32_t line : counted) {
    // Ends: a second call fails.
    while (!original.find_booking(line)) {
      const Result<bool> is_added = add_other_record(groups, original);
      if (!is_added) return is_added.error();
      if (!*is_added)
        return base::error_of(Code::group_unavailable,
                              "this refund needs both records of its payment, but a group has not "
                              "finished that payment");
    }
    const ExternalId& account = original.whole().lines[line].account;
    const uint32_t slot = slot_of(AccountId{account});
    const book::SlotState state = table.state(slot);
    if (state.group == table.head().group) continue;
    const book::HoldKey key = original.find_booking(line)->key_of_moved_sums(account);
    const auto theirs = groups.ask(state.group, ReadMovedSums{slot, state.epoch, key.words[1]});
    if (!theirs) return theirs.error();
    original.moved_sums.emplace_back(key, theirs->sums);
  }
  return {};
}

}  // namespace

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

Result<std::optional<Original>> find_original(const GroupReader& groups, FindPayment request,
                                              const Order& refund) {
  const auto postings = book::postings_of(refund.payment);
  if (const auto credit = std::ranges::find(postings, Side::credit, &Posting::side);
      credit != postings.end())
    request.payer = refund.accounts[credit - postings.begin()].value;
  const Position asked_at = log::last_position(groups.core.store);
  const auto first = find_in_any_group(groups, request);
  if (!first) return first.error();
  if (first->found.empty()) return std::optional<Original>();
  Original original{.records = {first->found[0]}, .asked_at = asked_at};
  // A half record is refunded by itself if the payer's record is gone.
  if (!original.whole().has_all_lines)
    if (auto added = add_other_record(groups, original);
        !added && added.error().code == Code::group_unavailable)
      return added.error();
  const Payment asked = list_asked_postings(refund, original);
  if (auto added = add_counted(groups, original.list_counted(book::postings_of(asked)), original);
      !added)
    return added.error();
  return std::optional(original);
}

std::optional<PastPayment> find_moved_record(const GroupReader& groups, const PaymentInfo& answer,
                                             book::PayerSlot slot) {
  // The ID of a refund without postings belongs to any of its debits.
  const auto is_of_slot = [&](const PastPayment::Line& line) {
    return !line.is_remote && (!slot || slot_of(AccountId{line.account}) == slot);
  };
  const auto is_record = [&](const PastPayment& use) {
    return use.time_ms == answer.time_ms && use.refusal == answer.refusal &&
           (use.kind == PaymentKind::refund
                ? std::ranges::any_of(use.lines,
                                      [&](const auto& line) {
                                        return line.side == Side::debit && is_of_slot(line);
                                      })
                : is_of_slot(use.find_payer()));
  };
  for (const uint32_t group : groups.list_groups())
    if (const auto uses = groups.ask(FindUses{group, answer.id.value}))
      if (const auto use = std::ranges::find_if(uses->payments, is_record);
          use != uses->payments.end())
        return *use;
  return std::nullopt;
}

Result<book::Refunded> sum_refunds(const GroupReader& groups, const PastPayment& payment) {
  const api::Core& core = groups.core;
  const auto own = std::ranges::find(payment.lines, false, &PastPayment::Line::is_remote);
  if (own == payment.lines.end() || !book::check_refundable(payment.as_info()))
    return book::Refunded{};
  const auto first =
      find_in_group(groups, payment.group, {payment.id, own->account, payment.position, true});
  if (!first) return first.error();
  if (first->found.empty()) return Code::past_missing;
  Original original{first->found};
  const std::vector<uint32_t> counted = original.list_counted({});
  if (auto added = add_counted(groups, counted, original); !added) return added.error();
  const auto sums =
      add_up_refunds(core, book::HoldTable(core.store, core.tables), original, counted);
  return sums ? Result(sums->total) : sums.error();
}

}  // namespace casbook::sharding
