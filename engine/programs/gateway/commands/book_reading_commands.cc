// CASBOOK.LEDGERS and .SETTINGS. They name no account, so each group of a sharded deployment
// answers from its own book.
#include "gateway/commands/query.h"

namespace casbook::gateway {

namespace {

Result<void> begin_reading_book(Call& call, Right right) {
  Query query{call};
  const auto level_and_timeout = std::span<const Option<Query>>(kReadOptions).first(2);
  if (auto parsed = parse_options(call.words.subspan(1), level_and_timeout, query); !parsed)
    return parsed;
  if (!call.user().has(right)) return call.user().lacks(right);
  return call.enter_to_read({});
}

Result<void> run_ledgers(Call& call) {
  if (auto begun = begin_reading_book(call, Right::read); !begun) return begun;
  std::vector<LedgerInfo> ledgers = call.file->book().ledgers();
  std::erase_if(ledgers, [&](const LedgerInfo& ledger) {
    return !call.user().has_within_ledger(Right::read, ledger.name);
  });
  call.reply.map(static_cast<uint32_t>(ledgers.size()));
  for (const LedgerInfo& ledger : ledgers) call.reply.text(ledger.name).integer(ledger.scale);
  return {};
}

Result<void> run_settings(Call& call) {
  if (auto begun = begin_reading_book(call, Right::settings); !begun) return begun;
  auto settings = call.file->book().settings();
  if (!settings) return settings.error();
  std::vector<Setting>& shown = settings->in_force;
  std::erase_if(shown, [&](const Setting& one) { return !call.user().may_read_setting(one.key); });
  call.reply.map(static_cast<uint32_t>(shown.size()));
  for (const Setting& setting : shown)
    call.reply.text(setting.key).text(setting.value.value_or(""));
  return {};
}

constexpr Command kBookReadingCommands[] = {
    {"casbook.ledgers", -1, run_ledgers},
    {"casbook.settings", -1, run_settings},
};

}  // namespace

Commands book_reading_commands() { return kBookReadingCommands; }

}  // namespace casbook::gateway
