#include "daemon/cluster/peer_repair.h"

#include "base/error.h"
#include "daemon/cluster/repair_transfer.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

using MustStop = std::function<bool()>;

// Returns the first host with which the attempt succeeds.
Result<uint64_t> try_each_peer(const RepairPeers& peers,
                               const std::function<Result<void>(const RepairPeer&)>& attempt) {
  std::string answers;
  for (const RepairPeer& peer : peers.hosts) {
    const auto done = attempt(peer);
    if (done) return peer.id;
    if (peers.must_stop()) return Code::wait_cancelled;
    answers += (answers.empty() ? "node " : ", node ") + std::to_string(peer.id) + ": " +
               (done.error().detail.empty() ? done.error().message() : done.error().detail);
  }
  return base::error_of(Code::not_served, answers);
}

}  // namespace

RepairPeer address_repair_peer(CatchUp& catch_up, const CatchUpQuestion& question) {
  RepairPeer peer;
  peer.id = question.name.server;
  peer.fetch = [&catch_up, question](const RepairRequest& request,
                                     const history::MessageSink& sink) {
    return fetch_repair(catch_up.keys(), question, request, sink);
  };
  peer.peek_at_copy = [&catch_up, question] { return peek_at_copy(catch_up.keys(), question); };
  peer.fetch_and_install_copy = [&catch_up, question](const journal::OwnLog& own) -> Result<bool> {
    if (auto fetched = catch_up.fetch(question); !fetched) return fetched.error();
    return catch_up.install(own);
  };
  return peer;
}

RepairPeers address_repair_peers(CatchUp& catch_up, const MustStop& must_stop) {
  RepairPeers peers{.hosts = {}, .must_stop = must_stop};
  for (const CatchUpQuestion& question : catch_up.address_peers(must_stop))
    peers.hosts.push_back(address_repair_peer(catch_up, question));
  return peers;
}

Result<void> repair_entry_from_peers(const RepairPeers& peers, journal::Storage& storage,
                                     uint64_t journal_id, const journal::JournalEnd& after) {
  const auto from = try_each_peer(peers, [&](const RepairPeer& peer) {
    Result<void> mended = base::error_of(Code::past_missing, "it has sent no entry");
    const auto mend = [&](std::span<const std::byte> frame) -> Result<void> {
      const auto message = journal::decode_copy_message(frame);
      const auto* const entry = message ? std::get_if<journal::CopyEntry>(&*message) : nullptr;
      const auto fits = entry ? journal::repair_entry(storage, journal_id, after, *entry) : false;
      if (!fits) return fits.error();
      if (!*fits) return base::error_of(Code::damaged, "its entry cannot be proven to be the same");
      mended = {};
      return {};
    };
    const auto fetched = peer.fetch({.index = after.index + 1}, mend);
    return mended || fetched ? mended : fetched;
  });
  if (!from) return from.error();
  log_event(Severity::warn, "entry_repaired",
            {{"index", after.index + 1},
             {"segment", after.segment},
             {"offset", after.offset},
             {"from", *from}});
  return {};
}

Result<void> replace_journal(const RepairPeers& peers, const journal::OwnLog& own) {
  Error too_short = base::error_of(Code::past_missing,
                                   "its log may lack entries that this host has acknowledged");
  const auto replace = [&](const RepairPeer& peer) -> Result<void> {
    const auto offer = peer.peek_at_copy();
    if (!offer) return offer.error();
    if (!journal::may_install(offered_by(*offer), own)) return too_short;
    const auto is_installed = peer.fetch_and_install_copy(own);
    if (!is_installed) return is_installed.error();
    return *is_installed ? Result<void>() : too_short;
  };
  const auto from = try_each_peer(peers, replace);
  return from ? Result<void>() : from.error();
}

}  // namespace casbook::daemon
