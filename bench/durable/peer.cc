#include "durable/peer.h"

namespace casbook::bench {

std::vector<PeerEntry> all_peers() {
  std::vector<PeerEntry> peers;
  const auto add = [&](const char* name, std::unique_ptr<Peer> peer) {
    peers.push_back({name, std::move(peer)});
  };
#ifdef CASBOOK_PEER_SQLITE
  add("SQLite, WAL, synchronous=FULL", make_sqlite());
#else
  add("SQLite (built without libsqlite3)", nullptr);
#endif
#ifdef CASBOOK_PEER_LMDB
  add("LMDB, sync", make_lmdb());
#else
  add("LMDB (built without liblmdb)", nullptr);
#endif
  return peers;
}

}  // namespace casbook::bench
