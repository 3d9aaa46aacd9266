#include "gateway/lua/scripts.h"

#include <string_view>
#include <vector>

#include <openssl/sha.h>
#include <sodium.h>

#include "base/assert.h"
#include "base/clock.h"
#include "gateway/lua/lua_values.h"

namespace casbook::gateway {
namespace {

// The Lua source that builds the environment for scripts.
// It receives the table `redis`, and returns the environment and the table for KEYS and ARGV.
//
// The environment is read-only, so scripts share no state. Only Lua instructions are counted, so C
// functions whose time is not bounded by their input's size are omitted (patterns, sort) or
// rewritten here (rep, insert, remove). xpcall is omitted because its handler is not counted.
constexpr std::string_view kSandboxSource = R"lua(
local redis = ...

local function sealed(prefix, members)
  setmetatable(members, {__index = function(_, key)
    error(prefix .. tostring(key) .. " is not available in casbook's scripts", 2)
  end})
  return setmetatable({}, {__index = members, __newindex = function()
    error("Attempt to modify a readonly table", 2)
  end})
end

local function pick(from, names)
  local members = {}
  for name in string.gmatch(names, "%S+") do members[name] = from[name] end
  return members
end

local strings = pick(string, "byte char format len lower reverse sub upper")
function strings.rep(text, count) return text == "" and "" or string.rep(text, count) end

local tables = pick(table, "concat getn")
function tables.insert(list, ...)
  local at, value = ...
  if select("#", ...) == 1 then at, value = #list + 1, at end
  for i = #list, at, -1 do list[i + 1] = list[i] end
  list[at] = value
end
function tables.remove(list, at)
  local last = #list
  at = at or last
  if at < 1 or at > last then return end
  local value = list[at]
  for i = at, last do list[i] = list[i + 1] end
  return value
end

function redis.error_reply(text)
  if type(text) ~= "string" then return {err = "ERR wrong number or type of arguments"} end
  if string.sub(text, 1, 1) == "-" then text = string.sub(text, 2) end
  return {err = string.find(text, " ", 1, true) and text or "ERR " .. text}
end
function redis.status_reply(text) return {ok = text} end
function redis.replicate_commands() return true end
function redis.log() end
redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING = 0, 1, 2, 3

local globals = pick(_G, "assert error ipairs next pairs pcall select tonumber tostring type")
function globals.unpack(list, first, last)
  first, last = first or 1, last or #list
  assert(math.abs(first) < 2^20 and math.abs(last) < 2^20, "too many results to unpack")
  return unpack(list, first, last)
end
globals.math = sealed("math.", pick(math, "abs ceil floor fmod huge max min modf pow sqrt"))
globals.string = sealed("string.", strings)
globals.table = sealed("table.", tables)
globals.redis = sealed("redis.", redis)
getmetatable("").__index = globals.string
return sealed("", globals), globals
)lua";

constexpr size_t kScriptsMax = 1000, kSourceBytesMax = 256 << 10;  // for all cached scripts
constexpr size_t kHeapBytesMax = 64 << 20;
// The largest string or table, which bounds the time of one instruction. Lua's string index is also
// one block, with 8 bytes per string, and must fit the constants of all cached scripts.
constexpr size_t kBlockBytesMax = 4 * kSourceBytesMax;
constexpr uint32_t kInstructionsMax = 1'000'000, kInstructionsPerCharge = 100;
// One instruction on a larger string or table can take milliseconds. While the heap has such a
// block, the budget is charged at every instruction.
constexpr size_t kSmallBlockBytesMax = 16 << 10;
constexpr int kCallWordsMax = 256;
constexpr int64_t kCpuNsMax = 100'000'000;  // processor time, so a busy host fails no script

std::string sha1_of(std::string_view text) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest);
  char hex[2 * sizeof digest + 1];
  return sodium_bin2hex(hex, sizeof hex, digest, sizeof digest);
}

