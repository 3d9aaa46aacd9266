#include "client/local/direct_commit.h"

#include "api/measured_waits.h"
#include "client/calls/resolution.h"
#include "client/local/local_round.h"

namespace casbook::client {

namespace {

Result<Receipt> commit_resolved(const PaymentRequest& request, Session& session) {
  if (request.terms.kind == PaymentKind::payment) return session.pay(request.payment);
  Receipt receipt;
  return SessionAccess::impl_of(session).pay_compound(
      book::Compound::of_one(request.payment, request.terms), {.timeout = {}}, {&receipt, 1});
}

// With a `refusal`, it only words that one.
[[gnu::noinline]] Result<AnyAnswer> commit_with_lookups(AttachedBook::Seat& seat,
                                                        const AnyRequest& request,
                                                        const Error* refusal, bool& needs_search) {
  LocalTransfer transfer(*seat.file, request);
  FileView view(*seat.file, false, {});
  const auto resolved = transfer.resolve(view);
  needs_search = view.is_postponed();
  if (needs_search) return Code::backpressure;
  if (!resolved) return resolved.error();
  return refusal ? transfer.explain(*refusal) : transfer.commit(*seat.session);
}

// It needs no stamp, because its request cannot end meanwhile.
Result<AnyAnswer> commit_in_seat(AttachedBook::Seat& seat, const AnyRequest& request,
                                 bool& needs_search) {
  const Transfer* const single = std::get_if<Transfer>(&request);
  const PaymentRequest* const resolved = single ? seat.names->try_resolve(*single) : nullptr;
  if (!resolved) return commit_with_lookups(seat, request, nullptr, needs_search);
  const Result<Receipt> receipt = commit_resolved(*resolved, *seat.session);
  if (receipt) return AnyAnswer(Paid{receipt->position, receipt->time_ms, receipt->replayed});
  const bool is_final = !may_depend_on_lookup(*resolved, receipt.error());
  return commit_with_lookups(seat, request, is_final ? &receipt.error() : nullptr, needs_search);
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
