#include "node/call_server.h"

#include <algorithm>

#include "base/probe.h"

namespace casbook::replicate {

using base::CallBatch;
using base::CallHead;

namespace {

// The calls of the other hosts get their turn after so many bytes of one host.
constexpr size_t kCallBatchBytesMax = 64 << 10;
constexpr int64_t kLinkSilenceNsMin = 1000 * base::kNsPerMs;

}  // namespace

CallServer::Link* CallServer::find_open(uint64_t id) {
  for (auto& [node, link] : links_)
    if (link.id == id && link.stream) return &link;
  return nullptr;
}

// The transport delivers frames of a node's present run only, and a run numbers its links upwards.
CallServer::Link* CallServer::find_or_replace(uint64_t from, const CallData& frame) {
  Link& link = links_[from];
  if (frame.boot == link.label.boot && frame.link <= link.label.link)
    return frame.link == link.label.link ? &link : nullptr;
  close(link);
  link.id = ++last_link_id_;
  link.label = {.term = term_, .boot = frame.boot, .link = frame.link, .is_of_leader = true};
  link.stream.emplace(node_, from, link.label);
  link.must_report_closing = false;
  return &link;
}

void CallServer::receive(uint64_t from, const CallData& frame) {
  Link* const link = frame.term == term_ ? find_or_replace(from, frame) : nullptr;
  if (!link) return;
  if (node_.standing.get() != Standing::leading || node_.standing.led_term() != term_) close(*link);
  link->must_report_closing = !link->stream;
  if (!link->stream) return;
  link->stream->receive(frame);
  const bool is_sound = base::take_call_frames(
      link->stream->incoming(),
      [&](const CallHead& head, auto body) { take_call(*link, head, body); });
  if (!is_sound) close(*link);
}

// An empty call needs nothing of the book but its end, so it passes the queue.
void CallServer::take_call(Link& link, const CallHead& head, std::span<const std::byte> body) {
  if (head.kind != base::CallKind::call || !body.empty()) return enqueue(link, head, body);
  CallHead read = head;
  read.kind = base::CallKind::answer;
  read.position = Position::of(term_, node_.book.end_lsn() - 1).value;
  answer(link, read);
}

void CallServer::enqueue(Link& link, const CallHead& head, std::span<const std::byte> body) const {
  std::deque<CallBatch>& queue = link.queue;
  if (queue.empty() || queue.back().link != link.id ||
      queue.back().frames.size() >= kCallBatchBytesMax)
    queue.push_back({term_, link.id});
  base::append_call_frame(queue.back().frames, head, body);
}

bool CallServer::has_calls() const {
  return std::ranges::any_of(links_, [](const auto& entry) { return entry.second.has_calls(); });
}

// Each host gets a turn before another gets its next.
std::optional<CallBatch> CallServer::take_calls() {
  const auto is_ready = [](const auto& entry) { return entry.second.has_calls(); };
  auto next = std::find_if(links_.upper_bound(last_served_node_), links_.end(), is_ready);
  if (next == links_.end()) next = std::ranges::find_if(links_, is_ready);
  if (next == links_.end()) return std::nullopt;
  auto& [node, link] = *next;
  CallBatch calls = std::move(link.queue.front());
  link.queue.pop_front();
  link.running_id = calls.link;
  last_served_node_ = node;
  return calls;
}

void CallServer::finish(CallBatch answers) {
  for (auto& [node, link] : links_)
    if (answers.term == term_ && link.running_id == answers.link) link.running_id = 0;
  answer_late(std::move(answers));
}

void CallServer::answer_late(CallBatch answers) {
  Link* const link = answers.term == term_ ? find_open(answers.link) : nullptr;
  if (!link) return;
  const bool is_sound = base::take_call_frames(
      answers.frames, [&](const CallHead& head, auto body) { answer(*link, head, body); });
  CASBOOK_ASSERT(is_sound);
  // No later call of the link may overtake the one that was not run.
  if (answers.has_lost_lead) close(*link);
}

// The round begins after the call has run, and proves that no later leader had been elected then.
void CallServer::answer(Link& link, const CallHead& head, std::span<const std::byte> body) {
  link.answered_lsn = std::max(link.answered_lsn, Position{head.position}.lsn());
  answered_lsn_ = std::max(answered_lsn_, link.answered_lsn);
  if ((head.flags & base::kCallNeedsConfirmation) == 0 ||
      base::mutated(base::Mutant::forward_read_unconfirmed))
    return base::append_call_frame(link.stream->outgoing(), head, body);
  if (!wants_round() || unconfirmed_.back().link != link.id)
    unconfirmed_.push_back({link.id, begun_round_ + 1});
  base::append_call_frame(unconfirmed_.back().frames, head, body);
}

void CallServer::note_round_proven(uint64_t round) {
  for (; !unconfirmed_.empty() && unconfirmed_.front().round <= round; unconfirmed_.pop_front()) {
    const base::Bytes& frames = unconfirmed_.front().frames;
    if (Link* const link = find_open(unconfirmed_.front().link)) {
      base::Bytes& outgoing = link->stream->outgoing();
      outgoing.insert(outgoing.end(), frames.begin(), frames.end());
    }
  }
}

void CallServer::close(Link& link) {
  if (!link.stream) return;
  // A caller that misses its answer repeats the call, and a repeated release can fail.
  link.stream->collect(last_frames_, false);
  link.stream.reset();
  link.must_report_closing = true;
  std::erase_if(link.queue, [&](const CallBatch& calls) { return calls.link == link.id; });
  enqueue(link,
          {.number = base::kAllCalls, .caller = base::kAllCallers, .kind = base::CallKind::cancel});
}

void CallServer::tick() {
  const int64_t silence_ns_max = std::max(kLinkSilenceNsMin, 2 * node_.election_timeout_ns());
  for (auto& [node, link] : links_)
    if (node != node_.options.self.id &&
        node_.now_ns - node_.transport->heard_ns(node) > silence_ns_max)
      close(link);
}

uint64_t CallServer::committed_lsn() const {
  return node_.log.position_at(node_.rules().commit_index()).lsn();
}

bool CallServer::awaits_commit() const {
  return answered_lsn_ != 0 && answered_lsn_ > committed_lsn();
}

void CallServer::collect(std::vector<Outgoing>& frames) {
  std::ranges::move(std::exchange(last_frames_, {}), std::back_inserter(frames));
  for (auto& [node, link] : links_) {
    if (std::exchange(link.must_report_closing, false)) {
      CallData closing = link.label;
      closing.is_closed = true;
      frames.push_back({node, std::move(closing)});
    }
    if (!link.stream) continue;
    // Raft itself would tell the follower with the next entry or heartbeat.
    const bool has_news = link.told_lsn < link.answered_lsn && link.told_lsn < committed_lsn();
    const size_t count = frames.size();
    link.stream->set_commit(node_.rules().commit_index());
    link.stream->collect(frames, has_news);
    if (frames.size() != count) link.told_lsn = committed_lsn();
  }
}

int64_t CallServer::deadline_ns() const {
  int64_t deadline = INT64_MAX;
  for (const auto& [node, link] : links_)
    if (link.stream) deadline = std::min(deadline, link.stream->deadline_ns());
  return deadline;
}

}  // namespace casbook::replicate
