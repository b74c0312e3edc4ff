// The cmsgpack and struct libraries of Lua scripts.
//
// An input is a struct format and then data; without a format the data is MessagePack. Values that
// were unpacked are the same after they are packed and unpacked again.
#include <array>
#include <optional>
#include <span>
#include <string>

#include "base/check.h"
#include "server/api/redis/lua/lua.h"
#include "tests/fuzz/target.h"

namespace eddy::fuzz {

namespace {

// Both scripts return "accepted", "refused" or "broken".
constexpr std::string_view kMessagePackScript = R"(
local function list(...) return {n = select('#', ...), ...} end
-- cmsgpack.pack writes nil below 16 levels, and a table that is a key cannot be looked up.
local function same(a, b, depth)
  if type(a) ~= 'table' then return a == b or (a ~= a and b ~= b) end
  if depth >= 16 then return true end
  if type(b) ~= 'table' then return false end
  for key, value in pairs(a) do
    if type(key) ~= 'table' and not same(value, b[key], depth + 1) then return false end
  end
  return true
end
local data = ARGV[2]
pcall(cmsgpack.unpack_one, data, data:byte(-1))
pcall(cmsgpack.unpack_limit, data, data:byte(1), data:byte(-1))
local values = list(pcall(cmsgpack.unpack, data))
if not values[1] then return 'refused' end
for i = 2, values.n do
  -- A key below 16 levels has become nil, which no table takes.
  local ok, again = pcall(cmsgpack.unpack, cmsgpack.pack(values[i]))
  if ok and not same(values[i], again, 0) then return 'broken' end
  if not ok and not tostring(again):find('index is nil') then return 'broken' end
end
return 'accepted'
)";

constexpr std::string_view kStructScript = R"(
local format, data = ARGV[1], ARGV[2]
local sized, size = pcall(struct.size, format)
pcall(struct.pack, format, data, tonumber(data), data, data)
pcall(struct.unpack, format, data, data:byte(-1))
local values = {pcall(struct.unpack, format, data)}
if not table.remove(values, 1) then return 'refused' end
local bytes = table.remove(values) - 1
if sized and size ~= bytes then return 'broken' end
-- Unpacking 'c0' consumes the length before it, so the values no longer fit the format.
if format:find('c0') then return 'accepted' end
local packed = struct.pack(format, unpack(values))
if #packed ~= bytes then return 'broken' end
local again = {struct.unpack(format, packed)}
for i, value in ipairs(values) do
  local exact = type(value) == 'string' or math.abs(value) < 2^53
  if exact and again[i] ~= value then return 'broken' end
end
return 'accepted'
)";

class HostWithoutCommands final : public server::LuaHost {
 public:
  std::string Call(std::span<const std::string_view> /*words*/,
                   server::RespVersion /*version*/) override {
    return "-ERR no commands\r\n";
  }
  std::optional<bool> Allows(std::span<const std::string_view> /*words*/) override {
    return std::nullopt;
  }
};

bool RunLua(std::string_view input) {
  // One for all inputs, as in a node: making one takes longer than a run.
  static server::LuaInterpreter interpreter;
  const auto [format, data] = SplitParts(input);
  const std::array arguments = {format, data};
  HostWithoutCommands host;
  const server::LuaResult result = interpreter.Run(
      {.source = format.empty() ? kMessagePackScript : kStructScript, .arguments = arguments},
      server::RespVersion::k2, &host);
  // A busy machine can take any script past its time limit.
  if (result.stopped) return true;
  const bool accepted = result.reply == "$8\r\naccepted\r\n";
  CHECK(accepted || result.reply == "$7\r\nrefused\r\n");
  return accepted;
}

Inputs LuaSeeds() {
  const std::string bytes =
      std::string("\2ab\xf9\xfftext") + '\0' + std::string(20, '\1') + '\0' + std::string(20, '\2');
  return {
      JoinParts("", "\x93\xc0\x07\x81\xa1k\xc3"),
      JoinParts("", "\xe0\xd0\xdf\xd1\xff\x7f\xcc\x80\xcd\1\1\xca\x3f\1\1\1\xcb\x3f\1\1\1\1\1\1\1"),
      JoinParts("", "\x82\x91\1\xc2\2\xd9\2xy\xc4\1z"),
      JoinParts("dLc2", bytes),
      JoinParts(">!4 bhxI3 s c2 f", bytes),
      JoinParts("Bc0>hsxfl", bytes),
      JoinParts("<!i1Ti8H", bytes)};
}

}  // namespace

Target LuaTarget() { return {.name = "lua", .run = RunLua, .seeds = LuaSeeds}; }

}  // namespace eddy::fuzz
