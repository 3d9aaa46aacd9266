#include "protocol/messages.h"

#include <nlohmann/json.hpp>

#include "base/error.h"
#include "log/incarnations.h"

// A struct is an array of its fields.
#define CASBOOK_FIELDS(Type, ...)                                                             \
  inline void to_json(nlohmann::json& json, const Type& of) { json = array_of(__VA_ARGS__); } \
  inline void from_json(const nlohmann::json& json, Type& of) {                               \
    size_t at = 0;                                                                            \
    std::apply([&](auto&... field) { (json.at(at++).get_to(field), ...); },                   \
               std::tie(__VA_ARGS__));                                                        \
  }

template <>
struct nlohmann::adl_serializer<std::vector<std::byte>> {
  static void to_json(json& into, const std::vector<std::byte>& bytes) {
    const auto* const first = reinterpret_cast<const uint8_t*>(bytes.data());
    into = json::binary({first, first + bytes.size()});
  }
  static void from_json(const json& from, std::vector<std::byte>& bytes) {
    const auto read = std::as_bytes(std::span<const uint8_t>(from.get_binary()));
    bytes.assign(read.begin(), read.end());
  }
};

namespace casbook {

template <class... Field>
nlohmann::json array_of(const Field&... field) {
  nlohmann::json::array_t items;
  items.reserve(sizeof...(field));
  (items.emplace_back(field), ...);
  return items;
}

// A long ID is its digest followed by its bytes.
inline void to_json(nlohmann::json& json, const ExternalId& id) {
  json = array_of(id.kind(), std::min<uint32_t>(id.size(), kIdBytesMax), id.words());
  if (id.has_digest())
    json.push_back(nlohmann::json::binary({id.long_text().begin(), id.long_text().end()}));
}
inline void from_json(const nlohmann::json& json, ExternalId& id) {
  id = ExternalId::of_words(json.at(0), json.at(1), json.at(2));
  if (id.kind() == ExternalId::Kind::none) throw std::invalid_argument("empty ID");
  if (json.size() <= 3) return;
  const auto& bytes = json.at(3).get_binary();
  const auto whole = ExternalId::parse(std::string(bytes.begin(), bytes.end()));
  if (!whole || *whole != id) throw std::invalid_argument("an ID does not match its digest");
  id = *whole;
}

inline void to_json(nlohmann::json& json, const std::optional<ExternalId>& id) {
  json = id ? nlohmann::json(*id) : nlohmann::json();
}
inline void from_json(const nlohmann::json& json, std::optional<ExternalId>& id) {
  id = json.is_null() ? std::nullopt : std::optional(json.get<ExternalId>());
}

namespace book {

CASBOOK_FIELDS(Move, of.phase, of.peer, of.epoch, of.attempt, of.page)
CASBOOK_FIELDS(GroupHosts, of.hosts, of.revision, of.heir)
CASBOOK_FIELDS(Handover, of.slot, of.is_arrival, of.peer, of.former_epoch, of.epoch, of.lsn,
               of.time_ms)
CASBOOK_FIELDS(OwnershipInterval, of.group, of.epoch, of.after, of.until, of.source, of.began_ms,
               of.next_epoch)
CASBOOK_FIELDS(OwnershipHistory, of.known, of.unknown_until, of.unbroken_after)

}  // namespace book

namespace sharding {

CASBOOK_FIELDS(CreditLine, of.account, of.ledger, of.scale, of.side, of.amount, of.is_of_target)
CASBOOK_FIELDS(Credit, of.attempt, of.id, of.payee, of.ledger, of.scale, of.amount, of.code,
               of.user_data, of.reference, of.user, of.payer, of.content, of.payer_debit,
               of.refunded, of.hold, of.keeps_hold, of.lines, of.details)
CASBOOK_FIELDS(Decision, of.code, of.group, of.later_attempt)
CASBOOK_FIELDS(MovedAccount, of.id, of.ledger, of.scale, of.code, of.traits, of.min_available,
               of.max_available, of.available, of.held, of.user_data, of.opened_ms)
CASBOOK_FIELDS(MovedHold, of.id, of.account, of.state, of.amount, of.captured, of.remaining_ms,
               of.placed_ms, of.ended_ms, of.code, of.content, of.user_tag, of.captured_in_parts)
CASBOOK_FIELDS(MovedId, of.form.words[0], of.form.words[1], of.form.kind, of.form.bytes,
               of.form.is_undated, of.answer.code, of.answer.time_ms, of.answer.content)
CASBOOK_FIELDS(MovedLease, of.name, of.value, of.remaining_ms, of.grace_ms, of.user_tag)
CASBOOK_FIELDS(MovedSums, of.slot, of.hash, of.sums)
CASBOOK_FIELDS(SlotContents, of.accounts, of.holds, of.ids, of.leases, of.date_floor_ms, of.refunds)
CASBOOK_FIELDS(FreeCapacity, of.free_accounts, of.free_holds, of.free_ids, of.used_ids, of.ledgers,
               of.transits, of.obstacle)
CASBOOK_FIELDS(SlotWeights, of.accounts, of.payments, of.holds, of.former_accounts, of.room)
CASBOOK_FIELDS(SlotRun, of.first, of.last, of.group, of.epoch)
CASBOOK_FIELDS(GroupSettings, of.best_level, of.is_replicated, of.scales)
CASBOOK_FIELDS(AdmissionState, of.incarnation, of.is_admitted, of.own, of.known)
CASBOOK_FIELDS(Admit, of.groups, of.admissions, of.incarnation)
CASBOOK_FIELDS(Description, of.cluster, of.changes, of.accounts, of.group, of.membership, of.move,
               of.groups, of.runs, of.trouble, of.terms, of.admission)
CASBOOK_FIELDS(Describe, of.known_changes, of.known_ledgers)
CASBOOK_FIELDS(Join, of.groups)
CASBOOK_FIELDS(Decisions, of.decided, of.stop_reason)
CASBOOK_FIELDS(Credits, of.source, of.settled, of.credits, of.level, of.after)
CASBOOK_FIELDS(MoveStep, of.kind, of.source, of.epoch, of.attempt, of.slots, of.page, of.contents,
               of.terms)
CASBOOK_FIELDS(Pause, of.moves_ms, of.crossings_ms)
CASBOOK_FIELDS(BookReport, of.accounts, of.problems)
CASBOOK_FIELDS(TransitLine, of.ledger, of.scale, of.balance, of.version)
CASBOOK_FIELDS(CrossingLine, of.peer, of.attempt, of.ledger, of.amount, of.id, of.payment, of.hold,
               of.since_ms, of.content, of.hold_content)
CASBOOK_FIELDS(TransitReport, of.transit, of.open, of.credited, of.redirected, of.settled, of.heard,
               of.position, of.shared_position, of.shared_ms)
CASBOOK_FIELDS(ReadTransit, of.lists_crossings)
CASBOOK_FIELDS(CancelAttempt, of.source, of.attempt)
CASBOOK_FIELDS(EndAttempt, of.open, of.decision)
CASBOOK_FIELDS(Booking, of.is_credit, of.peer, of.credit, of.position)
CASBOOK_FIELDS(RepairBookings, of.peer, of.settled, of.bookings)
CASBOOK_FIELDS(RecordedPayment::Line, of.account, of.ledger, of.side, of.amount, of.is_remote)
CASBOOK_FIELDS(RecordedPayment, of.group, of.id, of.position, of.time_ms, of.lines, of.refunded,
               of.is_part, of.peer, of.attempt, of.has_all_lines, of.has_scoped_id)
CASBOOK_FIELDS(FoundPayment, of.found)
CASBOOK_FIELDS(FindPayment, of.id, of.account, of.position, of.is_of_any_party, of.attempt,
               of.payer, of.group)
CASBOOK_FIELDS(Bookings, of.bookings, of.next_lsn, of.is_complete, of.first_lsn, of.last_lsn,
               of.first_position)
CASBOOK_FIELDS(ListBookings, of.peer, of.since_ms, of.first_lsn, of.id, of.is_of_any_peer,
               of.last_lsn)
CASBOOK_FIELDS(ReadOpenCredit, of.open)
CASBOOK_FIELDS(MovedSumsReport, of.sums)
CASBOOK_FIELDS(ReadMovedSums, of.slot, of.epoch, of.hash)
CASBOOK_FIELDS(IdUse, of.is_used)
CASBOOK_FIELDS(ReadIdUse, of.id, of.slot)
CASBOOK_FIELDS(BackupState, of.position, of.path)
CASBOOK_FIELDS(TakeCheckpoint, of.name)
CASBOOK_FIELDS(CopyBackup, of.name, of.position, of.cut)
CASBOOK_FIELDS(PastPayment::Line, of.account, of.ledger, of.scale, of.side, of.amount, of.available,
               of.is_remote)
CASBOOK_FIELDS(PastPayment, of.group, of.id, of.refusal, of.position, of.time_ms, of.kind,
               of.related, of.lines, of.code, of.user_data, of.reference, of.user, of.ttl_ms,
               of.linked, of.keeps_hold, of.balanced, of.closes_account, of.asked, of.hold_line,
               of.hold, of.counterparty, of.peer, of.attempt, of.booked_debit, of.refunded,
               of.are_refunds_forgotten, of.has_scoped_id)
CASBOOK_FIELDS(PastPayments, of.payments, of.held, of.may_have_more)
CASBOOK_FIELDS(FindUses, of.group, of.id)
CASBOOK_FIELDS(ListOwnership, of.group, of.account)
CASBOOK_FIELDS(ReadLines, of.group, of.account, of.after, of.until, of.is_newest_first, of.count)
CASBOOK_FIELDS(TimeCut, of.lsn)
CASBOOK_FIELDS(FindCut, of.group, of.account, of.time_ms)
CASBOOK_FIELDS(PastBalance, of.available, of.held, of.position)
CASBOOK_FIELDS(ReadPastBalance, of.group, of.account, of.lsn)
CASBOOK_FIELDS(LeftIdCursor, of.first_hash, of.is_in_records, of.last_lsn)
CASBOOK_FIELDS(LeftIds, of.ids, of.slotless, of.next)
CASBOOK_FIELDS(ReadLeftIds, of.group, of.slots, of.cursor)
CASBOOK_FIELDS(SkipLeftIds, of.group)
CASBOOK_FIELDS(InheritedRecord, of.kind, of.position, of.time_ms, of.payment, of.before,
               of.handover)
CASBOOK_FIELDS(ExportItem, of.number, of.group, of.tags, of.inherited_record)
CASBOOK_FIELDS(ExportPage, of.edition, of.items, of.next_lsn, of.missing_records)
CASBOOK_FIELDS(ReadHistoryExport, of.first_lsn)
CASBOOK_FIELDS(Inherited, of.number)
CASBOOK_FIELDS(Inherit, of.group, of.edition, of.after, of.items)

namespace {

using nlohmann::json;

template <class Variant>
json pack_message(const Variant& message) {
  const auto body_of = []<class Body>(const Body& body) {
    if constexpr (std::is_empty_v<Body>)
      return json();
    else
      return json(body);
  };
  return {{"protocol", kGroupProtocol},
          {"type", message.index()},
          {"body", std::visit(body_of, message)}};
}

template <class Variant, size_t Index = 0>
Variant unpack_message(const json& message) {
  if constexpr (Index == std::variant_size_v<Variant>) {
    throw std::invalid_argument("unknown message type");
  } else {
    using Body = std::variant_alternative_t<Index, Variant>;
    if (message.at("type") != Index) return unpack_message<Variant, Index + 1>(message);
    if constexpr (std::is_empty_v<Body>)
      return Body{};
    else
      return message.at("body").get<Body>();
  }
}

std::string to_bytes(const json& message) {
  std::string bytes;
  json::to_cbor(message, bytes);
  return bytes;
}

// Limits the nesting depth, because the library's reader is recursive.
class ShallowReader : public nlohmann::detail::json_sax_dom_parser<json> {
 public:
  using json_sax_dom_parser::json_sax_dom_parser;

