// The library `struct`: numbers and texts as the bytes of a C structure.
#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

#include "server/api/redis/lua/lua_libraries.h"

namespace eddy::server {

namespace {

struct StructField {
  enum class Kind : uint8_t { kSigned, kUnsigned, kReal, kChars, kText, kGap };

  Kind kind;
  size_t bytes;  // zero: as many as the text has
  size_t padding = 0;
  bool big_endian = false;

  bool IsNumber() const { return kind <= Kind::kReal; }
  size_t ShiftOf(size_t byte) const { return 8 * (big_endian ? bytes - 1 - byte : byte); }
};

// A function's first argument, field by field.
class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(LuaTextAt(lua, 1)) {}

  // The one that comes after so many bytes.
  std::optional<StructField> Next(size_t offset) {
    std::optional<StructField> field;
    while (!field && !rest_.empty()) field = TakeOption();
    if (!field || !field->IsNumber()) return field;
    if (field->bytes < 1 || field->bytes > 8) luaL_error(lua_, "an integer has 1 to 8 bytes");
    const size_t unit = std::min(field->bytes, alignment_);
    field->padding = (unit - (offset & (unit - 1))) & (unit - 1);
    field->big_endian = big_endian_;
    return field;
  }

 private:
  std::optional<StructField> TakeOption() {
    using enum StructField::Kind;
    const char option = rest_[0];
    rest_.remove_prefix(1);
    const auto integer = option >= 'a' ? kSigned : kUnsigned;
    switch (option) {
      case 'b':
      case 'B':
        return StructField{integer, 1};
      case 'h':
      case 'H':
        return StructField{integer, 2};
      case 'i':
      case 'I':
        return StructField{integer, TakeCount(4)};
      case 'l':
      case 'L':
      case 'T':
        return StructField{integer, 8};
      case 'f':
        return StructField{kReal, 4};
      case 'd':
        return StructField{kReal, 8};
      case 'c':
        return StructField{kChars, TakeCount(1)};
      case 's':
        return StructField{kText, 0};
      case 'x':
        return StructField{kGap, 1};
      case '<':
      case '>':
        big_endian_ = option == '>';
        break;
      case '!':
        alignment_ = TakeCount(8);
        if (!std::has_single_bit(alignment_)) luaL_error(lua_, "alignment is not a power of 2");
        break;
      case ' ':
        break;
      default:
        luaL_error(lua_, "invalid format option '%c'", option);
    }
    return std::nullopt;
  }

  size_t TakeCount(uint32_t count) {
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), count);
    if (error == std::errc::result_out_of_range) luaL_error(lua_, "integral size overflow");
    rest_.remove_prefix(static_cast<size_t>(end - rest_.data()));
    return count;
  }

  lua_State* const lua_;
  std::string_view rest_;
  size_t alignment_ = 1;
  bool big_endian_ = false;
};

uint64_t BitsOfField(const StructField& field, double number) {
  if (field.kind == StructField::Kind::kReal) {
    return field.bytes == 8 ? std::bit_cast<uint64_t>(number)
                            : std::bit_cast<uint32_t>(static_cast<float>(number));
  }
  if (number >= 0 && number < 0x1p64) return static_cast<uint64_t>(number);
  return number < 0 && number >= -0x1p63 ? static_cast<uint64_t>(static_cast<int64_t>(number)) : 0;
}

double NumberOfField(const StructField& field, std::string_view bytes) {
  uint64_t bits = 0;
  for (size_t i = 0; i < field.bytes; ++i) {
    bits |= uint64_t{static_cast<uint8_t>(bytes[i])} << field.ShiftOf(i);
  }
  if (field.kind == StructField::Kind::kUnsigned) return static_cast<double>(bits);
  if (field.kind == StructField::Kind::kReal) {
    return field.bytes == 8 ? std::bit_cast<double>(bits)
                            : std::bit_cast<float>(static_cast<uint32_t>(bits));
  }
  const size_t unused = 64 - 8 * field.bytes;
  return static_cast<double>(static_cast<int64_t>(bits << unused) >> unused);
}

int PackStruct(lua_State* lua) {
  StructFormat format(lua);
  // The buffer counts as the script's memory, and lies on the stack: this ends the arguments.
  lua_pushnil(lua);
  luaL_Buffer buffer;
  luaL_buffinit(lua, &buffer);
  size_t size = 0;
  const auto add = [&](char byte) {
    luaL_addlstring(&buffer, &byte, 1);
    ++size;
  };
  for (int argument = 2; const auto field = format.Next(size);) {
    for (size_t i = 0; i < field->padding; ++i) add(0);
    if (field->IsNumber()) {
      const uint64_t bits = BitsOfField(*field, luaL_checknumber(lua, argument++));
      for (size_t i = 0; i < field->bytes; ++i) add(static_cast<char>(bits >> field->ShiftOf(i)));
      continue;
    }
    if (field->kind != StructField::Kind::kGap) {
      const std::string_view text = LuaTextAt(lua, argument);
      luaL_argcheck(lua, text.size() >= field->bytes, argument, "string too short");
      std::ranges::for_each(field->bytes == 0 ? text : text.substr(0, field->bytes), add);
      ++argument;
    }
    if (field->kind != StructField::Kind::kChars) add(0);
  }
  luaL_pushresult(&buffer);
  return 1;
}

int UnpackStruct(lua_State* lua) {
  StructFormat format(lua);
  const std::string_view data = LuaTextAt(lua, 2);
  const lua_Integer first = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, first > 0, 3, "offset must be 1 or greater");
  lua_settop(lua, 2);
  auto at = static_cast<size_t>(first - 1);
  const auto take = [&](size_t bytes) {
    luaL_argcheck(lua, at <= data.size() && bytes <= data.size() - at, 2, "data string too short");
    at += bytes;
    return data.substr(at - bytes, bytes);
  };
  while (const auto field = format.Next(at)) {
    luaL_checkstack(lua, 2, "too many results");
    take(field->padding);
    std::string_view bytes = take(field->bytes);
    if (field->kind == StructField::Kind::kText) {
      bytes = take(data.substr(at).find('\0'));
      take(1);
    } else if (field->bytes == 0) {
      if (lua_type(lua, -1) != LUA_TNUMBER) luaL_error(lua, "format 'c0' needs a previous size");
      bytes = take(static_cast<size_t>(lua_tointeger(lua, -1)));
      lua_pop(lua, 1);
    }
    if (field->IsNumber()) {
      lua_pushnumber(lua, NumberOfField(*field, bytes));
    } else if (field->kind != StructField::Kind::kGap) {
      lua_pushlstring(lua, bytes.data(), bytes.size());
    }
  }
  lua_pushnumber(lua, static_cast<lua_Number>(at + 1));
  return lua_gettop(lua) - 2;
}

int SizeOfStruct(lua_State* lua) {
  StructFormat format(lua);
  size_t size = 0;
  while (const auto field = format.Next(size)) {
    luaL_argcheck(lua, field->bytes > 0, 1, "options 'c0' and 's' have no fixed size");
    size += field->padding + field->bytes;
  }
  lua_pushnumber(lua, static_cast<lua_Number>(size));
  return 1;
}

}  // namespace

void OpenLuaStruct(lua_State* lua) {
  static constexpr auto kFunctions = std::to_array<luaL_Reg>(
      {{"pack", PackStruct}, {"unpack", UnpackStruct}, {"size", SizeOfStruct}, {nullptr, nullptr}});
  luaL_register(lua, "struct", kFunctions.data());
  lua_pop(lua, 1);
}

}  // namespace eddy::server
