#include "history/journal_layouts.h"

#include "api/plan.h"
#include "base/assert.h"
#include "commit/store.h"
#include "journal/resize_order.h"

namespace casbook::history {

namespace {

// The records from an order to resize up to the next one.
struct LayoutSection {
  Range range;
  std::optional<journal::ResizeOrder> order{};
};

// Splits the last section at each order up to `last_lsn`, and extends `searched`.
Result<void> split_sections(journal::EntryReader reader, uint64_t last_lsn, Range& searched,
                            std::vector<LayoutSection>& sections) {
  while (searched.last < last_lsn) {
    if (auto skipped = reader.skip_to(searched.last + 1); !skipped) return skipped;
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) break;
    if (reader.end().next_lsn <= searched.first) continue;
    if (const auto order = journal::decode_resize_order((*entry)->body)) {
      sections.back().range.last = searched.last;
      sections.push_back({{searched.last + 1, UINT64_MAX}, order});
    }
    searched.last = reader.end().next_lsn - 1;
  }
  return {};
}

// Returns nothing if the release that gave the order lays books out differently.
std::optional<arena::FixedHeader> plan_layout(const journal::ResizeOrder& order,
                                              const journal::BookShape& any) {
  const auto before = journal::request_of(any, "/");
  if (!before) return {};
  const CreateOptions options{.accounts = order.accounts,
                              .payments = order.payments,
                              .leases = order.leases,
                              .ledgers = order.ledgers,
                              .holds = order.holds};
  auto request = api::plan_arena(before->name, options);
  if (!request) return {};
  request->geometry.hash_seed = before->geometry.hash_seed;
  if (!try_match_layout(order, *request)) return {};
  return journal::shape_of(*request)->header;
}

std::optional<arena::FixedHeader> find_layout(const LayoutSection& section,
                                              std::span<const LayoutPoint> layout_points,
                                              const journal::BookShape& of_segments) {
  const Range same{section.range.first - (section.order ? 0 : 1), section.range.last};
  for (const LayoutPoint& layout_point : layout_points)
    if (same.has(layout_point.position.lsn())) return layout_point.layout;
  if (section.order) return plan_layout(*section.order, of_segments);
  if (section.range.first <= commit::kFirstLsn) return of_segments.header;
  return {};
}

}  // namespace

JournalLayouts find_journal_layouts(const journal::Storage& storage,
                                    std::span<const journal::Segment> segments, Range records,
                                    std::span<const LayoutPoint> layout_points) {
  CASBOOK_ASSERT(!segments.empty() && records.first >= segments.front().header.next_lsn);
  JournalLayouts found{.searched = {records.first, records.first - 1}};
  std::vector<LayoutSection> sections{{{records.first, UINT64_MAX}}};
  found.failure = split_sections(read_entries_from(storage, segments, records.first), records.last,
                                 found.searched, sections);
  if (!found.failure) sections.back().range.last = found.searched.last;
  for (const LayoutSection& section : sections) {
    const auto layout = find_layout(section, layout_points, segments.front().header.shape);
    if (layout && !section.range.is_empty()) found.parts.push_back({section.range, *layout});
  }
  return found;
}

journal::EntryReader read_entries_from(const journal::Storage& storage,
                                       std::span<const journal::Segment> segments, uint64_t lsn) {
  std::vector<journal::Segment> needed;
  for (const journal::Segment& segment : segments) {
    if (segment.header.next_lsn <= lsn) needed.clear();
    needed.push_back(segment);
    needed.back().needed_lsn = lsn;
  }
  return {storage, std::move(needed)};
}

bool try_match_layout(const journal::ResizeOrder& order, arena::CreateRequest& request) {
  const auto matches = [&] {
    const auto shape = journal::shape_of(request);
    return shape && journal::digest_cell_layout(shape->header) == order.layout_digest;
  };
  request.geometry.former_window_ms = order.former_window_ms;
  if (matches()) return true;
  api::reserve_for_growth(request);
  return matches();
}

}  // namespace casbook::history
