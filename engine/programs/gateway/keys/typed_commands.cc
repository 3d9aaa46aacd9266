// The smallest part of Redis's other types that lock libraries need: a hash of one field, a list of
// one element, and a counter. Each way to take something comes with the way to give it back.
#include <charconv>
#include <cmath>

#include "gateway/keys/counters.h"
#include "gateway/keys/key_access.h"
#include "gateway/keys/steps.h"
#include "gateway/locks/blocking_request.h"

namespace casbook::gateway {

namespace {

Result<int64_t> add_checked(int64_t number, int64_t increment) {
  int64_t sum = 0;
  if (!__builtin_add_overflow(number, increment, &sum)) return sum;
  return redis_error("ERR increment or decrement would overflow");
}

Result<KeyView> read_hash(Call& call, Right right) {
  return expect_type(read_key(call, call.words[1], right), KeyType::hash);
}

bool has_field(const KeyView& view, std::string_view field) {
  return view.held && !view.native && view.value == field;
}

Result<void> run_hexists(Call& call) {
  const auto view = read_hash(call, Right::read);
  return view ? answered(call.reply.integer(has_field(*view, call.words[2]))) : view.error();
}

Result<void> run_hget(Call& call) {
  const auto view = read_hash(call, Right::read);
  if (!view) return view.error();
  if (!has_field(*view, call.words[2])) return answered(call.reply.nil());
  return answered(call.reply.text(std::to_string(view->count)));
}

Result<void> run_hincrby(Call& call) {
  const std::string_view key = call.words[1];
  const std::string_view field = call.words[2];
  const auto increment = parse_redis_integer(call.words[3]);
  if (!increment) return increment.error();
  const auto view = expect_type(read_to_change(call, key), KeyType::hash);
  if (!view) return view.error();
  if (view->held && view->value != field)
    return redis_error("ERR HINCRBY of a second field: casbook supports only hashes of one field");
  const auto count = add_checked(view->held ? view->count : 0, *increment);
  if (!count) return count.error();
  if (!view->held) grant_key(call, key, KeyType::hash, field, kNoEnd);
  // A grant may have been refused or skipped.
  if (const auto now = call.step->read(key); now && now->held) call.step->set_count(key, *count);
  return answered(call.reply.integer(*count));
}

Result<void> run_hdel(Call& call) {
  const auto view = read_hash(call, Right::lease);
  if (!view) return view.error();
  const bool is_there = std::ranges::any_of(
      call.words.subspan(2), [&](std::string_view field) { return has_field(*view, field); });
  call.reply.integer(is_there);
  return is_there ? release_key(call, call.words[1]) : Result<void>();
}

template <int64_t Increment>
Result<void> run_count(Call& call) {
  const std::string_view key = call.words[1];
  const auto view = expect_type(read_to_change(call, key), KeyType::string);
  if (!view) return view.error();
  const auto before = view->held ? parse_redis_integer(view->value) : int64_t{0};
  if (!before) return before.error();
  const int64_t start = Increment > 0 ? skip_used_numbers(key, *view, *before) : *before;
  const auto after = add_checked(start, Increment);
  if (!after) return after.error();
  grant_key(call, key, KeyType::string, std::to_string(*after), time_left(*view));
  return answered(call.reply.integer(*after));
}

Result<void> run_lpush(Call& call) {
  const std::string_view key = call.words[1];
  const auto view = expect_type(read_to_change(call, key), KeyType::list);
  if (!view) return view.error();
  if (view->held || call.words.size() > 3)
    return redis_error("ERR LPUSH of a second element: casbook supports only lists of one element");
  grant_key(call, key, KeyType::list, call.words[2], kNoEnd);
  call_waiter(call, key);
  return answered(call.reply.integer(1));
}

Result<void> pop_element(Call& call, bool is_first) {
  const std::string_view key = call.words[1];
  const auto view = expect_type(read_to_change(call, key), KeyType::list);
  if (!view) return view.error();
  if (!view->held || !is_first) return answered(call.reply.nil_array());
  call.reply.array(2).text(key).text(view->value);
  return release_key(call, key);
}

// 0 means no limit.
Result<std::chrono::milliseconds> parse_seconds(std::string_view word) {
  double seconds = 0;
  const char* const end = word.data() + word.size();
  const auto [rest, failure] = std::from_chars(word.data(), end, seconds);
  const double ms = std::ceil(seconds * 1000);
  if (failure != std::errc() || rest != end || std::isnan(ms) || ms < 0 ||
      ms > static_cast<double>(kLeaseTtlMax.count()))
    return redis_error("ERR timeout is not a float or out of range");
  return ms == 0 ? kNoEnd : std::chrono::milliseconds(static_cast<int64_t>(ms));
}

Result<void> run_blpop(Call& call) {
  if (call.words.size() > 3)
    return redis_error("ERR BLPOP of several keys: casbook supports only one");
  const auto time = parse_seconds(call.words[2]);
  if (!time) return time.error();
  const WaitRequest request{.lease = call.client.lease_of(call.words[1]),
                            .time = *time,
                            .write_nothing = &Reply::nil_array};
  return wait_in_line(call, request, [&](bool is_first) {
    return run_step(call, [is_first](Call& inner) { return pop_element(inner, is_first); });
  });
}

constexpr Command kTypedCommands[] = {
    {"hexists", 3, run_hexists, kReadsKeys, kOneKey},
    {"hincrby", 4, run_hincrby, kWritesKeys, kOneKey},
    {"hget", 3, run_hget, kReadsKeys, kOneKey},
    {"hdel", -3, run_hdel, kWritesKeys, kOneKey},
    {"incr", 2, run_count<1>, kWritesKeys, kOneKey},
    {"decr", 2, run_count<-1>, kWritesKeys, kOneKey},
    {"lpush", -3, run_lpush, kWritesKeys, kOneKey},
    {"blpop", -3, run_blpop, kWrites, kOneKey},
};

}  // namespace

Commands typed_commands() { return kTypedCommands; }

}  // namespace casbook::gateway
