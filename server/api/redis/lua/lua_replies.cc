#include "server/api/redis/lua/lua_replies.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <string>

#include <fmt/core.h>

#include "server/api/redis/lua/lua_sandbox.h"

namespace eddy::server {

namespace {

std::string_view TakeLine(std::string_view* rest) {
  const size_t end = std::min(rest->find("\r\n"), rest->size());
  const std::string_view line = rest->substr(0, end);
  rest->remove_prefix(std::min(end + 2, rest->size()));
  return line;
}

template <class Number>
Number NumberOf(std::string_view text) {
  Number number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

// An array, a map or a set.
// NOLINTNEXTLINE(misc-no-recursion): our own replies are flat enough.
void PushAggregate(lua_State* lua, char type, int size, std::string_view* reply) {
  lua_createtable(lua, type == '*' ? size : 0, 0);
  for (int i = 1; i <= size; ++i) {
    if (type == '*') lua_pushinteger(lua, i);
    PushReply(lua, reply);
    if (type == '%') PushReply(lua, reply);
    if (type == '~') lua_pushboolean(lua, 1);
    lua_rawset(lua, -3);
  }
  if (type != '*') WrapLuaValue(lua, type == '%' ? "map" : "set");
}

// Runs nothing of the script's, such as a metatable.
// NOLINTBEGIN(misc-no-recursion): as deep as kDepthMax.
class ReturnedValue {
 public:
  ReturnedValue(lua_State* lua, RespWriter* writer) : lua_(lua), writer_(*writer) {}

  bool whole() const { return !budget_.spent(); }

  void Write(int index, int depth) {
    if (!budget_.Take(lua_, index)) return;
    if (depth > kDepthMax || lua_checkstack(lua_, 4) == 0) {
      return writer_.Error("ERR reached lua stack limit");
    }
    const int top = lua_gettop(lua_);
    switch (lua_type(lua_, index)) {
      case LUA_TNUMBER: {
        const lua_Number number = lua_tonumber(lua_, index);
        return writer_.Integer(std::abs(number) < 0x1p63 ? static_cast<int64_t>(number)
                                                         : INT64_MIN);
      }
      case LUA_TSTRING:
        return writer_.Bulk(LuaTextAt(lua_, index));
      case LUA_TBOOLEAN:
        return WriteBoolean(lua_toboolean(lua_, index) != 0);
      case LUA_TTABLE:
        WriteTable(index, depth + 1);
        return lua_settop(lua_, top);
      default:
        return writer_.Null();
    }
  }

 private:
  static constexpr int kDepthMax = 100;

  bool in_resp3() const { return writer_.version() == RespVersion::k3; }

  // Pushes the field if it has that type.
  bool Has(int table, const char* name, int type) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, table);
    if (lua_type(lua_, -1) == type && budget_.Take(lua_, -1)) return true;
    lua_pop(lua_, 1);
    return false;
  }
  // The text on top, which cannot end a reply early.
  std::string Line() const {
    std::string text = lua_tostring(lua_, -1);
    std::ranges::replace_if(text, [](char c) { return c == '\r' || c == '\n'; }, ' ');
    return text;
  }

  void WriteBoolean(bool value) {
    const bool has_booleans = LuaRun::Of(lua_).version == RespVersion::k3;
    if (has_booleans && in_resp3()) return writer_.Raw(value ? "#t\r\n" : "#f\r\n");
    value || has_booleans ? writer_.Integer(value ? 1 : 0) : writer_.Null();
  }

  void WriteTable(int table, int depth) {
    if (Has(table, "err", LUA_TSTRING)) return writer_.Error(Line());
    if (Has(table, "ok", LUA_TSTRING)) return writer_.Simple(Line());
    if (Has(table, "double", LUA_TNUMBER)) {
      return writer_.Double(fmt::format("{}", lua_tonumber(lua_, -1)));
    }
    if (Has(table, "big_number", LUA_TSTRING)) {
      return in_resp3() ? writer_.Raw(fmt::format("({}\r\n", Line())) : writer_.Bulk(Line());
    }
    if (Has(table, "verbatim_string", LUA_TTABLE) && Has(lua_gettop(lua_), "string", LUA_TSTRING)) {
      return writer_.Verbatim(LuaTextAt(lua_, -1));
    }
    if (Has(table, "map", LUA_TTABLE)) return WriteKeys(lua_gettop(lua_), true, depth);
    if (Has(table, "set", LUA_TTABLE)) return WriteKeys(lua_gettop(lua_), false, depth);
    // Up to the first nil.
    int size = 0;
    for (lua_rawgeti(lua_, table, 1); !lua_isnil(lua_, -1); lua_rawgeti(lua_, table, ++size + 1)) {
      lua_pop(lua_, 1);
    }
    writer_.Array(static_cast<size_t>(size));
    for (int i = 1; i <= size && whole(); ++i, lua_pop(lua_, 1)) {
      lua_rawgeti(lua_, table, i);
      Write(lua_gettop(lua_), depth);
    }
  }

  void WriteKeys(int table, bool with_values, int depth) {
    size_t size = 0;
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) ++size;
    with_values ? writer_.Map(size) : writer_.Set(size);
    for (lua_pushnil(lua_); whole() && lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      Write(lua_gettop(lua_) - 1, depth);
      if (with_values) Write(lua_gettop(lua_), depth);
    }
  }

  lua_State* const lua_;
  RespWriter& writer_;
  CopyBudget budget_;
};
// NOLINTEND(misc-no-recursion)

}  // namespace

// NOLINTNEXTLINE(misc-no-recursion)
bool PushReply(lua_State* lua, std::string_view* reply) {
  luaL_checkstack(lua, 4, "too deep");
  const std::string_view line = TakeLine(reply);
  const char type = line.empty() ? '_' : line.front();
  const std::string_view text = line.empty() ? line : line.substr(1);
  if (type == '+' || type == '-') {
    PushLuaText(lua, text);
    WrapLuaValue(lua, type == '+' ? "ok" : "err");
  } else if (type == ':' || type == ',') {
    lua_pushnumber(lua, NumberOf<lua_Number>(text));
    if (type == ',') WrapLuaValue(lua, "double");
  } else if (type == '_') {
    lua_pushnil(lua);
  } else if (text == "-1") {
    lua_pushboolean(lua, 0);
  } else if (type == '$' || type == '=') {
    const auto size = NumberOf<size_t>(text);
    PushLuaText(lua, reply->substr(0, size));
    reply->remove_prefix(std::min(size + 2, reply->size()));
  } else {
    PushAggregate(lua, type, NumberOf<int>(text), reply);
  }
  return type != '-';
}

bool WriteLua(lua_State* lua, RespWriter* writer) {
  ReturnedValue value(lua, writer);
  value.Write(lua_gettop(lua), 0);
  return value.whole();
}

}  // namespace eddy::server
