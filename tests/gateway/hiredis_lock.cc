// A lock with a binary value by hiredis, pipelined, against the Unix socket given.
#include <string_view>

#include <hiredis/hiredis.h>

int main(int, char** arguments) {
  constexpr std::string_view kValue("\0\r\n\xff", 4);
  redisContext* const redis = redisConnectUnix(arguments[1]);
  if (!redis || redis->err != 0) return 1;
  for (int i = 0; i < 2; ++i)
    redisAppendCommand(redis, "SET lock %b NX PX 300000", kValue.data(), kValue.size());
  redisAppendCommand(redis, "GET lock");
  redisAppendCommand(redis, "EVAL %s 1 lock %b",
                     "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1])",
                     kValue.data(), kValue.size());
  for (const int type :
       {REDIS_REPLY_STATUS, REDIS_REPLY_NIL, REDIS_REPLY_STRING, REDIS_REPLY_INTEGER}) {
    void* answer = nullptr;
    if (redisGetReply(redis, &answer) != REDIS_OK) return 2;
    const auto& reply = *static_cast<redisReply*>(answer);
    if (reply.type != type) return 3;
    if (type == REDIS_REPLY_STRING && std::string_view(reply.str, reply.len) != kValue) return 4;
    freeReplyObject(answer);
  }
  redisFree(redis);
}
