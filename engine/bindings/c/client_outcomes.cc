// Turns the outcomes of the C++ client into casbook_outcome.
#include "c/client_conversions.h"

#include <algorithm>
#include <memory_resource>
#include <span>

#include "c/boundary.h"

namespace casbook::bindings {

namespace {

using client::Resolution;

// Cuts a long message between two characters.
void put_message(std::string_view text, casbook_outcome& into) {
  size_t bytes = std::min(text.size(), sizeof into.message - 1);
  while (bytes > 0 && bytes < text.size() && (text[bytes] & 0xc0) == 0x80) --bytes;
  into.message[text.copy(into.message, bytes)] = '\0';
}

void describe_error(Resolution resolution, const Error& error, casbook_outcome& into) {
  into.resolution = resolution == Resolution::declined ? CASBOOK_DECLINED : CASBOOK_UNRESOLVED;
  into.must_retry = client::must_retry(resolution, error);
  into.code = static_cast<int32_t>(error.code);
  into.replayed = error.replayed;
  into.position = error.position;
  into.time_ms = error.time_ms;
  into.recorded = error.recorded;
  into.posting = error.posting ? static_cast<int32_t>(*error.posting) : -1;
  into.payment = error.payment ? static_cast<int32_t>(*error.payment) : -1;
  into.error_number = error.error_number;
  try {
    put_message(error.message(), into);
  } catch (const std::bad_alloc&) {
    put_message(code_name(error.code), into);
  }
}

void describe_paid(const client::Paid& paid, casbook_outcome& into) {
  into.resolution = CASBOOK_PAID;
  into.replayed = paid.replayed;
  into.position = paid.position.value;
  into.time_ms = paid.time_ms;
  into.moved = paid.moved.value_or(-1);
  into.scale = paid.scale;
}

const int64_t* point_to(const std::optional<Amount>& amount) { return amount ? &*amount : nullptr; }

// Owns an answer of the client, and the views of C that point into it.
class OwnedAnswer {
 public:
  explicit OwnedAnswer(client::AnyAnswer answer) : answer_(std::move(answer)) {}

  // Leaves `into` unchanged if it throws.
  void describe(casbook_outcome& into) {
    std::visit([&, this](const auto& answer) { this->put(answer, into); }, answer_);
  }

 private:
  template <class T>
  const T* keep(T value) {
    if constexpr (requires { value.size; }) value.size = sizeof value;
    return allocator_.new_object<T>(value);
  }

  template <class List>
  auto view_all(const List& list) {
    auto* const views = allocator_.allocate_object<decltype(view(*list.begin()))>(list.size());
    std::ranges::transform(list, views, [this](const auto& one) { return this->view(one); });
    return views;
  }

  const casbook_outcome* view(const client::Paid& of) {
    casbook_outcome member = blank_outcome(0);
    describe_paid(of, member);
    return keep(member);
  }

  const casbook_account_view* view(const client::AccountView& of) {
    return keep(casbook_account_view{.scale = of.scale,
                                     .id = of.id.c_str(),
                                     .ledger = of.ledger.c_str(),
                                     .available = of.available,
                                     .held = of.held,
                                     .min_available = point_to(of.limits.min_available),
                                     .max_available = point_to(of.limits.max_available),
                                     .code = of.code,
                                     .frozen = static_cast<uint32_t>(of.frozen),
                                     .closed = of.closed,
                                     .opened_ms = of.opened_ms});
  }

  const casbook_hold_view* view(const client::HoldView& of) {
    const int64_t* const remaining_ms = of.remaining ? keep(of.remaining->count()) : nullptr;
    return keep(casbook_hold_view{.scale = of.scale,
                                  .id = of.id.c_str(),
                                  .account = of.account.c_str(),
                                  .ledger = of.ledger.c_str(),
                                  .state = static_cast<uint32_t>(of.state),
                                  .code = of.code,
                                  .amount = of.amount,
                                  .captured = of.captured,
                                  .placed_ms = of.placed_ms,
                                  .ended_ms = of.ended_ms,
                                  .remaining_ms = remaining_ms});
  }

  const casbook_posting_view* view(const client::PostingView& of) {
    return keep(casbook_posting_view{.scale = of.scale,
                                     .account = of.account.c_str(),
                                     .ledger = of.ledger.c_str(),
                                     .side = static_cast<uint32_t>(of.side) + CASBOOK_DEBIT,
                                     .amount = of.amount,
                                     .refunded = point_to(of.refunded)});
  }

  const casbook_effect_view* view(const client::Effect& of) {
    return keep(casbook_effect_view{.scale = of.scale,
                                    .account = of.account.c_str(),
                                    .change = of.change,
                                    .held_change = of.held_change,
                                    .available = of.available,
                                    .held = point_to(of.held)});
  }

