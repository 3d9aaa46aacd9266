#include "locks/lineup.h"

#include "peers/endpoint.h"

namespace casbook::locks {

bool is_chosen(const Choice& choice, const std::string& name) {
  const auto is_prefix = [&](const std::string& begin) { return name.starts_with(begin); };
  return choice.only.empty() || std::ranges::any_of(choice.only, is_prefix);
}

std::vector<Service> list_servers(const Choice& choice) {
  std::vector<Service> servers;
  [[maybe_unused]] const auto add = [&](const char* name, const char* variable, auto connect) {
    if (is_chosen(choice, name)) servers.push_back({name, peers::endpoint_text(variable), connect});
  };
#if CASBOOK_PEER_REDIS
  add("redis", "CASBOOK_PEER_REDIS", connect_redis);
  add("redis-durable", "CASBOOK_PEER_REDIS_DURABLE", connect_redis);
#endif
#if CASBOOK_PEER_ZOOKEEPER
  add("zookeeper", "CASBOOK_PEER_ZOOKEEPER", connect_zookeeper);
#endif
#if CASBOOK_PEER_ETCD
  add("etcd", "CASBOOK_PEER_ETCD", connect_etcd);
#endif
  return servers;
}

ClientServices::ClientServices(const Choice& choice, const bench::Place& place) {
  // By URL, a victim's lease is free only after its TTL, as with the other servers.
  Service by_name{"casbook-client", "", connect_casbook_client, 2 * kPatienceMs};
  Service by_url{"casbook-client-url", "", connect_casbook_client};
  if (!is_chosen(choice, by_url.name)) return;  // Each prefix of the first name is one of this too.
  book_.emplace(place.folder(bench::own_name().c_str()));
  std::string why = book_->serve();
  if (why.empty()) why = book_->start_gateway();
  if (why.empty()) {
    by_name.address = book_->name();
    by_url.address = book_->gateway_url();
  } else {
    std::fprintf(stderr, "%s\n", why.c_str());
  }
  if (is_chosen(choice, by_name.name)) services_.push_back(by_name);
  services_.push_back(by_url);
}

}  // namespace casbook::locks
