#include "gateway/locks/grants.h"

#include "base/assert.h"
#include "base/hash.h"

namespace casbook::gateway {

namespace {

uint64_t hash_for_client(uint64_t client_id, std::string_view text) {
  // XXH3 mixes a seed into short inputs by XOR, so consecutive ids must not be the seeds
  // themselves.
  return base::hash_bytes(text.data(), text.size(), base::hash_bytes(&client_id, sizeof client_id));
}

uint64_t name_grant(uint64_t client_id, uint32_t database, std::string_view key) {
  return hash_for_client(client_id, key) + database;
}

}  // namespace

GrantMemory::Verdict GrantMemory::judge(const Client& client, std::string_view key,
                                        std::optional<std::string_view> value,
                                        FencingToken current) const {
  const Verdict by_value =
      value && value->size() >= kNonceBytesMin ? Verdict::permitted : Verdict::uncertain;
  const Grant* const own = find(name_grant(client.id, client.database, key));
  // A pool of connections may ask here about a grant that it got through another connection.
  if (!own || (value && hash_for_client(client.id, *value) != own->value_hash)) return by_value;
  // A move of the slot gives the same grant a new token.
  if (own->token.epoch != current.epoch) return by_value;
  return own->token.position == current.position ? Verdict::permitted : Verdict::lost;
}

const GrantMemory::Grant* GrantMemory::find(uint64_t name) const {
  for (const Generation* generation : {&newer_, &older_})
    if (const auto found = generation->find(name); found != generation->end())
      return &found->second;
  return nullptr;
}

void GrantMemory::remember(uint64_t name, const Grant& grant) {
  older_.erase(name);
  newer_.insert_or_assign(name, grant);
  if (newer_.size() < kGenerationGrantsMax) return;
  older_.clear();
  std::swap(older_, newer_);
}

// A client that deletes its successor's lock has not released its own grant.
void GrantMemory::forget(uint64_t name, Position token) {
  for (Generation* generation : {&newer_, &older_}) {
    const auto own = generation->find(name);
    if (own == generation->end()) continue;
    if (own->second.token.position == token) generation->erase(own);
    return;
  }
}

StepChanges::Change& StepChanges::change_of(std::string_view key) {
  const uint64_t name = name_grant(client_id_, database_, key);
  for (Change& change : changes_)
    if (change.name == name) return change;
  CASBOOK_ASSERT(changes_.size() < kLeaseStepNamesMax);  // the step has read each of these keys
  changes_.push_back({.name = name});
  return changes_.back();
}

void StepChanges::note_grant(std::string_view key, std::string_view value, uint32_t epoch) {
  change_of(key).grant = {hash_for_client(client_id_, value), {.epoch = epoch}};
}

void StepChanges::note_release(std::string_view key, Position token) {
  Change& change = change_of(key);
  change.grant.reset();
  change.is_renewed = false;
  if (token.value != 0) change.released = token;
}

bool StepChanges::needs_commit() const {
  return std::any_of(changes_.begin(), changes_.end(), [](const Change& change) {
    return change.grant || change.is_renewed || change.released.value != 0;
  });
}

uint32_t StepChanges::number_of_grant(std::string_view key) {
  const Change& change = change_of(key);
  CASBOOK_ASSERT(change.grant.has_value());
  return static_cast<uint32_t>(&change - changes_.data());
}

void StepChanges::finish(Position position, Reply& reply, GrantMemory& memory) const {
  for (const Change& change : changes_) {
    if (change.grant) {
      GrantMemory::Grant grant = *change.grant;
      grant.token.position = position;
      memory.remember(change.name, grant);
    } else if (change.released.value != 0) {
      memory.forget(change.name, change.released);
    }
  }
  if (reply.pending_tokens().empty()) return;
  // A lock that the step released again has no token. The position may even be another's token.
  std::vector<std::optional<FencingToken>> tokens(changes_.size());
  for (size_t i = 0; i < changes_.size(); ++i)
    if (changes_[i].grant) tokens[i] = FencingToken{changes_[i].grant->token.epoch, position};
  reply.complete_tokens(tokens);
}

}  // namespace casbook::gateway
