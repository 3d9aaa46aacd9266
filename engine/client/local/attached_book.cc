#include "client/local/attached_book.h"

#include "arena/life_lock.h"
#include "client/calls/resolution.h"

namespace casbook::client {

AttachedBook::AttachedBook(Identity identity, const ClientOptions& options)
    : identity_(std::move(identity)), directory_(options.directory), pool_(options.sessions) {
  CASBOOK_ASSERT(!pool_.empty());
}

AttachedBook::Identity AttachedBook::identity() const {
  const arena::ForkPause pause;
  return identity_;
}

// The mapping outlasts the file's name, so payments need not note anything.
void AttachedBook::note_durable(const AttachedFile& file) {
  const LogOutline outline = read_outline(*file.core);
  was_handed_over_ = file.core->has_retired();
  const arena::ForkPause pause;
  identity_.marks.note(outline);
}

Result<void> AttachedBook::check_marks(const api::Core& next) {
  using Finding = DurableMarks::Finding;
  const LogOutline outline = read_outline(next);
  const Finding finding = identity_.marks.judge(outline);
  // The file that a running daemon has rebuilt is about to catch up.
  if (finding == Finding::behind && was_handed_over_) return {};
  const arena::ForkPause pause;
  if (finding == Finding::lost) identity_.marks.condemn(outline);
  if (finding != Finding::kept) return describe_finding(finding, Code::book_moved);
  identity_.marks.note(outline);
  return {};
}

FilePtr AttachedBook::known_file() {
  const std::lock_guard lock(mutex_);
  return file_;
}

Result<FilePtr> AttachedBook::find_file() {
  const std::lock_guard turn(attaching_);
  if (is_closed_) return client_closed();
  FilePtr file = known_file();
  const auto followed = file ? BookAccess::core_of(file->named) : nullptr;
  const bool is_same_book = followed && !followed->is_lost();
  if (is_same_book && followed == file->core) return file;
  if (file) note_durable(*file);
  auto named =
      is_same_book ? BookAccess::share(file->named) : Book::attach(identity_.name, directory_);
  if (!named) return named.error();
  if (!is_same_book) BookAccess::impl_of(*named).release_first_file();
  const auto core = BookAccess::core_of(*named);
  if (!identity_.hash_seed) identity_.hash_seed = core->mapping->geometry().hash_seed;
  if (identity_.hash_seed != core->mapping->geometry().hash_seed)
    return without_retry(
        base::error_of(Code::book_moved, "another book has the name, and needs a new client"));
  if (auto kept = check_marks(*core); !kept) return kept.error();
  file =
      std::make_shared<AttachedFile>(AttachedFile{std::move(*named), core, BookAccess::pin(core)});
  replace_file(file);
  return file;
}

void AttachedBook::keep_renewer(const FilePtr& file) {
  const std::lock_guard lock(mutex_);
  if (idle_renewal_ || file != file_) return;
  auto renewal = std::make_unique<api::Renewal>();
  if (renewal->open(file->named)) idle_renewal_ = std::move(renewal);
}

void AttachedBook::leave_replaced_file() {
  const FilePtr file = known_file();
  // A forked child has only the marks that were noted before the fork.
  if (const std::unique_lock turn(attaching_, std::try_to_lock); file && turn) note_durable(*file);
  if (!file || !api::is_over(*file->core) || file->core->mapping->name().holds()) return;
  (void)find_file();
  const std::lock_guard turn(attaching_);
  if (known_file() == file) replace_file(nullptr);
}

// An idle session would keep the memory of the old file in use.
void AttachedBook::replace_file(FilePtr next) {
  std::unique_ptr<api::Renewal> renewal;
  {
    const std::lock_guard lock(mutex_);
    idle_renewal_.swap(renewal);
    file_.swap(next);
  }
  for (PooledSession& pooled : pool_) {
    const std::lock_guard lock(pooled.mutex);
    pooled.session.reset();
    pooled.executor.reset();
    pooled.file.reset();
  }
}

Result<void> AttachedBook::open_session(PooledSession& pooled, const FilePtr& file) {
  if (!file || file != known_file()) return Code::book_moved;
  auto session = file->book.open_session(Level::memory);
  if (!session) return session.error();
  pooled.session.reset();
  pooled.file.reset();
  pooled.executor.emplace(file->book, *file->core);
  pooled.session = std::move(*session);
  pooled.file = file;
  return {};
}

Result<AttachedBook::LockedSession> AttachedBook::take_session(const FilePtr& file) {
  Error failure{Code::sessions_full};
  // In a full book, another thread may have got the last session.
  for (PooledSession& pooled : pool_) {
    std::unique_lock lock(pooled.mutex);
    const auto opened = pooled.file == file ? Result<void>() : open_session(pooled, file);
    if (opened) return LockedSession{std::move(lock), &pooled};
    failure = opened.error();
  }
  return failure;
}

// A thread begins at the session that it had last, so threads on different cores keep to their own
// cache lines. A commit takes about a microsecond, which is far less than the slow path would.
std::optional<AttachedBook::LockedSession> AttachedBook::try_take_session() {
  constexpr size_t kRetriesMax = 100;
  thread_local size_t last_index = 0;
  size_t index = last_index < pool_.size() ? last_index : 0;
  for (size_t tries = 0; tries < pool_.size() + kRetriesMax; ++tries) {
    PooledSession& pooled = pool_[index];
    if (std::unique_lock lock(pooled.mutex, std::try_to_lock); lock) {
      // In a full book, only the first sessions of the pool are open.
      const bool is_open = pooled.session || open_session(pooled, known_file());
      last_index = is_open ? index : 0;
      if (!is_open) return std::nullopt;
      return LockedSession{std::move(lock), &pooled};
    }
    index = (index + 1) % pool_.size();
    if (tries >= pool_.size()) base::spin_pause();
  }
  return std::nullopt;
}

std::optional<AttachedBook::LockedSession> AttachedBook::take_own_session() {
  // Relaxed: two threads that get the same number only share a session.
  static base::PrivateAtomic<size_t> thread_count{};
  thread_local const size_t thread_number = [] {
    const size_t number = thread_count.load_relaxed();
    thread_count.store_relaxed(number + 1);
    return number;
  }();
  // In a full book, only the first sessions of the pool are open.
  for (const size_t index : {thread_number % pool_.size(), size_t{0}})
    if (LockedSession taken = lock_session(index);
        taken.pooled->session || open_session(*taken.pooled, known_file()))
      return taken;
  return std::nullopt;
}

void AttachedBook::close() {
  const std::lock_guard turn(attaching_);
  is_closed_ = true;
  replace_file(nullptr);
}

}  // namespace casbook::client
