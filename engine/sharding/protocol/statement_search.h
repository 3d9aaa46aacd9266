// Reads the history of an account from all groups in which it has been. Each ownership interval
// names the group of the one before it, so only those groups are asked, and only as far back as
// necessary.
#pragma once

#include "protocol/group_reader.h"

namespace casbook::sharding {

// A record in the history of an account. It stays valid after moves and removals.
struct GroupCursor {
  static constexpr uint64_t kTerms = 32;

  uint32_t group = 0;  // 0: none
  uint64_t lsn = 0;
  // Modulo kTerms. If it is given, the record must still be a line of that term, despite a restore.
  std::optional<uint64_t> term{};
};

struct StatementQuery {
  std::optional<int64_t> from_ms{};
  std::optional<int64_t> to_ms{};
  bool is_newest_first = false;
  GroupCursor cursor{};
  uint32_t count = 100;
  // Such a page goes forward. Without a start, it begins after the last gap instead of failing.
  bool wants_opening = false;
};

struct GroupStatement {
  struct Line {
    PastPayment payment;
    HistoryLine effect;
  };

  std::vector<Line> lines{};
  GroupCursor next{};
  PastBalance opening{};
  bool is_behind_gap = false;
};

// All calls fail as GroupReader::ask() does, and with slot_moving unless the account is in this
// group.
class StatementSearch {
 public:
  StatementSearch(const GroupReader& groups, const ExternalId& account)
      : groups_(groups), account_(account) {}

  Result<GroupStatement> read_page(const StatementQuery& query);
  Result<PastBalance> read_balance_before(int64_t time_ms);
  // Returns each group in which the account has been, beginning with this one.
  Result<std::vector<uint32_t>> list_groups();

 private:
  // The moment after a record. A greater index is an earlier interval.
  struct Point {
    size_t interval = 0;
    uint64_t lsn = UINT64_MAX;

    bool operator<(const Point& other) const {
      return std::pair(other.interval, lsn) < std::pair(interval, other.lsn);
    }
  };

  // Returns false if the account has no interval with that index. Precondition: it has the later
  // ones.
  Result<bool> load_interval(size_t index);
  Error name_readable_period(Error error) const;
  // Returns the latest interval that is wanted, or else the first of all.
  Result<size_t> find_ownership_interval(
      const std::function<bool(const book::OwnershipInterval&)>& is_wanted);
  Result<Point> find_time(int64_t time_ms);
  Result<Point> find_cursor(const GroupCursor& cursor);
  Result<Point> find_begin(const StatementQuery& query, GroupStatement& page);
  Result<Point> find_end(const StatementQuery& query);
  Result<PastBalance> read_balance(const Point& point);
  Result<bool> add_lines(size_t index, const Point& begin, const Point& end,
                         const StatementQuery& query, GroupStatement& page);

  const GroupReader& groups_;
  const ExternalId account_;
  std::map<uint32_t, book::OwnershipHistory> listed_;  // by group
  std::vector<book::OwnershipInterval> ownership_;     // newest first
};

}  // namespace casbook::sharding
