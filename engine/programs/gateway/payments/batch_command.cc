// CASBOOK.PAYBATCH ledger count {id debit credit amount}... option...
//
// The whole request is checked before the first payment is sent, so an error in place of the array
// of results means that this request paid nothing. The exception is outcome_unknown, which replaces
// the array if the end of the log does not reach the level (answer_queue.h).
//
// A batch that an outage interrupts is run again from its start, because a failover may have undone
// its first part. It remembers its commits, so that it does not report them as replays.
#include "api/attempts.h"
#include "api/declines.h"
#include "api/refusal.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/options.h"
#include "gateway/limits/outage.h"
#include "gateway/payments/final_attempts.h"
#include "gateway/payments/lookups.h"
#include "gateway/payments/visibility.h"

namespace casbook::gateway {

namespace {

constexpr size_t kBatchHeadWords = 3;
constexpr size_t kTransferWords = 4;
constexpr size_t kChunkTransfers = AccountCache::kWordsMax / 2;

struct TransferWords {
  std::string_view id, debit, credit, amount;
};

// A payment that has been checked. A Payment is much larger, and is made only when it is sent.
struct Transfer {
  PaymentId id{};
  Account debit{}, credit{};
  Amount amount = 0;
  Position commit{};          // if this attempt has paid it or recorded its refusal
  bool is_elsewhere = false;  // another group owns one of its accounts

  void add_to(std::vector<Payment>& payments, const User& user) const {
    payments.emplace_back(id).debit(debit, amount).credit(credit, amount).user(user.name);
  }
};

class Batch {
 public:
  explicit Batch(Call& of) : call(of) {}

  Result<void> run() {
    if (auto parsed = parse_request(); !parsed) return parsed;
    if (auto entered = enter(); !entered) return entered;
    transfers_.resize(count_);
    for (size_t first = 0; first < count_; first += kChunkTransfers)
      if (auto resolved = resolve_chunk(first); !resolved) return resolved;
    return call.is_forwarded ? forward_all() : pay_all();
  }

  Call& call;  // for the options

 private:
  TransferWords words_of(size_t index) const {
    const Words words = call.words.subspan(kBatchHeadWords + index * kTransferWords);
    return {words[0], words[1], words[2], words[3]};
  }

  Result<void> parse_request();
  Result<void> enter();
  Result<void> resolve_chunk(size_t first);
  Result<void> resolve(const TransferWords& words, Transfer& transfer);
  Result<void> resolve_account(std::string_view word, Side side, std::optional<Account> found,
                               Transfer& transfer);
  Result<void> pay_all();
  void pay_together(std::span<const Payment> payments, std::span<Result<Receipt>> results);
  void pay_in_order(std::span<const Payment> payments, std::span<Result<Receipt>> results,
                    Position stamp);
  void remember_commits();
  Result<void> forward_all();

