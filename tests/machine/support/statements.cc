#include "machine/support/statements.h"

#include "history/book_history.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

using Balances = std::pair<Amount, Amount>;           // available and held
using WholeStatement = std::map<uint64_t, Balances>;  // after each LSN that has changed them
using Statements = std::map<uint32_t, WholeStatement>;

Statements list_model_statements(const test::LedgerModel& model) {
  Statements statements;
  auto accounts = model.state().accounts;
  for (uint64_t lsn = model.lsn(); lsn > 0; --lsn) {
    const auto after = accounts.all();
    accounts.rewind(lsn - 1);
    for (const auto& [index, before] : accounts.all()) {
      const Balances balances{after.at(index).available, after.at(index).held};
      WholeStatement& statement = statements[index];
      if (balances != Balances{before.available, before.held}) statement[lsn] = balances;
    }
  }
  return statements;
}

Result<void> compare_statements(const Host& host, const Statements& expected, uint64_t last_lsn) {
  auto history = history::BookHistory::open(host.config().book, host.shared_memory());
  if (!history) return history.error();
  if (history->end().lsn() < last_lsn) return Code::wait_timeout;
  for (const auto& [index, lines] : expected) {
    WholeStatement found;
    const auto take = [&](const history::Movement& movement) {
      const Balances balances{movement.after.available, movement.after.held};
      if (balances != Balances{movement.before.available, movement.before.held})
        found[movement.record.position.lsn()] = balances;
      return true;
    };
    if (auto read = history->read_movements({{index}}, {0, last_lsn}, take); !read) return read;
    require(found == lines, "the statement of account " + std::to_string(index) + " in " +
                                host.journal() + " differs from the model");
    if (!lines.empty()) note("statement compared");
  }
  return {};
}

}  // namespace

void check_statements(Site& site) {
  site.await_durable();
  const test::LedgerModel& model = site.client().ledger().model();
  const uint64_t last_lsn = model.lsn();
  const Statements expected = list_model_statements(model);
  for (const Host& host : site.hosts())
    site.await("the statements in " + host.journal(),
               [&] { return compare_statements(host, expected, last_lsn); });
}

}  // namespace casbook::machine
