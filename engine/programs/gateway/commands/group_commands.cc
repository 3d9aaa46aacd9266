// CASBOOK.GROUP: a message of another group, or of `casbook groups`. And ASKING.
#include "gateway/commands/commands.h"
#include "protocol/member.h"

namespace casbook::gateway {

namespace {

constexpr uint32_t kPauseMsMax = 60'000;

void keep_pause(AgentBoard& board, const cluster::Pause& pause) {
  const auto until = [](uint32_t ms) {
    return AgentBoard::Clock::now() + std::chrono::milliseconds(std::min(ms, kPauseMsMax));
  };
  board.with([&](AgentBoard::State& state) {
    state.moves_paused_until = until(pause.moves_ms);
    state.crossings_paused_until = until(pause.crossings_ms);
  });
  board.wake_all();
}

Result<cluster::Answer> answer_group(Call& call, const cluster::Envelope& envelope) {
  Service& service = call.service;
  if (auto own = cluster::check_addressee(call.file->core(), envelope); !own) return own.error();
  if (cluster::is_slow(envelope.request))
    return call.offload(service.ring_lane, std::to_string(service.file_number),
                        [core = call.file->share_core(), request = envelope.request] {
                          return cluster::answer_slow(*core, request);
                        });
  const auto seat = call.file->seat();
  if (!seat) return seat.error();
  auto answer = cluster::answer_quick(**seat, envelope);
  if (const auto* pause = std::get_if<cluster::Pause>(&envelope.request))
    keep_pause(service.board, *pause);
  if (auto* own = answer ? std::get_if<cluster::Description>(&*answer) : nullptr)
    own->trouble = service.board.with([](AgentBoard::State& state) { return state.move_trouble; });
  return answer;
}

Result<void> run_group(Call& call) {
  if (!call.user().has(Right::cluster)) return call.user().lacks(Right::cluster);
  const auto envelope = cluster::decode_request(call.words[1]);
  if (!envelope) return answered(call.reply.text(cluster::encode(envelope.error())));
  call.is_between_groups = true;
  call.patience.level.reset();  // whatever the connection has asked for
  if (cluster::is_slow(envelope->request)) call.patience.timeout = kAnswerTimeoutMax;
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  const auto answer = answer_group(call, *envelope);
  if (call.is_postponed) return answer.error();
  return answered(call.reply.text(cluster::encode(answer)));
}

Result<void> run_asking(Call& call) { return answered(call.reply.ok()); }

constexpr Command kGroupCommands[] = {{"casbook.group", 2, run_group, kWrites},
                                      {"asking", 1, run_asking, kAsks}};

}  // namespace

Commands group_commands() { return kGroupCommands; }

}  // namespace casbook::gateway
