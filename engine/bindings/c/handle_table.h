// Keeps the stamps of handles (core/api/handle_stamps.h) for C, whose struct has no room for them.
//
// For each path of a book and each index, the process lists the accounts that it has seen there.
// The high 16 bits of casbook_account::ledger select one of them. They are 0 unless this process
// has seen an index go to another account. A table outlives its books, as their handles do.
//
// Thread-safe. It takes no lock, because a forked child could inherit a lock that is held.
#pragma once

#include <array>
#include <string>

#include <casbook/c.h>
#include <casbook/handle.h>

#include "base/atomic.h"
#include "base/limits.h"

namespace casbook::bindings {

class HandleTable {
 public:
  static HandleTable& of_book(const std::string& directory, const std::string& name);

  casbook_account for_c(Account account);
  Account from_c(casbook_account handle) const;

 private:
  static constexpr uint32_t kFanOut = 1024;
  static constexpr uint32_t kGenerationShift = 16;
  static_assert(kLedgersMax <= 1U << kGenerationShift);

  template <class T>
  using Link = base::PrivateAtomic<T*>;
  struct Seen {
    uint32_t stamp;
    Link<Seen> next{};
  };
  using Leaf = std::array<Link<Seen>, kFanOut>;
  using Branch = std::array<Link<Leaf>, kFanOut>;

  explicit HandleTable(std::string path) : path_(std::move(path)) {}
  // Returns the target of the link, which it creates from `arguments` if there is none.
  template <class T, class... Arguments>
  static T& follow_or_create(Link<T>& link, const Arguments&... arguments);

  const std::string path_;
  std::array<Link<Branch>, kAccountsMax / kFanOut / kFanOut> branches_{};
  Link<HandleTable> next_{};
};

}  // namespace casbook::bindings