  const casbook_payment_view* view(const client::PaymentView& of) {
    return keep(casbook_payment_view{.refusal = of.refusal ? static_cast<uint32_t>(*of.refusal) : 0,
                                     .id = of.id.c_str(),
                                     .position = of.position.value,
                                     .time_ms = of.time_ms,
                                     .item = of.item,
                                     .posting_count = static_cast<uint32_t>(of.postings.size()),
                                     .postings = view_all(of.postings),
                                     .kind = static_cast<uint32_t>(of.kind),
                                     .code = of.code,
                                     .related = of.related.c_str(),
                                     .reference = of.reference.c_str(),
                                     .user_data = {of.user_data[0], of.user_data[1]},
                                     .user = of.user.c_str(),
                                     .counterparty = of.counterparty.c_str(),
                                     .effects = view_all(of.effects),
                                     .effect_count = static_cast<uint32_t>(of.effects.size())});
  }

  const casbook_setting_view* view(const std::pair<const std::string, std::string>& of) {
    return keep(casbook_setting_view{.key = of.first.c_str(), .value = of.second.c_str()});
  }

  // These two are never stored.
  static void put(const client::Done&, casbook_outcome&) {}
  static void put(const client::Paid&, casbook_outcome&) {}

  void put(const client::AccountView& of, casbook_outcome& into) { into.account = view(of); }

  void put(const std::vector<client::Paid>& of, casbook_outcome& into) {
    into.linked = view_all(of);
    into.count = static_cast<uint32_t>(of.size());
  }

  void put(const client::HoldView& of, casbook_outcome& into) {
    into.holds = view_all(std::span(&of, 1));
    into.count = 1;
  }

  void put(const client::PaymentView& of, casbook_outcome& into) {
    into.payments = view_all(std::span(&of, 1));
    into.count = 1;
  }

  void put(const client::HoldList& of, casbook_outcome& into) {
    into.holds = view_all(of.holds);
    into.count = static_cast<uint32_t>(of.holds.size());
    into.next = of.next.empty() ? nullptr : of.next.c_str();
  }

  void put(const client::PaymentPage& of, casbook_outcome& into) {
    into.payments = view_all(of.payments);
    into.count = static_cast<uint32_t>(of.payments.size());
    into.next = of.next.empty() ? nullptr : of.next.c_str();
  }

  void put(const client::SettingsView& of, casbook_outcome& into) {
    into.settings = view_all(of.values);
    into.setting_count = static_cast<uint32_t>(of.values.size());
  }

  void put(const client::HeldLease& of, casbook_outcome& into) {
    const client::Fence& fence = of.fence();
    into.fence = keep(casbook_fence{fence.lease.c_str(), fence.token.value, fence.epoch, 0});
    into.lease = &lease_.emplace(casbook_held_lease{of});
  }

  const client::AnyAnswer answer_;
  std::optional<casbook_held_lease> lease_;
  std::pmr::monotonic_buffer_resource views_{std::pmr::new_delete_resource()};
  std::pmr::polymorphic_allocator<> allocator_{&views_};
};

void describe_answer(client::AnyAnswer&& answer, casbook_outcome& into) {
  if (const auto* const paid = std::get_if<client::Paid>(&answer))
    return describe_paid(*paid, into);
  if (!std::holds_alternative<client::Done>(answer)) {
    auto stored = std::make_unique<OwnedAnswer>(std::move(answer));
    stored->describe(into);
    into.storage = stored.release();
  }
  into.resolution = CASBOOK_PAID;
}

}  // namespace

void describe_outcome(client::Resolved<client::AnyAnswer>&& ended, casbook_outcome& into) noexcept {
  try {
    if (ended) return describe_answer(std::move(*ended), into);
    describe_error(ended.resolution, ended.error(), into);
  } catch (...) {
    describe_current_exception(into);
  }
}

void describe_current_exception(casbook_outcome& into) noexcept {
  try {
    throw;
  } catch (const BadResultAccess& refused) {
    describe_error(Resolution::unresolved, refused.error(), into);
  } catch (const std::bad_alloc&) {
    describe_error(Resolution::unresolved, {.code = Code::no_memory}, into);
  } catch (const std::exception& failure) {
    describe_error(Resolution::unresolved, {.code = Code::io_error}, into);
    put_message(failure.what(), into);
  } catch (...) {
    describe_error(Resolution::unresolved, {.code = Code::io_error}, into);
  }
}

extern "C" CASBOOK_EXPORT void casbook_outcome_free(casbook_outcome* outcome) {
  if (!outcome || !has_valid_size(*outcome)) return;
  delete static_cast<OwnedAnswer*>(outcome->storage);
  outcome->count = 0;
  outcome->linked = nullptr;
  outcome->holds = nullptr;
  outcome->payments = nullptr;
  outcome->next = nullptr;
  outcome->account = nullptr;
  outcome->lease = nullptr;
  outcome->fence = nullptr;
  outcome->storage = nullptr;
  outcome->setting_count = 0;
  outcome->settings = nullptr;
}

}  // namespace casbook::bindings
