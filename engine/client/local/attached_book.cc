#include "client/local/attached_book.h"

#include "client/calls/resolution.h"

namespace casbook::client {

AttachedBook::AttachedBook(Identity identity, const ClientOptions& options)
    : identity_(std::move(identity)), directory_(options.directory), seats_(options.sessions) {
  CASBOOK_ASSERT(!seats_.empty());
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
  auto named =
      is_same_book ? BookAccess::share(file->named) : Book::attach(identity_.name, directory_);
  if (!named) return named.error();
  if (!is_same_book) BookAccess::impl_of(*named).release_first_file();
  const auto core = BookAccess::core_of(*named);
  if (!identity_.hash_seed) identity_.hash_seed = core->mapping->geometry().hash_seed;
  if (identity_.hash_seed != core->mapping->geometry().hash_seed)
    return without_retry(
        base::error_of(Code::book_moved, "another book has the name, and needs a new client"));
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
  if (!file || !api::is_over(*file->core) || file->core->mapping->name().holds()) return;
  (void)find_file();
  const std::lock_guard turn(attaching_);
  if (known_file() == file) replace_file(nullptr);
}

// An idle seat would keep the memory of the old file in use.
void AttachedBook::replace_file(FilePtr next) {
  std::unique_ptr<api::Renewal> renewal;
  {
    const std::lock_guard lock(mutex_);
    idle_renewal_.swap(renewal);
    file_.swap(next);
  }
  for (Seat& seat : seats_) {
    const std::lock_guard lock(seat.mutex);
    seat.session.reset();
    seat.names.reset();
    seat.file.reset();
  }
}

Result<void> AttachedBook::open_session(Seat& seat, const FilePtr& file) {
  if (!file || file != known_file()) return Code::book_moved;
  auto session = file->book.open_session();
  if (!session) return session.error();
  seat.session.reset();
  seat.file.reset();
  seat.names.emplace(*file->core);
  seat.session = std::move(*session);
  seat.file = file;
  return {};
}

Result<AttachedBook::LockedSeat> AttachedBook::take_seat(const FilePtr& file) {
  Error failure{Code::sessions_full};
  // In a full book, another seat may have got the last session.
  for (Seat& seat : seats_) {
    std::unique_lock lock(seat.mutex);
    const auto opened = seat.file == file ? Result<void>() : open_session(seat, file);
    if (opened) return LockedSeat{std::move(lock), &seat};
    failure = opened.error();
  }
  return failure;
}

// A thread begins at the seat that it had last, so threads on different cores keep to their own
// cache lines. A commit takes about a microsecond, which is far less than the slow path would.
std::optional<AttachedBook::LockedSeat> AttachedBook::try_take_seat() {
  constexpr size_t kRetriesMax = 100;
  thread_local size_t last_index = 0;
  size_t index = last_index < seats_.size() ? last_index : 0;
  for (size_t tries = 0; tries < seats_.size() + kRetriesMax; ++tries) {
    Seat& seat = seats_[index];
    if (std::unique_lock lock(seat.mutex, std::try_to_lock); lock) {
      // In a full book, only the first seats have a session.
      const bool is_open = seat.session || open_session(seat, known_file());
      last_index = is_open ? index : 0;
      if (!is_open) return std::nullopt;
      return LockedSeat{std::move(lock), &seat};
    }
    index = (index + 1) % seats_.size();
    if (tries >= seats_.size()) base::spin_pause();
  }
  return std::nullopt;
}

void AttachedBook::close() {
  const std::lock_guard turn(attaching_);
  is_closed_ = true;
  replace_file(nullptr);
}

}  // namespace casbook::client
