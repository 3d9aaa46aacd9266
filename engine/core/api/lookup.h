// The three answers to a search for a payment or a hold.
#pragma once

#include <utility>

#include <casbook/result.h>

#include "base/assert.h"

namespace casbook::api {

// Exactly one of is_found(), is_absent() and is_unknown() is true. Unlike a Result, a Lookup does
// not convert to bool, so a caller cannot mistake a search that failed for one that found nothing.
template <class T>
class [[nodiscard]] Lookup {
 public:
  explicit Lookup(Result<T> result) : result_(std::move(result)) {}

  bool is_found() const { return static_cast<bool>(result_); }
  bool is_absent() const { return has_code(Code::payment_missing) || has_code(Code::hold_missing); }
  bool is_unknown() const { return !is_found() && !is_absent(); }
  // An answer is unknown either because this host no longer has the records, or because reading
  // them has failed.
  bool is_in_gap() const { return has_code(Code::past_missing); }
  bool has_failed() const { return is_unknown() && !is_in_gap(); }

  const T& operator*() const {
    CASBOOK_ASSERT(is_found());
    return *result_;
  }
  const T* operator->() const { return &**this; }
  const Error& error() const {
    CASBOOK_ASSERT(!is_found());
    return result_.error();
  }

 private:
  bool has_code(Code code) const { return !result_ && result_.error().code == code; }

  Result<T> result_;
};

}  // namespace casbook::api
