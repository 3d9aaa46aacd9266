// How far a client knows its book to be durable, so that it can refuse one that has lost a part of
// that. After a snapshot of its whole machine, a book cannot notice the loss itself.
//
// Each incarnation of each group has its own mark. A restore, a recovery and a renumbering begin an
// incarnation, so the client follows them. A failover, a resize and a move keep every position.
#pragma once

#include <map>
#include <set>
#include <vector>

#include <casbook/result.h>
#include <casbook/types.h>
#include "service/requests/link_requests.h"

namespace casbook::api {
struct Core;
}

namespace casbook::client {

using service::LogOutline;

LogOutline read_outline(const api::Core& core);

class DurableMarks {
 public:
  enum class Finding : uint8_t {
    kept,
    behind,  // The file lacks a mark, but another host may have it, or this one later.
    lost
  };

  // Precondition for both: the lineage is not empty, and the file has been accepted.
  void note(const LogOutline& file) { note(file, file.durable); }
  // The position is durable in that file, or in one that has succeeded it.
  void note(const LogOutline& file, Position position);
  // The marks must be older than the outline.
  Finding judge(const LogOutline& file) const;
  // Remembers the loss, since the book can grow until its positions no longer show it.
  void condemn(const LogOutline& file) { excluded_.insert(file.lineage.back()); }

  // Returns whether an earlier copy should be replaced, which a rising mark causes ten times a
  // second.
  bool has_outdated(const DurableMarks& copy) const;

 private:
  struct Mark {
    Position position;
    uint64_t opener = 0;
  };
  static bool contains(const LogOutline& file, const Mark& mark);

  std::map<uint64_t, Mark> marks_;  // by incarnation
  std::set<uint64_t> excluded_;     // incarnations that have lost a mark, or have a successor
  int64_t noted_ns_ = 0;
};

// Returns the error for a file that has not kept the marks.
Error describe_finding(DurableMarks::Finding finding, Code code);

}  // namespace casbook::client
