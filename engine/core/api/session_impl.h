// Session's inside: its place in one file of the book, a session slot with what commits from it,
// and how it gets another place where the book has moved.
#pragma once

#include <array>
#include <optional>
#include <utility>

#include <casbook/session.h>

#include "api/book_impl.h"
#include "api/session_entry.h"
#include "base/clock.h"
#include "book/pay/attempt_floors.h"
#include "book/pay/compound_payer.h"
#include "book/file_block.h"

namespace casbook {

struct Session::Impl {
  struct Place {
    Place(std::shared_ptr<api::Core> shared, uint32_t slot)
        : core(std::move(shared)),
          writer(core->store, slot),
          payer(writer, core->tables),
          leases(core->store, core->attachment->ref(), &core->lives) {
      leases.set_stamp_check([this](std::string_view name, commit::WriteSet& set) {
        return book::guard_floor(writer, core->tables, book::floor_id_of_lease(name), set);
      });
    }
    ~Place() {
      if (!core->is_forked()) core->attachment->close_session(writer.session());
    }
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    // Composes book and lease: a guard is the lease's holder word, whose version is the token.
    book::Guard guard_of(const Lease& lease) {
      return {leases.table().unit_of(locate(lease)), lease::kHolder, lease.token.value};
    }
    // Returns this file's handle for a lease that may have been granted in an earlier one, and so
    // in an earlier term. Relaxed: a session has seen the term in which its file began.
    Lease locate(const Lease& handle) {
      const uint64_t term = core->store.control().gate.load_relaxed() >> 1;
      return handle.token.term() < term ? find_moved(handle) : handle;
    }
    book::CompoundPayer& compound_payer() {
      if (!compound) compound = std::make_unique<book::CompoundPayer>(writer, core->tables);
      return *compound;
    }
    // Reads the whole table of leases, unless it remembers the answer.
    Lease find_moved(const Lease& handle);

    std::shared_ptr<api::Core> core;
    log::LogWriter writer;
    book::Payer payer;
    std::unique_ptr<book::CompoundPayer> compound;  // made at its first use
    lease::Leases leases;
    std::array<std::pair<Lease, Lease>, 17> found_leases{};  // handles, and find_moved() of them
  };

  // Limits how long the session's calls wait for a resize, while it lives.
  class ResizeWait {
   public:
    ResizeWait(Impl& session, std::chrono::milliseconds wait)
        : session_(session), before_(std::exchange(session.resize_wait, wait)) {}
    ~ResizeWait() { session_.resize_wait = before_; }
    ResizeWait(const ResizeWait&) = delete;
    ResizeWait& operator=(const ResizeWait&) = delete;

   private:
    Impl& session_;
    const std::chrono::milliseconds before_;
  };

  Impl(std::shared_ptr<Book::Impl> of, std::shared_ptr<api::Core> core, uint32_t slot,
       std::optional<Level> level)
      : book(std::move(of)), chosen_level(level) {
    place.emplace(std::move(core), slot);
  }

