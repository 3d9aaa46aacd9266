#include "client/local/local_round.h"

#include "base/random_word.h"
#include "book/accounts/slot_table.h"
#include "client/calls/resolution.h"
#include "client/calls/views.h"
#include "client/local/local_holding.h"
#include "client/local/local_reads.h"
#include "log/log_reader.h"

namespace casbook::client {

namespace {

constexpr ChangeOptions kChangeAtOnce{Level::memory, {}};
constexpr auto kAsDone = [](const auto& result) { return as_done(result); };

// Hands a transfer's refusal on to a confirmed round, if a lack of news may have caused it.
bool try_defer_refusal(const RoundSetting& setting, const AnyRequest& request, Try& attempt) {
  if (attempt.result || setting.is_current || !is_one_of<Transfer, Linked>(request)) return false;
  const Error& refusal = attempt.result.error();
  if (must_retry(attempt) || (refusal.recorded && refusal.code != Code::payment_conflict))
    return false;
  attempt = Try::handed_to(Stage::reads);
  return true;
}

}  // namespace

Level level_for(const AnyRequest& request, const AttachedFile& file, Level level) {
  return is_one_of<AcquireLease, ReleaseLease>(request) ? api::best_level(*file.core) : level;
}

void finish_in_file(const RoundSetting& setting, const AnyRequest& request, Errand* errand,
                    Try& attempt) {
  if (try_defer_refusal(setting, request, attempt) || must_retry(attempt)) return;
  const Result<AnyAnswer>& result = attempt.result;
  if (level_for(request, *setting.file, setting.level) == Level::memory) return;
  if (!result && result.error().code == Code::lease_held) return;
  CASBOOK_ASSERT(errand != nullptr);
  // A replayed answer may have arrived with a slot, and so have the position of another group.
  const Paid* const paid = result ? std::get_if<Paid>(&*result) : nullptr;
  errand->awaited =
      paid && !paid->replayed ? paid->position : log::last_position(setting.file->core->store);
  errand->notes = setting.file;
  attempt.end = Try::End::handed_on;
  attempt.next = Stage::levels;
}

LocalRound::LocalRound(const RoundSetting& setting, api::Caller& caller)
    : setting_(setting),
      file_(*setting.file),
      caller_(caller),
      is_forwarded_(file_.must_forward()),
      window_(file_.core->mapping->geometry().window_ms) {}

std::chrono::milliseconds LocalRound::search_time(const Errand& errand) const {
  const bool may_search = setting_.stage == Stage::searches || setting_.stage == Stage::statements;
  return may_search ? search_time_of(errand) : std::chrono::milliseconds(0);
}

FileView LocalRound::make_view(const Errand& errand) const {
  return {file_, is_forwarded_, search_time(errand)};
}

void LocalRound::finish(Errand& errand, Result<AnyAnswer> result) {
  errand.last = {std::move(result)};
  finish_in_file(setting_, errand.request, &errand, errand.last);
}

api::CallOptions LocalRound::forwarding_of(const Errand& errand) const {
  const bool is_repeated = errand.doubt != Doubt::none;
  return {.deadline_ns = api::deadline_after(std::min(kRoundTimeout, window_ / 4)),
          .needs_confirmation = setting_.is_current,
          .may_have_run = is_repeated,
          .begun_after = log::durable_position(file_.core->store),
          .unchanged_since = is_repeated ? errand.unchanged_since : std::nullopt,
          .may_precede_book = true};
}

template <class Commit>
void LocalRound::commit_here(Errand& errand, Commit commit) {
  const auto given =
      api::check_level(*file_.core, level_for(errand.request, file_, setting_.level));
  const auto taken = given ? setting_.attached.take_seat(setting_.file) : given.error();
  if (!taken) {
    errand.last = Try::failure(taken.error());
    return;
  }
  Result<AnyAnswer> result = commit(*taken->seat->session);
  if (result) errand.add_doubt(Doubt::may_have_run, begun_ns_);
  finish(errand, std::move(result));
}

template <class Call, class Here, class Convert>
void LocalRound::change(Errand& errand, const Call& call, Here here, Convert convert) {
  if (!is_forwarded_)
    return commit_here(errand, [&](Session& session) { return convert(here(session)); });
  const auto read = [convert](const api::ForwardedCall& done) {
    return convert(done.answer<typename Call::Answer>());
  };
  forwarded_.push_back({&errand, caller_.submit(call, forwarding_of(errand)), read});
}

void LocalRound::await_forwarded() {
  for (const auto& [errand, call, read] : forwarded_) {
    caller_.await(BookAccess::impl_of(file_.named), *call);
    const auto outcome = call->outcome();
    errand->last = outcome ? Try{read(*call)} : Try::failure(outcome.error());
    if (const auto& result = errand->last.result;
        !result && result.error().code == Code::outcome_unknown)
      errand->add_doubt(outcome ? Doubt::may_have_run : Doubt::may_run_yet, begun_ns_);
    if (outcome) try_defer_refusal(setting_, errand->request, errand->last);
  }
}

void LocalRound::start_transfer(Errand& errand) {
  if (is_forwarded_ && !setting_.is_current && reads_related(errand.request)) {
    errand.last = Try::handed_to(Stage::reads);
    return;
  }
  const auto transfer = std::make_shared<LocalTransfer>(file_, errand.request);
  FileView view = make_view(errand);
  const auto resolved = transfer->resolve(view);
  if (auto in_time = check_window(errand, window_, base::boot_clock_ns()); !in_time) {
    errand.last = Try::failure(in_time.error(), Try::End::hopeless);
  } else if (view.is_postponed()) {
    errand.last = Try::handed_to(Stage::searches);
  } else if (!resolved) {
    finish(errand, resolved.error());
  } else if (!is_forwarded_) {
    commit_here(errand, [&](Session& session) { return transfer->commit(session); });
  } else if (const auto call = transfer->forward(caller_, forwarding_of(errand))) {
    forwarded_.push_back(
        {&errand, *call, [transfer](const auto& done) { return transfer->read(done); }});
  } else {
    finish(errand, call.error());
  }
}

void LocalRound::start(const OpenLedger& request, Errand& errand) {
  const auto here = [&](Session& session) {
    return session.open_ledger(request.name, request.scale, kChangeAtOnce);
  };
  change(errand, api::OpenLedgerCall{request.name, request.scale}, here, kAsDone);
}

void LocalRound::start(const OpenAccount& request, Errand& errand) {
  const auto scale = make_view(errand).find_scale(request.ledger);
  const auto limits = scale ? limits_of(request.bounds, *scale) : scale.error();
  if (!limits) return finish(errand, limits.error());
  const api::OpenAccountCall call{checked_account(request.account),
                                  {request.ledger, *limits, request.code}};
  const auto here = [&](Session& session) {
    return session.open_account(call.id, call.options, kChangeAtOnce);
  };
  change(errand, call, here, kAsDone);
}

// Only a repetition is conditional, so concurrent changes of an account do not refuse each other.
ChangeOptions LocalRound::begin_account_change(Errand& errand) const {
  if (errand.doubt != Doubt::none) return {Level::memory, {}, errand.unchanged_since};
  errand.unchanged_since = log::durable_position(file_.core->store);
  return kChangeAtOnce;
}

void LocalRound::start(const ChangeAccount& request, Errand& errand) {
  const auto account = make_view(errand).describe_account(request.account);
  const auto limits =
      account ? limits_of(request.bounds.value_or(Bounds{}), account->scale) : account.error();
  if (!limits) return finish(errand, limits.error());
  api::ChangeAccountCall call{account->account, {{}, request.code, request.frozen}};
  if (request.bounds) call.change.limits = *limits;
  const ChangeOptions how = begin_account_change(errand);
  const auto here = [&](Session& session) {
    return session.change_account(call.account, call.change, how);
  };
  change(errand, call, here, kAsDone);
}

void LocalRound::start(const CloseAccount& request, Errand& errand) {
  const auto account = make_view(errand).describe_account(request.account);
  if (!account) return finish(errand, account.error());
  const ChangeOptions how = begin_account_change(errand);
  const auto here = [&](Session& session) { return session.close_account(account->account, how); };
  change(errand, api::CloseAccountCall{account->account}, here, kAsDone);
}

void LocalRound::start(const ReopenAccount& request, Errand& errand) {
  const auto account = make_view(errand).describe_account(request.account);
  if (!account) return finish(errand, account.error());
  const ChangeOptions how = begin_account_change(errand);
  const auto here = [&](Session& session) { return session.reopen_account(account->account, how); };
  change(errand, api::ReopenAccountCall{account->account}, here, kAsDone);
}

// The lease is renewed from its grant on, because the wait for its level can outlast its TTL.
void LocalRound::start(const AcquireLease& request, Errand& errand) {
  const api::Core& core = *file_.core;
  // Such a lease would exclude no holder in another group.
  if (book::SlotTable(core.store).head().is_member())
    return finish(errand,
                  base::bad_argument(
                      "a lease in a sharded deployment needs a client with the gateways' URL"));
  const auto holder =
      core.forwards() ? BookAccess::impl_of(file_.named).host_holder() : std::nullopt;
  const api::AcquireCall call{.names = {request.name},
                              .options = {.ttl = request.ttl,
                                          .owner_id = errand.owner,
                                          .operation_id = errand.owner,
                                          .permits = request.permits},
                              .holder = holder.value_or(api::name_attachment(core))};
  const auto here = [&](Session& session) {
    SessionAccess::impl_of(session).holder = holder;
    const auto grant = session.try_acquire(request.name, call.options);
    return grant ? Result(std::vector{*grant}) : grant.error();
  };
  change(errand, call, here,
         [this, &request](const Result<std::vector<Grant>>& grants) -> Result<AnyAnswer> {
           const auto grant = api::first_answer(grants);
           auto handle = grant ? LeaseHandleAccess::adopt(file_.named, request.name, request.ttl,
                                                          *grant, begun_ns_)
                               : grant.error();
           if (!handle) return handle.error();
           return AnyAnswer(HeldLease(std::make_shared<LocalHolding>(
               request.name, std::move(*handle), file_.core->mapping->geometry().hash_seed,
               setting_.backend)));
         });
}

void LocalRound::start(const ReleaseLease& request, Errand& errand) {
  auto& holding = static_cast<LocalHolding&>(*Holding::of(request.lease));
  if (!holding.is_in(*file_.core)) return finish(errand, AnyAnswer(Done{}));
  const api::ReleaseCall call{holding.status().lease, base::random_word()};
  const auto here = [&](Session& session) { return session.release(call.lease); };
  change(errand, call, here, [](const Result<Released>& released) {
    const Code code = released ? Code{} : released.error().code;
    const bool was_gone = code == Code::lease_missing || code == Code::lease_superseded;
    return was_gone ? AnyAnswer(Done{}) : as_done(released);
  });
}

// A page shows only durable payments, so it has no level to wait for.
void LocalRound::start(const FollowPayments& request, Errand& errand) {
  FileView view = make_view(errand);
  auto page = LocalReader{file_, view, search_time(errand)}.follow(request, errand.cursor);
  if (!page && setting_.stage == Stage::following)
    errand.last = Try::handed_to(Stage::statements);
  else if (!page && page.error().code == Code::undone)
    errand.last = Try::failure(page.error(), Try::End::hopeless);
  else
    errand.last = {as_answer(std::move(page))};
}

template <class Request>
void LocalRound::start(const Request& request, Errand& errand) {
  CASBOOK_ASSERT(setting_.is_current);
  FileView view = make_view(errand);
  finish(errand, as_answer(LocalReader{file_, view, search_time(errand)}.read(request)));
}

void LocalRound::run(Errands errands) {
  for (Errand* const errand : errands)
    std::visit([&](const auto& request) { this->start(request, *errand); }, errand->request);
  await_forwarded();
}

}  // namespace casbook::client