  size_t count_ = 0;
  const LedgerInfo* ledger_ = nullptr;
  bool may_debit_any_ = false;
  std::vector<Transfer> transfers_;
  std::vector<PaymentId> ids_;  // of the payments that are sent together
};

Error name_payment(size_t index, Error error) {
  error.detail.insert(0, "payment " + std::to_string(index) + " of the batch: ");
  return error;
}

// It uses only names from the request, because the user may have no permission to read others.
Error explain_in_batch(Error refusal, std::string_view debit, std::string_view credit) {
  // A retry is redirected or waits, as the first attempt would have done.
  if (api::is_shut(refusal))
    return error_to_retry(refusal.code, "the book stopped accepting payments during the batch");
  if (refusal.code == Code::slot_moved) {
    refusal.detail = "a batch pays only within one group. Send this payment with CASBOOK.PAY";
  } else if (refusal.posting) {
    const std::string account = *refusal.posting == 0 ? "debit account " + base::quoted(debit)
                                                      : "credit account " + base::quoted(credit);
    refusal.detail.insert(0, refusal.detail.empty() ? account : account + ": ");
  }
  return explain_stale_stamp(std::move(refusal));
}

void write_batch_result(Reply& reply, const User& user, const Result<Receipt>& result,
                        std::string_view debit, std::string_view credit) {
  if (result)
    reply.status(result->replayed ? "replayed" : "paid", result->position);
  else
    reply.error(error_line(explain_in_batch(redact(result.error(), user), debit, credit)));
}

bool is_held_up(const Result<Receipt>& result) {
  return !result && (api::is_shut(result.error()) || result.error().code == Code::backpressure);
}

bool is_recorded(const Result<Receipt>& result) { return result || result.error().recorded; }

// Returns the position of the record that this attempt has written, or zero.
Position find_new_commit(const Result<Receipt>& result) {
  if (result) return result->replayed ? Position{} : result->position;
  return {result.error().recorded && !result.error().replayed ? result.error().position : 0};
}

void claim_own_commit(Result<Receipt>& result, std::span<const Position> own) {
  if (own.empty() || !is_recorded(result)) return;
  if (result) {
    result->replayed &= !std::ranges::binary_search(own, result->position);
    return;
  }
  Error refusal = result.error();
  refusal.replayed &= !std::ranges::binary_search(own, Position{refusal.position});
  result = refusal;
}

// `names` has the debited and the credited account of each payment.
Result<void> write_forwarded_batch(Reply& reply, const User& user,
                                   std::span<const api::CallPtr> parts,
                                   std::span<const std::string> names,
                                   std::span<const Position> own) {
  // Without any answer, one error replaces the array, as it does on the leader.
  const auto has_failed = [](const api::CallPtr& part) { return !part->outcome(); };
  if (std::ranges::all_of(parts, has_failed))
    return own.empty() ? parts.front()->outcome().error() : interrupted_batch();
  bool is_all_held_up = own.empty();
  reply.array(names.size() / 2);
  std::vector<Result<Receipt>> results;
  for (const api::CallPtr& part : parts) {
    results.assign(std::min(api::kPayCallPaymentsMax, names.size() / 2), Receipt{});
    api::read_payment_answers(*part, results);
    for (Result<Receipt>& result : results) {
      claim_own_commit(result, own);
      is_all_held_up &= is_held_up(result);
      write_batch_result(reply, user, result, names[0], names[1]);
      names = names.subspan(2);
    }
  }
  if (is_all_held_up) return results.front().error();
  return {};
}

Result<void> Batch::parse_request() {
  static constexpr Option<Batch> kOptions[] = {kLevelOption<Batch>, kTimeoutOption<Batch>,
                                               kStampOption<Batch>};
  const size_t count_max = (call.words.size() - kBatchHeadWords) / kTransferWords;
  auto counted = parse_within("count, with four arguments for each payment", call.words[2], 1,
                              count_max, count_);
  if (!counted) return counted;
  return parse_options<Batch>(call.words.subspan(kBatchHeadWords + count_ * kTransferWords),
                              kOptions, *this);
}

Result<void> Batch::enter() {
  if (!call.user().has(Right::pay)) return call.user().lacks(Right::pay);
  AccountId first_debit;
  if (auto parsed = parse_id("account", words_of(0).debit, first_debit); !parsed)
    return name_payment(0, parsed.error());
  if (auto routed = route_by(call, first_debit); !routed) return routed;
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  const std::string_view name = call.words[1];
  // Before the ledger is looked up, so that the error does not reveal which ledgers exist.
  if (!call.user().has_over_account(Right::pay, name, first_debit))
    return name_payment(0, call.user().lacks(Right::pay, first_debit.value.text()));
  const auto ledger = find_ledger(call, name);
  if (!ledger) return ledger.error();
  ledger_ = *ledger;
  may_debit_any_ = call.user().has_over_ledger(Right::pay, name);
  return {};
}

Result<void> Batch::resolve_chunk(size_t first) {
  CASBOOK_ASSERT(first < count_);
  const size_t count = std::min(kChunkTransfers, count_ - first);
  std::array<std::string_view, AccountCache::kWordsMax> names;
  std::array<std::optional<Account>, AccountCache::kWordsMax> found;
  for (size_t i = 0; i < count; ++i) {
    names[2 * i] = words_of(first + i).debit;
    names[2 * i + 1] = words_of(first + i).credit;
  }
  call.file->accounts().find_all(std::span(names).first(2 * count),
                                 std::span(found).first(2 * count));
  for (size_t i = 0; i < count; ++i) {
    const TransferWords words = words_of(first + i);
    Transfer& transfer = transfers_[first + i];
    if (auto done = resolve(words, transfer); !done) return name_payment(first + i, done.error());
    if (auto done = resolve_account(words.debit, Side::debit, found[2 * i], transfer); !done)
      return name_payment(first + i, done.error());
    if (auto done = resolve_account(words.credit, Side::credit, found[2 * i + 1], transfer); !done)
      return name_payment(first + i, done.error());
  }
  return {};
}

Result<void> Batch::resolve(const TransferWords& words, Transfer& transfer) {
  if (auto parsed = parse_id("payment id", words.id, transfer.id); !parsed) return parsed;
  if (auto own = call.user().check_payment_id(transfer.id); !own) return own;
  const auto amount = parse_amount(words.amount, ledger_->scale);
  if (!amount) return amount.error();
  transfer.amount = *amount;
  return {};
}

// A missing account gets no handle, and the engine refuses it unless the payment ID has an answer.
Result<void> Batch::resolve_account(std::string_view word, Side side, std::optional<Account> found,
                                    Transfer& transfer) {
  const bool needs_permission = side == Side::debit && !may_debit_any_;
  if (!found || needs_permission || call.slot) {
    AccountId id;
    if (auto parsed = parse_id("account", word, id); !parsed) return parsed;
    if (needs_permission && !call.user().has_over_account(Right::pay, ledger_->name, id))
      return call.user().lacks(Right::pay, id.value.text());
    if (call.slot) {
      const book::SlotTable table(call.file->core().store);
      transfer.is_elsewhere |= !table.is_own(slot_of(id));
    }
  }
  if (!found)
    if (auto current = catch_up(call); !current) return current;
  if (found && !call.file->is_handle_stable(*found)) return postpone_for_opening(call, word);
  Account& account = side == Side::debit ? transfer.debit : transfer.credit;
  account = {found ? found->index : Account{}.index, ledger_->index};
  return {};
}

Result<void> Batch::pay_all() {
  constexpr size_t kSentTogether = 64;  // their payments and results stay in the processor's cache
  std::vector<Payment> payments;
  payments.reserve(std::min(count_, kSentTogether));
  std::vector<Result<Receipt>> results(std::min(count_, kSentTogether), Receipt{});
  Result<Receipt> elsewhere = Code::slot_moved;
  bool is_all_new = true;
  bool is_all_recorded = true;
  std::optional<Error> outage;
  size_t held_up_count = 0;
  bool is_overtaken = false;  // Another attempt would then pay out of order.
  call.reply.array(count_);
  for (size_t first = 0; first < count_; first += kSentTogether) {
    const size_t end = std::min(first + kSentTogether, count_);
    payments.clear();
    for (size_t i = first; i < end; ++i)
      if (!transfers_[i].is_elsewhere) transfers_[i].add_to(payments, call.user());
    pay_together(payments, results);
    auto next_result = results.begin();
    for (size_t i = first; i < end; ++i) {
      Result<Receipt>& result = transfers_[i].is_elsewhere ? elsewhere : *next_result++;
      transfers_[i].commit = find_new_commit(result);
      const bool is_new = transfers_[i].commit != Position{};
      is_all_new &= is_new;
      is_overtaken |= is_new && outage;
      is_all_recorded &= is_recorded(result);
      if (is_held_up(result)) {
        outage = result.error();
        ++held_up_count;
      }
      claim_own_commit(result, call.client.batch_commits);
      write_batch_result(call.reply, call.user(), result, words_of(i).debit, words_of(i).credit);
    }
    if (outage && (held_up_count == count_ || (!is_overtaken && can_wait_out(call, *outage)))) {
      remember_commits();
      return *outage;
    }
  }
  if (is_all_new) call.needs_confirmation = false;
  call.condition.is_lasting = is_all_recorded;
  return {};
}

void Batch::pay_together(std::span<const Payment> payments, std::span<Result<Receipt>> results) {
  CASBOOK_ASSERT(payments.size() <= results.size());
  if (call.stamp != Position{}) return pay_in_order(payments, results, call.stamp);
  ids_.clear();
  for (const Payment& payment : payments) ids_.push_back(payment.id());
  pay_in_order(payments, results, choose_stamp(call, ids_));
  for (size_t i = 0; i < payments.size(); ++i)
    if (const auto stamp =
            results[i] ? std::nullopt : renew_stamp(call, ids_[i], results[i].error()))
      pay_in_order(payments.subspan(i, 1), results.subspan(i), *stamp);
  api::finish_refusals(SessionAccess::impl_of(call.file->session()), payments, results);
}

// pay_batch() is faster, but continues after a payment that is held up.
void Batch::pay_in_order(std::span<const Payment> payments, std::span<Result<Receipt>> results,
                         Position stamp) {
  Session& session = call.file->session();
  const auto scope = api::stamp_session(session, {stamp});
  if (!call.client.held_up_since_ms) return session.pay_batch(payments, results);
  for (size_t i = 0; i < payments.size(); ++i) {
    const bool must_wait =
        i > 0 && is_held_up(results[i - 1]) && can_wait_out(call, results[i - 1].error());
    results[i] = must_wait ? results[i - 1] : session.pay(payments[i]);
  }
}

void Batch::remember_commits() {
  std::vector<Position>& commits = call.client.batch_commits;
  for (const Transfer& transfer : transfers_)
    if (transfer.commit != Position{}) commits.push_back(transfer.commit);
  std::ranges::sort(commits);
}

Result<void> Batch::forward_all() {
  call.may_precede_book = true;
  std::vector<api::CallPtr> parts;
  std::vector<Payment> payments;
  std::vector<std::string> names;
  for (size_t i = 0; i < count_; ++i) {
    names.emplace_back(words_of(i).debit);
    names.emplace_back(words_of(i).credit);
    transfers_[i].add_to(payments, call.user());
    if (payments.size() < api::kPayCallPaymentsMax && i + 1 < count_) continue;
    parts.push_back(forward_payments(call, api::PayCall{{payments}}, payments.size()));
    payments.clear();
  }
  answer_when_forwarded(
      call, [parts = std::move(parts), names = std::move(names), user = call.client.user,
             own = call.client.batch_commits](Reply& reply) {
        return write_forwarded_batch(reply, *user, parts, names, own);
      });
  return {};
}

Result<void> run_pay_batch(Call& call) { return Batch(call).run(); }

// The key is the account that the first payment debits.
constexpr Command kBatchCommands[] = {
    {"casbook.paybatch", -7, run_pay_batch, kWrites | kParallel, {4, 4, 1}}};

}  // namespace

Commands batch_commands() { return kBatchCommands; }

}  // namespace casbook::gateway
