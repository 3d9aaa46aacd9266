// The tables of bench_replicated.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "durable/effort.h"
#include "served/place.h"
#include "table.h"

namespace casbook::bench {

// Which of casbook's rows are wanted.
class Rows {
 public:
  // False: there is no such row.
  bool add(const std::string& name) {
    static const std::vector<std::string> kNames = {"durable", "together",
                                                    "failover", "loss",    "any-host"};
    named_.push_back(name);
    return std::find(kNames.begin(), kNames.end(), name) != kNames.end();
  }
  bool are_all() const { return named_.empty(); }
  bool have(const char* name) const {
    return are_all() || std::find(named_.begin(), named_.end(), name) != named_.end();
  }

 private:
  std::vector<std::string> named_;  // none: all
};

// {what, compared with, casbook, ratio}
void add_casbook_rows(const Place& place, const Effort& effort, const Rows& rows, Table& table);
// The same columns, for a caller on a follower.
void add_any_host_rows(const Place& place, const Effort& effort, Table& table);

}  // namespace casbook::bench
