#include "raft/consensus.h"

#include "base/clock.h"
#include "base/probe.h"

namespace casbook::raft {

using base::kNsPerMs;

Result<void> Consensus::recover(const ConsensusOptions& options, const Configuration& members,
                                uint64_t applied, int64_t now_ns) {
  synced_ = log_.persisted_index();
  election_timeout_ = ElectionTimeout(options.election_timeout_ms);
  Recovered recovered{.node = state_.node,
                      .term = std::max<uint64_t>(state_.reserved_term, 1),
                      .voted_for = state_.voted_for,
                      .base_index = log_.base_index(),
                      .base_term = log_.base_term(),
                      .configuration = members,
                      .entries = log_.recovered_entries()};
  if (auto done = recover_configuration(recovered, applied); !done) return done;
  auto rules = Rules::open(recovered, options, now_ns / kNsPerMs);
  if (!rules) return rules.error();
  rules_ = std::move(*rules);
  // A single voter begins its term with its first event.
  return rules_->role() == Role::leader ? timeout(now_ns) : write({}, now_ns);
}

Result<void> Consensus::receive(uint64_t from, const Rpc& message, int64_t now_ns) {
  return carry_out(rules_->receive(from, message, now_ns / kNsPerMs), now_ns);
}
Result<void> Consensus::timeout(int64_t now_ns) {
  return carry_out(rules_->timeout(now_ns / kNsPerMs), now_ns);
}
Result<void> Consensus::submit(EntryPtr entry, int64_t now_ns) {
  return carry_out(rules_->submit(std::move(entry), now_ns / kNsPerMs), now_ns);
}
Result<void> Consensus::transfer(uint64_t to, int64_t now_ns) {
  return carry_out(rules_->transfer(to, now_ns / kNsPerMs), now_ns);
}
Result<void> Consensus::stand_again(int64_t now_ns) {
  return carry_out(rules_->stand_again(now_ns / kNsPerMs), now_ns);
}
Result<void> Consensus::compact(uint64_t index, int64_t now_ns) {
  return carry_out(rules_->compacted(index, now_ns / kNsPerMs), now_ns);
}
Result<void> Consensus::forget_matches(int64_t now_ns) {
  return carry_out(rules_->forget_matches(now_ns / kNsPerMs), now_ns);
}

Result<void> Consensus::note_synced(int64_t now_ns) {
  const uint64_t synced = log_.persisted_index();
  if (synced <= synced_) return {};
  synced_ = synced;
  return carry_out(rules_->persisted(synced, log_.term_at(synced), now_ns / kNsPerMs), now_ns);
}

Result<void> Consensus::write_due(int64_t now_ns) {
  if (!write_delay_.is_due(now_ns)) return {};
  if (auto done = log_.pump(); !done) return done;
  if (!log_.has_unwritten()) write_delay_.written();
  return {};
}

int64_t Consensus::deadline_ns() const {
  return std::min(rules_->deadline_ms() * kNsPerMs, write_delay_.deadline_ns());
}

bool Consensus::has_rejection() const {
  return std::ranges::any_of(messages_, [](const OutgoingRpc& out) {
    const auto* const result = std::get_if<AppendResult>(&out.message);
    return result && result->rejected != 0;
  });
}

std::vector<std::byte> Consensus::encode_kept_configuration() const {
  return kept_.index == 0 ? std::vector<std::byte>() : journal::encode(kept_);
}

Configuration Consensus::last_committed_configuration() const {
  if (kept_.index <= rules_->committed_configuration_index())
    return rules_->committed_configuration();
  auto kept = decode_configuration(kept_.body);
  CASBOOK_ASSERT(kept);  // recover() has decoded it, or this node has encoded it
  return std::move(*kept);
}

Result<void> Consensus::carry_out(Result<Update>&& update, int64_t now_ns) {
  if (failure_) return *failure_;
  if (!update) {
    const Code code = update.error().code;
    if (code == Code::damaged || code == Code::no_memory || code == Code::book_full)
      failure_ = update.error();
    return update.error();
  }
  if (auto written = write(*update, now_ns); !written) return failure_.emplace(written.error());
  adapt_election_timeout();
  if (messages_.empty())
    messages_ = std::move(update->messages);
  else
    std::ranges::move(update->messages, std::back_inserter(messages_));
  return {};
}

void Consensus::adapt_election_timeout() {
  if (election_timeout_.is_electing() && log_.term_at(rules_->commit_index()) == rules_->term())
    election_timeout_.note_commit_in_term();
  rules_->set_election_timeout(election_timeout_.choose_ms(rules_->is_transferring()));
}

Result<void> Consensus::write(const Update& update, int64_t now_ns) {
  if (update.has_term_or_vote) {
    state_.reserved_term = update.term, state_.voted_for = update.voted_for;
    const int64_t begun_ns = base::monotonic_ns();
    if (auto written = journal::write_state(storage_, state_); !written) return written;
    election_timeout_.note_vote_synced(update.term, (base::monotonic_ns() - begun_ns) / kNsPerMs);
  }
  if (!update.entries.empty()) {
    synced_ = std::min(synced_, update.entries.front()->index - 1);
    log_.append(update.entries);
    for (const EntryPtr& entry : update.entries) write_delay_.added(*entry, now_ns);
  }
  if (kept_version_ == rules_->configuration_version()) return {};
  kept_version_ = rules_->configuration_version();
  return keep_configuration(rules_->committed_configuration_index(),
                            rules_->committed_configuration());
}

// The file has the configuration at the log's base, or a later committed one. After a crash it can
// be older than what the book has applied. It is updated here, before a checkpoint can allow the
// entry to be compacted.
Result<void> Consensus::recover_configuration(Recovered& recovered, uint64_t applied) {
  auto kept = journal::read_configuration(storage_);
  if (!kept && kept.error().code != Code::book_missing) return kept.error();
  if (kept) {
    auto configuration = decode_configuration(kept->body);
    if (!configuration)
      return Error{.code = configuration.error().code,
                   .detail = storage_.describe() + "/" + journal::kConfigurationName + ": " +
                             configuration.error().detail};
    kept_ = std::move(*kept);
    recovered.configuration = std::move(*configuration);
  }
  for (const EntryPtr& entry : recovered.entries) {
    if (entry->type != journal::EntryType::change || entry->index > std::max<uint64_t>(applied, 1))
      continue;
    const auto configuration = decode_configuration(entry->body);
    if (!configuration) return configuration.error();
    if (auto done = keep_configuration(entry->index, *configuration); !done) return done;
  }
  return {};
}

Result<void> Consensus::keep_configuration(uint64_t index, const Configuration& configuration) {
  if (index <= kept_.index || configuration.servers.empty()) return {};
  std::vector<std::byte> body = encode(configuration);
  if (body == kept_.body) return {};
  if (index > 1 && base::mutated(base::Mutant::configuration_not_kept)) return {};
  journal::KeptConfiguration next{.journal_id = state_.journal_id,
                                  .index = index,
                                  .term = log_.term_at(index),
                                  .body = std::move(body)};
  if (auto written = journal::write_configuration(storage_, next); !written) return written;
  kept_ = std::move(next);
  return {};
}

}  // namespace casbook::raft
