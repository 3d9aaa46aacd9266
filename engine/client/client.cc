#include <casbook/client.h>

#include "base/processor.h"
#include "client/calls/dispatcher.h"
#include "client/calls/job_leases.h"
#include "client/local/local_backend.h"
#include "client/remote/remote_backend.h"
#include "service/requests/validation.h"

namespace casbook::client {

Result<Client> Client::open(std::string_view book, const ClientOptions& options) {
  if (const char* const why = base::why_processor_is_unfit())
    return base::error_of(Code::io_error, why);
  if (auto sound = check_options(options); !sound) return sound.error();
  // An error quotes a name, and must not quote the password of a mistyped URL.
  const bool is_url = book.find_first_of(":@") != book.npos;
  auto backend = is_url ? open_remote_backend(book, options) : open_local_backend(book, options);
  if (!backend) return backend.error();
  const auto number = (*backend)->find_book_number();
  if (!number) return number.error();
  auto dispatcher = Dispatcher::start(std::move(*backend), options, read_job_fences(*number));
  if (!dispatcher) return dispatcher.error();
  return Client(std::move(*dispatcher));
}

Result<Client> Client::reopen() const {
  auto dispatcher = dispatcher_->reopen();
  if (!dispatcher) return dispatcher.error();
  return Client(std::move(*dispatcher));
}

Client::Client(std::unique_ptr<Dispatcher> dispatcher) : dispatcher_(std::move(dispatcher)) {}

Client::Client(Client&&) noexcept = default;

Client& Client::operator=(Client&& other) noexcept {
  Client former(std::move(other));
  dispatcher_.swap(former.dispatcher_);
  return *this;
}

Client::~Client() {
  // A forked child has no threads to join, and a mutex may be locked for good.
  if (dispatcher_ && dispatcher_->is_forked())
    (void)dispatcher_.release();  // NOLINT(bugprone-unused-return-value)
}

Resolved<AnyAnswer> Client::call(const AnyRequest& request, Timeout timeout,
                                 const std::stop_token& stop) {
  return dispatcher_->call(request, timeout, stop);
}

std::optional<Resolved<AnyAnswer>> Client::submit(const AnyRequest& request, uint64_t tag,
                                                  Timeout timeout) {
  return dispatcher_->submit(request, tag, timeout);
}

std::optional<Resolved<AnyAnswer>> Client::submit_loss_wait(const HeldLease& lease, uint64_t tag) {
  return dispatcher_->submit_loss_wait(lease, tag);
}

std::vector<Completed> Client::collect(std::chrono::milliseconds wait, size_t count_max) {
  return dispatcher_->collect(wait, count_max);
}

int Client::descriptor() const { return dispatcher_->descriptor(); }

void Client::cancel(uint64_t tag) { dispatcher_->cancel(tag); }

void Client::close() { dispatcher_->close(); }

HeldLease::HeldLease(std::shared_ptr<Holding> holding) : holding_(std::move(holding)) {
  CASBOOK_ASSERT(holding_ != nullptr);
}

const Fence& HeldLease::fence() const {
  if (holding_->members().empty()) return holding_->fence();
  throw_bad_access(
      base::bad_argument("a lock on several names has a fence for each: use fences()"));
}

std::vector<Fence> HeldLease::fences() const {
  std::vector<Fence> all;
  for (const HeldLease& member : holding_->members()) all.push_back(member.fence());
  if (all.empty()) all.push_back(holding_->fence());
  return all;
}

void HeldLease::release_soon() const { holding_->release_soon(); }

LeaseState HeldLease::state() const { return holding_->status().state; }

std::chrono::nanoseconds HeldLease::remaining() const { return holding_->status().remaining; }

bool HeldLease::wait_for_loss(std::chrono::milliseconds wait, const std::stop_token& stop) const {
  return holding_->wait_for_loss(wait, stop);
}

}  // namespace casbook::client
