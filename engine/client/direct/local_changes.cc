// The attempts of CommandBook to change a book of this host. They run in a session that waits and
// forwards by itself, because the command reports an outage at once.
#include "client/direct/command_book.h"

#include <thread>

#include "api/attempts.h"
#include "api/forward/session_forwarding.h"
#include "book/file_block.h"
#include "log/log_reader.h"
#include "service/execute/transfer_steps.h"
#include "service/requests/refusal_codes.h"

namespace casbook::client {

class CommandBook::View final : public service::BookView, public service::AccountSource {
 public:
  explicit View(CommandBook& owner) : owner_(owner) {}

  const Book& book() const override { return *owner_.book_; }

  Result<const LedgerInfo*> find_ledger(std::string_view name) override {
    for (const LedgerInfo& ledger : owner_.used_ledgers_)
      if (ledger.name == name) return &ledger;
    const auto found = book().find_ledger(name);
    if (!found) return found.error();
    return &owner_.used_ledgers_.emplace_back(*found);
  }

  Result<Account> find_account(const service::NamedPosting& posting) override {
    auto found = book().find_account(posting.account);
    if (!found && found.error().code == Code::account_missing) found = Account{};
    return found;
  }

  Result<uint32_t> find_scale(const std::string& ledger) override {
    const auto found = find_ledger(ledger);
    return found ? Result((*found)->scale) : found.error();
  }

  Result<AccountInfo> describe_account(const std::string& id) override {
    const auto found = book().find_account(checked_account(id));
    return found ? book().account_info(*found) : found.error();
  }

  Result<api::FoundPayment> find_payment(const api::PaymentSelector& selector) override {
    return owner_.find_payment(selector);
  }
  // All rows of a file have the same guard, which the book checks in each commit.
  Result<service::FoundGuard> find_guard(const service::NamedGuard& guard) override {
    if (guard.lease != book::kMessageLease) return service::BookView::find_guard(guard);
    std::optional<Lease>& last = owner_.last_guard_;
    if (last && last->token == guard.token) return service::FoundGuard{*last, true};
    auto found = service::BookView::find_guard(guard);
    if (found && found->is_current) last = found->lease;
    return found;
  }

