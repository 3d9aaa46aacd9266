#include "cli/apply/paid_history.h"

#include "api/book_impl.h"
#include "base/quote.h"
#include "lookup/forgotten_payments.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

Error refuse_archive_gap() {
  return base::error_of(Code::past_missing,
                        "the archive on this host has a gap, which casbook journal verify shows");
}

// A book without an archive forgets by its owner's choice. To refuse would refuse every new file.
void warn_once_of_partial_history(bool& has_warned) {
  if (std::exchange(has_warned, true)) return;
  print_error(
      "warning: the book has no archive and has forgotten old payments, so a row that was paid "
      "before the window would be paid again");
}

class LocalPaidHistory final : public PaidHistory {
 public:
  explicit LocalPaidHistory(const Book& book) : book_(book), payments_(BookAccess::core_of(book)) {}

  bool try_open() {
    searchable_ = payments_.open();
    if (searchable_ && payments_.has_gap()) searchable_ = refuse_archive_gap();
    return searchable_ || payments_.has_forgotten();
  }

  bool may_be_forgotten(const PaymentId& id) override { return payments_.may_be_forgotten(id); }
  AccountId name_account(Account account) override {
    const auto info = book_.account_info(account);
    return info ? info->id : AccountId{};
  }
  bool add(const PaymentId& id) override {
    payments_.add(id);
    return ++count_ % kIdsInSearch != 0;
  }
  Result<void> search(const std::function<bool(const PaymentInfo&)>& visit) override {
    if (count_ == 0) return {};
    if (!searchable_) return searchable_;
    if (payments_.is_partial()) warn_once_of_partial_history(has_warned_);
    return payments_.search(visit);
  }

 private:
  static constexpr size_t kIdsInSearch = size_t{1} << 20;

  const Book& book_;
  lookup::ForgottenPayments payments_;
  Result<void> searchable_;
  size_t count_ = 0;
  bool has_warned_ = false;
};

// The gateway leaves out the IDs that are still in the window.
class RemotePaidHistory final : public PaidHistory {
 public:
  explicit RemotePaidHistory(RemoteBook& book) : book_(book) {}

  bool may_be_forgotten(const PaymentId& id) override { return id.value.own_time_ms() < 0; }
  AccountId name_account(Account account) override { return book_.directory().entry(account).id; }
  bool add(const PaymentId& id) override {
    ids_.push_back(id.value.text());
    return ids_.size() < kIdsInSearch;
  }
  Result<void> search(const std::function<bool(const PaymentInfo&)>& visit) override {
    for (const std::string& list : book_.join_lists(std::exchange(ids_, {}))) {
      const GatewayRequest request{.words = {"CASBOOK.PAIDBEFORE", list}, .is_search = true};
      for (const auto& reply : book_.ask_groups(request)) {
        const auto found = read_reply(reply, [this](ReplyPart part) { return read_found(part); });
        if (!found) return found.error();
        if (!found->comparable) return found->comparable;
        if (!std::ranges::all_of(found->payments, std::cref(visit))) return {};
      }
    }
    return {};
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

  Found read_found(const ReplyPart& reply) {
    Found found;
    if (reply["history"].text() == "gap") found.comparable = refuse_archive_gap();
    if (reply["history"].text() == "partial") warn_once_of_partial_history(has_warned_);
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

  RemoteBook& book_;
  std::vector<std::string> ids_;
  bool has_warned_ = false;
};

}  // namespace

std::unique_ptr<PaidHistory> PaidHistory::open(const ApplyTarget& target, BookClient& book) {
  if (target.remote()) return std::make_unique<RemotePaidHistory>(*target.remote());
  auto history = std::make_unique<LocalPaidHistory>(*book.local());
  return history->try_open() ? std::move(history) : nullptr;
}

}  // namespace casbook::cli
