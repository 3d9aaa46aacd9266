#include "daemon/cluster/member_commands.h"

#include <chrono>
#include <numeric>
#include <thread>

#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "daemon/cluster/member_history.h"
#include "maintenance/host/bind_address.h"

namespace casbook::daemon {

using base::bad_argument;
using raft::Configuration;
using raft::Server;
using raft::ServerRole;
using replicate::MemberRequest;
using Kind = MemberRequest::Kind;

namespace {

constexpr uint64_t kTimeoutMsDefault = 60'000, kTimeoutMsMax = 24ull * 3'600'000;
constexpr std::chrono::milliseconds kLook{2};

// Where the field is missing, `otherwise`; nothing: it is something else than a whole number.
std::optional<uint64_t> number_in(const Json& request, const char* field, uint64_t otherwise) {
  const auto found = request.find(field);
  if (found == request.end()) return otherwise;
  if (!found->is_number_unsigned()) return std::nullopt;
  return found->get<uint64_t>();
}

Result<MemberRequest> request_of(Kind kind, const Json& request, const ClusterConfig& cluster) {
  MemberRequest asked{.kind = kind};
  const auto id = number_in(request, "id", 0);
  if (!id || (*id == 0 && kind != Kind::transfer))
    return bad_argument("id: expected a node ID of 1 or more");
  asked.id = *id;
  const auto timeout_ms = number_in(request, "timeout_ms", kTimeoutMsDefault);
  if (!timeout_ms || *timeout_ms > kTimeoutMsMax)
    return bad_argument("timeout_ms: expected up to " + std::to_string(kTimeoutMsMax));
  asked.until_ns = base::monotonic_ns() + static_cast<int64_t>(*timeout_ms) * 1'000'000;
  if (const auto force = request.find("force"); force != request.end())
    asked.is_forced = *force == Json(true);
  if (kind != Kind::add) return asked;
  const auto address = request.find("address");
  if (address == request.end() || !address->is_string())
    return bad_argument("address: expected an address like \"10.0.0.4:7400\"");
  asked.address = address->get<std::string>();
  const auto parsed = transport::parse_member_address("", asked.address);
  if (!parsed)
    return bad_argument(std::string("ADDRESS: expected ") + transport::kMemberAddressExpected +
                        ", got " + base::quoted(asked.address));
  if (parsed->ip)
    if (const std::string why = explain_unreachable(cluster, *parsed->ip); !why.empty())
      return bad_argument("ADDRESS: " + why);
  if (const auto standby = request.find("standby"); standby != request.end())
    asked.stays_standby = *standby == Json(true);
  return asked;
}

bool is_over(const MemberRequest& asked, const ControlCommands::MustStop& must_stop) {
  return must_stop() || base::monotonic_ns() >= asked.until_ns;
}

// A host that does not lead refuses the removal anyway. This host's own history comes first,
// because it usually settles the question.
Result<void> check_removal(const MemberRequest& asked, const MemberDoor& door,
                           const ControlCommands::MustStop& must_stop) {
  const Json cluster = door.describe();
  if (asked.is_forced || cluster["leader"] != door.cluster.node) return {};
  std::vector<Server> members;
  for (const Json& member : cluster["members"])
    members.insert(member["id"] == door.cluster.node ? members.begin() : members.end(),
                   Server{member["id"].get<uint64_t>(), member["address"].get<std::string>()});
  // A host that is down must leave time for the change itself.
  const int64_t until_ns = std::midpoint(base::monotonic_ns(), asked.until_ns);
  return expect_other_copies(door.history, asked.id, members,
                             [&] { return must_stop() || base::monotonic_ns() >= until_ns; });
}

Result<Json> describe_holdings(const Json& request, const MemberDoor& door,
                               const ControlCommands::MustStop& must_stop) {
  const bool is_own = !request.contains("id");
  const auto asked = request_of(is_own ? Kind::transfer : Kind::add, request, door.cluster);
  if (!asked) return asked.error();
  Json answer =
      describe_history_of(door.history, {is_own ? door.cluster.node : asked->id, asked->address},
                          [&] { return is_over(*asked, must_stop); });
  answer.update(door.describe());
  answer["node"] = door.cluster.node;
  return answer;
}

// Removals take turns, so that two of them cannot each count on the other host's history.
Result<Json> carry_out(Kind kind, const Json& request, const MemberDoor& door, std::mutex& removing,
                       const ControlCommands::MustStop& must_stop) {
  const auto asked = request_of(kind, request, door.cluster);
  if (!asked) return asked.error();
  std::unique_lock turn(removing, std::defer_lock);
  if (kind == Kind::remove) {
    for (; !turn.try_lock(); std::this_thread::sleep_for(kLook))
      if (is_over(*asked, must_stop))
        return base::error_of(Code::wait_timeout, "another membership change is still in progress");
    if (auto checked = check_removal(*asked, door, must_stop); !checked) return checked.error();
  }
  const auto ticket = door.ask(*asked);
  if (!ticket) return ticket.error();
  // Bounded by until_ns: then there is an answer, whatever it is.
  while (!must_stop()) {
    if (const auto answer = door.take_answer(*ticket)) {
      if (!*answer) return answer->error();
      return door.describe();
    }
    std::this_thread::sleep_for(kLook);
  }
  return Error{.code = Code::outcome_unknown,
               .detail =
                   "the daemon is stopping. Check `casbook cluster status` to see whether the "
                   "change was made"};
}

}  // namespace

void add_member_commands(ControlCommands& commands, const MemberDoor& door) {
  const std::pair<const char*, Kind> all[] = {{"add", Kind::add},
                                              {"remove", Kind::remove},
                                              {"promote", Kind::promote},
                                              {"transfer", Kind::transfer}};
  commands.add("holdings", [door](const Json& request, const ControlCommands::MustStop& must_stop) {
    return describe_holdings(request, door, must_stop);
  });
  const auto removing = std::make_shared<std::mutex>();
  for (const auto& each : all)
    commands.add(each.first, [kind = each.second, door, removing](
                                 const Json& request, const ControlCommands::MustStop& must_stop) {
      return carry_out(kind, request, door, *removing, must_stop);
    });
}

const char* name_of(ServerRole role) {
  static constexpr const char* kNames[] = {"voter", "standby", "joining"};
  return kNames[static_cast<uint8_t>(role)];
}

Json json_of(const Configuration& configuration) {
  Json list = Json::array();
  for (const Server& server : configuration.servers)
    list.push_back(
        {{"id", server.id}, {"address", server.address}, {"role", name_of(server.role)}});
  return list;
}

std::string text_of(const Configuration& configuration) {
  std::string text;
  for (const Server& server : configuration.servers)
    text += (text.empty() ? "" : ", ") + std::to_string(server.id) + " at " + server.address +
            (server.is_voter() ? "" : std::string(" (") + name_of(server.role) + ")");
  return text;
}

}  // namespace casbook::daemon
