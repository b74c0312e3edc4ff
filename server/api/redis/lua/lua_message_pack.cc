// The library `cmsgpack`: values as MessagePack, in the bytes that Redis makes of them. Keys of any
// type, the order of Lua's tables and empty arrays are why no library of JSON's kind will do.
#include <array>
#include <bit>
#include <climits>
#include <cmath>
#include <cstdint>
#include <string>

#include "server/api/redis/lua/lua_libraries.h"
#include "server/api/redis/lua/lua_sandbox.h"

namespace eddy::server {

namespace {

// The first byte of a value; of a family that of its narrowest member, whom the wider ones follow.
enum MessageTag : uint8_t {
  kFixMap = 0x80,
  kFixArray = 0x90,
  kFixStr = 0xa0,
  kNilTag = 0xc0,
  kFalseTag = 0xc2,
  kTrueTag = 0xc3,
  kBin8 = 0xc4,
  kFloat32 = 0xca,
  kFloat64 = 0xcb,
  kUint8 = 0xcc,
  kInt8 = 0xd0,
  kStr8 = 0xd9,
  kArray16 = 0xdc,
  kMap16 = 0xde,
  kNegativeFixInt = 0xe0,
};

class MessagePacker {
 public:
  explicit MessagePacker(lua_State* lua) : lua_(lua) {}

  const std::string& packed() const { return packed_; }

  // NOLINTNEXTLINE(misc-no-recursion): as deep as kDepthMax.
  void Value(int index, int depth) {
    if (!budget_.Take(lua_, index)) luaL_error(lua_, "Cannot serialise, too large");
    const int type = lua_type(lua_, index);
    if (type == LUA_TNUMBER) return Number(lua_tonumber(lua_, index));
    if (type == LUA_TBOOLEAN) return Put(lua_toboolean(lua_, index) != 0 ? kTrueTag : kFalseTag);
    if (type == LUA_TTABLE && depth < kDepthMax) return Table(index, depth + 1);
    if (type != LUA_TSTRING) return Put(kNilTag);
    const std::string_view text = LuaTextAt(lua_, index);
    text.size() < 32 ? Put(kFixStr + text.size()) : PutNarrowest(kStr8, 1, text.size());
    packed_ += text;
  }

 private:
  // Deeper tables are nil, so one may hold itself.
  static constexpr int kDepthMax = 16;

  void Put(uint64_t tag, uint64_t value = 0, unsigned bytes = 0) {
    packed_.push_back(static_cast<char>(tag));
    while (bytes-- > 0) packed_.push_back(static_cast<char>(value >> (8 * bytes)));
  }
  void PutNarrowest(unsigned tag, unsigned bytes, uint64_t value) {
    const uint64_t bits = tag == kInt8 ? ~value << 1 : value;
    for (; bytes < 8 && bits >> (8 * bytes) != 0; bytes *= 2) ++tag;
    Put(tag, value, bytes);
  }

  void Number(lua_Number number) {
    if (number >= -0x1p63 && number < 0x1p63 && number == std::floor(number)) {
      const auto whole = static_cast<uint64_t>(static_cast<int64_t>(number));
      if (number >= -32 && number < 128) return Put(whole);
      return PutNarrowest(number < 0 ? kInt8 : kUint8, 1, whole);
    }
    const auto single = static_cast<float>(number);
    if (single == number) return Put(kFloat32, std::bit_cast<uint32_t>(single), 4);
    Put(kFloat64, std::bit_cast<uint64_t>(number), 8);
  }

  // NOLINTNEXTLINE(misc-no-recursion)
  void Table(int table, int depth) {
    KeepToLuaTime(lua_);
    luaL_checkstack(lua_, 2, "too deep");
    size_t size = 0;
    lua_Number last = 0;  // infinite where a key is no index
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1), ++size) {
      const lua_Number key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      last = std::fmax(last, key >= 1 && key == std::floor(key) ? key : HUGE_VAL);
    }
    if (last == static_cast<lua_Number>(size)) {
      size < 16 ? Put(kFixArray + size) : PutNarrowest(kArray16, 2, size);
      for (int i = 1; i <= last; ++i, lua_pop(lua_, 1)) {
        lua_rawgeti(lua_, table, i);
        Value(lua_gettop(lua_), depth);
      }
      return;
    }
    size < 16 ? Put(kFixMap + size) : PutNarrowest(kMap16, 2, size);
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      Value(lua_gettop(lua_) - 1, depth);
      Value(lua_gettop(lua_), depth);
    }
  }

  lua_State* const lua_;
  CopyBudget budget_;
  std::string packed_;
};

class MessageUnpacker {
 public:
  MessageUnpacker(lua_State* lua, std::string_view packed) : lua_(lua), rest_(packed) {}

  size_t left() const { return rest_.size(); }

  // Pushes so many values, or all that are left; returns how many.
  int Values(lua_Integer limit) {
    int values = 0;
    for (; !rest_.empty() && values < limit; ++values) Value(0);
    return values;
  }

