// Implements Redis's commands for strings and their TTLs on top of leases.
#include "gateway/cluster/routing.h"
#include "gateway/commands/options.h"
#include "gateway/keys/key_access.h"

namespace casbook::gateway {

namespace {

using std::chrono::milliseconds;

constexpr int64_t kSecondMs = 1000;

// Returns zero for any time that has passed.
Result<milliseconds> parse_expiry(std::string_view word, int64_t unit_ms) {
  const auto count = parse_redis_integer(word);
  if (!count) return count.error();
  if (*count > kLeaseTtlMax.count() / unit_ms)
    return redis_error("ERR invalid expire time: expected at most 100 years");
  if (*count < INT64_MIN / unit_ms) return redis_error("ERR invalid expire time: out of range");
  return milliseconds(std::max<int64_t>(*count, 0) * unit_ms);
}

bool is_string(const KeyView& view) {
  return view.held && (view.type == KeyType::string || view.type == KeyType::owned);
}

Result<KeyView> read_string(Call& call, std::string_view key, Right right) {
  return expect_type(read_key(call, key, right), KeyType::string);
}

Reply& write_value(Reply& reply, const KeyView& view) {
  return is_string(view) ? reply.text(view.value) : reply.nil();
}

struct Assignment {
  std::string_view key, value;
  std::optional<milliseconds> ttl = kNoEnd;  // absent for KEEPTTL
  enum { always, if_free, if_held, if_equal } when = always;
  std::string_view expected{};
  enum { ok, former_value, count, token } answer = ok;

