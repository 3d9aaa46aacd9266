// casbook groups backup. ../../sharding/PROTOCOL.md says why its checkpoints fit together.
#include <future>

#include "base/clock.h"
#include "groups/backup_cut.h"
#include "groups/command_context.h"
#include "protocol/admission.h"
#include "shared/output.h"

namespace casbook::groups {

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Parts = std::map<uint32_t, sharding::BackupState>;

// Both are renewed, and end soon by themselves if the command is killed.
constexpr sharding::Pause kMovesPaused{5000, 0}, kAllPaused{5000, 1000};
constexpr auto kRenewalPeriod = 200ms;

// Asks all groups at once, each for what `make` returns, and calls `meanwhile` until they are done.
template <class Make>
Result<Parts> ask_together(CommandContext& context, Make make,
                           const std::function<void()>& meanwhile) {
  std::map<uint32_t, std::future<Result<sharding::BackupState>>> answers;
  for (const auto& entry : context.layout.groups)
    answers[entry.first] =
        std::async(std::launch::async, [&context, &entry, request = make(entry.first)] {
          gateway::PeerLink link(context.access, [&entry](uint32_t) { return entry.second.hosts; });
          return link.ask(context.layout.cluster, entry.first, request, context.timeout);
        });
  Parts parts;
  for (auto& [group, answer] : answers) {
    while (answer.wait_for(kRenewalPeriod) != std::future_status::ready) meanwhile();
    const auto part = answer.get();
    if (!part) return part.error();
    parts[group] = *part;
  }
  return parts;
}

// What changes if anything passes between the groups.
struct GroupTraffic {
  std::map<uint32_t, sharding::Description> books;
  std::map<uint32_t, sharding::TransitReport> transits;

  bool is_moving() const {
    return std::ranges::any_of(
        books, [](const auto& book) { return book.second.move.phase != book::MovePhase::none; });
  }
  bool equals(const GroupTraffic& other) const {
    return std::ranges::all_of(books, [&](const auto& book) {
      const sharding::TransitReport& one = transits.at(book.first);
      const sharding::TransitReport& another = other.transits.at(book.first);
      return book.second.move == other.books.at(book.first).move && one.heard == another.heard &&
             std::ranges::equal(one.transit, another.transit);
    });
  }
};

class BackupCoordinator {
 public:
  explicit BackupCoordinator(CommandContext& context) : context_(context) {}
  ~BackupCoordinator() {
    for (const auto& [group, hosts] : context_.layout.groups)
      (void)context_.link.ask(context_.layout.cluster, group, sharding::Pause{},
                              kShortAnswerTimeout);
  }
  BackupCoordinator(const BackupCoordinator&) = delete;
  BackupCoordinator& operator=(const BackupCoordinator&) = delete;

  Result<Parts> take() {
    constexpr uint32_t kCheckpointTriesMax = 3;
    const auto deadline = Clock::now() + context_.timeout;
    for (uint32_t tries = 0; tries < kCheckpointTriesMax; ++tries) {
      const auto before = wait_until_still(deadline);
      if (!before) return before.error();
      auto parts = ask_together(
          context_, [this](uint32_t) { return sharding::TakeCheckpoint{context_.operands[0]}; },
          [this] { (void)ask(kAllPaused); });
      const auto after = parts ? read_exchange() : parts.error();
      if (!after) return after.error();
      const auto is_new = [&](const auto& part) {
        return part.second.position >= before->transits.at(part.first).position;
      };
      if (before->equals(*after) && std::ranges::all_of(*parts, is_new)) return parts;
    }
    return base::error_of(Code::wait_timeout,
                          "payments across groups did not pause for the checkpoints");
  }

 private:
  template <class Question>
  Result<std::map<uint32_t, typename Question::Answer>> ask(const Question& question) {
    return sharding::ask_all(context_.link, context_.layout, question, kAnswerTimeout);
  }

  Result<GroupTraffic> read_exchange() {
    const auto books = ask(sharding::Describe{});
    const auto transits = books ? ask(sharding::ReadTransit{true}) : books.error();
    if (!transits) return transits.error();
    for (const auto& [group, book] : *books)
      if (const std::string why = sharding::describe_exclusion(group, *books); !why.empty())
        return base::error_of(Code::not_admitted, why);
    return GroupTraffic{*books, *transits};
  }

  // Lets the move and the messages that are under way end.
  Result<GroupTraffic> wait_until_still(Clock::time_point deadline) {
    for (std::optional<GroupTraffic> last; Clock::now() < deadline;
         std::this_thread::sleep_for(20ms)) {
      const bool pauses_all = last && !last->is_moving();
      if (auto paused = ask(pauses_all ? kAllPaused : kMovesPaused); !paused) return paused.error();
      auto now = read_exchange();
      if (!now || (pauses_all && now->equals(*last))) return now;
      last = std::move(*now);
    }
    return base::error_of(Code::wait_timeout, "slots or payments across groups kept moving");
  }

  CommandContext& context_;
};

}  // namespace

Result<cli::ExitCode> back_up_groups(CommandContext& context) {
  if (context.operands.size() != 1) return base::bad_argument("expected one name for the backup");
  const auto checkpoints = BackupCoordinator(context).take();
  if (!checkpoints) return checkpoints.error();
  BackupCut cut{context.operands[0], context.layout.cluster, base::wall_clock_ms(), {}};
  for (const auto& [group, part] : *checkpoints) cut.positions[group] = part.position;
  const auto parts = ask_together(
      context,
      [&](uint32_t group) {
        return sharding::CopyBackup{cut.name, cut.positions.at(group), cut.text()};
      },
      [] {});
  if (!parts) {
    cli::print_error(
        "the backup is incomplete. Remove its directories, or take another one under a new name");
    return parts.error();
  }
  cli::Table table(
      {{"group", cli::Align::right}, {"position", cli::Align::right}, {"host"}, {"path"}},
      context.as_json);
  for (const auto& [group, part] : *parts)
    table.add({{"group", group},
               {"position", std::to_string(part.position)},
               {"host", context.link.endpoint_of(group)->host},
               {"path", part.path}});
  table.finish();
  return cli::ExitCode::done;
}

}  // namespace casbook::groups
