#include "machine/support/answer_model.h"

#include "api/book_impl.h"
#include "log/durable.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

void AnswerModel::watch_books() {
  for (const Host& host : site_.hosts()) {
    auto core = api::open_core(host.shared_memory(), host.config().book, arena::Access::read_only);
    read_durable_position();
    const std::lock_guard lock(mutex_);
    if (core) files_[&host] = std::move(*core);
  }
}

Position AnswerModel::read_durable_position() {
  const std::lock_guard lock(mutex_);
  for (const auto& [host, core] : files_) {
    // Relaxed: only one thread runs at a time. A host that rebuilds its book reports this position.
    const Position committed{core->mapping->forwarding().committed.load_relaxed()};
    durable_ = std::max({durable_, committed, log::durable_position(core->store)});
  }
  return durable_;
}

void AnswerModel::check_durable(Position position, const std::string& what) {
  if (position > read_durable_position()) watch_books();
  require(position <= read_durable_position(), what + " was returned before it was durable");
}

void AnswerModel::add_receipt(const std::string& id, const client::Paid& receipt, Amount cost) {
  check_durable(receipt.position,
                (receipt.replayed ? "the replayed receipt of " : "the receipt of ") + id);
  note(receipt.replayed ? "receipt replayed" : "receipt");
  declined_.erase(id);
  const auto [first, is_new] = paid_.emplace(id, receipt.position);
  require(is_new || (receipt.replayed && first->second == receipt.position),
          id + " was paid twice");
  if (is_new) spent_ += cost;
}

void AnswerModel::add_refusal(const std::string& id, const Error& refusal) {
  if (refusal.recorded) check_durable({refusal.position}, "the refusal of " + id);
  note(std::string("declined with ") + code_name(refusal.code));
  require(!paid_.contains(id), id + " was declined after it was paid");
  declined_.insert(id);
}

void AnswerModel::check(const Book& book) const {
  const auto parse = [](const std::string& id) { return must(ExternalId::parse(id), id); };
  for (const std::string& id : declined_) {
    const auto found = book.lookup({parse(id)});
    if (found || found.error().code != Code::payment_missing)
      require(!must(found, id).executed, id + " was declined, and an earlier attempt has paid it");
  }
  for (const auto& [id, position] : paid_) {
    const PaymentInfo found = must(book.lookup({parse(id)}), "the paid request " + id);
    require(found.executed && found.position == position,
            "the book contradicts the receipt of " + id);
  }
  const auto find = [&](const std::string& name) {
    return must(book.find_account({parse(name)}), name);
  };
  for (const std::string& name : frozen_)
    require(must(book.account_info(find(name)), name).frozen == Frozen::both,
            "an earlier unfreeze has lifted the freeze of " + name);
  require(must(book.balance(find(kSourceAccount)), "the balance").available == -spent_,
          "the balance differs from the sum of the receipts");
}

}  // namespace casbook::machine
