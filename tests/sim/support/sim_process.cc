#include "sim/support/sim_process.h"

#include "api/session_impl.h"
#include "base/sleep.h"

namespace casbook::test {

namespace {

constexpr int64_t kProcessPollNs = 4 * kSimMs;  // It replaces the wake of a futex.
constexpr int64_t kProcessWakeNs = 30 * kSimUs;

SimProcess* running_process = nullptr;

}  // namespace

void SimProcess::start(Work work) {
  CASBOOK_ASSERT(!is_busy());
  if (!host_.is_powered() || !attach()) return;
  coroutine_ = std::make_unique<Coroutine>([this, work = std::move(work)] {
    try {
      work(*book_, *session_);
    } catch (const Killed&) {
      // Unwinding has released the mappings that the call held.
    }
  });
  resume();
}

void SimProcess::kill() {
  is_killed_ = true;
  if (coroutine_) resume();
  CASBOOK_ASSERT(!is_busy());
  is_killed_ = false;
  // A killed process does not wait for its host's rebuild, so that wait times out at once.
  const auto outer_hook = std::exchange(
      base::sleep_hook, +[](int64_t) { base::injected_clock.virtual_ns += 60 * kSimSecond; });
  session_.reset();
  book_.reset();
  base::sleep_hook = outer_hook;
  base::injected_clock.virtual_ns = events_.now();
}

bool SimProcess::attach() {
  if (session_) return true;
  host_.enter();
  auto book = Book::attach(SimBook::kName, host_.directory());
  auto session = book ? book->open_session(Level::memory) : book.error();
  if (!session) return false;
  book_ = std::move(*book);
  session_ = std::move(*session);
  const auto make_caller = [this] {
    const auto wake = [this] { wake_at(events_.now() + kProcessWakeNs); };
    return std::make_shared<api::Caller>(make_sim_line(host_, traffic_, wake));
  };
  SessionAccess::Impl& inside = SessionAccess::impl_of(*session_);
  inside.own_caller = make_caller();
  // A real daemon has a file from which its clients take such a name.
  inside.holder = arena::HolderName{arena::kHostHolderMark << 48 | host_.id(), host_.id()};
  BookAccess::impl_of(*book_).return_caller(make_caller());
  return true;
}

void SimProcess::resume() {
  CASBOOK_ASSERT(running_process == nullptr);
  ++resumptions_;
  host_.enter();
  running_process = this;
  const auto outer_hook = std::exchange(base::sleep_hook, sleep_until);
  coroutine_->resume();
  base::sleep_hook = outer_hook;
  running_process = nullptr;
  if (coroutine_->is_done()) coroutine_.reset();
}

void SimProcess::wake_at(int64_t ns) {
  events_.at(ns, [this, resumptions = resumptions_] {
    if (coroutine_ && resumptions == resumptions_) resume();
  });
}

void SimProcess::sleep_until(int64_t ns) {
  SimProcess& process = *running_process;
  const int64_t now_ns = process.events_.now();
  if (process.host_.is_leading()) process.host_.demand();
  process.wake_at(std::clamp(ns, now_ns + kProcessWakeNs, now_ns + kProcessPollNs));
  process.coroutine_->suspend();
  if (process.is_killed_) throw Killed{};
}

}  // namespace casbook::test