  bool start_array(size_t size) { return enter() && json_sax_dom_parser::start_array(size); }
  bool start_object(size_t size) { return enter() && json_sax_dom_parser::start_object(size); }
  bool end_array() { return --depth_, json_sax_dom_parser::end_array(); }
  bool end_object() { return --depth_, json_sax_dom_parser::end_object(); }

 private:
  bool enter() { return ++depth_ < 16; }
  int depth_ = 0;
};

json from_bytes(std::string_view bytes) {
  json message;
  ShallowReader reader(message);
  if (!json::sax_parse(bytes, &reader, json::input_format_t::cbor))
    throw std::invalid_argument("nested too deeply");
  return message;
}

bool is_sound(const InheritedRecord& record) {
  using Kind = InheritedRecord::Kind;
  if (record.kind != Kind::payment && record.kind != Kind::internal_step)
    return record.kind >= Kind::handover && record.kind <= Kind::end && record.payment.empty();
  return record.payment.size() == 1 && record.payment[0].is_sound() &&
         record.before.size() == record.payment[0].lines.size();
}

// A peer of protocol 1 sends no number. It acts only on a request with the key "format", so no
// message may have that key. It does read the keys "error" and "detail" of this refusal.
Result<void> check_protocol(const json& message) {
  const uint64_t theirs = message.value("protocol", uint64_t{1});
  if (theirs == kGroupProtocol) return {};
  return base::error_of(Code::group_unavailable,
                        "programs with the group protocols " +
                            std::to_string(std::min(theirs, kGroupProtocol)) + " and " +
                            std::to_string(std::max(theirs, kGroupProtocol)) +
                            " cannot work together. Upgrade all groups and the casbook command in "
                            "the same stop");
}

Error bad_message(const std::exception& failure) {
  return base::bad_argument(std::string("malformed message between groups: ") + failure.what());
}

}  // namespace

Result<Envelope> address_from(const api::Core& core, uint32_t to, Request request) {
  if (auto admitted = book::check_admitted(core.store); !admitted) return admitted.error();
  const book::SlotTable table(core.store);
  const book::SlotHead head = table.head();
  return Envelope{.cluster = head.cluster,
                  .to = to,
                  .request = std::move(request),
                  .incarnation = log::current_incarnation(core.store),
                  .admission = head.admission,
                  .to_admission = table.admission_of(to)};
}

std::string encode(const Envelope& envelope) {
  json message = pack_message(envelope.request);
  message.update({{"cluster", envelope.cluster},
                  {"to", envelope.to},
                  {"incarnation", envelope.incarnation},
                  {"admission", envelope.admission},
                  {"to_admission", envelope.to_admission}});
  return to_bytes(message);
}

Result<Envelope> decode_request(std::string_view bytes) try {
  const json message = from_bytes(bytes);
  if (auto same = check_protocol(message); !same) return same.error();
  return Envelope{.cluster = message.at("cluster"),
                  .to = message.at("to"),
                  .request = unpack_message<Request>(message),
                  .incarnation = message.at("incarnation"),
                  .admission = message.at("admission"),
                  .to_admission = message.at("to_admission")};
} catch (const std::exception& failure) {
  return bad_message(failure);
}

std::string encode(const Result<Answer>& answer) {
  if (answer) return to_bytes(pack_message(*answer));
  return to_bytes({{"protocol", kGroupProtocol},
                   {"error", answer.error().code},
                   {"detail", answer.error().detail}});
}

Result<Answer> decode_answer(std::string_view bytes) try {
  const json message = from_bytes(bytes);
  if (auto same = check_protocol(message); !same) return same.error();
  if (message.contains("error")) return base::error_of(message.at("error"), message.at("detail"));
  auto answer = unpack_message<Answer>(message);
  const auto* const past = std::get_if<PastPayments>(&answer);
  if (past && !std::ranges::all_of(past->payments, &PastPayment::is_sound))
    throw std::invalid_argument("invalid payment");
  return answer;
} catch (const std::exception& failure) {
  return bad_message(failure);
}

std::vector<std::byte> encode(const InheritedRecord& inherited_record) {
  const std::string text = to_bytes(inherited_record);
  const auto bytes = std::as_bytes(std::span(text));
  return {bytes.begin(), bytes.end()};
}

Result<InheritedRecord> decode_inherited_record(std::span<const std::byte> bytes) try {
  auto record = from_bytes({reinterpret_cast<const char*>(bytes.data()), bytes.size()})
                    .get<InheritedRecord>();
  if (!is_sound(record)) throw std::invalid_argument("its parts do not fit its kind");
  return record;
} catch (const std::exception& failure) {
  return base::error_of(Code::damaged,
                        std::string("a record of a removed group: ") + failure.what());
}

Error Link::of_group(uint32_t group, Error error) {
  error.detail.insert(0, "group " + std::to_string(group) + (error.detail.empty() ? "" : ": "));
  return error;
}

}  // namespace sharding
}  // namespace casbook
