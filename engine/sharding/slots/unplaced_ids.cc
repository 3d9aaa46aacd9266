#include "slots/unplaced_ids.h"

#include "base/error.h"
#include "book/accounts/slot_check.h"
#include "book/spill/spill_state.h"
#include "log/log_reader.h"

namespace casbook::sharding {

namespace {

Payment make_bare_request(const PaymentInfo& recorded) {
  Payment bare(recorded.id);
  bare.code(recorded.code).user_data(recorded.user_data[0], recorded.user_data[1]);
  bare.reference(recorded.reference());
  return bare;
}

Payment make_whole_request(const PaymentInfo& recorded) {
  Payment whole = make_bare_request(recorded);
  for (Posting posting : book::postings_of(recorded)) {
    if (recorded.balanced != BalancedSide::none) posting.amount = recorded.asked;
    whole.add(posting);
  }
  return whole;
}

// A record has the postings that were made, which the request may have left to the book. So each
// form that the request can have had is tried against the stored hash.
std::optional<uint64_t> find_placed_content(const commit::Store& store, const book::Tables& tables,
                                            const PaymentInfo& recorded, uint64_t stored) {
  const Payment bare = make_bare_request(recorded);
  const Payment whole = make_whole_request(recorded);
  const book::Relation relation = book::relation_of(book::terms_of(recorded));
  book::Relation by_amount = relation;
  by_amount.term = recorded.postings[0].amount;
  using Form = std::pair<const Payment*, const book::Relation*>;
  for (const auto& [sent, related] :
       {Form(&whole, &relation), Form(&bare, &relation), Form(&bare, &by_amount)}) {
    book::PaymentContent content;
    content.take(*sent);
    content.relate(*related);
    if (content.hash() == stored)
      return (book::placed_content(store, tables, *sent, *related) & book::kContentHashMask) |
             (book::placed_content(store, tables, whole) & ~book::kContentHashMask);
  }
  return std::nullopt;
}

}  // namespace

uint64_t guess_placed_content(const PastPayment& payment) {
  const PaymentInfo recorded = payment.as_info();
  std::vector<uint64_t> names;
  names.reserve(payment.lines.size());
  for (const PastPayment::Line& line : payment.lines)
    names.push_back(book::name_of({line.account}));
  return book::placed_content(make_whole_request(recorded), names,
                              book::relation_of(book::terms_of(recorded)));
}

Error refuse_unplaced_ids() {
  return base::error_of(Code::past_missing,
                        "the book has payment IDs from before it joined the sharded deployment, "
                        "and this host lacks their records. Its slots can move only while its "
                        "leader has that history");
}

RecordSource records_in_ring(const commit::Store& store) {
  return [&store](RecordRange range, const RecordSink& sink) -> Result<void> {
    log::Record record;
    for (uint64_t lsn = range.first.lsn(); lsn <= range.last.lsn(); ++lsn) {
      if (log::fetch(store, lsn, record) != log::Fetch::got) return Code::past_missing;
      if (!sink(record)) break;
    }
    return {};
  };
}

Result<void> place_ids(const commit::Store& store, const book::Tables& tables,
                       const RecordSource& records, RecordRange range, const TakeId& take) {
  const book::PaymentIds ids(store, tables);
  bool is_readable = true;
  auto read = records(range, [&](const log::Record& record) {
    for (const PaymentInfo& payment : book::read_payments(tables, record)) {
      book::PaymentIds::Key key;
      ids.make_key(book::mark_recorded_id(payment.id), key);
      auto answer = book::has_own_id(payment)
                        ? ids.find(key, {0, record.position.value, book::IdScope::kOlder})
                        : std::nullopt;
      is_readable &= !book::is_unreadable(answer);
      if (!answer || answer->position != record.position.value) continue;
      const auto content = find_placed_content(store, tables, payment, answer->content);
      if (!content) continue;
      answer->content = *content;
      take(key.form, *answer);
    }
    return is_readable;
  });
  if (!is_readable) return book::spill_unreadable();
  return read;
}

}  // namespace casbook::sharding
