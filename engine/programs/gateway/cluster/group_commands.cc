// Implements ASKING, and CASBOOK.GROUP for messages from other groups and from `casbook groups`.
#include <filesystem>

#include "backup/book_backup.h"
#include "gateway/commands/commands.h"
#include "gateway/peers/history_answers.h"
#include "gateway/protocol/config.h"
#include "maintenance/host/backup_place.h"
#include "maintenance/rebuild/restore_notes.h"
#include "protocol/group_server.h"
#include "protocol/messages.h"

namespace casbook::gateway {
namespace {

// One group's part of `casbook groups backup`: the directory BACKUP_DIRECTORY/NAME/group-N on the
// leader's host. It is an ordinary backup, to which the file cut.json is added last. Blocking.
Result<std::string> choose_backup_path(const GatewayConfig& config, uint32_t group,
                                       const std::string& name) {
  constexpr size_t kNameBytesMax = 64;
  const auto is_allowed = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '-' || letter == '_' || letter == '.';
  };
  if (name.empty() || name.size() > kNameBytesMax || name[0] == '.' ||
      !std::ranges::all_of(name, is_allowed))
    return bad_word("name", "up to 64 letters, digits, hyphens, underscores and inner dots", name);
  if (config.backup_directory.empty())
    return base::bad_argument(
        "its gateway has no backup directory. Set backup_directory in [gateway]");
  std::error_code failure;
  const auto path = std::filesystem::absolute(config.backup_directory, failure) / name /
                    ("group-" + std::to_string(group));
  if (std::filesystem::exists(path, failure))
    return base::error_of(Code::file_exists, path.string());
  return path.string();
}

// Errors of both: bad_argument without a backup directory, or for a bad name; file_exists.
Result<sharding::BackupState> take_checkpoint(const GatewayConfig& config, uint32_t group,
                                              const sharding::TakeCheckpoint& request) {
  const auto path = choose_backup_path(config, group, request.name);
  if (!path) return path.error();
  const auto position =
      backup::checkpoint_if_served(config.book, config.directory, kAnswerTimeoutMax);
  if (!position) return position.error();
  if (!*position) return Code::not_served;
  return sharding::BackupState{(*position)->value, *path};
}

Result<sharding::BackupState> copy_backup(const GatewayConfig& config, uint32_t group,
                                          const sharding::CopyBackup& request) {
  const auto path = choose_backup_path(config, group, request.name);
  if (!path) return path.error();
  const auto book = Book::observe(config.book, config.directory);
  if (!book) return book.error();
  const auto ignore = [](const std::string&) {};
  const auto durability =
      daemon::judge_backup_place(*path, book->status().journal.directory, ignore);
  if (!durability) return durability.error();
  backup::BackupWriter writer(*path, backup::Archive::included, ignore);
  writer.set_keeping(*durability);
  writer.attach("cut.json", request.cut);
  const auto copied = writer.update(*book, Position{request.position});
  if (!copied) return copied.error();
  if (auto marked = daemon::mark_original_backup(*path); !marked) return marked.error();
  return sharding::BackupState{copied->last.value, *path};
}

constexpr uint32_t kPauseMsMax = 60'000;

void keep_pause(SharedPeerState& peer_state, const sharding::Pause& pause) {
  const auto until = [](uint32_t ms) {
    return SharedPeerState::Clock::now() + std::chrono::milliseconds(std::min(ms, kPauseMsMax));
  };
  peer_state.with([&](SharedPeerState::State& state) {
    state.moves_paused_until = until(pause.moves_ms);
    state.crossings_paused_until = until(pause.crossings_ms);
  });
  peer_state.wake_all();
}

JobQueue& choose_queue(Service& service, const sharding::Request& request) {
  if (sharding::is_one_of<sharding::TakeCheckpoint, sharding::CopyBackup,
                          sharding::ReadHistoryExport>(request))
    return service.backup_jobs;
  if (sharding::is_history_request(request)) return service.journal_jobs;
  return sharding::is_one_of<sharding::ListBookings>(request) ? service.search_jobs
                                                              : service.ring_jobs;
}

Result<sharding::Answer> answer_slow_request(const GatewayConfig& config,
                                             const std::shared_ptr<api::Core>& core,
                                             const sharding::Request& request) {
  const uint32_t group = book::SlotTable(core->store).head().group;
  if (const auto* asked = std::get_if<sharding::TakeCheckpoint>(&request))
    return sharding::as_answer(take_checkpoint(config, group, *asked));
  if (const auto* asked = std::get_if<sharding::CopyBackup>(&request))
    return sharding::as_answer(copy_backup(config, group, *asked));
  return answer_from_history({config.book, config.directory}, core, request);
}

Result<std::string> encode_unless_failed(const Result<sharding::Answer>& answer) {
  return answer ? Result(sharding::encode(answer)) : answer.error();
}

// A job also encodes its answer, because a page of history would otherwise stall all clients.
Result<std::string> answer_group(Call& call, const sharding::Envelope& envelope) {
  Service& service = call.service;
  if (auto own = sharding::check_addressee(call.file->core(), envelope); !own) return own.error();
  if (sharding::is_slow(envelope.request))
    return call.offload(
        choose_queue(service, envelope.request), std::to_string(service.file_number),
        [&config = service.config, core = call.file->share_core(), request = envelope.request] {
          return encode_unless_failed(answer_slow_request(config, core, request));
        });
  const auto pinned_session = call.file->pinned_session();
  if (!pinned_session) return pinned_session.error();
  auto answer = sharding::answer_quick(**pinned_session, envelope);
  if (const auto* pause = std::get_if<sharding::Pause>(&envelope.request))
    keep_pause(service.peer_state, *pause);
  if (auto* own = answer ? std::get_if<sharding::Description>(&*answer) : nullptr) {
    own->trouble =
        service.peer_state.with([](SharedPeerState::State& state) { return state.move_trouble; });
    if (own->trouble.empty() && (*pinned_session)->slots().head().awaits_ids)
      own->trouble = book::awaiting_ids_refusal().detail;
  }
  return encode_unless_failed(answer);
}

Result<void> run_group(Call& call) {
  if (!call.user().has(Right::cluster)) return call.user().lacks(Right::cluster);
  const auto envelope = sharding::decode_request(call.words[1]);
  if (!envelope) return answered(call.reply.text(sharding::encode(envelope.error())));
  call.is_between_groups = true;
  call.wait_policy.level.reset();  // always use the best level
  if (sharding::is_slow(envelope->request)) call.wait_policy.timeout = kAnswerTimeoutMax;
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  const auto answer = answer_group(call, *envelope);
  if (call.is_postponed) return answer.error();
  return answered(call.reply.text(answer ? *answer : sharding::encode(answer.error())));
}

Result<void> run_asking(Call& call) { return answered(call.reply.ok()); }

constexpr Command kGroupCommands[] = {{"casbook.group", 2, run_group, kWrites},
                                      {"asking", 1, run_asking, kAsks}};

}  // namespace

Commands group_commands() { return kGroupCommands; }

}  // namespace casbook::gateway
