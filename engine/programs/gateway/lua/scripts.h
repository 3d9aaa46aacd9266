// Compiles, caches and runs Lua 5.1 scripts within limits of time and memory. Not thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <unordered_map>

#include "gateway/protocol/reply.h"
#include "gateway/protocol/request_reader.h"

struct lua_State;
struct lua_Debug;

namespace casbook::gateway {

class Scripts {
 public:
  struct Invocation {
    Words keys, values;
    Reply& reply;
    std::function<Result<void>(Words, Reply&)> run_command;  // for redis.call
  };

  Scripts();
  Scripts(const Scripts&) = delete;
  Scripts& operator=(const Scripts&) = delete;
  ~Scripts();

  // Caches a script and returns its SHA-1. It evicts the oldest scripts if the cache is full, which
  // is safe because clients resend a script after NOSCRIPT.
  Result<std::string> load(std::string_view source);
  bool has(std::string_view sha) const;
  Result<void> flush();

  // Starts a request. All its scripts and their retries share one time budget.
  void renew_budget() { budget_ = {}; }
  // Fails with NOSCRIPT, with the script's own error, or because a limit was exceeded.
  Result<void> run(std::string_view sha, const Invocation& invocation);

 private:
  struct Compiled {
    int reference;  // in Lua's registry
    size_t source_bytes;
  };
  struct Budget {
    uint32_t instructions = 0;
    int64_t began_cpu_ns = 0, used_cpu_ns = 0;
    int64_t measured_ms = 0;  // the wall clock when the processor time was last read
    bool is_in_use = false;
  };

  static Scripts& of(lua_State* lua);
  static void* allocate(void* scripts, void* block, size_t old_bytes, size_t bytes);
  static void charge(lua_State* lua, lua_Debug*);
  template <bool Raises>
  static int call_command(lua_State* lua);
  // Runs `work` so that Lua's errors, lack of memory among them, come back as an Error.
  template <class Work>
  Result<void> protect(Work work);
  void build_sandbox();
  void compile(std::string_view source);
  void evict_oldest();

  size_t heap_bytes_ = 0, source_bytes_ = 0;
  size_t large_blocks_ = 0;  // in the heap, including garbage
  bool has_lacked_memory_ = false;
  lua_State* const lua_;
  int environment_ = 0, globals_ = 0, collector_ = 0;  // in Lua's registry
  std::unordered_map<std::string, Compiled> compiled_;
  std::deque<std::string> oldest_first_;
  Budget budget_;
  const Invocation* invocation_ = nullptr;
};

}  // namespace casbook::gateway
