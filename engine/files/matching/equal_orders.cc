#include "files/matching/equal_orders.h"

#include <set>

#include "base/clock.h"
#include "base/quote.h"
#include "book/ids/retry_id.h"
#include "files/matching/order_cells.h"
#include "files/plan/id_uses.h"
#include "files/record/file_records.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

constexpr uint64_t kComparedLinksMax = 1000;  // A run has two.
constexpr uint64_t kComparedRowsMax = 100'000;
constexpr int64_t kStrictPeriodMs = 90 * kDayMs;

struct NewOrder {
  uint64_t cells = 0;
  uint64_t id = 0;
  uint64_t line = 0;  // It need not be unique in a pain.001.
};

// What one recorded file has of the orders with the same cells.
struct EqualOrders {
  std::map<uint64_t, bool> ids;  // with whether that order is still in force
  std::string paid_id;
  uint64_t paid_line = 0;
};

NewOrder identify(const FileHeader& header, const OrderCells& cells, const Step& step,
                  std::span<const std::string> headings) {
  return {cells.hash(step, headings), hash_texts({key_of(step.rows[0].own_id(header))}),
          step.rows[0].line};
}

class EqualOrderFinder {
 public:
  EqualOrderFinder(Plan& plan, service::LedgerService& book, const EqualOrderSearch& search)
      : plan_(plan), book_(book), search_(search) {}

  Result<void> run() {
    const auto count = records_.count_entries(FileRecords::kCatalog);
    auto done = count ? compare_latest(*count) : count.error();
    for (const FileEntry* const own : search_.files) {
      const auto same = done ? records_.find_content(own->content) : done.error();
      if (!same) return same.error();
      if (!same->empty() && is_candidate(same->front())) done = compare(same->front());
    }
    for (const auto& [order, text] : found_) plan_.doubt_row(order.first, text);
    return done;
  }

 private:
  // A file that is too large for the rest of the budget does not hide the smaller ones before it.
  Result<void> compare_latest(uint64_t count) {
    constexpr uint64_t kLinksInPage = 64;
    uint64_t rows_left = kComparedRowsMax + 2 * plan_.rows;
    std::set<uint64_t> runs;
    for (uint64_t end = count; end > 0; end -= std::min(end, kLinksInPage)) {
      const uint64_t size = std::min(end, kLinksInPage);
      const auto links = records_.read_links(FileRecords::kCatalog, end - size, size);
      if (!links) return links.error();
      for (auto link = links->rbegin(); link != links->rend(); ++link) {
        if (link->run != 0 && !runs.insert(link->run).second) continue;
        const auto read = records_.read_entry(*link);
        if (!read) return read.error();
        if (!*read) continue;
        const FileEntry& file = **read;
        const bool is_required =
            search_.is_strict && file.time_ms > base::wall_clock_ms() - kStrictPeriodMs;
        if (!is_required && count - end >= kComparedLinksMax) return {};
        if ((!is_required && file.rows > rows_left) || !is_candidate(file)) continue;
        rows_left -= std::min(rows_left, file.rows);
        if (auto compared = compare(file); !compared) return compared;
      }
    }
    return {};
  }

  // A file that is applied again has the same steps, and its latest states say most.
  bool is_candidate(const FileEntry& file) {
    const auto may_share_payer = [&](const FileEntry* own) {
      return !own->has_all_senders() || !file.has_all_senders() || own->shares_sender(file);
    };
    uint64_t steps = file.tag;
    for (const Blob& blob : file.steps) steps += blob.series;
    return std::ranges::any_of(search_.files, may_share_payer) && seen_.insert(steps).second;
  }

  Result<const std::vector<NewOrder>*> list_new_orders(const std::vector<std::string>& headings) {
    std::vector<NewOrder>& orders = new_orders_[headings];
    if (!orders.empty()) return &orders;
    size_t place = 0;
    const auto read = read_steps(plan_, [&](const Step& step) {
      if (search_.is_new[place++])
        orders.push_back(identify(plan_.form.header, cells_, step, headings));
      return Result<void>();
    });
    std::ranges::sort(orders, {}, &NewOrder::cells);
    return read ? Result<const std::vector<NewOrder>*>(&orders) : read.error();
  }

