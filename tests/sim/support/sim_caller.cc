#include "sim/support/sim_caller.h"

#include "log/log_reader.h"

namespace casbook::test {

namespace {

constexpr int64_t kCallerWakeNs = 30 * kSimUs;
constexpr int64_t kCallerPollNs = 4 * kSimMs;

class SimDaemonConnection final : public api::DaemonConnection {
 public:
  SimDaemonConnection(SimNode& host, SimCallTraffic& traffic, std::function<void()> wake_caller)
      : host_(host), traffic_(traffic), wake_caller_(std::move(wake_caller)) {}

  Result<void> open(const api::Core& /*core*/) override {
    connection_ = host_.connect();
    if (!connection_) return Code::not_served;
    connection_->wake_caller = wake_caller_;
    return {};
  }

  void close() override {
    connection_->is_closed = true;
    connection_.reset();
    host_.notice_callers();
  }

  bool exchange(base::Bytes& out, base::Bytes& in) override {
    if (!out.empty() && !connection_->is_closed) {
      move_frames(out, connection_->to_daemon);
      host_.notice_callers();
    }
    has_lost_answers_ = !connection_->to_caller.empty() && traffic_.loses_answers();
    if (has_lost_answers_) return false;
    move_frames(connection_->to_caller, in);
    return !connection_->is_closed;
  }

 private:
  void move_frames(base::Bytes& from, base::Bytes& to) {
    const bool is_sound = base::take_call_frames(from, [&](const base::CallHead& head, auto body) {
      if (head.kind == base::CallKind::answer) traffic_.answered.push_back({head.position});
      if (head.kind == base::CallKind::call && (head.flags & base::kCallMayHaveRun) != 0)
        traffic_.resent += !has_lost_answers_;
      base::append_call_frame(to, head, body);
    });
    CASBOOK_ASSERT(is_sound);
  }

  SimNode& host_;
  SimCallTraffic& traffic_;
  const std::function<void()> wake_caller_;
  std::shared_ptr<SimConnection> connection_;
  bool has_lost_answers_ = false;  // in the last exchange
};

std::string describe_call_position(Position position) {
  return "term " + std::to_string(position.term()) + " lsn " + std::to_string(position.lsn());
}

}  // namespace

std::unique_ptr<api::DaemonConnection> make_sim_line(SimNode& host, SimCallTraffic& traffic,
                                                     std::function<void()> wake_caller) {
  return std::make_unique<SimDaemonConnection>(host, traffic, std::move(wake_caller));
}

SimCaller::SimCaller(SimEvents& events, SimTruth& truth, SimNode& host, SimCallTraffic& traffic)
    : events_(events), truth_(truth), host_(host), traffic_(traffic) {
  restart();
}

void SimCaller::restart() {
  open_.clear();
  core_.reset();
  caller_.emplace(std::make_unique<SimDaemonConnection>(host_, traffic_,
                                                        [this] { wake_after(kCallerWakeNs); }));
}

// As a Book does, it stays in a retired file until the next one is there.
const api::Core* SimCaller::attach() {
  host_.enter();
  if (core_ && !core_->has_retired()) return core_.get();
  auto opened = api::open_core(host_.directory(), SimBook::kName, arena::Access::read_only);
  if (opened) core_ = std::move(*opened);
  return core_.get();
}

void SimCaller::submit(const api::AnyCall& call, int64_t patience_ns, OnDone on_done) {
  const api::CallOptions options{.deadline_ns = events_.now() + patience_ns,
                                 .may_precede_book = ++submitted_ % 4 != 0};
  open_.push_back({caller_->submit(call, options), std::move(on_done), options.may_precede_book});
  wake_after(0);
}

void SimCaller::read(int64_t patience_ns, OnDone on_done) {
  auto check = [this, known = truth_.end(),
                on_done = std::move(on_done)](const api::ForwardedCall& call) {
    if (const auto position = call.outcome(); position && *position < known)
      fail("a read at " + describe_call_position(*position) + " lacks " +
           describe_call_position(known) + ", which was committed before it began");
    on_done(call);
  };
  open_.push_back({caller_->submit_read(events_.now() + patience_ns), std::move(check)});
  wake_after(0);
}

void SimCaller::fail(const std::string& what) {
  truth_.fail("the caller on node " + std::to_string(host_.id()) + ": " + what);
}

void SimCaller::wake_after(int64_t ns) {
  const int64_t at_ns = events_.now() + ns;
  if (at_ns >= wake_ns_) return;
  wake_ns_ = at_ns;
  events_.at(at_ns, [this, at_ns] {
    if (wake_ns_ == at_ns) advance();
  });
}

// Calls are reported in their order, even if a later one is done first.
void SimCaller::advance() {
  wake_ns_ = INT64_MAX;
  if (open_.empty()) return;
  caller_->advance(attach());
  while (!open_.empty() && open_.front().call->is_done()) {
    const OpenCall done = std::move(open_.front());
    open_.pop_front();
    const auto position = done.call->outcome();
    events_.note({'f', host_.id()}, position ? "has an answer" : code_name(position.error().code),
                 position ? position->term() : 0, position ? position->lsn() : 0);
    if (position) check_position(*position, done.may_precede_book);
    done.on_done(*done.call);
  }
  if (!open_.empty()) wake_after(kCallerPollNs);
}

void SimCaller::check_position(Position position, bool may_precede_book) {
  const commit::Store& store = core_->store;
  const bool is_here =
      position.lsn() < log::log_end(store) && position.lsn() <= log::durable_position(store).lsn();
  if (!is_here && !may_precede_book)
    return fail("a call is done before this host has " + describe_call_position(position));
  if (can_check() && !truth_.has(position))
    fail("a call is done at " + describe_call_position(position) + ", which was undone");
}

}  // namespace casbook::test
