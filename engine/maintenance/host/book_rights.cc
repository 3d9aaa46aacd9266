#include "maintenance/host/book_rights.h"

#include <cstdio>

#include <grp.h>
#include <pwd.h>

#include "api/plan.h"
#include "book/spill/run_format.h"
#include "history/retention.h"
#include "history/stored_records.h"
#include "journal/readers.h"
#include "maintenance/host/arena_room.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

// Returns a text such as "0 (root)", since the configuration may use either the number or the name.
std::string text_of_group(gid_t id) {
  const group* const found = getgrgid(id);
  return std::to_string(id) + (found ? " (" + std::string(found->gr_name) + ")" : "");
}

std::string text_of_user(uid_t id) {
  const passwd* const found = getpwuid(id);
  return std::to_string(id) + (found ? " (" + std::string(found->pw_name) + ")" : "");
}

std::string text_of_mode(mode_t mode) {
  char text[16];
  std::snprintf(text, sizeof text, "%04o", mode);
  return text;
}

// Tries the permissions in `trial`, and blames a failure on `key`, which was added last.
Result<void> attempt(const arena::CreateRequest& trial, const char* key,
                     const std::string& expected, const std::string& got) {
  const auto tried = arena::try_rights(trial);
  if (tried) return {};
  return Error{.code = tried.error().code,
               .detail = std::string(key) + ": expected " + expected + ", got " + got + " (" +
                         tried.error().detail + ")"};
}

// The journal's folders can be links to other disks.
Result<void> restrict_journal(const std::string& directory, journal::Readers readers) {
  const auto cold = history::read_cold_path(directory);
  for (const std::string& path : {directory, history::archive_path(directory),
                                  book::id_runs_path(directory), cold ? *cold : ""})
    if (auto restricted = journal::restrict_directory(path, readers); !restricted)
      return restricted;
  return {};
}

}  // namespace

Result<arena::CreateRequest> plan_book(const Config& config) {
  auto request = api::plan_arena(config.book, config.create);
  if (!request) return request;
  if (!config.has_mode) request->mode.reset();
  api::reserve_for_growth(*request);
  return request;
}

Result<void> try_rights(const Config& config) {
  const CreateOptions& wanted = config.create;
  const std::string user = "user " + text_of_user(geteuid());
  arena::CreateRequest trial;
  trial.directory = wanted.directory;
  trial.name = config.book;
  auto tried = attempt(trial, "arena.directory", "a directory that " + user + " can write to",
                       wanted.directory);
  if (tried && wanted.group) {
    trial.group = wanted.group;
    tried = attempt(trial, "arena.group", "a group that " + user + " belongs to",
                    text_of_group(*wanted.group));
  }
  if (tried) {
    trial.mode = wanted.mode;
    tried = attempt(trial, "arena.mode", "a mode that lets " + user + " read and write the book",
                    text_of_mode(wanted.mode));
  }
  if (tried && wanted.owner) {
    trial.owner = wanted.owner;
    tried = attempt(trial, "arena.owner", user + " (only root can give a book to another user)",
                    text_of_user(*wanted.owner));
  }
  return tried;
}

Result<void> settle_rights(arena::CreateRequest& recorded, const arena::CreateRequest& configured) {
  if (configured.owner) recorded.owner = configured.owner;
  if (configured.group) recorded.group = configured.group;
  if (configured.mode) recorded.mode = configured.mode;
  auto tried = arena::try_rights(recorded);
  if (tried || lacks_descriptor(tried.error())) return tried;
  log_event(Severity::warn, "recorded_rights_not_given", {{"error", tried.error().message()}});
  // Payers get access through the Unix group, so keep it if only the owner cannot be set.
  recorded.owner = configured.owner;
  tried = arena::try_rights(recorded);
  if (tried || lacks_descriptor(tried.error())) return tried;
  recorded.group = configured.group;
  recorded.mode = recorded.mode.value_or(arena::kModeDefault) | arena::kModeDefault;
  return {};
}

void update_rights(const Config& config, const arena::Mapping& mapping) {
  arena::CreateRequest wanted;
  wanted.owner = config.create.owner;
  wanted.group = config.create.group;
  if (config.has_mode) wanted.mode = config.create.mode;
  for (const Result<void>& changed :
       {arena::change_rights(mapping, wanted),
        restrict_journal(config.journal.directory, journal::find_readers(mapping.path()))})
    if (!changed)
      log_event(Severity::warn, "rights_not_changed", {{"error", changed.error().message()}});
}

}  // namespace casbook::daemon
