// CASBOOK.LEDGERS, .SETTINGS and the requests of a login. They name no account, so each group of a
// sharded deployment answers from its own book.
#include "client/wire/durable_marks.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/handlers.h"
#include "gateway/commands/query.h"
#include "service/requests/book_number.h"

namespace casbook::gateway {

namespace {

// Returns the ledgers in which the user has one of the rights over some account, with their scales.
auto list_ledgers(const Call& call, std::initializer_list<Right> rights) {
  decltype(service::BookFacts::scales) scales;
  for (const LedgerInfo& ledger : call.file->book().ledgers()) {
    const auto may_use = [&](Right one) { return call.user().has_within_ledger(one, ledger.name); };
    if (std::ranges::any_of(rights, may_use)) scales.emplace_back(ledger.name, ledger.scale);
  }
  return scales;
}

Result<void> run_ledgers(Call& call) {
  Query query{call};
  auto begun = parse_options(call.words.subspan(1), level_options_and(), query);
  if (begun) begun = call.user().expect(Right::read);
  if (begun) begun = call.enter_to_read({});
  if (!begun) return begun;
  const auto ledgers = list_ledgers(call, {Right::read});
  call.reply.map(static_cast<uint32_t>(ledgers.size()));
  for (const auto& [name, scale] : ledgers) call.reply.text(name).integer(scale);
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
  if (auto parsed = parse_options(call.words.subspan(1), kOptions, query); !parsed) return parsed;
  const auto shown = read(query, client::ReadSettings{});
  if (!shown) return shown.error();
  if (query.wants_details) {
    auto settings = call.file->book().settings();
    if (!settings) return settings.error();
    const auto is_hidden = [&](const Setting& one) {
      return !call.user().may_read_setting(one.key);
    };
    std::erase_if(settings->in_force, is_hidden);
    std::erase_if(settings->history, is_hidden);
    call.reply.map(3).text("position").position(settings->position);
    write_setting_details(call.reply.text("settings"), settings->in_force);
    write_setting_details(call.reply.text("history"), settings->history);
    return {};
  }
  call.reply.map(static_cast<uint32_t>(shown->values.size()));
  for (const auto& [key, value] : shown->values) call.reply.text(key).text(value);
  return {};
}

constexpr Command kBookReadingCommands[] = {

    {"casbook.ledgers", -1, run_ledgers},
    {"casbook.settings", -1, run_settings},
};

}  // namespace

Result<client::SettingsView> read(Query& query, const client::ReadSettings& request) {
  Call& call = query.call;
  if (auto allowed = call.user().expect(Right::settings); !allowed) return allowed.error();
  if (auto entered = call.enter_to_read({}); !entered) return entered.error();
  return service::execute(request, reading_of(call));
}

Result<service::BookIdentification> read(Query& query, const service::Identify& request) {
  Call& call = query.call;
  call.wait_policy.level = Level::memory;
  if (auto entered = call.enter_to_read(Position{}); !entered) return entered.error();
  call.client.stamps->rely_on_close();  // Only casbook's own clients send this request.
  if (request.pins) call.client.pinned_incarnation = call.service.make_pin(*call.file);
  const api::Core& core = call.file->core();
  return service::BookIdentification{service::number_of_book(core), call.file->served_ms(),
                                     client::read_outline(core)};
}

Result<service::BookFacts> read(Query& query, const service::DescribeBook&) {
  Call& call = query.call;
  if (auto entered = call.enter_to_read({}); !entered) return entered.error();
  return service::BookFacts{.book = service::number_of_book(call.file->core()),
                            .best_level = call.file->best_level(),
                            .is_sharded = slots_of(call.service).has_value(),
                            .reads_all = call.user().has_everywhere(Right::read),
                            .may_lack_ids = call.file->core().ids.may_lack_ids(),
                            .request_bytes_max = call.service.config.request.bytes,
                            .scales = list_ledgers(call, {Right::read, Right::pay, Right::manage})};
}

Commands book_reading_commands() { return kBookReadingCommands; }

}  // namespace casbook::gateway
