#include "service/requests/request_fields.h"

#include "base/assert.h"
#include "base/duration.h"
#include "book/accounts/slot_table.h"
#include "support/time_text.h"

namespace casbook::service {

namespace {

using Kind = PaymentKind;

template <Kind... kKinds>
constexpr uint32_t kOf = ((1U << static_cast<int>(kKinds)) | ...);
constexpr uint32_t kWithPostings = kOf<Kind::payment, Kind::hold, Kind::capture, Kind::refund>;
constexpr uint32_t kWithoutDebit = kOf<Kind::refund, Kind::hold_change, Kind::hold_void>;

using MemberKeyword = std::pair<std::string_view, Kind>;
constexpr MemberKeyword kMemberKeywords[] = {
    {"payment", Kind::payment},        {"hold", Kind::hold},      {"capture", Kind::capture},
    {"changehold", Kind::hold_change}, {"void", Kind::hold_void}, {"refund", Kind::refund}};

template <Side kSide>
Result<void> take_posting(NamedRequest& into, Words values) {
  return into.post(kSide, "account", values[0], values[1]);
}

template <auto kMember>
Result<void> take_text(NamedRequest& into, Words values) {
  into.*kMember = std::string(values[0]);
  return {};
}

Result<void> take_counter(NamedRequest& into, Words values) {
  if (!parse_integer<int64_t>(values[1])) return bad_word("COUNTER", "a whole number", values[1]);
  into.guards.push_back({.lease = std::string(values[0]), .counter = std::string(values[1])});
  return {};
}

Result<void> take_guard(NamedRequest& into, Words values) {
  NamedGuard& guard = into.guards.emplace_back(NamedGuard{std::string(values[0])});
  const size_t colon = values[1].find(':');
  if (colon != std::string_view::npos)
    if (auto parsed =
            parse_within("token", values[1].substr(0, colon), 1, book::kEpochMax, guard.epoch);
        !parsed)
      return parsed;
  return parse_position("token", values[1].substr(colon + 1), guard.token);
}

Result<void> take_code(NamedRequest& into, Words values) {
  uint32_t code = 0;
  auto parsed = parse_within("CODE", values[0], 0, UINT32_MAX, code);
  into.payment.code(code);
  return parsed;
}

Result<void> parse_code(NamedRequest& into, std::string_view text) {
  // A script writes 7.0 in a column that has empty cells.
  const std::string_view whole = text.substr(0, text.size() - (text.ends_with(".0") ? 2 : 0));
  if (take_code(into, {&whole, 1})) return {};
  return bad_word("code", "a whole number below 2^32", text);
}

Result<void> parse_reference(NamedRequest& into, std::string_view text) {
  into.payment.reference(text);
  if (text.size() <= kReferenceBytesMax && text.find('\0') == text.npos) return {};
  return bad_word("reference", "at most 140 bytes without a NUL byte", text);
}

Result<void> take_user_data(NamedRequest& into, Words values) {
  const auto low = parse_integer<uint64_t>(values[0]);
  const auto high = parse_integer<uint64_t>(values[1]);
  if (!low || !high) return bad_word("USERDATA", "two numbers below 2^64", values[low ? 1 : 0]);
  into.payment.user_data(*low, *high);
  return {};
}

Result<void> parse_user_data(NamedRequest& into, std::string_view text) {
  const size_t bar = text.find('_');
  if (bar != text.npos &&
      take_user_data(into, std::array{text.substr(0, bar), text.substr(bar + 1)}))
    return {};
  return bad_word("user data", "two whole numbers like 7_0", text);
}

// The time of an order is the first word of its user data, in milliseconds since 1970.
Result<void> parse_order_time(NamedRequest& into, std::string_view text) {
  const auto time_ms = parse_time(text);
  if (!time_ms)
    return bad_word("time", "a date, or a date and time, like 2026-03-01T12:30:00Z", text);
  into.payment.user_data(static_cast<uint64_t>(*time_ms));
  return {};
}

Result<void> parse_hold_ttl(NamedRequest& into, std::string_view text) {
  const auto ttl = text == "forever" ? kHoldForever : base::parse_duration(std::string(text));
  if (!ttl || (ttl->count() == 0 && into.terms.kind == Kind::hold_change))
    return bad_word("hold ttl", "a time like 7d or 30m, or forever", text);
  into.terms.ttl = *ttl;
  return {};
}

Result<void> parse_original(NamedRequest& into, std::string_view text) {
  const auto number = parse_integer<uint64_t>(text);
  if (!number) return bad_word("--position", "a whole number", text);
  if (*number != 0) into.original_at = Position{*number};
  return {};
}

Result<void> take_balancing(NamedRequest& into, Words values) {
  const bool is_debit = is_keyword(values[0], "debit");
  if (!is_debit && !is_keyword(values[0], "credit"))
    return bad_word("BALANCING", "DEBIT or CREDIT", values[0]);
  into.terms.balanced = is_debit ? BalancedSide::debit : BalancedSide::credit;
  return {};
}

// Completes the row of a flag, which gives a member of the terms that value.
template <auto kMember, auto kValue = true>
constexpr RequestField flag(RequestField row) {
  constexpr auto kSet = [](NamedRequest& into, auto) {
    into.terms.*kMember = kValue;
    return Result<void>();
  };
  row.take = kSet;
  row.parse = kSet;
  row.is_set = [](const PaymentTerms& terms) { return terms.*kMember == kValue; };
  return row;
}

// clang-format off
constexpr RequestField kRequestFields[] = {
    {.kinds = kWithoutDebit | kOf<Kind::capture>, .keyword = "of", .value_count = 1,
     .take = [](auto& into, Words values) { return parse_id("OF", values[0], into.terms.related); },
     .column = "related_id", .cell = &RequestText::related_id,
     .parse = [](auto& into, auto id) { return parse_id("related id", id, into.terms.related); }},
    {kWithPostings, "debit", 2, true, take_posting<Side::debit>},
    {kWithPostings, "credit", 2, true, take_posting<Side::credit>},
    {kWithPostings, "ledger", 1, true, take_text<&NamedRequest::ledger>},
    {.keyword = "guard", .value_count = 2, .may_repeat = true, .take = take_guard},
    {.keyword = "counter", .value_count = 2, .may_repeat = true, .take = take_counter},
    {.kinds = kOf<Kind::refund, Kind::hold_change>, .keyword = "amount", .value_count = 1,
     .take = take_text<&NamedRequest::amount>},
    {.kinds = kWithoutDebit, .keyword = "account", .value_count = 1,
     .take = [](auto& into, Words id) { return parse_id("ACCOUNT", id[0], into.account.emplace()); }},
    {.kinds = kOf<Kind::refund>, .keyword = "position", .value_count = 1,
     .take = [](auto& into, Words at) { return parse_position("POSITION", at[0], into.original_at); },
     .option = "--position", .value_name = "POSITION",
     .help = "Position of the payment, if its ID was paid more than once",
     .cell = &RequestText::position, .parse = parse_original},
    {.kinds = kOf<Kind::hold, Kind::hold_change>, .keyword = "ttl", .value_count = 1,
     .take = [](auto& into, Words ttl) { return parse_ttl(ttl[0], kHoldForever, into.terms.ttl); },
     .option = "--ttl", .value_name = "TIME",
     .help = "Time from now until the hold expires, such as 30m, 7d or forever",
     .column = "hold_ttl", .cell = &RequestText::hold_ttl, .parse = parse_hold_ttl},
    flag<&PaymentTerms::keeps_hold>(
        {.kinds = kOf<Kind::capture>, .keyword = "partial", .option = "--partial",
         .help = "Keep the rest held, for further captures", .column = "partial"}),
    {.kinds = kOf<Kind::payment>, .keyword = "balancing", .value_count = 1, .take = take_balancing},
    flag<&PaymentTerms::balanced, BalancedSide::debit>(
        {.kinds = kOf<Kind::payment>, .option = "--balancing",
         .help = "Move what the debited account has available, up to --amount",
         .column = "balancing"}),
    flag<&PaymentTerms::balanced, BalancedSide::credit>(
        {.kinds = kOf<Kind::payment>, .option = "--balancing-credit",
         .help = "Move what the credited account is below zero, up to --amount",
         .column = "balancing_credit"}),
    flag<&PaymentTerms::closes_account>(
        {.kinds = kOf<Kind::payment>, .keyword = "close", .option = "--close",
         .help = "Close the account that the payment has balanced", .column = "close"}),
    {.keyword = "code", .value_count = 1, .take = take_code,
     .option = "--code", .value_name = "N",
     .help = "Your own category number, stored for reconciliation",
     .column = "code", .cell = &RequestText::code, .parse = parse_code},
    {.option = "--time", .value_name = "TIME",
     .help = "Time of the order, which must be the same in a retry",
     .column = "time", .other_headings = "date, timestamp",
     .cell = &RequestText::time, .parse = parse_order_time},
    {.keyword = "userdata", .value_count = 2, .take = take_user_data,
     .option = "--user-data", .value_name = "LOW_HIGH",
     .help = "Two whole numbers such as 7_0, stored for reconciliation",
     .column = "user_data", .other_headings = "transfer key",
     .cell = &RequestText::user_data, .parse = parse_user_data},
    {.keyword = "reference", .value_count = 1,
     .take = [](auto& into, Words values) { return parse_reference(into, values[0]); },
     .option = "--reference", .value_name = "TEXT", .help = "Remittance text, up to 140 bytes",
     .column = "reference", .other_headings = "remittance, remittance information",
     .cell = &RequestText::reference, .parse = parse_reference}};
// clang-format on
static_assert(std::size(kRequestFields) <= 32);

// The flags must stand in the order of the table, and none may undo another.
Result<void> parse_flags(std::string_view text, NamedRequest& into) {
  const std::string padded = " " + std::string(text) + " ";
  std::string names;
  for (const RequestField& field : kRequestFields) {
    if (!field.is_set || !field.is_of(into.terms.kind)) continue;
    const std::string name = " " + std::string(field.column);
    names += (names.empty() ? "" : ",") + name;
    if (padded.find(name + " ") != padded.npos) (void)field.parse(into, {});
  }
  if (format_flags(into.terms) == text) return {};
  return bad_word(
      "payment options",
      (names.empty() ? "none" : "some of" + names) + " in a " + payment_kind_name(into.terms.kind),
      text);
}

}  // namespace

std::span<const RequestField> request_fields() { return kRequestFields; }

std::optional<PaymentKind> find_member_kind(std::string_view keyword) {
  for (const auto& [known, kind] : kMemberKeywords)
    if (is_keyword(keyword, known)) return kind;
  return std::nullopt;
}

client::Transfer make_transfer(const NamedRequest& request) {
  const PaymentTerms& terms = request.terms;
  client::Transfer transfer{.kind = terms.kind,
                            .id = request.id().value.text(),
                            .ledger = request.ledger,
                            .related = terms.related.value.text(),
                            .ttl = terms.ttl,
                            .amount = request.amount,
                            .reference = std::string(request.payment.reference()),
                            .code = request.payment.code(),
                            .user_data = request.payment.user_data(),
                            .keeps_hold = terms.keeps_hold,
                            .balanced = terms.balanced,
                            .closes_account = terms.closes_account,
                            .original = request.original_at.value_or(Position{}),
                            .payer = request.account ? request.account->value.text() : "",
                            .is_from_file = request.id().value.is_from_file()};
  transfer.postings.reserve(request.postings.size());
  for (const NamedPosting& posting : request.postings)
    transfer.postings.push_back({posting.side, posting.account.value.text(), posting.amount,
                                 posting.ledger == request.ledger ? "" : posting.ledger});
  for (const NamedGuard& guard : request.guards) {
    CASBOOK_ASSERT(guard.token);
    // The gateway would take a number without a term for a mistake. No commit has the LSN 0.
    const bool lacks_term = guard.token->term() == 0 && *guard.token != Position{};
    transfer.guards.push_back(
        {guard.lease, lacks_term ? Position::of(1, 0) : *guard.token, guard.epoch});
  }
  return transfer;
}

Result<void> parse_fields(const RequestText& text, NamedRequest& into) {
  const Kind kind = into.terms.kind;
  for (const RequestField& field : kRequestFields) {
    if (!field.cell || (text.*field.cell).empty()) continue;
    if (!field.is_of(kind))
      return bad_word(field.column ? field.column : field.option,
                      std::string("no value in a ") + payment_kind_name(kind), text.*field.cell);
    if (auto parsed = field.parse(into, text.*field.cell); !parsed) return parsed;
  }
  if (!text.time.empty() && !text.user_data.empty())
    return bad_word("user data", "no value in an order with a time", text.user_data);
  return text.payment_options.empty() ? Result<void>() : parse_flags(text.payment_options, into);
}

std::string format_flags(const PaymentTerms& terms) {
  std::string text;
  for (const RequestField& field : kRequestFields)
    if (field.is_set && field.is_set(terms))
      text.append(text.empty() ? "" : " ").append(field.column);
  return text;
}

std::optional<std::string> format_order_time(const std::array<uint64_t, 2>& user_data) {
  constexpr uint64_t kYear10000Ms = 253'402'300'800'000;
  if (user_data[1] != 0 || user_data[0] >= kYear10000Ms) return {};
  return user_data[0] == 0 ? "" : format_time(static_cast<int64_t>(user_data[0]));
}

}  // namespace casbook::service
