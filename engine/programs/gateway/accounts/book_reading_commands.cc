// CASBOOK.BOOK, .IDENTITY, .LEDGERS and .SETTINGS. They name no account, so each group of a sharded
// deployment answers from its own book.
#include "client/wire/durable_marks.h"
#include "client/wire/protocol_number.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/query.h"
#include "service/requests/book_number.h"

namespace casbook::gateway {

namespace {

Result<void> begin_reading_book(Query& query, Right right, std::span<const Option<Query>> options) {
  return begin_reading_here(query, 1, options, query.call.user().expect(right));
}

// Writes the ledgers in which the user has one of the rights over some account.
void write_ledgers(Call& call, std::initializer_list<Right> rights) {
  std::vector<LedgerInfo> ledgers = call.file->book().ledgers();
  std::erase_if(ledgers, [&](const LedgerInfo& ledger) {
    return std::ranges::none_of(
        rights, [&](Right right) { return call.user().has_within_ledger(right, ledger.name); });
  });
  call.reply.map(static_cast<uint32_t>(ledgers.size()));
  for (const LedgerInfo& ledger : ledgers) call.reply.text(ledger.name).integer(ledger.scale);
}

Result<void> run_ledgers(Call& call) {
  Query query{call};
  if (auto begun = begin_reading_book(query, Right::read, level_options_and()); !begun)
    return begun;
  write_ledgers(call, {Right::read});
  return {};
}

uint64_t identify_book(Call& call) { return service::number_of_book(call.file->core()); }

Result<void> run_identity(Call& call) {
  // This comes first, because the rest of the command may differ between protocols.
  if (call.words.size() < 2 || parse_integer<uint32_t>(call.words[1]) != client::kProtocolNumber)
    return base::error_for(base::Reason::other_protocol, "this program",
                           client::kProtocolUpgradeStep);
  const bool pins = call.words.size() > 2;
  if (pins && (call.words.size() > 3 || !is_keyword(call.words[2], "pin")))
    return bad_word("option", "only PIN", call.words.back());
  call.wait_policy.level = Level::memory;
  if (auto entered = call.enter_to_read(Position{}); !entered) return entered;
  call.client.stamps->rely_on_close();  // Only casbook's own clients send this command.
  if (pins) call.client.pinned_incarnation = call.service.make_pin(*call.file);
  const auto file = client::LogOutline::read(call.file->core());
  call.reply.map(9).text("book").text(std::to_string(identify_book(call)));
  call.reply.text("position").position(file.last);
  call.reply.text("served_ms").integer(call.file->served_ms());
  call.reply.text("lineage").array(file.lineage.size());
  for (const uint64_t incarnation : file.lineage) call.reply.text(std::to_string(incarnation));
  call.reply.text("durable").position(file.durable);
  call.reply.text("opener").text(std::to_string(file.opener));
  call.reply.text("cluster").integer(file.is_replicated).text("leads").integer(file.leads);
  call.reply.text("terms").array(file.term_starts.size());
  for (const Position start : file.term_starts) call.reply.position(start);
  return {};
}

Result<void> run_book(Call& call) {
  Query query{call};
  if (auto begun = begin_reading_here(query, 1, level_options_and(), {}); !begun) return begun;
  Reply& reply = call.reply.map(7);
  reply.text("book").text(std::to_string(identify_book(call)));
  reply.text("level").text(level_name(call.file->best_level()));
  reply.text("sharded").integer(slots_of(call.service).has_value());
  reply.text("reads_all").integer(call.user().has_everywhere(Right::read));
  reply.text("may_lack_ids").integer(call.file->core().ids.may_lack_ids());
  reply.text("max_request").integer(static_cast<int64_t>(call.service.config.request.bytes));
  reply.text("ledgers");
  write_ledgers(call, {Right::read, Right::pay, Right::manage});
  return {};
}

void write_setting_details(Reply& reply, std::span<const Setting> settings) {
  reply.array(settings.size());
  for (const Setting& setting : settings) {
    reply.map(5).text("key").text(setting.key).text("value");
    if (setting.value)
      reply.text(*setting.value);
    else
      reply.nil();
    reply.text("position").position(setting.position);
    reply.text("time_ms").integer(setting.time_ms);
    reply.text("uid").integer(setting.uid);
  }
}

Result<void> take_details(Query& into, Words) {
  into.wants_details = true;
  return {};
}

Result<void> run_settings(Call& call) {
  static constexpr auto kOptions = level_options_and(Option<Query>{"details", 0, take_details});
  Query query{call};
  if (auto begun = begin_reading_book(query, Right::settings, kOptions); !begun) return begun;
  auto settings = call.file->book().settings();
  if (!settings) return settings.error();
  std::vector<Setting>& shown = settings->in_force;
  const auto is_hidden = [&](const Setting& one) { return !call.user().may_read_setting(one.key); };
  std::erase_if(shown, is_hidden);
  if (query.wants_details) {
    std::erase_if(settings->history, is_hidden);
    call.reply.map(3).text("position").position(settings->position);
    write_setting_details(call.reply.text("settings"), shown);
    write_setting_details(call.reply.text("history"), settings->history);
    return {};
  }
  call.reply.map(static_cast<uint32_t>(shown.size()));
  for (const Setting& setting : shown)
    call.reply.text(setting.key).text(setting.value.value_or(""));
  return {};
}

constexpr Command kBookReadingCommands[] = {
    {"casbook.identity", -1, run_identity},
    {"casbook.book", -1, run_book},
    {"casbook.ledgers", -1, run_ledgers},
    {"casbook.settings", -1, run_settings},
};

}  // namespace

Commands book_reading_commands() { return kBookReadingCommands; }

}  // namespace casbook::gateway