  // An order that the entry has as open may have been paid since.
  Result<std::string> find_paid_id(const FileHeader& header, const Step& step,
                                   const OrderState& state) {
    const auto id = PaymentId::parse(step.rows[0].own_id(header));
    if (id && state.status == Status::paid) return id->value.text();
    if (!id || !state.is_open() || state.reason == Code::payment_conflict) return std::string();
    const auto uses = find_id_uses(book_, std::array{*id, book::make_retry_id(*id)});
    if (!uses) return uses.error();
    return std::ranges::count(*uses, IdUse::taken) > 0 ? id->value.text() : "";
  }

  // A file that also has this very order has meant both. But two tables cannot both own an ID.
  std::string describe(const FileEntry& file, const EqualOrders& same, uint64_t id) const {
    const std::string name = "the file " + base::quoted(file.name);
    const FileEntry& own = *search_.files.front();
    const auto is_table = [](const FileEntry& entry) {
      return entry.kind == FileKind::table && !entry.header.is_of_rejects;
    };
    if (same.ids.contains(id))
      return is_table(own) && is_table(file) && own.tag != file.tag && same.ids.at(id)
                 ? name + " has an unpaid order with the same ID. Only one of the two can be paid"
                 : "";
    if (same.paid_id.empty()) return "";
    return "this order equals line " + std::to_string(same.paid_line) + " of " + name +
           ", which was paid as " + base::quoted(same.paid_id) + " on " +
           format_time(file.time_ms).substr(0, 10) + ". It is a new payment";
  }

  Result<void> compare(const FileEntry& file) {
    const OrderCells cells(file.header);
    const std::vector<std::string> headings = cells_.list_shared_headings(cells);
    const auto listed = list_new_orders(headings);
    if (!listed) return listed.error();
    const std::vector<NewOrder>& orders = **listed;
    // A later version may have withdrawn what an earlier one has as rejected.
    const bool is_latest = compared_names_.insert(file.tag + file.number).second;
    std::map<uint64_t, EqualOrders> equal;
    Result<std::string> paid_id = std::string();
    auto read = records_.visit_orders(file, [&](const Step& step, const OrderState& state) {
      const NewOrder order = identify(file.header, cells, step, headings);
      if (!paid_id || !std::ranges::binary_search(orders, order.cells, {}, &NewOrder::cells))
        return;
      EqualOrders& same = equal[order.cells];
      const bool is_in_force = is_latest || state.status != Status::rejected;
      same.ids[order.id] = is_in_force;
      if (!is_in_force) return;
      if (!same.paid_id.empty() || !(paid_id = find_paid_id(file.header, step, state))) return;
      same.paid_id = *paid_id;
      same.paid_line = order.line;
    });
    if (!read && read.error().code == Code::damaged) {
      plan_.warnings.push_back("the record of the file " + base::quoted(file.name) +
                               " is incomplete, so its orders are not compared");
      return {};
    }
    if (!read || !paid_id) return read ? paid_id.error() : read;
    for (const auto& [hash, same] : equal) {
      auto order = std::ranges::lower_bound(orders, hash, {}, &NewOrder::cells);
      for (; order != orders.end() && order->cells == hash; ++order)
        if (const std::string text = describe(file, same, order->id); !text.empty())
          found_.try_emplace({order->line, order->id}, text);
    }
    return {};
  }

  Plan& plan_;
  service::LedgerService& book_;
  const EqualOrderSearch& search_;
  const OrderCells cells_{plan_.form.header};
  FileRecords records_{book_};
  std::map<std::vector<std::string>, std::vector<NewOrder>> new_orders_;  // by compared headings
  std::set<uint64_t> seen_;
  std::set<uint64_t> compared_names_;
  std::map<std::pair<uint64_t, uint64_t>, std::string> found_;  // by line and ID
};

}  // namespace

Result<void> find_equal_orders(Plan& plan, service::LedgerService& book,
                               const EqualOrderSearch& search) {
  if (std::ranges::count(search.is_new, true) == 0) return {};
  return EqualOrderFinder(plan, book, search).run();
}

}  // namespace casbook::files
