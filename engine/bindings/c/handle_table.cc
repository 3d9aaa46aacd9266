#include "c/handle_table.h"

#include <filesystem>
#include <memory>

#include "c/boundary.h"

namespace casbook::bindings {

namespace {

template <class T>
T* follow_link(const base::PrivateAtomic<T*>& link) {
  return link.load_acquire();  // [handle-link]
}

}  // namespace

template <class T, class... Arguments>
T& HandleTable::follow_or_create(Link<T>& link, const Arguments&... arguments) {
  if (T* const target = follow_link(link)) return *target;
  std::unique_ptr<T> created(new T{arguments...});
  // [handle-link] Release: a thread that finds the target sees its content.
  return link.cas_acq_rel(nullptr, created.get()) ? *created.release() : *follow_link(link);
}

HandleTable& HandleTable::of_book(const std::string& directory, const std::string& name) {
  static constinit Link<HandleTable> first{};
  const std::string path = std::filesystem::weakly_canonical(directory) / name;
  HandleTable* table = &follow_or_create(first, path);
  while (table->path_ != path) table = &follow_or_create(table->next_, path);
  return *table;
}

casbook_account HandleTable::for_c(Account account) {
  const auto [index, ledger, stamp] = account;
  if (stamp == 0) return {index, ledger};
  Branch& branch = follow_or_create(branches_.at(index / kFanOut / kFanOut));
  Leaf& leaf = follow_or_create(branch[index / kFanOut % kFanOut]);
  uint32_t generation = 0;
  for (Seen* seen = &follow_or_create(leaf[index % kFanOut], stamp); seen->stamp != stamp;
       seen = &follow_or_create(seen->next, stamp))
    ++generation;
  expect(generation <= UINT16_MAX, "book",
         "at most 65536 different books of one name in a process");
  return {index, ledger | generation << kGenerationShift};
}

// A handle that this process has not given out gets no stamp.
Account HandleTable::from_c(casbook_account handle) const {
  const auto [index, ledger] = handle;
  if (index >= kAccountsMax) return {index, ledger};
  const Branch* const branch = follow_link(branches_[index / kFanOut / kFanOut]);
  const Leaf* const leaf = branch ? follow_link((*branch)[index / kFanOut % kFanOut]) : nullptr;
  const Seen* seen = leaf ? follow_link((*leaf)[index % kFanOut]) : nullptr;
  for (uint32_t generation = ledger >> kGenerationShift; seen && generation > 0; --generation)
    seen = follow_link(seen->next);
  return seen ? Account{index, ledger & UINT16_MAX, seen->stamp} : Account{index, ledger};
}

}  // namespace casbook::bindings
