// What the answers of both backends have in common.
#pragma once

#include "client/calls/backend.h"

namespace casbook::client {

// An empty page from such a host would hide payments from a subscriber.
inline Error host_is_stale() {
  return base::error_of(Code::not_leader, "the host has lost contact with its cluster");
}

template <class T>
Result<AnyAnswer> as_answer(Result<T> result) {
  if (!result) return result.error();
  return AnyAnswer(std::move(*result));
}

template <class T>
Result<AnyAnswer> as_done(const Result<T>& result) {
  if (!result) return result.error();
  return AnyAnswer(Done{});
}

}  // namespace casbook::client
