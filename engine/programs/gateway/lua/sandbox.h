// The Lua source that builds the environment for scripts.
#pragma once

#include <string_view>

namespace casbook::gateway {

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

}  // namespace casbook::gateway
