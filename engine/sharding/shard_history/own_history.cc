// The GroupHistory of this host's own book.
#include "book/accounts/shown_payments.h"
#include "history/account_ownership.h"
#include "history/account_page.h"
#include "history/index/index.h"
#include "shard_history/group_history.h"

namespace casbook::sharding {

namespace {

class OwnHistory final : public GroupHistory {
 public:
  explicit OwnHistory(const TimedHistory& search) : search_(search) {}

  Result<PastPayments> find_uses(const ExternalId& id, const IsEnough& is_enough) override {
    PastPayments uses{.may_have_more = history_.unbroken().after != 0};
    auto pieces = history::Index(history_.timeline()).list_pieces();
    for (; !pieces.empty() && std::ranges::none_of(uses.payments, is_enough); pieces.pop_back()) {
      Result<void> added;
      const auto read = search_.read(history::key_of_payment({id}), pieces.back().records,
                                     [&](const log::Record& record) {
                                       added = add_use(record, id, uses.payments);
                                       return static_cast<bool>(added);
                                     });
      if (!read || !added) return read ? added.error() : read.error();
    }
    std::ranges::sort(uses.payments, std::greater(), &PastPayment::position);
    return uses;
  }

  Result<book::OwnershipHistory> answer(const ListOwnership& request) override {
    const auto account = core_.accounts.find({request.account});
    return account ? history::read_ownership(history_.timeline(), *account)
                   : book::OwnershipHistory{};
  }

  Result<PastPayments> answer(const ReadLines& request) override {
    const auto account = core_.accounts.find({request.account});
    if (!account) return account.error();
    const history::Range records =
        history::intersect(history::find_account_records(core_, account->index),
                           {request.after + 1, std::min(request.until, history_.end().lsn())});
    const auto page = history::read_account_lines(
        history_.timeline(), {*account, records, request.is_newest_first, request.count,
                              [this] { return search_.must_stop(); }});
    if (!page) return page.error();
    PastPayments answer{.may_have_more = page->may_have_more};
    for (const HistoryLine& line : page->lines) {
      auto payment = describe_past(core_, line.payment);
      if (!payment) return payment.error();
      answer.payments.push_back(std::move(*payment));
    }
    return answer;
  }

  Result<TimeCut> answer(const FindCut& request) override {
    const auto lsn = history_.find_cut(request.time_ms);
    return lsn ? Result(TimeCut{*lsn}) : lsn.error();
  }

  Result<PastBalance> answer(const ReadPastBalance& request) override {
    const auto account = core_.accounts.find({request.account});
    const auto then =
        account ? history_.read_balances({&*account, 1}, request.lsn) : account.error();
    if (!then) return then.error();
    if (then->accounts.empty()) return PastBalance{.position = then->position.value};
    return PastBalance{then->accounts[0].available, then->accounts[0].held, then->position.value};
  }

 private:
  Result<void> add_use(const log::Record& record, const ExternalId& id,
                       std::vector<PastPayment>& uses) const {
    for (const PaymentInfo& payment : book::read_shown_payments(core_.tables, record)) {
      if (payment.id.value != id || !book::has_own_id(payment) ||
          book::is_step_of_move(core_.tables, record, payment))
        continue;
      auto use = describe_past(core_, payment);
      return use ? add_refund_facts(core_, record, uses.emplace_back(std::move(*use)))
                 : use.error();
    }
    return {};
  }

  const TimedHistory search_;
  history::BookHistory& history_ = search_.history;
  const api::Core& core_ = search_.core();
};

}  // namespace

std::unique_ptr<GroupHistory> open_own_history(const TimedHistory& search) {
  return std::make_unique<OwnHistory>(search);
}

}  // namespace casbook::sharding
