// Handshakes, which establish a peer's current run, its disk and its address.
#include <algorithm>

#include "transport/disk_runs.h"
#include "transport/peer_disks.h"
#include "transport/transport_impl.h"

namespace casbook::transport {

namespace {

// A peer that was heard within ten pulses keeps its address, even if an old greeting is replayed.
bool is_heard(const PeerSession& session, int64_t now_ns) {
  return session.is_accepted() && now_ns - session.heard_ns() < 200'000'000;
}

}  // namespace

void Transport::Impl::send_hello(uint32_t peer, int64_t now_ns) {
  PeerSession& session = sessions[peer];
  const uint64_t fresh =
      keyed_number(cluster_keys.sealing(), options.boot, options.seed, ++challenges);
  outbox.put(Outbox::lane_of(peer),
             HelloFrame{.challenge = session.challenge(fresh, now_ns),
                        .shape = options.shape,
                        .ciphers = own_ciphers,
                        .known = options.runs ? options.runs->known(session.node()) : KnownRun{},
                        .settings = options.settings});
  if (!options.address.empty())
    outbox.put(Outbox::lane_of(peer), IntroductionFrame{options.address});
  session.hello_sent(now_ns);
}

// Handles a datagram from a run that is not accepted yet. Only handshake frames are processed.
void Transport::Impl::take_unknown(uint32_t peer, const DatagramHeader& header, int64_t now_ns) {
  PeerSession& session = sessions[peer];
  FrameReader frames({plain.data(), plain_bytes});
  bool is_handshake = false;
  while (const auto frame = frames.next()) {
    if (const auto* introduction = std::get_if<IntroductionFrame>(&*frame))
      take_introduction(peer, header, introduction->address, now_ns);
    if (const auto* hello = std::get_if<HelloFrame>(&*frame)) {
      is_handshake = true;
      session.refusal.note({Refusal::Reason::deaf, now_ns});
      take_hello(peer, *hello, now_ns);
    }
    const auto* welcome = std::get_if<WelcomeFrame>(&*frame);
    if (!welcome || !session.is_answer(welcome->answer, now_ns)) continue;
    is_handshake = has_handshake = true;
    if (!may_accept(session, *welcome, now_ns)) continue;
    if (options.runs)
      options.runs->note_run(session.node(), {welcome->storage_id, welcome->starts, header.boot});
    session.accept(header, welcome->ciphers);
    choose_cipher();
    return path_begins(peer, now_ns);
  }
  if (!is_handshake) ++counts.dropped_replayed;
  // Two nodes that refuse each other would otherwise exchange HELLOs a thousand times a second.
  if (session.is_accepted() || session.refusal.reason != Refusal::Reason::shape)
    session.want_hello(now_ns);
}

// A replayed HELLO is harmless, because what it says about this disk's past remains true.
void Transport::Impl::take_hello(uint32_t peer, const HelloFrame& frame, int64_t now_ns) {
  PeerSession& session = sessions[peer];
  if (frame.shape != options.shape) {
    const std::string of_shape(frame.settings.substr(0, frame.settings.find(';')));
    session.refusal.note({Refusal::Reason::shape, now_ns, frame.shape, of_shape});
    ++counts.dropped_foreign;
    return;
  }
  has_handshake = true;
  if (options.runs && !options.runs->judge(frame.known)) return;
  session.settings = frame.settings;
  WelcomeFrame welcome{.answer = frame.challenge,
                       .shape = options.shape,
                       .ciphers = own_ciphers,
                       .storage_id = options.storage_id};
  if (options.disks) welcome.known_storage_id = options.disks->known(session.node());
  if (options.runs)
    welcome.starts = options.runs->starts(), welcome.known = options.runs->known(session.node());
  outbox.put(Outbox::lane_of(peer), welcome);
}

// Checks both disks and pins the peer's, before any other frame of that run is accepted.
bool Transport::Impl::may_accept(PeerSession& session, const WelcomeFrame& frame, int64_t now_ns) {
  if (frame.shape != options.shape) return ++counts.dropped_foreign, false;
  if (!options.disks) return true;
  if (frame.known_storage_id != 0 && frame.known_storage_id != options.storage_id)
    refused_by = session.node();
  if (refused_by != 0 || (options.runs && !options.runs->judge(frame.known))) return false;
  if (options.disks->admit(session.node(), frame.storage_id)) return true;
  ++counts.refused_disks;
  session.refusal.note({Refusal::Reason::disk, now_ns});
  return false;
}

void Transport::Impl::take_introduction(uint32_t peer, const DatagramHeader& header,
                                        std::string_view address, int64_t now_ns) {
  PeerSession& session = sessions[peer];
  if (address != session.address) {
    if (is_heard(session, now_ns) && !session.is_of_accepted_boot(header)) return;
    const auto& named = session.addresses_named;
    const bool is_pinned = options.disks && options.disks->known(session.node()) != 0;
    if (!is_pinned && !named.empty() && !std::ranges::contains(named, address))
      return session.refusal.note({Refusal::Reason::address, now_ns, 0, std::string(address)});
    session.address = address;
    network.set_peer(session.node(), address);
  }
  session.address_boot = header.boot;
}

void Transport::Impl::locate(PeerSession& session, const std::string& address, int64_t now_ns) {
  auto& named = session.addresses_named;
  if (std::ranges::contains(named, address)) return;
  named.push_back(address);
  if (address == session.address || is_heard(session, now_ns)) return;
  session.address = address, session.address_boot = 0;
  network.set_peer(session.node(), address);
}

}  // namespace casbook::transport
