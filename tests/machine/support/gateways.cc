#include "machine/support/gateways.h"

#include <filesystem>
#include <fstream>

#include "arena/beside_book.h"
#include "gateway/server.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

constexpr uint16_t kFirstListeningPort = 7500;
constexpr const char* kDeadAddress = "127.0.1.99";

}  // namespace

Gateways::Gateways(Site& site, Network& network)
    : site_(site),
      network_(network),
      supervisor_(scheduler().start_process("supervisor", [this] { supervise(); })) {
  std::deque<Host>& hosts = site.hosts();
  for (size_t i = 0; i < std::max<size_t>(hosts.size(), 2); ++i)
    members_.push_back({&hosts[i % hosts.size()], "127.0.1." + std::to_string(i + 1),
                        static_cast<uint16_t>(kFirstListeningPort + i)});
  for (Member& member : members_) {
    network.add_address(member.address, member.port);
    start(member);
  }
  network.add_address(kDeadAddress, kGatewayPort);
  network.set_reach(kDeadAddress, Network::Reach::unreachable);
  for (const Host& host : hosts)
    network.add_socket_path(arena::call_socket_path(
        must(arena::book_path(host.shared_memory(), host.config().book), "book_path")));
  scheduler().sleep(10 * kMillisecond);
}

Gateways::~Gateways() { scheduler().kill(supervisor_); }

std::string Gateways::make_url_of_addresses() {
  std::string url;
  for (const std::string& address : draw_addresses())
    url.append(url.empty() ? "redis://" : ",").append(address);
  return url;
}

std::string Gateways::make_url_of_name() {
  const std::string name = "pay-" + std::to_string(++names_) + ".test";
  network_.add_name(name, draw_addresses());
  return "redis://" + name;
}

void Gateways::disable(Member& member) {
  member.is_kept_down = true;
  switch (scheduler().random().below(4)) {
    case 0:
      note("gateway killed");
      return scheduler().kill(*member.process);
    case 1:
      note("gateway paused");
      member.process->paused_until_ns = kNever;
      return;
    case 2:
      note("gateway silent");
      return network_.set_reach(member.address, Network::Reach::silent);
    default:
      note("gateway unreachable");
      return network_.set_reach(member.address, Network::Reach::unreachable);
  }
}

void Gateways::repair(Member& member) {
  member.is_kept_down = false;
  member.process->paused_until_ns = 0;
  network_.set_reach(member.address, Network::Reach::open);
}

std::vector<std::string> Gateways::draw_addresses() const {
  test::Random& random = scheduler().random();
  std::vector<std::string> addresses;
  if (random.one_in(3)) addresses.emplace_back(kDeadAddress);
  for (const Member& member : members_)
    addresses.insert(addresses.begin() + static_cast<ptrdiff_t>(random.below(addresses.size() + 1)),
                     member.address);
  return addresses;
}

void Gateways::start(Member& member) {
  gateway::GatewayConfig config{.book = member.host->config().book,
                                .directory = member.host->shared_memory(),
                                .listen = {"127.0.0.1:" + std::to_string(member.port)}};
  config.users_file = config.directory + "/../users";
  std::ofstream(config.users_file) << "default nopass read pay lease manage\n";
  std::filesystem::permissions(config.users_file, std::filesystem::perms::owner_all);
  if (site_.is_cluster())
    for (const Member& peer : members_)
      config.peers[peer.host->config().cluster.node] = {peer.address, kGatewayPort};
  member.process = member.host->run("gateway", [config] { return gateway::serve(config); }).process;
}

// A gateway exits if it starts before its host has a book.
void Gateways::supervise() {
  for (;; scheduler().sleep(100 * kMillisecond))
    for (Member& member : members_)
      if (!member.process->is_alive && !member.is_kept_down && member.host->daemon().is_running())
        start(member);
}

}  // namespace casbook::machine
