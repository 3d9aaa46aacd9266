// Stamps (book/pay/attempt_floors.h) for the transfers of a connection that sends none itself.
//
// A stamp is right if it was read while the sender still waited for the reply. The gateway has two
// kinds of evidence for that:
//
//  1. A client that waits for each reply sends a request after the reply before it. If its ID may
//     have been declined since that reply, the request keeps the stamp from then, and cannot pay.
//     Within a pipeline it does so only for a sure decline, since a false one would break the
//     order.
//  2. Any other request gets a position after which the connection was still seen open. That stamp
//     is renewed when it is stale, because a floor also rises with a new term or a move. Only this
//     rule is left after a resize, a restore or a move, which lose the traces of a decline.
//
// Only one thread at a time serves a connection, and uses this object.
#pragma once

#include <span>

#include "api/core.h"

namespace casbook::gateway {

class SenderStamps {
 public:
  // When a request was sent, by the first rule.
  struct SentAfter {
    Position position;
    bool is_pipelined = false;
  };

  // `before_connect` was read before the client connected.
  SenderStamps(int socket, Position before_connect);

  // `latest` was read before the reply is written.
  void note_reply(Position latest) { replied_ = latest; }
  void note_input(bool has_open_requests) { sent_after_ = {replied_, has_open_requests}; }
  void note_request_done() { sent_after_.is_pipelined = true; }
  void note_close() { socket_ = -1; }
  // Leaves only the second rule, for a client that closes its connection when it gives up. The
  // first one also suspects other IDs of a bucket, and would let later rows of `apply` overtake
  // them.
  void rely_on_close() { relies_on_close_ = true; }
  bool relies_on_close() const { return relies_on_close_; }
  SentAfter sent_after() const { return relies_on_close_ ? SentAfter{{UINT64_MAX}} : sent_after_; }

  // Returns `latest`, or a stamp that is a little older, to save a system call.
  Position round_down(Position latest) const;
  // Returns the stamp for a request with these IDs. That is `latest` if both rules allow it.
  Position choose(const api::Core& core, std::span<const PaymentId> ids, SentAfter sent_after,
                  Position latest);

 private:
  int socket_;  // It is -1 once the client has closed its side.
  Position seen_open_;
  Position replied_;
  SentAfter sent_after_;
  bool relies_on_close_ = false;
};

}  // namespace casbook::gateway