  bool is_forked() const { return place->core->is_forked(); }
  // Returns the level of a payment or a lease. The caller has entered the session.
  Level level_of(Until until = {}) const {
    if (until.level) return *until.level;
    return chosen_level ? *chosen_level : book->default_level(*place->core);
  }
  // These two commit on this host, and wait for no level. The caller has entered the session.
  Result<Receipt> pay_in_memory(const Payment& payment);
  void pay_batch_in_memory(std::span<const Payment> payments, std::span<Result<Receipt>> answers);
  // These two commit a single request in steps. The first starts to load its cells. The second
  // requires a session that is pinned to its file, and no terms if the kind is `payment`.
  void prefetch(const PaymentRequest& request, book::Payer::Key& key);
  Result<Receipt> commit_prefetched(const PaymentRequest& request, const book::Payer::Key& key);
  Result<Receipt> pay_at_level(const Payment& payment, Until until);
  void pay(const Payment& payment, const book::Payer::Key& key, Result<Receipt>& answer);
  void pay_guarded(const Payment& payment, const book::Payer::Key& key, Result<Receipt>& answer);
  // Nothing is committed here any more: tries again where the book has moved, else says why. True:
  // the session has another place now.
  bool retry_after_move(const Payment& payment, Result<Receipt>& answer);
  // Does that if the book is shut, and counts what stays refused. Returns the same.
  bool handle_refusal(const Payment& payment, Result<Receipt>& answer);
  // Goes to where the book is. Errors: those of Book::Impl::share_current(), sessions_full.
  Result<void> follow_book();
  // Does the same, and waits while the book is being resized. Also book_closed: it still is.
  Result<void> arrive();
  // Returns whether a call that was refused with this code can be repeated now, because a single
  // host's resize has ended. Waits for that.
  bool outlast_resize(Code refusal);
  // Returns whether a call should be repeated because the daemon is enlarging a table, and sleeps
  // briefly if so. `until_ns` is the end of the call's wait. If it is 0, this function sets it.
  bool await_growth(const Error& refusal, int64_t& until_ns) const;
  template <class Work>
  auto commit_dated(Work work);  // session_leases.cc
  // Runs what commits, or may, in the place where this session is by now.
  template <class Work>
  auto commit(Work work) -> decltype(work(std::declval<Place&>()));
  // Runs `work`, and waits for the position that its answer or its refusal shows.
  template <class Answer, class Work>
  Result<Answer> at_level(Until until, Position Answer::*shown, Work work);
  // Returns the first receipt, and `receipts` gets them all.
  Result<Receipt> pay_compound(const book::Compound& request, Until until,
                               std::span<Receipt> receipts);
  // The same, but asks the daemon for what the record ring has lost: the originals of refunds, and
  // the amounts of balancing payments that are replayed.
  Result<void> submit(book::Compound request, Until until, std::span<Receipt> receipts);
  // A forwarded call has no slot, so the leader refuses it if the ID is ambiguous.
  Result<HoldInfo> void_hold(const PaymentId& hold, Until until, std::string_view by, book::PayerSlot slot);
  Result<Receipt> submit_one(const Payment& payment, const PaymentTerms& terms, Until until);
  Result<std::vector<Receipt>> submit_list(const book::Compound& list, Until until);
  // Returns null if the book has no history, or the caller has no time to wait for it.
  std::shared_ptr<api::Core> core_for_history(Until until) const;

  // See book/pay/file_blocks.h.
  Result<void> write_file_blocks(book::FileBlockKey first, std::string_view bytes, Until until);
  Result<Grant> renew_here(const Lease& lease, std::chrono::milliseconds ttl);
  Result<Released> release_here(const Lease& lease, uint64_t operation_id);
  // Errors: forked, level_unavailable; those of arrive().
  Result<void> expect_level(Level level);

  // --- forward/session_forwarding.h
  bool forwards() const { return book->forwards(*place->core); }
  bool leads();
  // Returns local(). In a cluster, it returns remote(CallOptions) instead if another
  // host leads, or if a change of leader has made local() fail.
  template <class Local, class Remote>
  auto anywhere(std::chrono::milliseconds timeout, Local local, Remote remote) -> decltype(local());
  // The same, where the remote part is to forward make_call().
  template <class Local, class MakeCall>
  auto here_or_forwarded(std::chrono::milliseconds timeout, Local local, MakeCall make_call)
      -> decltype(local());
  template <class Call>
  Result<typename Call::Answer> forward(Call call, const api::CallOptions& options);
  api::Caller& caller();
  void await(api::ForwardedCall& call, const std::stop_token& stop = {});
  template <class Answer>
  Result<Answer> await_answer(api::ForwardedCall& call);
  // Returns the name under which the session acquires leases in a cluster.
  arena::HolderName name_holder();

  // How often one call is repeated for resizes that follow each other.
  static constexpr uint32_t kResizesOutlastedMax = 4;

  // How long payments take, of one in so many: a prime, so that no pattern of a caller keeps step.
  static constexpr uint32_t kSampledOneIn = 251;
  // When this payment began; 0: it is no sample. Two clock reads of one, a countdown of the others.
  int64_t begin_sample() {
    if (--until_sample != 0) [[likely]]
      return 0;
    until_sample = kSampledOneIn;
    return base::monotonic_ns();
  }
  void end_sample(int64_t begun_ns, const Result<Receipt>& answer) const;

  api::SessionUser user{};
  std::shared_ptr<Book::Impl> book;
  std::optional<Level> chosen_level;  // by Book::open_session()
  std::optional<Place> place;
  uint32_t until_sample = kSampledOneIn;
  std::chrono::milliseconds resize_wait = std::chrono::milliseconds::max();
  std::shared_ptr<api::Caller> own_caller;  // made at its first use
  // If these are set, they take the place of the attachment and of the process's user.
  std::optional<arena::HolderName> holder;
  std::optional<uint32_t> acting_uid;
};

// Between a session and its inside, for forwarding.
struct SessionAccess {
  using Impl = Session::Impl;

  static Impl& impl_of(Session& session) { return *session.impl_; }
  static Book book_of(const Session& session) { return session.share_book(); }
};

}  // namespace casbook
