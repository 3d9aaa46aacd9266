// Converts between Lua values and protocol values by the rules of Redis. Every function may raise a
// Lua error, which the linked build of Lua throws as a C++ exception.
#pragma once

#include <lua.hpp>

#include "gateway/protocol/reply.h"
#include "gateway/protocol/request_reader.h"

namespace casbook::gateway {

// Returns the string at `index`; empty for any other type.
std::string_view view_string(lua_State* lua, int index);
// Returns an argument of redis.call; a number is replaced by its digits on the stack.
std::string_view take_argument(lua_State* lua, int index);
void push_words(lua_State* lua, Words words);
// Pushes an answer in RESP2. A pending token becomes a userdata, which a script can test and return
// but not compute with. Precondition: no array contains an array or a pending token.
void push_answer(lua_State* lua, const Reply& reply);
// Pops a script's result into `reply`.
void pop_result(lua_State* lua, Reply& reply);
// Returns the string `name` of the table on top, which keeps it alive.
std::optional<std::string_view> find_field(lua_State* lua, const char* name);

}  // namespace casbook::gateway