 private:
  CommandBook& owner_;
};

Result<void> CommandBook::change_here(const AnyRequest& request, const AccountView* before) {
  ChangeOptions how = level_.to_change_in(*book_);
  // A forwarded change may arrive after the command has given up, and after a later change.
  const ClusterStatus cluster = book_->activity().cluster;
  if (before) {
    how.unchanged_since = before->position;
  } else if (find_changed_account(request) && cluster.clustered && !cluster.leads) {
    const auto confirmed = book_->confirm_read(how.timeout);
    if (!confirmed) return confirmed.error();
    how.unchanged_since = *confirmed;
  }
  View view(*this);
  const auto call = resolve_change(request, view);
  return call ? service::commit_change(*call, *session_, how) : call.error();
}

// Only a forwarded attempt can outlive the command.
Result<void> CommandBook::commit_stamped(RequestStep requests, bool is_list, Until until,
                                         std::span<Receipt> receipts) {
  const std::vector<service::NamedRequest> given(requests.begin(), requests.end());
  const int64_t deadline_ns = api::deadline_after(level_.timeout);
  const auto core = BookAccess::core_of(*book_);
  for (Position stamp = core->store.is_replicated() ? log::last_position(core->store) : Position{};
       ;) {
    const auto scope = api::stamp_session(*session_, {stamp});
    auto sent = commit(requests, is_list, until, receipts);
    if (sent || sent.error().reason != base::Reason::stale_stamp) return sent;
    if (base::monotonic_ns() >= deadline_ns) return Code::outcome_unknown;
    stamp.value = static_cast<uint64_t>(sent.error().amount.value_or(1));
    std::ranges::copy(given, requests.begin());
  }
}

Result<void> CommandBook::commit(RequestStep requests, bool is_list, Until until,
                                 std::span<Receipt> receipts) {
  View view(*this);
  const service::TransferSteps steps{requests, is_list};
  if (auto resolved = steps.resolve_terms(view); !resolved) return resolved.error();
  const auto paid = steps.commit(*session_, until, receipts);
  if (paid) return steps.complete(*book_, receipts);
  const service::NamedRequest& refused = steps.find_refused(paid.error());
  return explain_conflict(refused, service::explain_refusal(refused, paid.error()));
}

Result<std::vector<Paid>> CommandBook::submit_here(RequestStep requests, bool is_list) {
  std::vector<Receipt> receipts(requests.size());
  View view(*this);
  auto done = service::TransferSteps{requests, is_list}.resolve_names(view);
  if (done) done = commit_stamped(requests, is_list, level_.until_in(*book_), receipts);
  if (!done) return done.error();
  std::vector<Paid> paid;
  paid.reserve(receipts.size());
  for (const Receipt& one : receipts)
    paid.push_back(
        {one.position, one.time_ms, one.replayed, one.moved, requests[paid.size()].findings.scale});
  return paid;
}

Result<bool> CommandBook::end_attempts_here(const PaymentId& id, book::PayerSlot slot) {
  const auto here = [&]() -> Result<book::EndedAttempts> {
    auto made = api::end_attempts(*session_, id, slot);
    if (!made || level_.is_deferred) return made;
    const auto reached =
        service::await_level(*book_, history_.book, history_.directory, made->floor, level_);
    return reached ? made : reached.error();
  };
  const auto ended = SessionAccess::impl_of(*session_).here_or_forwarded(
      level_.timeout, here, [&] { return api::EndAttemptsCall{id, slot}; });
  return ended ? Result(ended->is_id_used) : ended.error();
}

// A replayed answer may be of a term that wait() no longer knows.
Result<void> CommandBook::confirm(Position position, std::chrono::milliseconds timeout) {
  return position > durable_before_ ? book_->wait(position, confirming_level_, timeout)
                                    : Result<void>();
}

Result<Receipt> CommandBook::commit_step(RequestStep step) {
  boost::container::small_vector<Receipt, 1> receipts(step.size());
  const std::span room(receipts.data(), receipts.size());
  const bool is_list = step.size() > 1;
  const auto sent = sending_level_.level == Level::durable
                        ? commit_stamped(step, is_list, sending_level_, room)
                        : commit(step, is_list, sending_level_, room);
  return sent ? Result(receipts[0]) : sent.error();
}

// A refusal that the book has not recorded counts when the end of its attempts is confirmed.
Result<Receipt> CommandBook::finish_step(RequestStep step, Result<Receipt> answer) {
  if (answer || answer.error().recorded) return answer;
  // A lost lease ends the run, and so leaves its rows unanswered.
  if (!has_lost_lease(answer.error().code))
    answer = make_final(step, std::move(answer), [&] {
      View view(*this);
      const auto resolved = service::TransferSteps{step, step.size() > 1}.resolve_names(view);
      return resolved ? commit_step(step) : resolved.error();
    });
  if (answer || answer.error().recorded || !service::is_declined(answer.error())) return answer;
  Error refusal = answer.error();
  refusal.position = book_->position().value;
  return refusal;
}

// Pays the plain payments at the front of `steps` by one call to the leader.
void CommandBook::forward_together(std::span<const RequestStep> steps,
                                   std::vector<Result<Receipt>>& answers) {
  std::vector<Payment> payments;
  for (const RequestStep step : steps) {
    if (step.size() > 1 || !book::is_plain(step[0].terms)) break;
    payments.push_back(step[0].payment);
  }
  if (payments.size() < 2) return;
  SessionAccess::Impl& impl = SessionAccess::impl_of(*session_);
  const api::CallPtr call = impl.caller().submit(
      api::PayCall{{payments}, true},
      {.deadline_ns = api::deadline_after(level_.timeout), .stamp = book_->position()});
  impl.await(*call);
  std::vector<Result<Receipt>> read(payments.size(), Receipt{});
  api::read_payment_answers(*call, read);
  for (size_t i = 0; i < read.size(); ++i) {
    // The leader has not run these, nor any later one.
    if (!read[i] && (read[i].error().code == Code::backpressure ||
                     read[i].error().reason == base::Reason::stale_stamp))
      break;
    answers.push_back(
        read[i] ? read[i] : finish_step(steps[i], explain_conflict(steps[i][0], read[i].error())));
  }
}

// All steps are resolved, so that their cache misses overlap. A leader then sends only the first,
// so that its caller can record each answer before the next payment.
void CommandBook::commit_pipeline(std::span<const RequestStep> steps,
                                  std::vector<Result<Receipt>>& answers) {
  // A subscriber that holds the ring is waited for this long in all.
  constexpr std::chrono::milliseconds kHeldUpMax{10'000};
  constexpr std::chrono::milliseconds kPause{1};
  CASBOOK_ASSERT(!steps.empty());
  const bool is_forwarding = sending_level_.level == Level::durable;
  for (size_t i = 0; i < steps.size(); ++i) {
    service::NamedRequest& last = steps[i].back();
    if (last.findings.is_prepared) continue;
    View view(*this);
    const service::TransferSteps transfer{steps[i], steps[i].size() > 1};
    if (const auto resolved = transfer.resolve_names(view); !resolved) {
      if (i == 0) return answers.push_back(finish_step(steps[0], resolved.error()));
      steps = steps.first(i);
      break;
    }
    last.findings.is_prepared = true;
    if (last.terms.kind == PaymentKind::payment) session_->prefetch(last.payment);
  }
  for (const size_t known = answers.size();; held_up_ += kPause) {
    if (is_forwarding) forward_together(steps, answers);
    if (answers.size() == known) answers.push_back(finish_step(steps[0], commit_step(steps[0])));
    const bool is_held_up = !answers.back() && answers.back().error().code == Code::backpressure;
    if (!is_held_up || held_up_ >= kHeldUpMax) return;
    answers.pop_back();
    std::this_thread::sleep_for(kPause);
  }
}

// A single host loses only the end of its log, and this process with it.
Result<void> CommandBook::write_blocks_here(book::FileBlockKey first, std::string_view bytes) {
  const bool is_clustered = BookAccess::core_of(*book_)->store.is_replicated();
  const Until until{is_clustered ? Level::durable : Level::memory, level_.timeout};
  auto deadline = std::chrono::steady_clock::now() + level_.timeout;
  while (!bytes.empty()) {
    const auto part = bytes.substr(0, book::kFileBlocksInCallMax * book::kFileBlockBytes);
    auto written = SessionAccess::impl_of(*session_).write_file_blocks(first, part, until);
    const auto now = std::chrono::steady_clock::now();
    if (written) {
      bytes.remove_prefix(part.size());
      first.index += book::kFileBlocksInCallMax;
      deadline = now + level_.timeout;
    } else if (written.error().code == Code::backpressure && now < deadline) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    } else {
      return written;
    }
  }
  return {};
}

}  // namespace casbook::client
