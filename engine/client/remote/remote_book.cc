#include "client/remote/remote_book.h"

#include "base/limits.h"
#include "client/wire/reply_reader.h"

namespace casbook::client {

namespace {

BookFacts read_book_facts(const ReplyPart& reply) {
  const bool is_sharded = reply["sharded"].flag();
  BookFacts facts{reply["book"].number(),
                  reply["level"].named(level_name, Level::memory, Level::durable),
                  is_sharded,
                  is_sharded || !reply.has("cluster") || reply["cluster"].flag(),
                  reply["reads_all"].flag(),
                  static_cast<size_t>(reply["max_request"].integer(1024, 1 << 30))};
  const auto words = reply["ledgers"].items(2 * size_t{UINT16_MAX});
  for (size_t i = 0; i + 1 < words.size(); i += 2)
    facts.scales[words[i].text()] = static_cast<uint32_t>(words[i + 1].integer(0, kScaleMax));
  return facts;
}

}  // namespace

std::optional<uint64_t> RemoteBook::identity() {
  const std::lock_guard lock(mutex_);
  return identity_;
}

void RemoteBook::set_identity(uint64_t identity) {
  const std::lock_guard lock(mutex_);
  identity_ = identity;
}

void RemoteBook::follow_replacement() {
  std::optional<uint64_t> agreed;
  for (const GatewayAddress& address : url_.addresses) {
    GatewayClient gateway({{address}, url_.user, url_.password, url_.has_tls},
                          std::chrono::seconds(1), false);
    gateway.set_stop(stop_.get_token());
    const auto told = read_reply(gateway.call({.words = {"CASBOOK.IDENTITY"}, .is_optional = true}),
                                 [](ReplyPart reply) { return reply["book"].number(); });
    if (!told || agreed.value_or(*told) != *told) return;
    agreed = *told;
  }
  set_identity(*agreed);
}

Result<void> RemoteLine::prepare() {
  refreshed_.reset();
  if (gateways_ && gateways_->take_met_other_book()) book_.follow_replacement();
  const std::optional<uint64_t> identity = book_.identity();
  if (!gateways_ || gateways_->expected_book() != identity) {
    facts_.reset();
    gateways_.emplace(book_.url(), timeout_, false);
    gateways_->set_level(level_);
    gateways_->pin_connections();  // In another book, a ledger can have another scale.
    gateways_->set_stop(book_.stop().get_token());
    if (identity) gateways_->expect_book(*identity);
  }
  if (facts_) return {};
  refreshed_ = read_facts();
  if (!*refreshed_) return *refreshed_;
  if (!identity) {
    book_.set_identity(facts_->identity);
    gateways_->expect_book(facts_->identity);
  }
  auto loaded = facts_->is_sharded ? gateways_->load_groups() : Result<void>();
  if (!loaded) facts_.reset();
  return loaded;
}

// The reply waits for the best level, so no failover can give one of its ledgers another scale.
Result<void> RemoteLine::read_facts() {
  const GatewayRequest request{{"CASBOOK.BOOK", "LEVEL", "best"}};
  // Once the client is open, its agenda does the retries.
  const GatewayAttempt attempt = book_.identity() ? gateways_->attempt_all({&request, 1}).front()
                                                  : GatewayAttempt{gateways_->call(request)};
  if (attempt.must_repeat)
    return base::error_of(Code::io_error, base::cause_of(attempt.reply.error()));
  auto facts = read_reply(attempt.reply, read_book_facts);
  if (!facts) return facts.error();
  facts_ = std::move(*facts);
  return {};
}

Result<uint32_t> RemoteLine::find_scale(const std::string& ledger) {
  CASBOOK_ASSERT(facts_.has_value());
  if (!facts_->scales.contains(ledger) && !refreshed_) refreshed_ = read_facts();
  if (const auto known = facts_->scales.find(ledger); known != facts_->scales.end())
    return known->second;
  if (!*refreshed_) return base::error_of(Code::io_error, base::cause_of(refreshed_->error()));
  const std::string named = "ledger " + base::quoted(ledger);
  if (facts_->reads_all) return base::error_of(Code::ledger_missing, named);
  return base::error_of(Code::no_permission, named + " is not among those that this user may use");
}

}  // namespace casbook::client