 private:
  static constexpr int kDepthMax = 1000;

  std::string_view Take(uint64_t bytes) {
    if (bytes > rest_.size()) luaL_error(lua_, "Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes);
    return taken;
  }
  uint64_t Unsigned(unsigned bytes) {
    uint64_t value = 0;
    for (const char byte : Take(bytes)) value = value << 8 | static_cast<uint8_t>(byte);
    return value;
  }
  int64_t Signed(unsigned bytes) {
    const unsigned unused = 64 - 8 * bytes;
    return static_cast<int64_t>(Unsigned(bytes) << unused) >> unused;
  }
  void Number(auto number) { lua_pushnumber(lua_, static_cast<lua_Number>(number)); }

  // NOLINTNEXTLINE(misc-no-recursion): as deep as kDepthMax.
  void Value(int depth) {
    if (depth > kDepthMax) luaL_error(lua_, "Found too many nested data structures");
    luaL_checkstack(lua_, 3, "too many return values at once; use unpack_one or unpack_limit");
    const auto tag = static_cast<unsigned>(Unsigned(1));
    const auto is = [tag](unsigned first, unsigned count) { return tag - first < count; };
    if (tag < kFixMap || tag >= kNegativeFixInt) return Number(static_cast<int8_t>(tag));
    if (is(kFixMap, 16)) return Table(tag - kFixMap, true, depth);
    if (is(kFixArray, 16)) return Table(tag - kFixArray, false, depth);
    if (is(kMap16, 2)) return Table(Unsigned(2U << (tag - kMap16)), true, depth);
    if (is(kArray16, 2)) return Table(Unsigned(2U << (tag - kArray16)), false, depth);
    if (is(kFixStr, 32)) return PushLuaText(lua_, Take(tag - kFixStr));
    if (is(kStr8, 3)) return PushLuaText(lua_, Take(Unsigned(1U << (tag - kStr8))));
    if (is(kBin8, 3)) return PushLuaText(lua_, Take(Unsigned(1U << (tag - kBin8))));
    if (is(kUint8, 4)) return Number(Unsigned(1U << (tag - kUint8)));
    if (is(kInt8, 4)) return Number(Signed(1U << (tag - kInt8)));
    if (tag == kFloat32) return Number(std::bit_cast<float>(static_cast<uint32_t>(Unsigned(4))));
    if (tag == kFloat64) return Number(std::bit_cast<double>(Unsigned(8)));
    if (is(kFalseTag, 2)) return lua_pushboolean(lua_, tag == kTrueTag ? 1 : 0);
    if (tag != kNilTag) luaL_error(lua_, "Bad data format in input.");
    lua_pushnil(lua_);
  }

  // NOLINTNEXTLINE(misc-no-recursion)
  void Table(uint64_t size, bool has_keys, int depth) {
    lua_newtable(lua_);
    for (uint64_t i = 1; i <= size; ++i) {
      has_keys ? Value(depth + 1) : Number(i);
      Value(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* const lua_;
  std::string_view rest_;
};

int PackMessages(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) > 0, 0, "MessagePack pack needs input.");
  MessagePacker packer(lua);
  for (int index = 1; index <= lua_gettop(lua); ++index) packer.Value(index, 0);
  PushLuaText(lua, packer.packed());
  return 1;
}

int UnpackMessages(lua_State* lua) {
  return MessageUnpacker(lua, LuaTextAt(lua, 1)).Values(INT_MAX);
}

// Returns the offset of the next value, -1 at the end, and then the values.
int UnpackSomeMessages(lua_State* lua, lua_Integer limit, lua_Integer offset) {
  const std::string_view packed = LuaTextAt(lua, 1);
  if (limit < 0 || static_cast<size_t>(offset) > packed.size()) {
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                      static_cast<int>(offset), static_cast<int>(limit));
  }
  MessageUnpacker unpacker(lua, packed.substr(static_cast<size_t>(offset)));
  const int values = unpacker.Values(limit);
  const auto next = static_cast<lua_Integer>(packed.size() - unpacker.left());
  lua_pushinteger(lua, unpacker.left() == 0 ? -1 : next);
  lua_insert(lua, -values - 1);
  return values + 1;
}

constexpr auto kMessageFunctions = std::to_array<luaL_Reg>({
    {"pack", PackMessages},
    {"unpack", UnpackMessages},
    {"unpack_one",
     [](lua_State* lua) { return UnpackSomeMessages(lua, 1, luaL_optinteger(lua, 2, 0)); }},
    {"unpack_limit",
     [](lua_State* lua) {
       return UnpackSomeMessages(lua, luaL_checkinteger(lua, 2), luaL_optinteger(lua, 3, 0));
     }},
    {nullptr, nullptr},
});

}  // namespace

void OpenLuaMessagePack(lua_State* lua) {
  luaL_register(lua, "cmsgpack", kMessageFunctions.data());
  lua_pop(lua, 1);
}

}  // namespace eddy::server
