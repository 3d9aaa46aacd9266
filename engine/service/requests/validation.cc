#include "service/requests/validation.h"

#include <casbook/lease_step.h>

#include "api/subscription_pages.h"
#include "base/limits.h"
#include "book/pay/compound.h"
#include "support/stored_key.h"

namespace casbook::client {

namespace {

using std::chrono::milliseconds;

constexpr size_t kFollowedAccountsMax = 256;
constexpr int64_t kDateMsMax = int64_t{1} << 48;

// Keeps the first error of several checks.
class Checks {
 public:
  explicit Checks(Texts texts = Texts::utf8) : texts_(texts) {}

  const Result<void>& result() const { return result_; }

  Checks& also(Result<void> checked) {
    if (!checked && result_) result_ = std::move(checked);
    return *this;
  }

  Checks& that(bool holds, const char* problem) { return holds ? *this : refuse(problem); }

  Checks& within(const char* field, int64_t value, int64_t min, int64_t max) {
    return value >= min && value <= max ? *this : refuse_number(field, value, min, max);
  }

  Checks& utf8(const char* field, std::string_view value) {
    return is_ascii_without_nul(value) ? *this : utf8_slow(field, value);
  }

  Checks& text(const char* field, std::string_view value, size_t min, size_t max) {
    const bool is_plain = value.size() >= min && value.size() <= max && is_ascii_without_nul(value);
    return is_plain ? *this : text_slow(field, value, min, max);
  }

  template <class Id>
  Checks& id(const char* field, std::string_view value, Id&& into) {
    return utf8(field, value).also(parse_id(field, value, into));
  }

  Checks& ledger(std::string_view name) { return text("ledger", name, 1, kLedgerNameBytesMax); }
  Checks& account(std::string_view value) { return id("account", value, AccountId{}); }
  Checks& payer(std::string_view value) {
    return value.empty() ? *this : id("payer", value, AccountId{});
  }
  Checks& lease(std::string_view name) {
    return utf8("lease name", name).also(check_lock_name(name));
  }
  // The text commands and the command take 0, which the book refuses as a missing lease.
  Checks& token(Position value) {
    const bool is_typed_zero = texts_ == Texts::bytes && value == Position{};
    return that(value.term() != 0 || is_typed_zero, "guard: expected the token of a lease");
  }
  Checks& wait(milliseconds time) { return that(time.count() >= 0, "wait: expected 0 or more"); }
  Checks& count(uint32_t value) { return within("count", value, 1, kStatementLinesMax); }

  Checks& cursor(std::string_view value) {
    std::optional<Position> position;
    return value.empty() ? *this : also(parse_position("cursor", value, position));
  }

  Checks& money(const char* field, const Money& value) {
    const auto* const decimal = std::get_if<std::string>(&value);
    return decimal ? text(field, *decimal, 1, kDecimalBytesMax) : *this;
  }

  Checks& bounds(const Bounds& value) {
    return money("min", value.min.value_or(Amount{0})).money("max", value.max.value_or(Amount{0}));
  }

  void operator()(const Transfer&) {}
  void operator()(const Linked&) {}
  void operator()(const ReleaseLease&) {}
  void operator()(const ReadSettings&) {}
  void operator()(const OpenLedger& of) { ledger(of.name).within("scale", of.scale, 0, kScaleMax); }
  void operator()(const OpenAccount& of) {
    account(of.account).ledger(of.ledger).bounds(of.bounds);
  }
  void operator()(const CloseAccount& of) { account(of.account); }
  void operator()(const ReopenAccount& of) { account(of.account); }
  void operator()(const ReadAccount& of) { account(of.account); }
  void operator()(const ReadHold& of) { id("hold", of.id, PaymentId{}).payer(of.payer); }
  void operator()(const FindPayment& of) { id("payment id", of.id, PaymentId{}).payer(of.payer); }
  void operator()(const ListHolds& of) { account(of.account).cursor(of.cursor).count(of.count); }

  void operator()(const ChangeAccount& of) {
    account(of.account).bounds(of.bounds.value_or(Bounds{}));
    that(of.bounds || of.code || of.frozen, "bounds, code, frozen: expected at least one of them");
    that(of.frozen <= Frozen::both, "frozen: expected no, debits, credits or both");
  }

  void operator()(const ReadStatement& of) {
    account(of.account).cursor(of.cursor).count(of.count);
    within("from_ms", of.from_ms, 0, kDateMsMax).within("to_ms", of.to_ms, 0, kDateMsMax);
    that(of.to_ms == 0 || of.to_ms > of.from_ms, "to_ms: expected a later time than from_ms");
  }

