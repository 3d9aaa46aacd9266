#include "lease/slot.h"

namespace casbook::lease {

void Slot::read(const commit::Store& store, commit::Executor* executor, Unit unit) {
  commit::Cell& cell = store.cell(unit);
  const commit::Word* const words = &cell.word(0);
  unit_ = unit, changed_ = 0;
  version_ = cell.state.load_acquire();  // [release]
  token_ = words[kHolder].hi.load_relaxed();
#pragma GCC unroll 31
  for (uint32_t i = 0; i < kCellWordsMax; ++i) words_[i] = words[i].lo.load_relaxed();
  base::acquire_fence();  // [lock] as in commit::read_cell()
  if (commit::is_reference(version_) || cell.state.load_relaxed() != version_)
    read_slow(store, executor);
}

[[gnu::noinline]] void Slot::read_slow(const commit::Store& store, commit::Executor* executor) {
  commit::CellImage image;
  if (executor)
    commit::read_cell(store, *executor, unit_, kCellWordsMax, image);
  else
    commit::peek_cell(store, unit_, kCellWordsMax, image);
  version_ = image.version, token_ = image.word_version[kHolder];
  std::copy_n(image.value, kCellWordsMax, words_);
}

std::string Slot::value() const {
  uint64_t text[kTextWords];
  for (uint32_t i = 0; i < kTextWords; ++i) text[i] = words_[text_word(i)];
  const std::string_view bytes(reinterpret_cast<const char*>(text), sizeof text);
  return std::string(bytes.substr(name().size(), value_bytes()));
}

void Slot::put_text(std::string_view name, std::string_view value) {
  uint64_t text[kTextWords] = {};
  CASBOOK_ASSERT(name.size() + value.size() <= sizeof text);
  std::copy(value.begin(), value.end(),
            std::copy(name.begin(), name.end(), reinterpret_cast<char*>(text)));
  const size_t count = (name.size() + value.size() + 7) / 8;
  for (uint32_t i = 0; i < count; ++i) put(text_word(i), text[i]);
}

void Slot::put_shares(Shares shares) {
  if (has_holder()) put_holder(0);
  rewrite(kShares, std::bit_cast<uint64_t>(shares));
  put(kTraits, shares.count == 0 ? 0 : kSharedBit);
}

}  // namespace casbook::lease
