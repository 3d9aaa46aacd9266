#include "files/record/withdrawals.h"

#include <map>

#include "base/assert.h"
#include "book/file_block.h"

namespace casbook::files {

namespace {

// Several series let a small file read little, and a large file make few calls.
uint64_t choose_series(uint64_t key) {
  return book::kFirstWithdrawalSeries + key % book::kWithdrawalSeriesCount;
}

std::string encode_withdrawals(std::span<const uint64_t> keys, Withdrawal by) {
  std::string bytes;
  book::WithdrawalBlock block{by};
  for (size_t next = 0; next < keys.size();) {
    for (uint64_t& key : block.keys) key = keys[std::min(next++, keys.size() - 1)];
    bytes.append(reinterpret_cast<const char*>(&block), sizeof block);
  }
  return bytes;
}

}  // namespace

Result<void> Withdrawals::read_new_blocks(uint64_t series) {
  const auto known = block_counts_.find(series);
  const uint64_t first = known == block_counts_.end() ? 0 : known->second;
  const auto blocks = book_.read_file_blocks({series, first}, UINT64_MAX);
  if (!blocks) return blocks.error();
  block_counts_[series] = first + blocks->size();
  for (const book::FileBlock& stored : *blocks) {
    const book::WithdrawalBlock block = book::decode_withdrawals(stored.bytes);
    for (const uint64_t key : block.keys) latest_[key] = block.by;
  }
  return {};
}

Result<Withdrawal> Withdrawals::find(uint64_t key) {
  if (!block_counts_.contains(choose_series(key)))
    if (auto read = read_new_blocks(choose_series(key)); !read) return read.error();
  const auto found = latest_.find(key);
  return found == latest_.end() ? Withdrawal{} : found->second;
}

Result<void> Withdrawals::append(std::span<const uint64_t> keys, Withdrawal by) {
  std::map<uint64_t, std::vector<uint64_t>> by_series;
  for (const uint64_t key : keys) by_series[choose_series(key)].push_back(key);
  for (const auto& [series, own] : by_series) {
    const std::string bytes = encode_withdrawals(own, by);
    Result<void> done;
    // Progress: a conflict means that another run has appended a block.
    do {
      done = read_new_blocks(series);
      if (done) done = book_.write_file_blocks({series, block_counts_[series]}, bytes);
    } while (!done && done.error().code == Code::payment_conflict);
    if (!done) return done;
    for (const uint64_t key : own) latest_[key] = by;
  }
  return {};
}

Result<void> Withdrawals::withdraw(std::span<const uint64_t> keys, Withdrawal by) {
  CASBOOK_ASSERT(by.version != 0);
  return append(keys, by);
}

Result<void> Withdrawals::reinstate(std::span<const uint64_t> keys) {
  std::vector<uint64_t> withdrawn;
  for (const uint64_t key : keys) {
    const auto found = find(key);
    if (!found) return found.error();
    if (found->version != 0) withdrawn.push_back(key);
  }
  return append(withdrawn, {});
}

}  // namespace casbook::files
