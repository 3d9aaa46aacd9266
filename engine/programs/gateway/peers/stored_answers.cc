#include "gateway/peers/stored_answers.h"

#include "api/payment_uses.h"
#include "base/error.h"
#include "gateway/peers/group_backup.h"
#include "history/past.h"
#include "history/timeline.h"
#include "protocol/halves.h"
#include "protocol/member.h"

namespace casbook::gateway {

namespace {

constexpr size_t kHalvesPerAnswer = 20'000;
constexpr std::chrono::seconds kSearchTimeMax{30};

// Returns the LSN of the first record that may be of that time or later.
uint64_t find_first_lsn(past::Past& past, const sharding::ListHalves& request, bool& is_complete) {
  if (request.first_lsn != 0) return request.first_lsn;
  const uint64_t unbroken = past.unbroken().after;
  const auto cut = request.since_ms > 0 ? past.find_cut(request.since_ms) : Result<uint64_t>(0);
  is_complete = cut && *cut >= unbroken;
  return (is_complete ? *cut : unbroken) + 1;
}

Result<sharding::Halves> list_halves(const GatewayConfig& config,
                                     const sharding::ListHalves& request) {
  auto past = past::Past::open(config.book, config.directory);
  if (!past) return past.error();
  sharding::Halves listed;
  const past::Range range{find_first_lsn(*past, request, listed.is_complete), past->end().lsn()};
  if (range.first > range.last) return listed;
  past::Timeline& timeline = past->timeline();
  const auto read = timeline.read(range, [&](const log::Record& record) {
    if (auto half = sharding::read_half(timeline.core(), record, request))
      listed.halves.push_back(std::move(*half));
    if (listed.halves.size() >= kHalvesPerAnswer) listed.next_lsn = record.position.lsn() + 1;
    return listed.next_lsn == 0;
  });
  if (!read) return read.error();
  return listed;
}

}  // namespace

book::RecordSource records_in_history(std::shared_ptr<api::Core> core) {
  return [core = std::move(core)](book::RecordRange range,
                                  const book::RecordSink& sink) -> Result<void> {
    past::Timeline timeline(core);
    if (auto opened = timeline.open(); !opened)
      return base::error_of(Code::past_missing, base::cause_of(opened.error()));
    const past::Range records{range.first.lsn(), range.last.lsn()};
    if (!timeline.has(records)) return Code::past_missing;
    return timeline.read(records, sink);
  };
}

Result<sharding::FoundPayment> find_recorded_payment(const GatewayConfig& config,
                                                     const sharding::FindPayment& request,
                                                     std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  auto past = past::Past::open(config.book, config.directory);
  if (!past) return past.error();
  const api::Core& core = past->timeline().core();
  const auto account = core.accounts.find({request.account});
  if (!account) return sharding::FoundPayment{};
  const PaymentId id{request.id};
  const auto is_wanted = [&](const LogRecord& record) {
    const auto use = api::find_use(record, id);
    return use && sharding::is_refundable_by(*use, *account) &&
           (request.position == 0 || request.position == record.position.value);
  };
  const auto record =
      past->find_last(id, is_wanted, [&] { return std::chrono::steady_clock::now() > deadline; });
  if (!record) return record.error();
  if (!*record) return sharding::FoundPayment{};
  const PaymentInfo payment = *api::find_use(**record, id);
  std::optional<book::CrossingNote> note;
  const uint64_t lsn = payment.position.lsn();
  const auto read = past->timeline().read(past::Range{lsn, lsn}, [&](const log::Record& raw) {
    note = book::read_crossing_note(core.tables, raw);
    return false;
  });
  if (!read) return read.error();
  const auto recorded = sharding::describe_recorded(core, payment, note);
  if (!recorded) return recorded.error();
  // The sums of a file that has been replaced may be old.
  if (core.has_moved()) return Code::book_moved;
  return sharding::FoundPayment{{*recorded}};
}

Result<sharding::Answer> answer_slow_request(const GatewayConfig& config,
                                             const std::shared_ptr<api::Core>& core,
                                             const sharding::Request& request) {
  using sharding::as_answer;
  CASBOOK_ASSERT(sharding::is_slow(request));
  const uint32_t group = book::SlotTable(core->store).head().group;
  if (const auto* asked = std::get_if<sharding::FindPayment>(&request))
    return as_answer(find_recorded_payment(config, *asked, kSearchTimeMax));
  if (const auto* asked = std::get_if<sharding::ListHalves>(&request))
    return as_answer(list_halves(config, *asked));
  if (const auto* asked = std::get_if<sharding::TakeCheckpoint>(&request))
    return as_answer(take_checkpoint(config, group, *asked));
  if (const auto* asked = std::get_if<sharding::CopyBackup>(&request))
    return as_answer(copy_backup(config, group, *asked));
  return sharding::answer_slow(*core, request, records_in_history(core));
}

}  // namespace casbook::gateway
