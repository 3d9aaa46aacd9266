// The cells by which an order is compared with an order of another file.
//
// The book compares only what it stores with a payment. A month or an invoice number in a column
// that is not read tells two orders apart just as well. A status does not.
#pragma once

#include <map>

#include "files/plan/apply_step.h"

namespace casbook::files {

class OrderCells {
 public:
  explicit OrderCells(const FileHeader& header);

  // Returns the simplified headings of the columns beside the payment that both files have.
  // It omits unread IDs and row numbers, because each export numbers its rows again.
  std::vector<std::string> list_shared_headings(const OrderCells& other) const;
  // The hashes cover the payment and its due days, and all further cells or only the named ones.
  uint64_t hash(const Step& step) const { return hash(step, headings_); }
  uint64_t hash(const Step& step, std::span<const std::string> headings) const;
  // Returns a text such as `Month is "November" instead of "December"`, or "" if no cell differs.
  std::string describe_differences(const Step& step, const OrderCells& others,
                                   const Step& other) const;

 private:
  uint64_t hash_row(const PlannedRow& row, std::span<const std::string> headings) const;
  std::string describe_row(const PlannedRow& row, const OrderCells& others,
                           const PlannedRow& other) const;
  std::string_view find(const PlannedRow& row, const std::string& heading) const;

  const FileHeader& header_;
  std::map<std::string, size_t> places_;  // by heading
  std::vector<std::string> headings_;
};

}  // namespace casbook::files
