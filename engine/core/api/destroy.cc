// Book::destroy() shuts the book before it removes the name, so that no session commits to a
// removed book. A crash between the two steps (window D1) leaves a closed book. Destroy it again,
// or lift the quarantine.
#include "api/book_impl.h"
#include "commit/executor.h"

namespace casbook {

namespace {

Result<std::shared_ptr<api::Core>> open_briefly(const std::string& directory,
                                                const std::string& name) {
  auto mapping = arena::attach(directory, name, arena::Access::read_write);
  if (!mapping) return mapping.error();
  if (const char* fault = commit::Store::fault_of(**mapping))
    return Error{.code = Code::damaged, .detail = fault};
  return std::make_shared<api::Core>(std::move(*mapping));
}

bool is_open(const commit::Store& store) {
  return store.control().gate.load_acquire() & 1;  // [gate] Only looked at.
}

// A cluster's book is only sealed, because a quarantine would keep its daemon from rebuilding it.
void shut(const commit::Store& store) {
  if (!store.is_replicated()) return api::quarantine(store);
  if (is_open(store))
    commit::Executor(store).seal(store.control().gate.load_acquire() >> 1);  // [gate]
}

}  // namespace

Result<void> Book::destroy(std::string_view name, const std::string& directory) {
  base::arm_fault_from_environment();
  const std::string book(name);
  const auto served = arena::is_served(directory, book);
  if (served && *served)
    return Error{.code = Code::already_served,
                 .detail = "stop the daemon of " + book + " first, then destroy the book"};
  auto core = open_briefly(directory, book);
  const bool was_open = core && is_open((*core)->store);
  if (was_open) shut((*core)->store);
  // A damaged book is removed too. Processes that have it open notice that its name is gone.
  if (!core && core.error().code == Code::damaged) (void)arena::shut_damaged(directory, book);
  base::fault_point(base::FaultPoint::destroy_before_remove);
  if (core && !(*core)->mapping->name().holds()) return Code::book_missing;
  auto removed = arena::destroy(directory, book);
  if (removed || !was_open) return removed;
  if (auto kept = attach(name, directory)) (void)kept->set_quarantine(false);
  return removed;
}

}  // namespace casbook
