#include "gateway/lua/lua_values.h"

#include <cmath>
#include <utility>

namespace casbook::gateway {

namespace {

// These limits are needed because a table may contain itself, or another table many times.
constexpr size_t kResultDepthMax = 8;
constexpr size_t kResultBytesMax = 1 << 20;

void push_text(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

// Consumes a line, and returns it without its type byte.
std::string_view take_head(std::string_view& answer) {
  const std::string_view head = answer.substr(1, answer.find('\r') - 1);
  answer.remove_prefix(head.size() + 3);
  return head;
}

void push_scalar(lua_State* lua, std::string_view& answer) {
  const char type = answer[0];
  const std::string_view head = take_head(answer);
  if (type == '+' || type == '-') {
    lua_createtable(lua, 0, 1);
    push_text(lua, head);
    return lua_setfield(lua, -2, type == '+' ? "ok" : "err");
  }
  const int64_t number = parse_integer<int64_t>(head).value();
  if (type == ':') return lua_pushinteger(lua, number);
  if (number < 0) return lua_pushboolean(lua, false);
  push_text(lua, answer.substr(0, number));
  answer.remove_prefix(number + 2);
}

// A list ends at its first nil.
int count_elements(lua_State* lua) {
  for (int count = 0;; ++count) {
    lua_rawgeti(lua, -1, count + 1);
    const bool is_end = lua_isnil(lua, -1);
    lua_pop(lua, 1);
    if (is_end) return count;
  }
}

// Lua itself would round to 14 digits.
std::string format_lua_number(double number) {
  char digits[32];
  return {digits,
          std::to_chars(digits, std::end(digits), number, std::chars_format::general, 17).ptr};
}

// Pushes the field `name` of the table on top, and returns its type.
int push_field(lua_State* lua, const char* name) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  return lua_type(lua, -1);
}

std::optional<double> find_double(lua_State* lua) {
  std::optional<double> number;
  if (push_field(lua, "double") == LUA_TNUMBER) number = lua_tonumber(lua, -1);
  lua_pop(lua, 1);
  return number;
}

// Redis gives these tables a meaning, so they must not pass for empty lists.
void refuse_other_resp3_types(lua_State* lua) {
  for (const auto& [name, type] : {std::pair{"map", LUA_TTABLE},
                                   {"set", LUA_TTABLE},
                                   {"big_number", LUA_TSTRING},
                                   {"verbatim_string", LUA_TTABLE}}) {
    if (push_field(lua, name) == type)
      luaL_error(lua, "a result of the form {%s=...} is not available. Return a list or a string",
                 name);
    lua_pop(lua, 1);
  }
}

// Writes the top value, or only the header of a list. Returns how many elements must follow.
int write_top(lua_State* lua, Reply& reply) {
  const int type = lua_type(lua, -1);
  if (type == LUA_TSTRING) {
    reply.text(view_string(lua, -1));
  } else if (type == LUA_TNUMBER) {
    const double number = lua_tonumber(lua, -1);
    reply.integer(std::abs(number) < 0x1p63 ? static_cast<int64_t>(number) : INT64_MIN);
  } else if (type == LUA_TBOOLEAN && lua_toboolean(lua, -1)) {
    reply.integer(1);
  } else if (type == LUA_TUSERDATA) {
    reply.pending_token(*static_cast<const uint32_t*>(lua_touserdata(lua, -1)));
  } else if (type != LUA_TTABLE) {
    reply.nil();
  } else if (const auto error = find_field(lua, "err")) {
    reply.error(*error);
  } else if (const auto status = find_field(lua, "ok")) {
    reply.status(*status);
  } else if (const auto number = find_double(lua)) {
    reply.real(format_lua_number(*number));
  } else {
    refuse_other_resp3_types(lua);
    const int count = count_elements(lua);
    reply.array(count);
    return count;
  }
  return 0;
}

}  // namespace

std::string_view view_string(lua_State* lua, int index) {
  if (lua_type(lua, index) != LUA_TSTRING) return "";
  size_t bytes = 0;
  const char* const text = lua_tolstring(lua, index, &bytes);
  return {text, bytes};
}

std::string_view take_argument(lua_State* lua, int index) {
  if (lua_type(lua, index) == LUA_TUSERDATA)
    luaL_error(lua,
               "the token of a lock that this script takes is not known until the commit, so the "
               "script can only return it");
  if (!lua_isstring(lua, index))
    luaL_error(lua, "Lua redis lib command arguments must be strings or integers");
  if (lua_type(lua, index) == LUA_TNUMBER) {
    push_text(lua, format_lua_number(lua_tonumber(lua, index)));
    lua_replace(lua, index);
  }
  return view_string(lua, index);
}

void push_words(lua_State* lua, Words words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  int index = 0;
  for (const std::string_view word : words) {
    push_text(lua, word);
    lua_rawseti(lua, -2, ++index);
  }
}

void push_answer(lua_State* lua, const Reply& reply) {
  if (!reply.pending_tokens().empty()) {
    new (lua_newuserdata(lua, sizeof(uint32_t))) uint32_t(reply.pending_tokens().front().number);
    return;
  }
  std::string_view answer = reply.bytes();
  if (answer[0] != '*') return push_scalar(lua, answer);
  take_head(answer);
  lua_newtable(lua);
  for (int index = 1; !answer.empty(); ++index) {
    push_scalar(lua, answer);
    lua_rawseti(lua, -2, index);
  }
}

void pop_result(lua_State* lua, Reply& reply) {
  // One entry for each value on Lua's stack that is only partly written.
  struct {
    int count, written;
  } open[kResultDepthMax];
  size_t depth = 0;
  for (;;) {
    if (depth == kResultDepthMax || reply.bytes().size() > kResultBytesMax)
      luaL_error(lua, "the result is nested more than 8 levels deep or is larger than 1MiB");
    open[depth++] = {write_top(lua, reply), 0};
    while (open[depth - 1].written == open[depth - 1].count) {
      lua_pop(lua, 1);
      if (--depth == 0) return;
    }
    lua_rawgeti(lua, -1, ++open[depth - 1].written);
  }
}

std::optional<std::string_view> find_field(lua_State* lua, const char* name) {
  std::optional<std::string_view> text;
  if (push_field(lua, name) == LUA_TSTRING) text = view_string(lua, -1);
  lua_pop(lua, 1);
  return text;
}

}  // namespace casbook::gateway
