// Redis as a target: a hash for each balance, and one for the feed. Each write is a script, which
// compares positions inside the server: any number of feeds may write, in any order.
#include <algorithm>
#include <utility>

#include "base/error.h"
#include "base/random_word.h"
#include "feed/redis_connection.h"
#include "feed/target.h"
#include "support/words.h"

namespace casbook::feed {

namespace {

// In all scripts KEYS[1] is the feed's hash and ARGV[1] the book's id.
constexpr const char* kOpenScript = R"(
  if redis.call('EXISTS', KEYS[1]) == 0 then
    redis.call('HSET', KEYS[1], 'book_id', ARGV[1], 'position', '0', 'time_ms', '0', 'life', ARGV[2])
  end
  return redis.call('HMGET', KEYS[1], 'book_id', 'position', 'time_ms', 'life', 'incarnation'))";

// ARGV[2] detects a hash that was recreated after a flush, and ARGV[3] is the batch's starting
// position. Positions are compared as strings, because they exceed the precision of Lua numbers.
constexpr const char* kBatchPrelude = R"(
  local function is_before(a, b) return #a < #b or (#a == #b and a < b) end
  local feed = redis.call('HMGET', KEYS[1], 'life', 'position')
  if feed[1] ~= ARGV[2] or is_before(feed[2], ARGV[3]) then
    return redis.error_reply('STALE the cache has lost data and must be refilled')
  end)";
constexpr const char* kWriteScript = R"(
  for i, row in ipairs(cjson.decode(ARGV[4])) do
    local kept = redis.call('HMGET', KEYS[i + 1], 'book_id', 'position')
    if kept[1] ~= ARGV[1] or is_before(kept[2], row.position) then
      redis.call('HSET', KEYS[i + 1], 'available', row.available, 'held', row.held,
                 'ledger', row.ledger, 'position', row.position, 'book_id', ARGV[1])
    end
  end)";
constexpr const char* kCommitScript = R"(
  if not is_before(ARGV[4], feed[2]) then
    redis.call('HSET', KEYS[1], 'position', ARGV[4], 'time_ms', ARGV[5], 'incarnation', ARGV[6],
               'seen_at', redis.call('TIME')[1])
  end)";

class Redis final : public Target {
 public:
  Redis(RedisAddress address, std::string prefix, const Settings& settings)
      : address_(std::move(address)),
        prefix_(std::move(prefix)),
        connection_(address_.endpoint, settings) {}

  bool is_cache() const override { return true; }
  Result<Cursor> open(const std::string& book_id) override;
  Result<void> begin(Position after) override {
    after_ = after;
    return {};
  }
  Result<void> write(RowKind, const RowList& rows) override {
    Words keys;
    for (const std::string& account : rows.accounts)
      keys.push_back(prefix_ + ":balance:" + account);
    return run_in_batch(kWriteScript, keys, {rows.as_array()});
  }
  Result<void> commit(const Cursor& cursor) override {
    return run_in_batch(kCommitScript, {},
                        {std::to_string(cursor.position.value), std::to_string(cursor.time_ms),
                         cursor.history.text()});
  }

 private:
  using Words = std::vector<std::string>;
  Result<void> connect();
  Result<void> run_in_batch(const char* script, const Words& keys, const Words& arguments);
  // Runs a command, and keeps its reply for field().
  Result<void> run(const Words& words);
  std::string field(size_t index) const {
    return index < reply_->elements && reply_->element[index]->str ? reply_->element[index]->str
                                                                   : "";
  }

  const RedisAddress address_;
  const std::string prefix_;
  std::string book_id_, life_;
  Position after_;
  RedisConnection connection_;
  RedisReply reply_{nullptr, freeReplyObject};
};

Result<Cursor> Redis::open(const std::string& book_id) {
  const std::string life = std::to_string(base::random_word());
  auto done = connect();
  if (done) done = run({"EVAL", kOpenScript, "1", prefix_ + ":feed", book_id, life});
  if (!done) return done.error();
  const auto position = parse_integer<uint64_t>(field(1));
  const auto time_ms = parse_integer<int64_t>(field(2));
  if (field(0) != book_id || !position || !time_ms)
    return base::error_of(
        Code::foreign_journal,
        "the keys " + prefix_ +
            ":* belong to another book. Delete them, or choose another prefix with --schema");
  book_id_ = book_id, life_ = field(3);
  return Cursor{Position{*position}, *time_ms, cli::FeedHistory::parse(field(4))};
}

Result<void> Redis::connect() {
  Result<void> done = connection_.connect();
  if (done && !address_.password.empty())
    done = run({"AUTH", address_.user.empty() ? "default" : address_.user, address_.password});
  if (done && address_.database != 0) done = run({"SELECT", std::to_string(address_.database)});
  return done;
}

Result<void> Redis::run_in_batch(const char* script, const Words& keys, const Words& arguments) {
  Words words{"EVAL", std::string(kBatchPrelude) + script, std::to_string(1 + keys.size()),
              prefix_ + ":feed"};
  words.insert(words.end(), keys.begin(), keys.end());
  words.insert(words.end(), {book_id_, life_, std::to_string(after_.value)});
  words.insert(words.end(), arguments.begin(), arguments.end());
  return run(words);
}

Result<void> Redis::run(const Words& words) {
  auto reply = connection_.call(words);
  if (!reply) return reply.error();
  reply_ = std::move(*reply);
  if (reply_->type != REDIS_REPLY_ERROR) return {};
  std::string why = reply_->str;
  if (words.front() == "AUTH") why = describe_auth_error(why);
  const bool is_denied =
      why.starts_with("NOAUTH") || why.starts_with("WRONGPASS") || why.starts_with("NOPERM");
  return base::error_of(is_denied ? Code::no_permission : Code::io_error, "Redis: " + why);
}

}  // namespace

Result<std::unique_ptr<Target>> make_redis(const std::string& url, const std::string& prefix,
                                           const Settings& settings) {
  auto address = parse_redis_url(url, 6379);
  if (!address)
    return base::bad_argument("--to: expected redis[s]://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]");
  if (address->endpoint.has_tls)
    if (auto checked = check_tls_files(settings.tls); !checked) return checked.error();
  return {std::make_unique<Redis>(*address, prefix, settings)};
}

}  // namespace casbook::feed
