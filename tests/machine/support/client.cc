#include "machine/support/client.h"

#include "api/book_impl.h"
#include "log/durable.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

bool accepts_commits(const api::Core& core) {
  return (core.store.control().gate.load_acquire() & 1) != 0 && core.store.is_leading() &&
         !core.has_retired();
}

}  // namespace

bool Client::is_connected() const {
  return core_ && host_->memory_losses() == memory_losses_ && accepts_commits(*core_);
}

void Client::note_acknowledgements() {
  if (!core_) return;
  const Position durable = log::durable_position(core_->store);
  while (!pending_.empty() && pending_.front().term() == durable.term() &&
         pending_.front() <= durable) {
    acknowledged_ = pending_.front();
    pending_.pop_front();
  }
}

void Client::disconnect() {
  note_acknowledgements();
  session_.reset();
  book_.reset();
  core_.reset();
}

bool Client::try_connect(Host& host) {
  disconnect();
  const uint64_t memory_losses = host.memory_losses();
  if (!host.daemon().is_running()) return false;
  auto core = api::open_core(host.shared_memory(), host.config().book, arena::Access::read_write);
  if (!core || !accepts_commits(**core)) return false;
  require(api::read_journal_status(**core, {}).directory == host.journal(),
          "the book does not say where its history is");
  // Such a Book does not wait for a resize, so no daemon runs between a call and its comparison.
  Book book = BookAccess::wrap(*core);
  if (book.durable_position().term() != book.position().term()) return false;
  const auto is_undone = [&](Position position) {
    const auto held = book.wait(position, Level::memory, {});
    return !held && held.error().code == Code::undone;
  };
  require(acknowledged_ == Position{} || !is_undone(acknowledged_),
          "the durable commit at lsn " + std::to_string(acknowledged_.lsn()) + " is lost");
  if (std::erase_if(pending_, is_undone) != 0) {
    note("commits undone");
    require(host.config().cluster.is_set() || memory_losses != memory_losses_,
            "commits are lost although the host has kept its memory");
  }
  // A commit of an earlier term is durable with the first one of this term.
  for (; !pending_.empty() && pending_.front() <= book.durable_position(); pending_.pop_front())
    acknowledged_ = pending_.front();
  ledger_.rewind((pending_.empty() ? acknowledged_ : pending_.back()).lsn());
  session_ = must(book.open_session(Level::memory), "open_session");
  book_ = std::move(book);
  core_ = std::move(*core);
  host_ = &host;
  memory_losses_ = memory_losses;
  return true;
}

void Client::go_back_to(Position position) {
  disconnect();
  pending_.clear();
  acknowledged_ = position;
}

std::optional<Error> Client::call(const Call& call) {
  CASBOOK_ASSERT(is_connected());
  const uint64_t lsn = ledger_.model().lsn();
  const Position before = book_->position();
  const test::LedgerOutcome outcome = call(ledger_, *book_, *session_);
  require(outcome.violation.empty(), outcome.violation);
  if (ledger_.model().lsn() != lsn)
    pending_.push_back(std::max(before, Position::of(before.term(), ledger_.model().lsn())));
  note_acknowledgements();
  return outcome.refusal;
}

}  // namespace casbook::machine
