#include "gateway/peers/history_answers.h"

#include "base/error.h"
#include "history/book_history.h"
#include "history/timeline.h"
#include "protocol/group_server.h"
#include "protocol/reconciliation.h"
#include "shard_history/host_history.h"

namespace casbook::gateway {

namespace {

constexpr size_t kBookingsPerAnswer = 20'000;
constexpr uint64_t kRecordsPerAnswer = 1'000'000;

// Returns the LSN of the first record that may be of that time or later.
uint64_t find_first_lsn(history::BookHistory& history, const sharding::ListBookings& request,
                        bool& is_complete) {
  const uint64_t unbroken = history.unbroken().after;
  if (request.is_of_any_peer) return std::max(request.first_lsn, unbroken + 1);
  if (request.first_lsn != 0) return request.first_lsn;
  const auto cut = request.since_ms > 0 ? history.find_cut(request.since_ms) : Result<uint64_t>(0);
  is_complete = cut && *cut >= unbroken;
  return (is_complete ? *cut : unbroken) + 1;
}

Result<sharding::Bookings> list_bookings(const HostedBook& hosted,
                                         const sharding::ListBookings& request) {
  auto history = history::BookHistory::open(hosted.name, hosted.directory);
  if (!history) return history.error();
  sharding::Bookings listed;
  const history::Range range{find_first_lsn(*history, request, listed.is_complete),
                             request.last_lsn != 0 ? request.last_lsn : history->end().lsn()};
  listed.first_lsn = range.first;
  listed.last_lsn = range.last;
  if (range.first > range.last) return listed;
  history::Timeline& timeline = history->timeline();
  const auto read = timeline.read(range, [&](const log::Record& record) {
    listed.first_position = std::min(listed.first_position, record.position.value);
    if (auto booking = sharding::read_booking(timeline.core(), record, request))
      listed.bookings.push_back(std::move(*booking));
    if (listed.bookings.size() >= kBookingsPerAnswer ||
        record.position.lsn() >= range.first + kRecordsPerAnswer)
      listed.next_lsn = record.position.lsn() + 1;
    return listed.next_lsn == 0;
  });
  if (!read) return read.error();
  return listed;
}

}  // namespace

sharding::RecordSource records_in_history(std::shared_ptr<api::Core> core) {
  return [core = std::move(core)](sharding::RecordRange range,
                                  const sharding::RecordSink& sink) -> Result<void> {
    history::Timeline timeline(core);
    if (auto opened = timeline.open(); !opened)
      return base::error_of(Code::past_missing, base::cause_of(opened.error()));
    const history::Range records{range.first.lsn(), range.last.lsn()};
    if (!timeline.has(records)) return Code::past_missing;
    return timeline.read(records, sink);
  };
}

Result<sharding::Answer> answer_from_history(const HostedBook& hosted,
                                             const std::shared_ptr<api::Core>& core,
                                             const sharding::Request& request) {
  constexpr std::chrono::seconds kSearchTimeMax{30};
  CASBOOK_ASSERT(sharding::is_slow(request));
  if (sharding::is_history_request(request))
    return sharding::HostHistory(core, kSearchTimeMax).answer(request);
  const auto* const asked = std::get_if<sharding::ListBookings>(&request);
  if (!asked) return sharding::answer_slow(*core, request, records_in_history(core));
  if (asked->is_of_any_peer && !log::is_journaled(core->store))
    return sharding::Answer(sharding::Bookings{});
  return sharding::as_answer(list_bookings(hosted, *asked));
}

}  // namespace casbook::gateway