  void operator()(const FollowPayments& of) {
    if (of.cursor != "now" && !api::parse_follow_cursor(of.cursor))
      also(bad_word("cursor", "now, 0, a position, or `next` of an earlier page", of.cursor));
    text("cursor", of.cursor, 1, kDecimalBytesMax).wait(of.wait).count(of.count);
    that(of.accounts.size() <= kFollowedAccountsMax, "accounts: expected at most 256");
    for (const std::string& one : of.accounts) account(one);
  }

  void operator()(const AcquireLease& of) {
    lease(of.name).wait(of.wait).within("ttl in ms", of.ttl.count(), 1, kLeaseTtlMax.count());
    that(!is_reserved_name(of.name), "lease name: expected another beginning than casbook~");
    within("permits", of.permits, 1, kSharedLease);
    text("owner", of.owner, 0, kLeaseOwnerBytesMax).text("value", of.value, 0, kLeaseValueBytesMax);
  }

  void operator()(const AcquireLock& of) {
    within("number of names", std::ssize(of.names), 1, kLeaseStepNamesMax);
    for (const std::string& name : of.names)
      (*this)(AcquireLease{.name = name, .ttl = of.ttl, .wait = of.wait, .value = of.value});
  }

 private:
  [[gnu::noinline, gnu::cold]] Checks& refuse(const char* problem) {
    return also(base::bad_argument(problem));
  }

  [[gnu::noinline, gnu::cold]] Checks& refuse_number(const char* field, int64_t value, int64_t min,
                                                     int64_t max) {
    return also(
        bad_word(field, std::to_string(min) + " to " + std::to_string(max), std::to_string(value)));
  }

  [[gnu::noinline]] Checks& utf8_slow(const char* field, std::string_view value) {
    if (texts_ == Texts::bytes || base::is_utf8(value)) return *this;
    return also(bad_word(field, "UTF-8", value));
  }

  [[gnu::noinline]] Checks& text_slow(const char* field, std::string_view value, size_t min,
                                      size_t max) {
    if (value.size() >= min && value.size() <= max && value.find('\0') == value.npos)
      return utf8_slow(field, value);
    return also(bad_word(
        field, std::to_string(min) + " to " + std::to_string(max) + " bytes without a NUL byte",
        value));
  }

