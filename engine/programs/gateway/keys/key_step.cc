#include "gateway/keys/key_step.h"

#include <algorithm>

namespace casbook::gateway {

namespace {

using std::chrono::milliseconds;

// A move of the slot reads and grants the leases one after the other.
constexpr milliseconds kCompanionGrace{5000};

milliseconds outlast(milliseconds ttl) {
  return ttl == kNoEnd ? kNoEnd : std::min(ttl + kCompanionGrace, kLeaseTtlMax);
}

}  // namespace

milliseconds time_left(const LeaseView& view) {
  if (!view.held || view.remaining == kNoEndRemaining) return kNoEnd;
  return std::max(std::chrono::ceil<milliseconds>(view.remaining), milliseconds(1));
}

Result<KeyView> KeyStep::read(std::string_view key) {
  if (!outcome_ || skips_signals_ || !is_own_lease_name({database_, key})) [[unlikely]]
    return read_any(key);
  return read_lease(key);
}

[[gnu::noinline]] Result<KeyView> KeyStep::read_any(std::string_view key) {
  if (outcome_) outcome_ = check_key(key);
  if (!outcome_) return outcome_.error();
  is_plain_ = false;
  if (skips_signals_) read_keys_.emplace_back(key);
  return read_lease(lease_name_of({database_, key}));
}

Result<KeyView> KeyStep::read_lease(std::string_view lease) {
  auto stored = step_.read(lease);
  if (!stored) return stored.error();
  if (stored->native || !is_encoded(stored->value)) [[likely]]
    return KeyView{std::move(*stored)};
  return decode(lease, KeyView{std::move(*stored)});
}

[[gnu::noinline]] Result<KeyView> KeyStep::decode(std::string_view lease, KeyView view) {
  is_plain_ = false;
  const auto read_value = [this](const std::string& name) {
    const auto companion = step_.read(name);
    if (!companion && outcome_) outcome_ = companion.error();
    return companion ? companion->value : std::string();
  };
  view.type = read_key_head(lease, view.value).type;
  view.value = decode_key(lease, std::move(view.value), false, read_value).value;
  if (has_count(view.type)) view.count = LockEntries::decode(read_value(name_count(lease))).count();
  if (!outcome_) return outcome_.error();
  return view;
}

void KeyStep::visit_companions(const std::string& lease,
                               const std::function<void(const std::string&)>& visit) {
  const auto own = step_.read(lease);
  if (!own || own->native || !is_encoded(own->value)) return;
  const KeyHead head = read_key_head(lease, own->value);
  const auto visit_if_held = [&](const std::string& name) {
    if (const auto companion = step_.read(name); companion && companion->held) visit(name);
  };
  for (size_t part = 1; part <= head.parts; ++part) visit_if_held(name_part(lease, part));
  if (has_count(head.type)) visit_if_held(name_count(lease));
}

bool KeyStep::has_tag(std::string_view lease) {
  const auto view = step_.read(lease);
  return view && view->held && view->user_tag == user_tag_;
}

void KeyStep::grant_own_lease(std::string_view lease, std::string_view value, milliseconds ttl) {
  if (user_tag_ != 0 && !has_tag(lease)) ++added_keys_;
  step_.set_user_tag(user_tag_);
  step_.grant(lease, value, ttl);
  step_.set_user_tag(tag_of_companions(user_tag_));
}

void KeyStep::release_own_lease(std::string_view lease) {
  if (user_tag_ != 0 && has_tag(lease)) --added_keys_;
  step_.release(lease);
}

bool KeyStep::grant(std::string_view key, KeyType type, std::string_view value, milliseconds ttl) {
  if (outcome_ && value.size() > kValueBytesMax) outcome_ = check_value(value);
  if (!outcome_) return false;
  if (skips_signals_ && is_release_signal(key) &&
      std::ranges::count(read_keys_, find_lock_of(key).value_or("")) != 0)
    return false;
  const KeyName name{database_, key};
  if (!is_plain_) release(key);
  if ((is_plain_ || is_own_lease_name(name)) && fits_plainly(key, type, value)) {
    grant_own_lease(key, value, ttl);
    return true;
  }
  is_plain_ = false;
  const std::string lease = lease_name_of(name);
  const std::string encoded = encode_key(name, type, value);
  grant_own_lease(lease, cut_part(encoded, lease, 0), ttl);
  for (size_t part = 1; part <= read_key_head(lease, encoded).parts; ++part)
    step_.grant(name_part(lease, part), cut_part(encoded, lease, part), outlast(ttl));
  // The count of a holder that has expired may still be there.
  if (has_count(type)) step_.release(name_count(lease));
  return true;
}

void KeyStep::set_deadline(std::string_view key, milliseconds ttl) {
  if (is_plain_) return step_.set_deadline(key, ttl);
  const std::string lease = lease_name_of({database_, key});
  visit_companions(lease, [&](const std::string& name) { step_.set_deadline(name, outlast(ttl)); });
  step_.set_deadline(lease, ttl);
}

void KeyStep::set_count(std::string_view key, int64_t count) {
  set_entries(key, LockEntries(count));
}

Result<LockEntries> KeyStep::read_entries(std::string_view key) {
  const auto stored = step_.read(name_count(lease_name_of({database_, key})));
  if (!stored) return stored.error();
  return LockEntries::decode(stored->value);
}

void KeyStep::set_entries(std::string_view key, const LockEntries& entries) {
  const std::string lease = lease_name_of({database_, key});
  const std::string stored = entries.encode();
  if (stored.empty()) return step_.release(name_count(lease));
  if (const auto own = step_.read(lease))
    step_.grant(name_count(lease), stored, outlast(time_left(*own)));
}

void KeyStep::release(std::string_view key) {
  if (is_plain_) return release_own_lease(key);
  const std::string lease = lease_name_of({database_, key});
  visit_companions(lease, [this](const std::string& name) { step_.release(name); });
  release_own_lease(lease);
}

}  // namespace casbook::gateway
