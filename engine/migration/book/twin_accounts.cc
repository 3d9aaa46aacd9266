#include "migration/book/twin_accounts.h"

#include <map>
#include <ranges>
#include <unordered_map>

#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "base/shell_word.h"
#include "book/accounts/accounts.h"

namespace casbook::migration {

namespace {

bool are_twins(const ExternalId& one, const ExternalId& other) {
  return one.has_digest() == other.has_digest() && one == other;
}

// Maps the index of each account to its new ID.
Result<std::map<uint64_t, ExternalId>> plan_renames(const book::Accounts& accounts,
                                                    std::span<const std::string> renames) {
  const auto indexes = std::views::iota(uint64_t{0}, accounts.accounts_opened());
  std::map<uint64_t, ExternalId> planned;
  for (const std::string& rename : renames) {
    const auto refuse = [&](const char* expected) {
      return base::bad_argument("--rename " + base::quoted(rename) + ": expected " + expected);
    };
    const size_t sign = rename.rfind('=');
    const auto id = AccountId::parse(sign == std::string::npos ? "" : rename.substr(sign + 1));
    if (!id || id->value.has_digest()) return refuse("OLD=NEW, with a new ID of 1 to 40 bytes");
    const auto has_old_id = [&](uint64_t index) {
      return accounts.id_at(index).text() == std::string_view(rename).substr(0, sign);
    };
    const auto has_new_id = [&](uint64_t index) {
      return are_twins(accounts.id_at(index), id->value);
    };
    const auto old = std::ranges::find_if(indexes, has_old_id);
    const bool is_taken = std::ranges::any_of(indexes, has_new_id);
    if (old == indexes.end() && is_taken) continue;
    if (old == indexes.end()) return refuse("the ID of an account, as it is stored");
    const bool is_planned =
        std::ranges::any_of(planned | std::views::values, std::bind_front(are_twins, id->value));
    if (is_taken || is_planned) return refuse("a new ID that no account has");
    planned[*old] = id->value;
  }
  return planned;
}

// Like every change of an account, it also writes the traits.
Result<void> commit_rename(log::LogWriter& writer, uint64_t index, const ExternalId& id) {
  const commit::Store& store = writer.store();
  const book::Tables tables(store);
  const auto hot = commit::read_cell<3>(store, writer.executor(), tables.account(index));
  const auto profile =
      commit::read_cell<book::kMinAvailable>(store, writer.executor(), tables.profile(index));
  const uint64_t traits = hot.value[book::kTraits];
  if (traits & book::kNamed)
    return base::bad_argument("--rename: a sharded book cannot rename an account");
  commit::WriteSet set;
  set.describe(commit::Kind::change_account, base::wall_clock_ms());
  set.set(tables.account(index), book::kTraits, hot.version, traits, traits);
  const auto put = [&](uint32_t word, uint64_t value) {
    set.set(tables.profile(index), word, profile.version, value, profile.value[word]);
  };
  put(book::kIdInfo, book::pack_id_info(id, profile.value[book::kIdInfo] >> 32));
  for (uint32_t word = 0; word < id.words().size(); ++word)
    put(book::kIdWords + word, id.words()[word]);
  const commit::Outcome outcome = writer.commit(set).outcome;
  return outcome == commit::Outcome::committed ? Result<void>() : book::failure_of(store, outcome);
}

}  // namespace

Result<void> expect_no_twins(const commit::Store& former) {
  const book::Tables tables(former);
  const book::Accounts accounts(former, tables);
  std::unordered_map<uint64_t, uint64_t> first_by_hash;
  first_by_hash.reserve(accounts.accounts_opened());
  std::string pairs;
  std::string options;
  for (uint64_t index = 0; index < accounts.accounts_opened(); ++index) {
    const ExternalId id = accounts.id_at(index);
    const auto [first, is_new] = first_by_hash.try_emplace(accounts.hash_of(id), index);
    if (is_new || !are_twins(id, accounts.id_at(first->second))) continue;
    pairs += (pairs.empty() ? "" : ", ") + base::quoted(accounts.id_at(first->second).text()) +
             " and " + base::quoted(id.text());
    options += " --rename " + base::shell_word(id.text() + "=NEW");
  }
  if (pairs.empty()) return {};
  return base::error_of(Code::account_exists,
                        "these accounts have one ID in two spellings: " + pairs +
                            ". Give one of each pair another ID, as in casbook upgrade BOOK" +
                            options);
}

Result<void> rename_accounts(log::LogWriter& writer, std::span<const std::string> renames) {
  CASBOOK_ASSERT(!writer.store().mapping().geometry().is_converted());
  const book::Tables tables(writer.store());
  const auto planned = plan_renames(book::Accounts(writer.store(), tables), renames);
  if (!planned) return planned.error();
  for (const auto& [index, id] : *planned)
    if (auto renamed = commit_rename(writer, index, id); !renamed) return renamed;
  return {};
}

}  // namespace casbook::migration
