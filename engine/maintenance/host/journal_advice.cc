#include "maintenance/host/journal_advice.h"

#include "base/error.h"
#include "base/shell_word.h"
#include "journal/state_file.h"
#include "journal/tail_cut.h"

namespace casbook::daemon {

std::string spell_host_command(const std::string& verb, const Config& config) {
  if (!config.file.empty()) return "casbook " + verb + " " + base::shell_path(config.file);
  return "casbook " + verb + " --book " + base::shell_word(config.book) + " --dir " +
         base::shell_path(config.journal.directory) +
         (config.journal.in_memory ? " --in-memory" : "");
}

std::string advise_recovery(const Config& config) {
  if (config.cluster.is_set()) return "join the cluster as in 'Loss of a disk' in runbook.md";
  return "bring the book back with `casbook restore BACKUP " +
         (config.file.empty() ? "--dir " + base::shell_path(config.journal.directory)
                              : "--replace " + base::shell_path(config.file)) +
         "`";
}

Error advise_cut(const journal::Storage& storage, const Error& error) {
  if (error.code != Code::damaged) return error;
  const auto state = journal::read_state(storage);
  if (!state || state->cluster != 0) return error;
  const auto cut = journal::find_tail_cut(storage, state->journal_id);
  if (!cut || cut->damage.empty()) return error;
  return base::reword(error, error.detail +
                                 ". Follow 'Recover a single host' in runbook.md. Without a "
                                 "backup, `casbook journal cut-tail " +
                                 base::shell_path(storage.describe()) +
                                 "` shows what a start without the damaged entries would lose");
}

}  // namespace casbook::daemon
