// What one group has recorded, as a host reads it. protocol/history_messages.h defines the answers.
#pragma once

#include "history/book_history.h"
#include "history/timeline.h"
#include "protocol/messages.h"

namespace casbook::sharding {

// A search of the history that fails with wait_timeout when its time is over.
struct TimedHistory {
  history::BookHistory& history;
  int64_t until_ns;

  const api::Core& core() const { return history.timeline().core(); }
  bool must_stop() const { return base::monotonic_ns() > until_ns; }
  // Works as history::Index::read() does.
  Result<void> read(history::IndexKey key, history::Range records,
                    const history::Timeline::RecordSink& sink) const;
};

class GroupHistory {
 public:
  virtual ~GroupHistory() = default;

  // It may leave out the uses before one that `is_enough`.
  using IsEnough = std::function<bool(const PastPayment&)>;
  virtual Result<PastPayments> find_uses(const ExternalId& id, const IsEnough& is_enough) = 0;
  virtual Result<book::OwnershipHistory> answer(const ListOwnership& request) = 0;
  virtual Result<PastPayments> answer(const ReadLines& request) = 0;
  virtual Result<TimeCut> answer(const FindCut& request) = 0;
  virtual Result<PastBalance> answer(const ReadPastBalance& request) = 0;
};

std::unique_ptr<GroupHistory> open_own_history(const TimedHistory& search);
// Errors: past_missing unless this host has all that the removed group has handed over.
Result<std::unique_ptr<GroupHistory>> open_inherited_history(const TimedHistory& search,
                                                             uint32_t group);

}  // namespace casbook::sharding
