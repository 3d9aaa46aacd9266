// PaidHistory through the gateways of all groups.
#include "book/ids/payment_ids.h"
#include "client/service/remote_service.h"

namespace casbook::client {

namespace {

// The gateway leaves out the IDs that are still in the window.
class RemotePaidHistory final : public service::PaidHistory {
 public:
  explicit RemotePaidHistory(RemoteService& book) : book_(book) {}

  bool may_be_forgotten(const PaymentId& id) override { return id.value.own_time_ms() < 0; }
  bool add(const PaymentId& id) override {
    ids_.push_back(id.value.text());
    return ids_.size() < kIdsInSearch;
  }
  Result<Coverage> search(const std::function<bool(const PaymentInfo&)>& visit) override {
    for (const std::string& list : book_.join_lists(std::exchange(ids_, {}))) {
      const GatewayRequest request{.words = {"CASBOOK.PAIDBEFORE", list}, .is_search = true};
      for (const auto& reply : book_.ask_groups(request)) {
        auto found = read_reply(reply, [this](ReplyPart part) { return read_found(part); });
        if (!found) return found.error();
        if (!found->comparable) return found->comparable.error();
        if (auto omitted = omit_protected(found->payments); !omitted) return omitted.error();
        if (!std::ranges::all_of(found->payments, std::cref(visit))) return coverage_;
      }
    }
    return coverage_;
  }

 private:
  static constexpr size_t kIdsInSearch = size_t{1} << 16;

  struct Found {
    std::vector<PaymentInfo> payments;
    Result<void> comparable;
  };

  static Error refuse_uncomparable(Code code, const PaymentId& id, const char* why) {
    return base::error_of(code, "the ID " + base::quoted(id.value.text()) +
                                    " was paid before the window, and " + why);
  }

  // A group has records without their IDs, because an ID is kept only in its payer's group.
  Result<void> omit_protected(std::vector<PaymentInfo>& payments) {
    if (!book_.is_sharded() || payments.empty()) return {};
    std::vector<PaymentId> ids;
    std::ranges::transform(payments, std::back_inserter(ids), &PaymentInfo::id);
    const auto answers = book_.find_answers(ids);
    if (!answers) return answers.error();
    size_t kept = 0;
    for (size_t i = 0; i < ids.size(); ++i)
      if (!is_protected(payments[i], (*answers)[i].value_or(service::StoredAnswer{})))
        payments[kept++] = payments[i];
    payments.resize(kept);
    return {};
  }

  // The same ID of a payer in another slot does not protect it.
  bool is_protected(const PaymentInfo& paid, const service::StoredAnswer& answer) {
    const auto postings = book::postings_of(paid);
    const auto debit = std::ranges::find(postings, Side::debit, &Posting::side);
    const bool is_replayed = answer.executed || answer.refusal == Code::outcome_unknown;
    if (!is_replayed || !answer.is_in_window || answer.content == 0 || debit == postings.end())
      return false;
    return book::slot_in_content(answer.content) ==
           slot_of(book_.directory().entry(debit->account).id);
  }

  Found read_found(const ReplyPart& reply) {
    Found found;
    if (reply["history"].text() == "gap") coverage_ = Coverage::gap;
    if (reply["history"].text() == "partial") coverage_ = std::max(coverage_, Coverage::partial);
    if (!reply["hidden"].items().empty())
      found.comparable =
          refuse_uncomparable(Code::no_permission, reply["hidden"].at(0).id<PaymentId>(),
                              "this user may not read that payment");
    for (const ReplyPart& part : reply["payments"].items()) {
      const PaymentInfo& payment =
          found.payments.emplace_back(book_.directory().read_payment_details(part));
      part.expect(payment.record_held);
      if (!book_.is_sharded() || payment.counterparty.group != 0) continue;
      for (const Posting& posting : std::span(payment.postings).first(payment.posting_count))
        if (book_.directory().is_transit(posting.account))
          found.comparable = refuse_uncomparable(Code::bad_argument, payment.id,
                                                 "no group has both accounts of that payment");
    }
    return found;
  }

  RemoteService& book_;
  std::vector<std::string> ids_;
  Coverage coverage_ = Coverage::whole;
};

}  // namespace

std::unique_ptr<service::PaidHistory> RemoteService::open_paid_history() {
  return std::make_unique<RemotePaidHistory>(*this);
}

}  // namespace casbook::client
