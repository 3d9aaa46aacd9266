// The attempts of one batch in one file of a book on this host. One thread.
//
// On a leader, a change commits at `memory`, and its answer then waits in Stage::levels. A follower
// forwards the changes of the batch together.
//
// A host of a cluster may be out of date, so only its commits and recorded refusals are trusted at
// once. Every other answer comes from a round that a majority has confirmed as current.
#pragma once

#include <functional>

#include "client/local/local_transfer.h"

namespace casbook::client {

// The longest that an attempt waits for another host.
constexpr std::chrono::milliseconds kRoundTimeout{2000};

struct RoundSetting {
  const Backend& backend;
  AttachedBook& attached;
  const FilePtr& file;
  Level level;
  Stage stage;
  bool is_current = false;
};

// Returns the level that the request's answer waits for.
Level level_for(const AnyRequest& request, const AttachedFile& file, Level level);
// Completes an attempt whose result was found in the round's file. `errand` may be null at
// `memory`.
void finish_in_file(const RoundSetting& setting, const AnyRequest& request, Errand* errand,
                    Try& attempt);

class LocalRound {
 public:
  LocalRound(const RoundSetting& setting, api::Caller& caller);

  void run(Errands errands);

 private:
  using Read = std::function<Result<AnyAnswer>(const api::ForwardedCall&)>;
  struct Forwarded {
    Errand* errand;
    api::CallPtr call;
    Read read;
  };

  template <class Request>
  void start(const Request& request, Errand& errand);
  void start(const Transfer&, Errand& errand) { start_transfer(errand); }
  void start(const Linked&, Errand& errand) { start_transfer(errand); }
  void start(const OpenLedger& request, Errand& errand);
  void start(const OpenAccount& request, Errand& errand);
  void start(const ChangeAccount& request, Errand& errand);
  void start(const CloseAccount& request, Errand& errand);
  void start(const ReopenAccount& request, Errand& errand);
  void start(const FollowPayments& request, Errand& errand);
  void start(const AcquireLease& request, Errand& errand);
  void start(const ReleaseLease& request, Errand& errand);
  void start_transfer(Errand& errand);

  // Runs `here` with a session, or forwards `call`. `convert` makes the answer of either result.
  template <class Call, class Here, class Convert>
  void change(Errand& errand, const Call& call, Here here, Convert convert);
  template <class Commit>
  void commit_here(Errand& errand, Commit commit);
  void finish(Errand& errand, Result<AnyAnswer> result);
  void await_forwarded();
  ChangeOptions begin_account_change(Errand& errand) const;
  api::CallOptions forwarding_of(const Errand& errand) const;
  std::chrono::milliseconds search_time(const Errand& errand) const;
  FileView make_view(const Errand& errand) const;

  const RoundSetting& setting_;
  AttachedFile& file_;
  api::Caller& caller_;
  const bool is_forwarded_;
  const int64_t begun_ns_ = base::boot_clock_ns();
  const std::chrono::milliseconds window_;
  std::vector<Forwarded> forwarded_;
};

}  // namespace casbook::client
