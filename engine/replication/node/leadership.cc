#include "node/leadership.h"

#include "base/assert.h"

namespace casbook::replicate {

namespace {

// With this many entries in flight, a small batch of records waits and shares the next entry.
constexpr uint64_t kEntriesUnderWay = 2;
constexpr uint64_t kRecordsWorthAnEntry = 64;
constexpr size_t kRoundsKept = 256;

}  // namespace

void Leadership::receive(uint64_t from, const Message& message) {
  if (const auto* const result = std::get_if<AppendResult>(&message))
    followers_.note_result(from, *result);
  if (const auto* const applied = std::get_if<Applied>(&message))
    followers_.note_applied(from, applied->index);
  if (const auto* const answer = std::get_if<DigestAnswer>(&message)) judge(from, *answer);
  if (const auto* const received = std::get_if<Received>(&message)) {
    followers_.note_received(from, *received);
    note_rounds();
  }
}

std::optional<int64_t> Leadership::find_end_of_pause() const {
  if (node_.now_ns < rest_until_ns_) return rest_until_ns_;
  return followers_.laggards().find_end_of_pause(node_.now_ns);
}

int64_t Leadership::deadline_ns() const {
  const auto end_of_pause = find_end_of_pause();
  const int64_t paced_ns = node_.now_ns < pacer_.due_ns() ? pacer_.due_ns() : next_round_ns_;
  return std::min(
      {next_round_ns_, end_of_pause.value_or(next_round_ns_), paced_ns, calls_.deadline_ns()});
}

void Leadership::tick() {
  if (node_.now_ns >= next_round_ns_ || is_round_wanted()) begin_round();
  followers_.notify_removed(sent_.number);
  calls_.tick();
}

// --- entries ---

Result<bool> Leadership::collect() {
  if (!node_.standing.is_open() || node_.standing.led_term() != term_) return false;
  request_sync_of_sent_entries();
  if (is_round_wanted()) begin_round();
  if (!may_take_entry()) return false;
  auto entry = std::make_shared<LogEntry>();
  const uint64_t next = node_.log.next_lsn();
  auto taken = node_.book.take(next, node_.options.entry_bytes_max, *entry);
  if (!taken || !*taken) return taken;
  CASBOOK_ASSERT(entry->term == term_ && entry->first_lsn == next);
  entry->index = node_.log.last_index() + 1;
  // Sync at once also if no payer is waiting, since it may be blocked on the collector instead.
  if (const Waits waits = find_waits(); waits != Waits::for_majority || is_alone())
    request_sync(entry->index, waits);
  if (const int64_t pause_ns = node_.book.find_pause_ns(entry->count); pause_ns != 0)
    rest_until_ns_ = node_.now_ns + pause_ns;
  pacer_.note_sync(node_.now_ns, entry->count, node_.rules().commit_index() + 1 < entry->index);
  followers_.laggards().note_entry(entry->body.size(), node_.now_ns);
  if (auto done = node_.consensus.submit(std::move(entry), node_.now_ns); !done)
    return done.error();
  return true;
}

// The acknowledgements of the last entry make the node's thread notice deadline_ns(), and a single
// voter gets none. Callers that wait for a majority's memory wait for no sync.
bool Leadership::is_paced(uint64_t records) const {
  if (node_.now_ns >= pacer_.due_ns() || journal::SyncPacer::is_worth_a_sync(records) || is_alone())
    return false;
  const Waits waits = find_waits();
  return waits == Waits::for_disk || waits == Waits::for_nothing;
}

bool Leadership::may_take_entry() const {
  const uint64_t end = node_.book.end_lsn(), next = node_.log.next_lsn();
  if (end <= next || node_.rules().is_transferring() || is_paced(end - next)) return false;
  const uint64_t last = node_.log.last_index(), commit = node_.rules().commit_index();
  return last - commit < node_.options.window_entries &&
         node_.log.bytes_behind(commit) < node_.options.window_bytes && !find_end_of_pause() &&
         (end - next >= kRecordsWorthAnEntry || last - quorum_index() < kEntriesUnderWay);
}

// A forwarded call waits for the disk, because its host applies only what is committed. So does a
// hand-over.
Waits Leadership::find_waits() const {
  const Waits waits = node_.book.waits();
  if (!calls_.awaits_commit() && !node_.membership.holds_payments()) return waits;
  return waits == Waits::for_nothing || waits == Waits::for_disk ? Waits::for_disk
                                                                 : Waits::for_both;
}

// Asks all nodes to sync the entries up to `index` without delay, even those yet to arrive.
void Leadership::request_sync(uint64_t index, Waits waits) {
  sync_requested_ = index;
  node_.consensus.write_delay().ask_up_to(index);
  node_.transport->put_to_all(DiskWanted{term_, index, waits == Waits::for_disk});
}

// Serves a caller that began to wait for `durable` after its entry was sent.
void Leadership::request_sync_of_sent_entries() {
  const uint64_t last = node_.log.last_index();
  if (sync_requested_ >= last || node_.rules().commit_index() >= last) return;
  const Waits waits = find_waits();
  if (waits != Waits::for_disk && waits != Waits::for_both) return;
  request_sync(last, waits);
  node_.transport->flush(node_.now_ns);
}

void Leadership::complete(std::vector<Outgoing>& messages) const {
  for (Outgoing& out : messages)
    if (auto* const append = std::get_if<AppendEntries>(&out.message)) append->round = sent_.number;
  followers_.spare_laggards(messages);
}

// Counts only entries of its own term, as commits do (Raft's figure 8). With a single voter, memory
// survives no host failure, so the entry must be on disk.
uint64_t Leadership::quorum_index() const {
  const uint64_t commit = node_.rules().commit_index(), index = followers_.majority_in_memory();
  return index > commit && !is_alone() && node_.log.term_at(index) == term_ ? index : commit;
}

// --- confirmation of leadership ---

// Returns how many confirmations the readers of the leading book have asked for. Each arena counts
// from zero, and a node can be elected while its former arena is still being replaced. The count of
// that arena would confirm as many reads of the next one in advance.
uint64_t Leadership::count_questions() const {
  const bool is_own = node_.standing.is_open() && node_.standing.led_term() == term_;
  return is_own ? node_.book.confirm_asked() : 0;
}

void Leadership::begin_round() {
  sent_ = {sent_.number + 1, count_questions(), node_.now_ns};
  calls_.note_round_begun(sent_.number);
  rounds_.push_back(sent_);
  if (rounds_.size() > kRoundsKept) rounds_.pop_front();
  next_round_ns_ = node_.now_ns + node_.heartbeat_ns();
  std::vector<Outgoing> questions;
  for (const uint64_t voter : followers_.voters())
    questions.push_back({voter, Received{term_, 0, sent_.number}});
  followers_.offer_copies(questions);
  node_.transport->send(questions, node_.now_ns);
  if (is_alone()) note_rounds();
}

void Leadership::note_rounds() {
  if (rounds_.empty()) return;
  const uint64_t answered = followers_.majority_round(sent_.number);
  if (rounds_.front().number > answered) return;
  for (; !rounds_.empty() && rounds_.front().number <= answered; rounds_.pop_front())
    proven_ = rounds_.front();
  publish_lead();
}

// A follower votes for no other node within an election timeout of hearing this leader. An eighth
// of that time is deducted for clock drift.
void Leadership::publish_lead() {
  if (proven_.number == 0 || node_.standing.get() != Standing::leading || are_payments_stopped_ ||
      node_.membership.holds_payments() || node_.rules().is_transferring())
    return;
  const int64_t timeout = node_.election_timeout_ns();
  node_.book.tell_leading_until(proven_.sent_ns + timeout - timeout / 8);
  node_.book.tell_confirmed(proven_.asked);
  calls_.note_round_proven(proven_.number);
}

void Leadership::stop_payments() {
  are_payments_stopped_ = true;
  node_.book.tell_leading_until(0);
}

void Leadership::seal() {
  CASBOOK_ASSERT(node_.standing.get() == Standing::leading && node_.standing.led_term() == term_);
  stop_payments();
  node_.book.seal(term_);
  is_sealed_ = true;
  send_lease_clock();
}

// An open term could still acknowledge a renewal that the next leader lacks.
void Leadership::send_lease_clock() {
  if (!is_sealed_) return;
  const LeaseClock clock{term_, Position::of(term_, node_.book.end_lsn() - 1),
                         base::boot_clock_ns()};
  node_.standing.note_lease_clock(clock);
  for (const uint64_t voter : followers_.voters()) node_.send({voter, clock});
}

// --- members ---

void Leadership::hand_over() {
  if (node_.now_ns < next_hand_over_ns_) return;
  next_hand_over_ns_ = node_.now_ns + 2 * node_.election_timeout_ns();
  uint64_t heir = 0;
  for (const uint64_t voter : followers_.voters())
    if (node_.is_there(voter) && voter != last_heir_ &&
        followers_.received_index(voter) > followers_.received_index(heir))
      heir = voter;
  last_heir_ = heir;
  if (heir == 0) return;
  node_.book.tell_leading_until(0);  // payments made during the transfer might be undone
  send_lease_clock();
  // This fails if another transfer is in progress, which serves the same purpose.
  (void)node_.consensus.transfer(heir, node_.now_ns);
}

void Leadership::carry_out(const MembershipStep& step) {
  Membership& membership = node_.membership;
  if (step.kind == MembershipStep::Kind::drain) return node_.book.tell_leading_until(0);
  if (step.kind == MembershipStep::Kind::seal) return seal();
  if (step.kind == MembershipStep::Kind::transfer) {
    send_lease_clock();
    const auto done = node_.consensus.transfer(step.to, node_.now_ns);
    return done ? membership.transferring() : membership.refused(done.error());
  }
  const LogEntry change{.index = node_.log.last_index() + 1,
                        .term = term_,
                        .type = journal::EntryType::change,
                        .first_lsn = node_.log.next_lsn(),
                        .body = encode(step.configuration)};
  const auto done = node_.consensus.submit(std::make_shared<LogEntry>(change), node_.now_ns);
  return done ? membership.changed(change.index, term_) : membership.refused(done.error());
}

// --- digests ---

bool Leadership::is_digest_due() const {
  return node_.standing.get() == Standing::leading && !node_.standing.quarantine() &&
         node_.rules().configuration().servers.size() > 1 && judge_.may_plan(node_.now_ns);
}

Task Leadership::plan_digest() {
  const uint32_t room = node_.transport->frame_bytes_max() - transport::kDigestHeadBytes;
  const uint64_t index = node_.log.last_index();
  const auto plan = judge_.plan(index, node_.log.position_at(index),
                                room / transport::kDigestBlockBytes, node_.now_ns);
  return plan ? Task{.kind = Task::Kind::digest, .plan = *plan} : Task{};
}

void Leadership::send_digest(const Digest& digest) {
  judge_.made(digest);
  node_.transport->send_to_all(digest, node_.now_ns);
}

void Leadership::judge(uint64_t from, const DigestAnswer& answer) {
  if (!node_.rules().configuration().find(from)) return;
  const auto judgement = judge_.answered(from, answer, followers_.voters(), node_.now_ns);
  for (const uint64_t odd : judgement.odd) node_.send({odd, judgement.verdict});
  if (judgement.is_leader_odd)
    node_.standing.enter_quarantine({.divergence = judgement.divergence, .is_of_majority = true});
}

}  // namespace casbook::replicate
