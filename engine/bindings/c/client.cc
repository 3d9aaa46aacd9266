// The functions of <casbook/c_client.h>. No exception leaves them, and they keep nothing per
// thread.
#include "c/boundary.h"
#include "c/client_conversions.h"

// NOLINTBEGIN(readability-identifier-naming): the names of C
struct casbook_client {
  casbook::client::Client client;
};
struct casbook_stop {
  std::stop_source source;
};
// NOLINTEND(readability-identifier-naming)

namespace casbook::bindings {

namespace {

// Lets `work` fill an outcome, copies it to `theirs` unless that is null, and returns its code.
// The outcome of a pending request is written before it starts, because its collector may fill or
// free it at once.
template <class Work>
int deliver(casbook_outcome* theirs, uint64_t tag, Work work) {
  if (theirs && !has_valid_size(*theirs)) return CASBOOK_BAD_ARGUMENT;
  const Out out(theirs, "outcome");
  casbook_outcome ours = blank_outcome(tag);
  try {
    work(ours);
  } catch (const abi::__forced_unwind&) {
    throw;  // See answer().
  } catch (...) {
    describe_current_exception(ours);
  }
  if (ours.code != CASBOOK_PENDING) out.put(ours);
  return ours.code;
}

// Returns 0, or the code of what `work` throws.
template <class Work>
int run_guarded(Work work) {
  return deliver(nullptr, 0, [&](casbook_outcome&) { work(); });
}

// Lets `start` submit a request, and delivers its outcome if it has ended at once.
template <class Start>
int deliver_submitted(casbook_outcome* theirs, uint64_t tag, Start start) {
  if (!theirs) return CASBOOK_BAD_ARGUMENT;
  return deliver(theirs, tag, [&](casbook_outcome& into) {
    casbook_outcome pending = into;
    pending.code = CASBOOK_PENDING;
    Out(theirs, "outcome").put(pending);
    if (auto ended = start())
      describe_outcome(std::move(*ended), into);
    else
      into.code = CASBOOK_PENDING;
  });
}

client::Client& client_of(casbook_client* handle) { return given(handle, "client")->client; }

std::stop_token token_of(const casbook_stop* stop) {
  return stop ? stop->source.get_token() : std::stop_token();
}

}  // namespace

extern "C" {

CASBOOK_EXPORT int casbook_client_open(const char* book, const casbook_client_options* options,
                                       casbook_client** handle, casbook_outcome* outcome) {
  if (handle) *handle = nullptr;
  return deliver(outcome, 0, [&](casbook_outcome& into) {
    casbook_client*& opened = *given(handle, "client");
    opened = new casbook_client{
        *client::Client::open(given(book, "book"), read_client_options(options))};
    into.resolution = CASBOOK_PAID;
  });
}

CASBOOK_EXPORT void casbook_client_close(casbook_client* handle) {
  run_guarded([&] { client_of(handle).close(); });
}

CASBOOK_EXPORT void casbook_client_free(casbook_client* handle) { delete handle; }

CASBOOK_EXPORT int casbook_client_call(casbook_client* handle,
                                       const casbook_client_request* request,
                                       const casbook_stop* stop, casbook_outcome* outcome) {
  if (!outcome) return CASBOOK_BAD_ARGUMENT;
  return deliver(outcome, 0, [&](casbook_outcome& into) {
    const TimedRequest timed = read_client_request(request);
    describe_outcome(client_of(handle).call(timed.request, timed.timeout, token_of(stop)), into);
  });
}

CASBOOK_EXPORT int casbook_client_submit(casbook_client* handle,
                                         const casbook_client_request* request, uint64_t tag,
                                         casbook_outcome* outcome) {
  return deliver_submitted(outcome, tag, [&] {
    const TimedRequest timed = read_client_request(request);
    return client_of(handle).submit(timed.request, tag, timed.timeout);
  });
}

CASBOOK_EXPORT int casbook_client_submit_loss_wait(casbook_client* handle,
                                                   const casbook_held_lease* held, uint64_t tag,
                                                   casbook_outcome* outcome) {
  return deliver_submitted(outcome, tag, [&] {
    return client_of(handle).submit_loss_wait(given(held, "lease")->lease, tag);
  });
}

CASBOOK_EXPORT int casbook_client_collect(casbook_client* handle, int64_t wait_ms,
                                          casbook_outcome* outcomes, uint32_t capacity,
                                          uint32_t* count) {
  return run_guarded([&] {
    *given(count, "count") = 0;
    expect(capacity > 0, "capacity", "at least 1");
    const Out out(given(outcomes, "outcomes"), "outcomes");
    for (client::Completed& one : client_of(handle).collect(read_duration(wait_ms), capacity)) {
      casbook_outcome ours = blank_outcome(one.tag);
      describe_outcome(std::move(one.outcome), ours);
      out.put(ours, (*count)++);
    }
  });
}

CASBOOK_EXPORT int casbook_client_descriptor(const casbook_client* handle) {
  return handle ? handle->client.descriptor() : -1;
}

CASBOOK_EXPORT void casbook_client_cancel(casbook_client* handle, uint64_t tag) {
  run_guarded([&] { client_of(handle).cancel(tag); });
}

CASBOOK_EXPORT int casbook_held_lease_state(const casbook_held_lease* held, int64_t* remaining_ms) {
  if (remaining_ms)
    *remaining_ms = held ? held->lease.remaining() / std::chrono::milliseconds(1) : 0;
  return held ? static_cast<int>(held->lease.state()) : int{CASBOOK_ENDED};
}

CASBOOK_EXPORT int casbook_held_lease_wait_for_loss(const casbook_held_lease* held, int64_t wait_ms,
                                                    const casbook_stop* stop) {
  bool is_lost = true;  // If the wait fails, the holder had better stop.
  run_guarded([&] {
    is_lost = given(held, "lease")->lease.wait_for_loss(read_duration(wait_ms), token_of(stop));
  });
  return is_lost;
}

CASBOOK_EXPORT casbook_stop* casbook_stop_new() {
  casbook_stop* stop = nullptr;
  run_guarded([&] { stop = new casbook_stop; });
  return stop;
}

CASBOOK_EXPORT void casbook_stop_request(casbook_stop* stop) {
  // The cancelled caller may free the stop before this returns, so it works on a copy.
  if (stop) std::stop_source(stop->source).request_stop();
}

CASBOOK_EXPORT void casbook_stop_free(casbook_stop* stop) { delete stop; }

}  // extern "C"

}  // namespace casbook::bindings
