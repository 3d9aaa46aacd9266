#include "gateway/payments/fetched_payments.h"

#include "api/log_impl.h"
#include "api/payment_uses.h"
#include "base/clock.h"
#include "book/accounts/reading.h"
#include "history/timeline.h"

namespace casbook::gateway {

std::string_view guess_sought_id(Words words) {
  if (words.size() < 2) return {};
  if (is_keyword(words[0], "casbook.payment")) return words[1];
  if (!is_keyword(words[0], "casbook.refund")) return {};
  for (size_t i = 3; i + 1 < words.size(); ++i)
    if (is_keyword(words[i], "of")) return words[i + 1];
  return {};
}

FetchedPayments::FetchedPayments(const std::shared_ptr<api::Core>& core, uint64_t file_number,
                                 std::span<const PaymentId> ids, int64_t until_ns)
    : file_number_(file_number) {
  // A record that is in the ring now is kept too, because it may have left by its request's turn.
  for (const PaymentId& id : ids) {
    if (base::monotonic_ns() > until_ns) return;
    if (const auto known = book::look_up(core->store, core->tables, core->ids, id))
      by_lsn_.emplace(known->position.lsn(), *known);
  }
  past::Timeline timeline(core);
  if (!timeline.open(past::Timeline::Tail::omitted)) return;
  past::Selection wanted;
  uint64_t last_lsn = 0;
  for (const auto& [lsn, payment] : by_lsn_)
    if (!payment.record_held && std::exchange(last_lsn, lsn) != lsn && timeline.has({lsn, lsn}))
      wanted.add({lsn, lsn});
  (void)!timeline.read(std::move(wanted), [&](const log::Record& record) {
    complete_from(*core, record);
    return base::monotonic_ns() < until_ns;
  });
}

void FetchedPayments::complete_from(const api::Core& core, const log::Record& record) {
  const LogRecord translated = api::translate(core, record);
  for (auto [at, end] = by_lsn_.equal_range(record.position.lsn()); at != end; ++at) {
    PaymentInfo& known = at->second;
    const auto use = api::find_use(translated, known.id);
    // The record of a payment that is still crossing is that of its hold.
    if (!use || use->position != known.position || use->executed != known.executed) continue;
    known = *use;
    book::add_ledgers(core.store, core.tables, known);
  }
}

const PaymentInfo* FetchedPayments::find(uint64_t file_number, const PaymentInfo& known) const {
  if (file_number != file_number_) return nullptr;
  for (auto [at, end] = by_lsn_.equal_range(known.position.lsn()); at != end; ++at) {
    const PaymentInfo& use = at->second;
    if (use.position == known.position && use.id == known.id && use.executed == known.executed)
      return &use;
  }
  return nullptr;
}

std::vector<PaymentId> list_sought_ids(RequestReader reader, std::string_view input,
                                       size_t count_max) {
  std::vector<PaymentId> ids;
  while (ids.size() < count_max && reader.read(input) == RequestReader::Status::complete) {
    input.remove_prefix(reader.bytes());
    const std::string_view word = guess_sought_id(reader.words());
    if (word.empty()) continue;
    if (const auto id = PaymentId::parse(word)) ids.push_back(*id);
  }
  return ids;
}

}  // namespace casbook::gateway
