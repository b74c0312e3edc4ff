#include "server/api/redis/lua/lua_header.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/text/text.h"
#include "server/api/redis/lua/lua.h"

namespace eddy::server {

namespace {

constexpr std::string_view kHeaderBlanks = " \t\r\n";

// From "#!" to the end of that line; empty: there is none. Editors put marks and blanks before it.
std::string_view HeaderLine(std::string_view source) {
  if (source.starts_with("\xEF\xBB\xBF")) source.remove_prefix(3);
  const std::string_view rest =
      source.substr(std::min(source.size(), source.find_first_not_of(kHeaderBlanks)));
  return rest.starts_with("#!") ? rest.substr(0, rest.find_first_of("\r\n")) : source.substr(0, 0);
}

std::string_view TakeHeaderWord(std::string_view* rest, std::string_view between) {
  const std::string_view word = rest->substr(0, rest->find_first_of(between));
  rest->remove_prefix(std::min(rest->size(), rest->find_first_not_of(between, word.size())));
  return word;
}

}  // namespace

Result<LuaHeader> ReadLuaHeader(std::string_view source, bool of_library) {
  std::string_view line = HeaderLine(source);
  LuaHeader header{.is_there = !line.empty()};
  if (!header.is_there) return header;
  const std::string_view engine = TakeHeaderWord(&line, kHeaderBlanks).substr(2);
  if (!WordIs(engine, "LUA")) {
    return Fail(Code::kInvalidArgument,
                of_library ? fmt::format("Engine {} not found", Quoted(engine))
                           : "Unexpected engine in script shebang: " + Quoted(engine));
  }
  while (!line.empty()) {
    std::string_view value = TakeHeaderWord(&line, kHeaderBlanks);
    const std::string_view name = TakeHeaderWord(&value, "=");
    if (WordIs(name, "NAME")) {
      header.name = value;
      continue;
    }
    if (!WordIs(name, "FLAGS")) {
      return Fail(Code::kInvalidArgument,
                  (of_library ? "Invalid metadata value given: " : "Unknown lua shebang option: ") +
                      Quoted(name));
    }
    while (!value.empty()) {
      const std::string_view flag = TakeHeaderWord(&value, ",");
      if (!IsLuaFlag(flag)) {
        return Fail(Code::kInvalidArgument, "Unexpected flag in script shebang: " + Quoted(flag));
      }
      header.no_writes |= flag == kLuaNoWrites;
    }
  }
  return header;
}

std::string_view LuaBody(std::string_view source) {
  return {HeaderLine(source).end(), source.end()};
}

bool IsLuaName(std::string_view name) {
  constexpr size_t kBytesMax = 256;
  return !name.empty() && name.size() <= kBytesMax && std::ranges::all_of(name, [](char c) {
    return c == '_' || (c >= '0' && c <= '9') || (ToLower(c) >= 'a' && ToLower(c) <= 'z');
  });
}

bool IsLuaFlag(std::string_view flag) {
  static constexpr auto kFlags = std::to_array<std::string_view>(
      {kLuaNoWrites, "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"});
  return std::ranges::find(kFlags, flag) != kFlags.end();
}

}  // namespace eddy::server