int push_sha1(lua_State* lua) {
  lua_pushstring(lua, sha1_of(take_argument(lua, 1)).c_str());
  return 1;
}

std::string in_lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = to_lower(c);
  return lower;
}

int64_t thread_cpu_ns() {
  timespec time;
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return base::to_ns(time);
}

// Converts the error on the stack. It allocates nothing in Lua, since the sandbox interns "err".
Error explain_failure(lua_State* lua, int status) {
  if (status == LUA_ERRMEM)
    return redis_error(
        "ERR script: exceeded the memory limit of 64MiB in total or 1MiB for one value");
  if (lua_istable(lua, -1))
    if (const auto line = find_field(lua, "err")) return redis_error(*line);
  return redis_error(std::string("ERR script: ").append(view_string(lua, -1)));
}

}  // namespace

template <class Work>
Result<void> Scripts::protect(Work work) {
  // Lua 5.1 does not collect when an allocation fails.
  if (std::exchange(has_lacked_memory_, false) || heap_bytes_ > kHeapBytesMax / 2) {
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, collector_);
    lua_pcall(lua_, 0, 0, 0);
  }
  const auto enter = [](lua_State* lua) {
    (*static_cast<Work*>(lua_touserdata(lua, 1)))();
    return 0;
  };
  const int status = lua_cpcall(lua_, enter, &work);
  auto outcome = status == 0 ? Result<void>() : explain_failure(lua_, status);
  lua_settop(lua_, 0);
  return outcome;
}

Scripts::Scripts() : lua_(lua_newstate(allocate, this)) {
  CASBOOK_ASSERT(lua_ != nullptr);
  const auto built = protect([this] { build_sandbox(); });
  CASBOOK_ASSERT(built);
}

Scripts::~Scripts() { lua_close(lua_); }

Result<std::string> Scripts::load(std::string_view source) {
  std::string sha = sha1_of(source);
  if (compiled_.contains(sha)) return sha;
  // Lua does not verify bytecode.
  if (source.starts_with(LUA_SIGNATURE[0]))
    return redis_error("ERR script: expected source text, got Lua bytecode");
  const auto loaded = protect([&] {
    compile(source);
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, environment_);
    lua_setfenv(lua_, -2);
    compiled_.emplace(sha, Compiled{luaL_ref(lua_, LUA_REGISTRYINDEX), source.size()});
    oldest_first_.push_back(sha);
    source_bytes_ += source.size();
    while (compiled_.size() > kScriptsMax || source_bytes_ > kSourceBytesMax) evict_oldest();
  });
  if (!loaded) return loaded.error();
  return sha;
}

bool Scripts::has(std::string_view sha) const { return compiled_.contains(in_lower_case(sha)); }

Result<void> Scripts::flush() {
  return protect([this] {
    while (!compiled_.empty()) evict_oldest();
  });
}

Result<void> Scripts::run(std::string_view sha, const Invocation& invocation) {
  const auto script = compiled_.find(in_lower_case(sha));
  if (script == compiled_.end())
    return redis_error("NOSCRIPT No matching script. Please use EVAL.");
  invocation_ = &invocation;
  return protect([&] {
    lua_sethook(lua_, charge, LUA_MASKCOUNT, large_blocks_ == 0 ? kInstructionsPerCharge : 1);
    // Charge for each further script, since it may be too short to trigger the hook.
    if (std::exchange(budget_.is_in_use, true)) charge(lua_, nullptr);
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, globals_);
    push_words(lua_, invocation.keys);
    lua_setfield(lua_, -2, "KEYS");
    push_words(lua_, invocation.values);
    lua_setfield(lua_, -2, "ARGV");
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, script->second.reference);
    lua_call(lua_, 0, 1);
    pop_result(lua_, invocation.reply);
  });
}

Scripts& Scripts::of(lua_State* lua) {
  void* scripts = nullptr;
  lua_getallocf(lua, &scripts);
  return *static_cast<Scripts*>(scripts);
}

