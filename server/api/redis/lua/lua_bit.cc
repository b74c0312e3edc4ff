// The library `bit`: operations on numbers of 32 bits, as LuaBitOp has them.
#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <string>

#include <fmt/core.h>

#include "server/api/redis/lua/lua_libraries.h"

namespace eddy::server {

namespace {

int32_t BitsAt(lua_State* lua, int index) {
  // The sum has the number in its lowest bits, rounded to the nearest integer and ties to even.
  const lua_Number sum = luaL_checknumber(lua, index) + 0x1.8p52;
  return static_cast<int32_t>(std::bit_cast<uint64_t>(sum));
}

int PushBits(lua_State* lua, uint32_t bits) {
  lua_pushnumber(lua, static_cast<int32_t>(bits));
  return 1;
}

template <class Combine>
int FoldBits(lua_State* lua, Combine combine) {
  auto bits = static_cast<uint32_t>(BitsAt(lua, 1));
  for (int index = 2; index <= lua_gettop(lua); ++index) {
    bits = combine(bits, static_cast<uint32_t>(BitsAt(lua, index)));
  }
  return PushBits(lua, bits);
}

uint32_t ShiftAt(lua_State* lua, int index) {
  return static_cast<uint32_t>(BitsAt(lua, index)) & 31;
}

template <int kLeft>
int RotateBits(lua_State* lua) {
  return PushBits(lua, std::rotl(static_cast<uint32_t>(BitsAt(lua, 1)),
                                 kLeft * static_cast<int>(ShiftAt(lua, 2))));
}

// A negative number of digits asks for capitals.
int PushHexDigits(lua_State* lua) {
  const auto bits = static_cast<uint32_t>(BitsAt(lua, 1));
  const int digits = lua_isnone(lua, 2) ? 8 : std::clamp(BitsAt(lua, 2), -8, 8);
  const std::string all = digits < 0 ? fmt::format("{:08X}", bits) : fmt::format("{:08x}", bits);
  PushLuaText(lua, all.substr(static_cast<size_t>(8 - std::abs(digits))));
  return 1;
}

constexpr auto kBitFunctions = std::to_array<luaL_Reg>({
    {"tobit", [](lua_State* lua) { return PushBits(lua, static_cast<uint32_t>(BitsAt(lua, 1))); }},
    {"bnot", [](lua_State* lua) { return PushBits(lua, ~static_cast<uint32_t>(BitsAt(lua, 1))); }},
    {"band", [](lua_State* lua) { return FoldBits(lua, [](auto a, auto b) { return a & b; }); }},
    {"bor", [](lua_State* lua) { return FoldBits(lua, [](auto a, auto b) { return a | b; }); }},
    {"bxor", [](lua_State* lua) { return FoldBits(lua, [](auto a, auto b) { return a ^ b; }); }},
    {"bswap",
     [](lua_State* lua) {
       return PushBits(lua, std::byteswap(static_cast<uint32_t>(BitsAt(lua, 1))));
     }},
    {"tohex", PushHexDigits},
    {"rol", RotateBits<1>},
    {"ror", RotateBits<-1>},
    {"lshift",
     [](lua_State* lua) {
       return PushBits(lua, static_cast<uint32_t>(BitsAt(lua, 1)) << ShiftAt(lua, 2));
     }},
    {"rshift",
     [](lua_State* lua) {
       return PushBits(lua, static_cast<uint32_t>(BitsAt(lua, 1)) >> ShiftAt(lua, 2));
     }},
    {"arshift",
     [](lua_State* lua) {
       return PushBits(lua, static_cast<uint32_t>(BitsAt(lua, 1) >> ShiftAt(lua, 2)));
     }},
    {nullptr, nullptr},
});

}  // namespace

void OpenLuaBit(lua_State* lua) {
  luaL_register(lua, "bit", kBitFunctions.data());
  lua_pop(lua, 1);
}

}  // namespace eddy::server
