#include "machine/support/checks.h"

#include "backup/verification.h"
#include "history/archive.h"
#include "history/book_history.h"
#include "history/index/index.h"
#include "history/retention.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "machine/support/simulation.h"
#include "spill/id_audit.h"
#include "spill/run_directory.h"

namespace casbook::machine {

namespace {

constexpr uint64_t kIndexedLookups = 4;

// Returns the position of each executed payment, by its ID.
Result<std::map<std::string, Position>> read_executions(history::BookHistory& history) {
  std::map<std::string, Position> found;
  const auto take = [&](const PaymentInfo& payment) {
    require(!payment.executed || found.emplace(payment.id.value.text(), payment.position).second,
            "the history has the payment " + payment.id.value.text() + " twice");
  };
  const auto read = history.read_records(history.unbroken(), [&](const LogRecord& record) {
    if (record.kind == RecordKind::payment) take(record.payment);
    std::ranges::for_each(record.linked, take);
    return true;
  });
  if (!read) return read.error();
  return found;
}

Result<void> compare_history(Site& site) {
  const Host& host = site.client().host();
  auto history = history::BookHistory::open(host.config().book, host.shared_memory());
  if (!history) return history.error();
  const history::Period period = history->unbroken();
  require(period.after <= history->timeline().contents().dropped_lsn || site.is_cluster(),
          "the history has a gap up to lsn " + std::to_string(period.after));
  const auto executions = read_executions(*history);
  if (!executions) return executions.error();
  const auto& payments = site.client().ledger().model().state().payments.all();
  for (const auto& [text, payment] : payments) {
    const uint64_t lsn = payment.position.lsn();
    if (!payment.is_refundable() || lsn <= period.after || lsn > period.until) continue;
    const PaymentId id = *PaymentId::parse(text);
    const auto found = executions->find(id.value.text());
    require(found != executions->end() && found->second == payment.position,
            "the history lacks the payment " + text);
    if (!scheduler().random().one_in(executions->size() / kIndexedLookups + 1)) continue;
    require(
        must(history->find_payment(id, {}), "find_payment").payment.position == payment.position,
        "the index finds another payment " + text);
  }
  const auto audit = spill::audit_ids(history->book());
  if (!audit) return audit.error();
  if (!audit->problems.empty()) fail("the audit of the IDs: " + audit->problems.front());
  return {};
}

}  // namespace

void check_book(Site& site, uint64_t retries) {
  // A cluster lists only the ledgers whose opening is durable.
  if (site.is_cluster()) site.await_durable();
  site.insist("the audit", &test::LedgerRun::audit);
  site.insist("the retries", [&](test::LedgerRun& ledger, const Book& book, Session& session) {
    return retries < ledger.model().state().payments.all().size()
               ? ledger.retry_old(book, session, retries)
               : ledger.retry_all(book, session);
  });
}

void check_history(Site& site) {
  site.await_durable();
  site.await("the history", [&] { return compare_history(site); });
}

Result<void> verify_files(const std::string& directory) {
  const auto storage = journal::DirectoryStorage::at(directory);
  const auto checkpoints = journal::list_checkpoints(storage);
  if (!checkpoints) return checkpoints.error();
  for (const std::string& name : *checkpoints)
    if (auto verified = journal::verify_checkpoint(storage, name); !verified)
      return verified.error();
  const auto beginnings = history::list_beginnings(directory);
  if (!beginnings) return beginnings.error();
  const auto archive_storage = journal::DirectoryStorage::at(history::archive_path(directory));
  for (const std::string& name : *beginnings)
    if (auto verified = journal::verify_checkpoint(archive_storage, name); !verified)
      return verified.error();
  if (auto runs = spill::verify_runs(book::id_runs_path(directory)); !runs) return runs.error();
  if (auto index = history::verify_index(directory); !index) return index.error();
  const auto archive = history::verify_archive(directory, {});
  return archive ? Result<void>() : archive.error();
}

void check_backup(const std::string& directory, bool is_acknowledged, Position acknowledged) {
  const auto source =
      backup::open_restore_source(directory, false, [](const std::string& text) { fail(text); });
  const auto verified = source ? backup::verify_backup(**source) : source.error();
  if (!verified && !is_acknowledged && verified.error().code != Code::damaged) return;
  const Position last = must(verified, "the backup").last;
  require(last >= acknowledged, "the backup has lost what it had");
  const auto storage = journal::DirectoryStorage::at(directory);
  const std::string checkpoint = journal::checkpoint_name({verified->checkpoints.back().position});
  must(verify_files(directory), "the backup");
  const uint64_t spilled = must(spill::read_spilled_position(storage, checkpoint), "the backup");
  must(spill::verify_runs(book::id_runs_path(directory), spilled), "the backup");
  require(must(history::verify_archive(directory, last), "the backup").records >= last.lsn(),
          "the backup lacks a part of the history");
}

}  // namespace casbook::machine