  const Texts texts_;
  Result<void> result_;
};

void check_amount(const Money& money, Checks& checks) {
  const auto* const units = std::get_if<Amount>(&money);
  checks.money("amount", money).within("amount", units ? *units : 0, 0, INT64_MAX);
}

void check_leg(const Transfer::Leg& leg, Checks& checks) {
  checks.that(leg.side <= Side::credit, "side: expected debit or credit");
  if (!leg.ledger.empty()) checks.ledger(leg.ledger);
  check_amount(leg.amount, checks);
}

void check_guard(const Fence& fence, Checks& checks) {
  checks.lease(fence.lease).token(fence.token);
}

void check_shape(const Transfer& of, Checks& checks) {
  using enum PaymentKind;
  checks.that(of.kind <= hold_change && of.kind != hold_expiry,
              "kind: expected payment, hold, capture, refund, hold_change or hold_void");
  checks.that(of.balanced <= BalancedSide::credit, "balanced: expected none, debit or credit");
  checks.that(of.postings.size() <= kPaymentPostingsMax, "postings: expected at most 8");
  checks.that(of.guards.size() <= kPaymentGuardsMax, "guards: expected at most 4");
  checks.that(of.original == Position{} || of.original.term() != 0,
              "original: expected the position of a receipt");
  checks.text("reference", of.reference, 0, kReferenceBytesMax);
  if (of.ttl != kHoldForever) checks.within("ttl in ms", of.ttl.count(), 0, kLeaseTtlMax.count());
  if (of.kind != hold_void || !of.ledger.empty()) checks.ledger(of.ledger);
  if (of.kind != hold_void || !of.related.empty()) return;
  checks.that(
      of.postings.empty() && of.guards.empty() && of.reference.empty() && of.code == 0 &&
          of.user_data == std::array<uint64_t, 2>{} && !has_terms(of),
      "related: expected the hold's ID, because a void without its own ID has no other field");
}

void name_transfer(const Transfer& of, NamedRequests& list, Checks& checks) {
  PaymentId id;
  check_shape(of, checks.id("payment id", of.id, id));
  if (!checks.result()) return;
  id.value.mark_from_file(of.is_from_file);
  service::NamedRequest& into = list.emplace_back(of.kind, id);
  into.ledger = of.ledger;
  into.payment.code(of.code).user_data(of.user_data[0], of.user_data[1]).reference(of.reference);
  into.terms.ttl = of.ttl;
  into.terms.keeps_hold = of.keeps_hold;
  into.terms.balanced = of.balanced;
  into.terms.closes_account = of.closes_account;
  if (!of.related.empty()) checks.id("related id", of.related, into.terms.related);
  if (of.original != Position{}) into.original_at = of.original;
  if (!of.payer.empty() && of.postings.empty())
    checks.id("payer", of.payer, into.account.emplace());
  if (lacks_debit(of)) checks.payer(of.payer);
  if (of.amount) check_amount(*of.amount, checks);
  into.amount = of.amount;
  for (const Transfer::Leg& leg : of.postings) {
    service::NamedPosting& posting = into.postings.emplace_back();
    check_leg(leg, checks.id("account", leg.account, posting.account));
    posting.side = leg.side;
    posting.spelling.append(leg.account);
    posting.ledger.append(leg.ledger.empty() ? of.ledger : leg.ledger);
    posting.amount = leg.amount;
  }
  for (const Fence& fence : of.guards) {
    check_guard(fence, checks);
    into.guards.push_back({fence.lease, fence.token, fence.epoch});
  }
}

}  // namespace

Result<void> check_timeout(milliseconds timeout) {
  return Checks().that(timeout.count() > 0, "timeout: expected at least 1 ms").result();
}

Result<void> check_options(const ClientOptions& options) {
  Checks checks;
  checks.that(options.level == Level::memory || options.level == Level::durable,
              "level: expected memory or durable. Use durable in place of quorum");
  checks.within("queue", options.queue, 1, UINT32_MAX).within("sessions", options.sessions, 1, 64);
  checks.that(!options.directory.contains('\0'), "directory: expected no NUL byte");
  return checks.also(check_timeout(options.timeout)).result();
}

Result<void> check_request(const AnyRequest& request, Texts texts) {
  if (is_one_of<Transfer, Linked>(request)) {
    NamedRequests named;
    return name_transfers(transfers_of(request), is_one_of<Linked>(request), texts, named);
  }
  Checks checks(texts);
  std::visit(checks, request);
  return checks.result();
}

[[gnu::flatten]] Result<void> check_fields(const Transfer& transfer) {
  CASBOOK_ASSERT(!transfer.amount && transfer.payer.empty());
  Checks checks;
  check_shape(transfer, checks.utf8("payment id", transfer.id));
  checks.utf8("related id", transfer.related);
  for (const Transfer::Leg& leg : transfer.postings)
    check_leg(leg, checks.utf8("account", leg.account));
  for (const Fence& fence : transfer.guards) check_guard(fence, checks);
  return checks.result();
}

Result<void> name_transfers(std::span<const Transfer> transfers, bool is_list, Texts texts,
                            NamedRequests& into) {
  CASBOOK_ASSERT(into.empty());
  size_t postings = 0;
  for (const Transfer& transfer : transfers) postings += transfer.postings.size();
  if (is_list && (transfers.empty() || transfers.size() > book::kLinkedPaymentsMax ||
                  postings > kLinkedPostingsMax))
    return base::bad_argument("transfers: expected 1 to 32, with at most 64 postings");
  Checks checks(texts);
  for (size_t i = 0; i < transfers.size(); ++i) {
    name_transfer(transfers[i], into, checks);
    if (is_list && checks.result())
      checks.that(into[i].has_own_id(),
                  "related: expected the hold's ID, because a linked void needs its own");
    if (!checks.result())
      return is_list ? service::at_member(checks.result().error(), i) : checks.result();
  }
  return {};
}

Result<AccountLimits> limits_of(const Bounds& bounds, uint32_t scale) {
  Checks checks;
  const auto units_of = [&](const char* field,
                            const std::optional<Money>& bound) -> std::optional<Amount> {
    if (!bound) return std::nullopt;
    if (const auto* const units = std::get_if<Amount>(&*bound)) return *units;
    const auto parsed = parse_signed_amount(std::get<std::string>(*bound), scale);
    if (parsed) return *parsed;
    checks.also(base::bad_argument(field + parsed.error().detail));
    return std::nullopt;
  };
  const AccountLimits limits{units_of("MIN: ", bounds.min), units_of("MAX: ", bounds.max)};
  return checks.result() ? Result(limits) : checks.result().error();
}

}  // namespace casbook::client