void* Scripts::allocate(void* scripts, void* block, size_t old_bytes, size_t bytes) {
  Scripts& self = *static_cast<Scripts*>(scripts);
  const size_t after = self.heap_bytes_ - old_bytes + bytes;
  if (bytes > old_bytes && (bytes > kBlockBytesMax || after > kHeapBytesMax)) {
    self.has_lacked_memory_ = true;
    return nullptr;
  }
  void* const moved = bytes == 0 ? nullptr : std::realloc(block, bytes);
  if (bytes == 0) std::free(block);
  if (bytes != 0 && !moved) return nullptr;
  self.heap_bytes_ = after;
  if (old_bytes > kSmallBlockBytesMax) --self.large_blocks_;
  if (bytes > kSmallBlockBytesMax) {
    ++self.large_blocks_;
    // Lua allows this at any time, even in a signal handler.
    lua_sethook(self.lua_, charge, LUA_MASKCOUNT, 1);
  }
  return moved;
}

void Scripts::charge(lua_State* lua, lua_Debug*) {
  Budget& budget = of(lua).budget_;
  // Reading the processor time is a system call, so it is done once for each tick of a cheap clock.
  const int64_t now_ms = base::wall_clock_ms();
  if (std::exchange(budget.measured_ms, now_ms) != now_ms) {
    const int64_t now_ns = thread_cpu_ns();
    if (budget.instructions == 0) budget.began_cpu_ns = now_ns;
    budget.used_cpu_ns = now_ns - budget.began_cpu_ns;
  }
  budget.instructions += lua_gethookcount(lua);
  if (budget.instructions <= kInstructionsMax && budget.used_cpu_ns <= kCpuNsMax) return;
  // Check at every instruction from now on, so that a script that catches the error cannot go on.
  lua_sethook(lua, charge, LUA_MASKCOUNT, 1);
  luaL_error(lua, "exceeded the limit of 1000000 instructions or 100ms of processor time");
}

template <bool Raises>
int Scripts::call_command(lua_State* lua) {
  if (lua_gettop(lua) > kCallWordsMax)
    luaL_error(lua, "redis.call: expected at most 256 arguments");
  std::vector<std::string_view> words(std::max(lua_gettop(lua), 1));
  for (int i = 0; i < std::ssize(words); ++i) words[i] = take_argument(lua, i + 1);
  Reply reply;
  const auto ran = of(lua).invocation_->run_command(words, reply);
  if (!ran) {
    reply.clear();
    reply.error(error_line(ran.error()));
  }
  push_answer(lua, reply);
  return Raises && !ran ? lua_error(lua) : 1;
}

void Scripts::build_sandbox() {
  for (const lua_CFunction open : {luaopen_base, luaopen_string, luaopen_table, luaopen_math}) {
    lua_pushcfunction(lua_, open);
    lua_call(lua_, 0, 0);
  }
  lua_getglobal(lua_, "collectgarbage");
  collector_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
  compile(kSandboxSource);
  const luaL_Reg functions[] = {
      {"call", call_command<true>}, {"pcall", call_command<false>}, {"sha1hex", push_sha1}, {}};
  lua_newtable(lua_);
  luaL_register(lua_, nullptr, functions);
  lua_call(lua_, 1, 2);
  globals_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
  environment_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
}

// Compiles the source and pushes the resulting function.
void Scripts::compile(std::string_view source) {
  constexpr const char* kChunkName = "@user_script";
  lua_pushstring(lua_, kChunkName);  // the 5.1 parser does not protect it from the collector
  if (luaL_loadbuffer(lua_, source.data(), source.size(), kChunkName) != 0) lua_error(lua_);
}

void Scripts::evict_oldest() {
  const Compiled oldest = compiled_.extract(oldest_first_.front()).mapped();
  oldest_first_.pop_front();
  source_bytes_ -= oldest.source_bytes;
  luaL_unref(lua_, LUA_REGISTRYINDEX, oldest.reference);
}

}  // namespace casbook::gateway