  bool applies_to(const KeyView& view) const {
    if (when == if_free) return !view.held;
    return when == always || (view.held && (when == if_held || view.value == expected));
  }
};

// Setting the same value renews the lease and keeps its token. Another value gets a new token.
Result<void> put_value(Call& call, const Assignment& set, const KeyView& view) {
  if (view.native) return held_natively(set.key);
  if (is_string(view) && view.value == set.value)
    return set.ttl ? retime_key(call, set.key, *set.ttl) : Result<void>();
  grant_key(call, set.key, KeyType::string, set.value, set.ttl.value_or(time_left(view)));
  return call.step->outcome();
}

Result<void> assign(Call& call, const Assignment& set) {
  if (set.ttl == milliseconds(0)) return redis_error("ERR invalid expire time in 'set' command");
  const bool needs_string =
      set.answer == Assignment::former_value || set.when == Assignment::if_equal;
  const auto view = (needs_string ? read_string : read_key)(call, set.key, Right::lease);
  if (!view) return view.error();
  const bool applies = set.applies_to(*view);
  if (applies)
    if (auto put = put_value(call, set, *view); !put) return put;
  if (set.answer == Assignment::former_value) return answered(write_value(call.reply, *view));
  if (set.answer == Assignment::count) return answered(call.reply.integer(applies));
  if (set.answer == Assignment::token && applies) return write_own_token(call, set.key);
  return answered(applies ? call.reply.ok() : call.reply.nil());
}

Result<void> run_set(Call& call) {
  const Words words = call.words;
  Assignment set{words[1], words[2]};
  for (size_t i = 3; i < words.size(); ++i) {
    const auto is = [option = words[i]](std::string_view name) { return is_keyword(option, name); };
    const bool is_unconditional = set.when == Assignment::always, is_untimed = set.ttl == kNoEnd;
    const bool has_value = i + 1 < words.size();
    if (is_unconditional && (is("nx") || is("xx"))) {
      set.when = is("nx") ? Assignment::if_free : Assignment::if_held;
    } else if (is_untimed && has_value && (is("px") || is("ex"))) {
      const auto ttl = parse_expiry(words[++i], is("px") ? 1 : kSecondMs);
      if (!ttl) return ttl.error();
      set.ttl = *ttl;
    } else if (is_unconditional && has_value && is("ifeq")) {
      set.when = Assignment::if_equal;
      set.expected = words[++i];
    } else if (is_untimed && is("keepttl")) {
      set.ttl.reset();
    } else if (is("get")) {
      set.answer = Assignment::former_value;
    } else {
      return redis_error("ERR syntax error at " + base::quoted(words[i]) +
                         ": expected [NX|XX|IFEQ value] [GET] [EX seconds|PX ms|KEEPTTL]");
    }
  }
  return assign(call, set);
}

Result<void> run_setnx(Call& call) {
  return assign(call, {.key = call.words[1],
                       .value = call.words[2],
                       .when = Assignment::if_free,
                       .answer = Assignment::count});
}

Result<void> run_getset(Call& call) {
  return assign(call,
                {.key = call.words[1], .value = call.words[2], .answer = Assignment::former_value});
}

template <int64_t UnitMs>
Result<void> run_setex(Call& call) {
  const auto ttl = parse_expiry(call.words[2], UnitMs);
  return ttl ? assign(call, {call.words[1], call.words[3], *ttl}) : ttl.error();
}

template <bool IfAllFree>
Result<void> run_mset(Call& call) {
  const Words words = call.words;
  if (words.size() % 2 == 0) return wrong_arity(words[0]);
  for (size_t i = 1; i < words.size(); i += 2) {
    const auto view = read_key(call, words[i], Right::lease);
    if (!view) return view.error();
    if (IfAllFree && view->held) return answered(call.reply.integer(0));
    if (view->native) return held_natively(words[i]);
  }
  for (size_t i = 1; i < words.size(); i += 2) {
    const auto view = call.step->read(words[i]);
    if (!view) return view.error();
    if (auto put = put_value(call, {words[i], words[i + 1]}, *view); !put) return put;
  }
  return answered(IfAllFree ? call.reply.integer(1) : call.reply.ok());
}

Result<void> run_get(Call& call) {
  const auto view = read_string(call, call.words[1], Right::read);
  return view ? answered(write_value(call.reply, *view)) : view.error();
}

Result<void> run_mget(Call& call) {
  call.reply.array(call.words.size() - 1);
  for (const std::string_view key : call.words.subspan(1)) {
    const auto view = read_key(call, key, Right::read);
    if (!view) return view.error();
    write_value(call.reply, *view);
  }
  return {};
}

Result<void> run_getrange(Call& call) {
  const auto from = parse_redis_integer(call.words[2]), to = parse_redis_integer(call.words[3]);
  if (!from || !to) return (from ? to : from).error();
  const auto view = read_string(call, call.words[1], Right::read);
  if (!view) return view.error();
  const int64_t size = std::ssize(view->value);
  const auto index_of = [size](int64_t at) {
    return std::max<int64_t>(at < 0 ? size + at : at, 0);
  };
  const int64_t first = index_of(*from), last = std::min(index_of(*to), size - 1);
  if (first > last || (*from < 0 && *from > *to)) return answered(call.reply.text(""));
  return answered(call.reply.text(std::string_view(view->value).substr(first, last - first + 1)));
}

Result<void> run_exists(Call& call) {
  int64_t count = 0;
  for (const std::string_view key : call.words.subspan(1)) {
    const auto view = read_key(call, key, Right::read);
    if (!view) return view.error();
    count += view->held;
  }
  return answered(call.reply.integer(count));
}

Result<void> release_keys(Call& call, Words keys) {
  int64_t count = 0;
  for (auto key = keys.begin(); key != keys.end(); ++key) {
    const auto view = read_to_change(call, *key);
    if (!view) return view.error();
    count += view->held && std::find(keys.begin(), key, *key) == key;
  }
  if (count == 0) return answered(call.reply.integer(0));
  for (const std::string_view key : keys)
    if (auto released = release_key(call, key); !released) return released;
  return answered(call.reply.integer(count));
}

Result<void> run_del(Call& call) { return release_keys(call, call.words.subspan(1)); }

Result<void> run_delex(Call& call) {
  if (!is_keyword(call.words[2], "ifeq")) return bad_word("DELEX", "IFEQ", call.words[2]);
  const auto view = read_string(call, call.words[1], Right::lease);
  if (!view) return view.error();
  if (view->value != call.words[3]) return answered(call.reply.integer(0));
  return release_keys(call, call.words.subspan(1, 1));
}

// Returns whether the options of EXPIRE allow the change.
Result<bool> may_expire(Words options, milliseconds left, milliseconds ttl) {
  if (options.empty()) return true;
  if (options.size() == 1) {
    if (is_keyword(options[0], "nx")) return left == kNoEnd;
    if (is_keyword(options[0], "xx")) return left != kNoEnd;
    if (is_keyword(options[0], "gt")) return ttl > left;
    if (is_keyword(options[0], "lt")) return ttl < left;
  }
  return redis_error("ERR syntax error: expected at most one of NX, XX, GT, LT");
}

template <int64_t UnitMs>
Result<void> run_expire(Call& call) {
  const std::string_view key = call.words[1];
  const auto ttl = parse_expiry(call.words[2], UnitMs);
  if (!ttl) return ttl.error();
  const auto view = read_to_change(call, key);
  if (!view) return view.error();
  const auto is_allowed = may_expire(call.words.subspan(3), time_left(*view), *ttl);
  if (!is_allowed) return is_allowed.error();
  if (!view->held || !*is_allowed) return answered(call.reply.integer(0));
  if (ttl->count() == 0) return release_keys(call, {&key, 1});
  call.reply.integer(1);
  return retime_key(call, key, *ttl);
}

Result<void> run_persist(Call& call) {
  const auto view = read_to_change(call, call.words[1]);
  if (!view) return view.error();
  const bool has_end = time_left(*view) != kNoEnd;
  call.reply.integer(has_end);
  return has_end ? retime_key(call, call.words[1], kNoEnd) : Result<void>();
}

template <int64_t UnitMs>
Result<void> run_ttl(Call& call) {
  const auto view = read_key(call, call.words[1], Right::read);
  if (!view) return view.error();
  if (time_left(*view) == kNoEnd) return answered(call.reply.integer(view->held ? -1 : -2));
  return answered(call.reply.integer((time_left(*view).count() + UnitMs / 2) / UnitMs));
}

Result<void> take_lock_ttl(Assignment& into, Words values) {
  return parse_ttl(values[0], kNoEnd, into.ttl.emplace());
}

// As SET NX, but it answers with the token.
Result<void> run_acquire(Call& call) {
  static constexpr Option<Assignment> kOptions[] = {{"ttl", 1, take_lock_ttl}};
  Assignment set{.key = call.words[1],
                 .value = call.words[2],
                 .ttl = std::nullopt,
                 .when = Assignment::if_free,
                 .answer = Assignment::token};
  if (auto parsed = parse_options(call.words.subspan(3), kOptions, set); !parsed) return parsed;
  if (!set.ttl) return missing_ttl();
  return assign(call, set);
}

// A client whose lock has expired must not get its successor's token. Only the connection's own
// grant tells the two apart, or a value that is long enough to be random.
Result<void> run_token(Call& call) {
  if (call.words.size() > 3) return wrong_arity(call.words[0]);
  const std::string_view key = call.words[1];
  const auto value = call.words.size() == 3 ? std::optional(call.words[2]) : std::nullopt;
  const auto view = read_key(call, key, Right::read);
  if (!view) return view.error();
  if (!view->held || (value && view->value != *value)) return answered(call.reply.nil());
  if (view->lease.token.value == 0) {
    if (view->native) return answered(call.reply.nil());
    return answered(call.reply.pending_token(call.changes->number_of_grant(key)));
  }
  const FencingToken token{.epoch = epoch_of_key(call.service, key), .position = view->lease.token};
  const GrantMemory::Verdict verdict = call.service.grants.judge(call.client, key, value, token);
  if (verdict == GrantMemory::Verdict::lost) return answered(call.reply.nil());
  if (verdict == GrantMemory::Verdict::permitted) return answered(call.reply.text(token.text()));
  return base::bad_argument(
      "CASBOOK.TOKEN: cannot tell whether the caller holds the lock " + base::quoted(key) +
      ". Take the lock with CASBOOK.ACQUIRE, or pass its value, which must be random and have at "
      "least 16 bytes");
}

constexpr KeyRange kKeysAndValues{1, -1, 2};

constexpr Command kLeaseCommands[] = {
    {"set", -3, run_set, kWritesKeys, kOneKey},
    {"del", -2, run_del, kWritesKeys, kAllKeys},
    {"get", 2, run_get, kReadsKeys, kOneKey},
    {"pexpire", -3, run_expire<1>, kWritesKeys, kOneKey},
    {"expire", -3, run_expire<kSecondMs>, kWritesKeys, kOneKey},
    {"persist", 2, run_persist, kWritesKeys, kOneKey},
    {"pttl", 2, run_ttl<1>, kReadsKeys, kOneKey},
    {"ttl", 2, run_ttl<kSecondMs>, kReadsKeys, kOneKey},
    {"exists", -2, run_exists, kReadsKeys, kAllKeys},
    {"setnx", 3, run_setnx, kWritesKeys, kOneKey},
    {"psetex", 4, run_setex<1>, kWritesKeys, kOneKey},
    {"setex", 4, run_setex<kSecondMs>, kWritesKeys, kOneKey},
    {"getset", 3, run_getset, kWritesKeys, kOneKey},
    {"unlink", -2, run_del, kWritesKeys, kAllKeys},
    {"delex", 4, run_delex, kWritesKeys, kOneKey},
    {"mget", -2, run_mget, kReadsKeys, kAllKeys},
    {"mset", -3, run_mset<false>, kWritesKeys, kKeysAndValues},
    {"msetnx", -3, run_mset<true>, kWritesKeys, kKeysAndValues},
    {"getrange", 4, run_getrange, kReadsKeys, kOneKey},
    {"casbook.acquire", -3, run_acquire, kWritesKeys, kOneKey},
    {"casbook.token", -2, run_token, kReadsKeys, kOneKey},
};

}  // namespace

Commands lease_commands() { return kLeaseCommands; }

}  // namespace casbook::gateway
