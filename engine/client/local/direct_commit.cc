#include "client/local/direct_commit.h"

#include "api/measured_waits.h"
#include "client/calls/resolution.h"
#include "client/local/local_round.h"

namespace casbook::client {

namespace {

// It needs no stamp, because its request cannot end meanwhile.
Result<AnyAnswer> commit_in_seat(AttachedBook::Seat& seat, const AnyRequest& request,
                                 bool& needs_search) {
  const Transfer* const single = std::get_if<Transfer>(&request);
  const auto direct = single ? seat.plain_payer->try_pay(*single, *seat.session) : std::nullopt;
  if (direct && *direct) {
    const Receipt& receipt = **direct;
    return AnyAnswer(Paid{receipt.position, receipt.time_ms, receipt.replayed});
  }
  LocalTransfer transfer(*seat.file, request);
  FileView view(*seat.file, false, {});
  const auto resolved = transfer.resolve(view);
  needs_search = view.is_postponed();
  if (needs_search) return Code::backpressure;
  if (!resolved) return resolved.error();
  return direct ? transfer.explain(direct->error()) : transfer.commit(*seat.session);
}

}  // namespace

Ended DirectCommitter::commit(Backend::Submission& sent) {
  auto taken = is_one_of<Transfer, Linked>(sent.request) ? attached_.try_take_seat() : std::nullopt;
  if (!taken) return std::nullopt;
  const api::Core& core = *taken->seat->file->core;
  if (!api::check_leading(core) || !api::check_level(core, level_)) return std::nullopt;
  const int64_t began_ns = level_ == Level::memory ? 0 : base::monotonic_ns();
  bool needs_search = false;
  Result<AnyAnswer> answer = commit_in_seat(*taken->seat, sent.request, needs_search);
  if (!answer) {
    Ended ended = continue_refused(sent, taken->seat->file, answer.error());
    if (needs_search) sent.begun->step = Step::search;
    return ended;
  }
  if (level_ == Level::memory) return Resolved<AnyAnswer>{std::move(answer), Resolution::paid};
  const Commitment commitment{find_awaited(core, answer), began_ns, sent.timeout};
  if (const auto* const single = std::get_if<Transfer>(&sent.request); single && sent.tag)
    sent.is_kept =
        watcher_.try_keep(*taken, commitment, {*sent.tag, std::get<Paid>(*answer)}, *single);
  if (sent.is_kept) return std::nullopt;
  const FilePtr file = taken->seat->file;
  taken.reset();
  if (!sent.tag && api::wait_unmeasured(core, commitment.awaited, level_,
                                        std::min(kDirectWaitMax, sent.timeout))) {
    api::record_wait(core, level_, began_ns);
    return Resolved<AnyAnswer>{std::move(answer), Resolution::paid};
  }
  sent.begun = commitment.make_request(sent.request, std::move(*answer), file);
  return std::nullopt;
}

Ended DirectCommitter::continue_refused(Backend::Submission& sent, const FilePtr& file,
                                        const Error& refusal) {
  sent.begun = std::make_shared<Request>(sent.request, sent.timeout, base::monotonic_ns());
  const bool is_current = !refusal.recorded && !is_temporary(refusal) &&
                          !file->core->store.is_replicated() && catch_up(*file);
  finish_in_file({backend_, attached_, file, level_, Step::commit, is_current}, *sent.begun,
                 refusal);
  return refusal.recorded && sent.begun->step == Step::done ? resolve(*sent.begun) : std::nullopt;
}

}  // namespace casbook::client
