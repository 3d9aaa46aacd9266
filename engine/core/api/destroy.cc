// Book::destroy(): no session commits behind a name that is gone.
//
//   shut under a quarantine --> the name removed
//
// Crash window: D1 shut, the name still there: destroy it again, or lift the quarantine.
#include "api/book_impl.h"
#include "commit/executor.h"

namespace casbook {

namespace {

// Errors: of a file that is no book which this program can open.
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

// A cluster's book is built anew by the next start of its daemon, if its gate was open: a
// quarantine would keep it.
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
  // What cannot be opened is removed all the same; who has it open learns it from its name.
  if (!core && core.error().code == Code::damaged) (void)arena::shut_damaged(directory, book);
  base::fault_point(base::FaultPoint::destroy_before_remove);
  if (core && !(*core)->mapping->name().holds()) return Code::book_missing;
  auto removed = arena::destroy(directory, book);
  if (removed || !was_open) return removed;
  if (auto kept = attach(name, directory)) (void)kept->set_quarantine(false);
  return removed;
}

}  // namespace casbook
