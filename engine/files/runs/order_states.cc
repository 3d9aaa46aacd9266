#include "files/runs/order_states.h"

#include "book/ids/retry_id.h"
#include "files/forecast/apply_check.h"
#include "files/matching/lost_ids.h"
#include "files/matching/reused_ids.h"
#include "files/plan/id_uses.h"
#include "files/plan/retry_ids.h"
#include "files/record/file_records.h"
#include "files/runs/table_corrections.h"

namespace casbook::files {

namespace {

// Makes a recorded step ready to be looked up. Returns false if it is not a valid request.
bool try_reopen(const Plan& plan, Step& step) {
  for (PlannedRow& row : step.rows) {
    if (plan.find_ledger(row.text(plan.form.header).ledger) != row.ledger) return false;
    row.reject = {};
    row.detail.clear();
    row.retry_id.clear();
  }
  std::vector<service::NamedRequest> requests;
  return static_cast<bool>(make_requests(step, plan.form.header, plan.ledgers, requests));
}

// An order that never reached the book may since have been corrected and paid under its ID.
Result<void> supersede_if_used(client::CommandBook& book, const FileEntry& entry, Order& order) {
  const auto id = PaymentId::parse(order.step().rows[0].own_id(entry.header));
  if (!id || order.state.reason == Code::payment_conflict) return {};
  const auto uses = find_id_uses(book, std::array{*id, book::make_retry_id(*id)});
  if (!uses) return uses.error();
  if (std::ranges::count(*uses, IdUse::taken) > 0)
    order.state = {Status::superseded, Code::payment_conflict,
                   "a payment with other content has its ID", false, order.state.is_reported};
  return {};
}

}  // namespace

void note_answer(OrderState& state, const Step& step, const Error* why) {
  if (state.is_open() && (!why || is_rejected_as_paid(step)))
    state = {.status = Status::paid, .is_retried = !step.rows[0].retry_id.empty()};
  if (state.status == Status::paid && !step.is_rejected()) state.detail = step.rows[0].detail;
  if (!state.is_open()) return;
  const bool is_verdict = is_verdict_on_row(why->code);
  state.status =
      is_verdict || (state.is_reported && step.is_rejected()) ? Status::rejected : Status::waiting;
  if (state.is_reported && !is_verdict) return;
  state.reason = why->code;
  state.detail = why->detail;
}

Result<RecordedFile> read_current_file(client::CommandBook& book, const FileEntry& entry) {
  auto file = FileRecords(book).read_file(entry);
  if (!file) return file;
  Plan plan;
  plan.form.header = entry.header;
  plan.ledgers = book.ledgers();
  std::vector<Order*> planned;
  std::vector<Order*> unmatched;
  for (Order& order : file->orders) {
    const bool is_contested = order.state.is_contested();
    if (!order.state.is_open() && !is_contested) continue;
    if (is_contested) order.state.reason = {};
    Step step = order.step();
    const bool is_valid = try_reopen(plan, step);
    if (is_contested && !is_valid) continue;
    (is_valid ? planned : unmatched).push_back(&order);
    if (auto added = is_valid ? plan.steps.add(pack(step)) : Result<void>(); !added)
      return added.error();
  }
  auto done = plan.steps.flush();
  if (!done) return done.error();
  if (auto assigned = assign_retry_ids(plan, book, false); !assigned) return assigned.error();
  if (auto marked = compare_paid_rows(plan, book, {entry.tag}, entry.name); !marked)
    return marked.error();
  done = recall_answers(plan, book, [&](uint64_t place, const Step& step, const Error* why) {
    if (why && why->code == Code::payment_conflict)
      unmatched.push_back(planned[place]);
    else if (!why || why->code != Code::payment_missing)
      note_answer(planned[place]->state, step, why);
  });
  for (Order* const order : unmatched)
    if (done) done = supersede_if_used(book, entry, *order);
  if (done && entry.kind == FileKind::table) done = supersede_withdrawn_orders(*file, book);
  if (!done) return done.error();
  return file;
}

bool mark_rejections(RecordedFile& file) {
  bool has_marked = false;
  for (Order& order : file.orders)
    if (order.state.status == Status::rejected)
      has_marked |= !std::exchange(order.state.is_reported, true);
  return has_marked;
}

}  // namespace casbook::files
