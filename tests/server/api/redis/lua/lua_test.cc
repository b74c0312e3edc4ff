// The limits of the Lua sandbox. The tests' clock advances only when it is read, so a loop that
// never checks the time limit runs to its end and gives the wrong reply.
#include "server/api/redis/lua/lua.h"

#include <bit>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::server {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;

constexpr std::string_view kTooLong =
    "-ERR nothing written: the script took longer than 500 ms; do less in one script, or raise "
    "lua-time-limit with CONFIG SET\r\n";
constexpr std::string_view kTooLarge =
    "-ERR nothing written: the script wanted more than 64 MiB\r\n";

std::string Repeated(std::string_view text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) all += text;
  return all;
}

class LuaTest : public testing::Test, public LuaHost {
 protected:
  std::string Run(std::string_view source, const std::vector<std::string>& arguments = {}) {
    const std::vector<std::string_view> views(arguments.begin(), arguments.end());
    tick_ = {};
    const LuaResult result =
        lua_.Run({.source = source, .arguments = views}, RespVersion::k2, this);
    EXPECT_EQ(result.stopped, result.reply.starts_with("-ERR nothing written")) << result.reply;
    return result.reply;
  }

  // The clock stands still during `setup`. `work` then has ten readings of it.
  std::string RunTimed(std::string_view setup, std::string_view work) {
    return Run(fmt::format("{} redis.call('start the clock') {}", setup, work));
  }

  std::string Call(std::span<const std::string_view> words, RespVersion /*version*/) override {
    ++calls_;
    if (words[0] == "start the clock") tick_ = milliseconds(words.size() > 1 ? 200 : 50);
    return "+OK\r\n";
  }
  std::optional<bool> Allows(std::span<const std::string_view> /*words*/) override { return true; }

  int calls_ = 0;
  MonotonicTime now_;
  Duration tick_{};
  LuaInterpreter lua_{{.clock = [this] { return now_ += tick_; }}};
};

TEST_F(LuaTest, StopsLibraryFunctionsThatRunNoInstruction) {
  std::string holes = "local t = {";
  for (int power = 0; power < 22; ++power) holes += fmt::format("[{}] = 1,", 1 << power);
  holes += "}";
  const std::string numbers = "local t = {} for i = 1, 1e5 do t[i] = -i end";
  const std::string blanks = "local t = {} for i = 1, 1e5 do t[i] = '' end";
  const std::string text = "local s = ('a'):rep(1e5)";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {holes, "table.remove(t, 1)"},
      {holes, "table.insert(t, 1, 1)"},
      {holes, "table.foreachi(t, redis.log)"},
      {"", "table.insert({}, -2^22, 1)"},
      {numbers, "table.sort(t)"},
      {numbers, "table.sort(t, rawequal)"},
      {numbers, "table.maxn(t)"},
      {numbers, "table.foreach(t, redis.log)"},
      {numbers, "cjson.encode(t)"},
      {numbers, "cmsgpack.pack(t)"},
      {numbers, "return t"},
      {numbers, "return {set = t}"},
      {blanks, "table.concat(t)"},
      {text, "s:gsub('()', redis.log)"},
      {text, "s:find('.-b')"},
      {"local s = '[' .. ('1,'):rep(1e5) .. '1]'", "cjson.decode(s)"},
      {"local s = '{' .. ('\"a\":1,'):rep(1e5) .. '\"a\":1}'", "pcall(cjson.decode, s)"},
      {"local s = '\\223\\0\\1\\0\\0' .. ('\\1'):rep(2^17)", "cmsgpack.unpack(s)"},
      {"local t = {} for i = 1, 18 do t = {t, t} end", "return t"},
  };
  for (const auto& [setup, work] : cases) {
    EXPECT_EQ(RunTimed(setup, work), kTooLong) << work;
    EXPECT_EQ(Run("return 1"), ":1\r\n");
  }
}

TEST_F(LuaTest, OnlyAScriptThatKeepsCallingCommandsGetsItsFullTime) {
  tick_ = milliseconds(10);
  const auto run = [&](std::string_view source) {
    now_ = {};
    return lua_.Run({.source = source, .time = {milliseconds(5000)}}, RespVersion::k2, this).reply;
  };
  EXPECT_THAT(run("while true do redis.call('') end"), HasSubstr("longer than 5000 ms;"));
  EXPECT_EQ(now_.time_since_epoch() / milliseconds(100), 50);
  EXPECT_THAT(run("redis.call('') while true do end"), HasSubstr("500 ms without calling"));
  EXPECT_LT(now_.time_since_epoch(), milliseconds(600));
}

TEST_F(LuaTest, CountsOnlyCpuTimeAndReportsThatItIsBusy) {
  int reports = 0;
  LuaInterpreter starved(
      {.clock = [&] { return now_ += std::chrono::seconds(1); },
       .cpu_clock = [&] { return MonotonicTime(now_.time_since_epoch() / 1000); },
       .on_busy = [&] { ++reports; }});
  EXPECT_EQ(starved.Run({.source = "for i = 1, 1e5 do end return 1"}, RespVersion::k2, this).reply,
            ":1\r\n");
  EXPECT_GE(reports, 100);
  EXPECT_TRUE(starved.Run({.source = "while true do end"}, RespVersion::k2, this).timed_out);
}

TEST_F(LuaTest, StopsAFunctionAmongItsArguments) {
  for (const char* function : {"math.max", "string.char", "bit.bor"}) {
    EXPECT_EQ(Run(fmt::format(
                      "local function last(...) redis.call('start the clock', 'fast') {}(...) end "
                      "last(unpack(ARGV))",
                      function),
                  std::vector<std::string>(7000, "1")),
              kTooLong)
        << function;
  }
}

TEST_F(LuaTest, StopsTheErrorHandlerAmongTailCalls) {
  EXPECT_EQ(Run("local function f(n) if n > 0 then return f(n - 1) end "
                "redis.call('start the clock') return setmetatable(1, 1) end f(1e5)"),
            kTooLong);
}

TEST_F(LuaTest, NothingCatchesTheStop) {
  for (const char* catches :
       {"pcall(work)", "xpcall(work, work)", "coroutine.resume(coroutine.create(work))",
        "pcall(coroutine.wrap(function() pcall(work) redis.call('after') end))",
        "table.foreach({1}, function() pcall(work) end)"}) {
    calls_ = 0;
    EXPECT_EQ(RunTimed("local function work() while true do end end",
                       fmt::format("{} redis.call('after')", catches)),
              kTooLong);
    EXPECT_EQ(Run(fmt::format("local function work() local t = {{}} for i = 1, 99 do "
                              "t[i] = ARGV[1] .. i end end {} redis.call('after')",
                              catches),
                  {std::string(1 << 20, 'x')}),
              kTooLarge);
    EXPECT_EQ(calls_, 1) << catches;
  }
}

TEST_F(LuaTest, StopsTheCompiler) {
  tick_ = milliseconds(50);
  for (const std::string& source : {"local a return a" + Repeated(" or a", 20'000),
                                    "while true do " + Repeated("do break end ", 20'000) + "end"}) {
    const Status compiled = lua_.Compile(source);
    ASSERT_FALSE(compiled);
    EXPECT_THAT(compiled.error().text, HasSubstr("took longer"));
  }
}

TEST_F(LuaTest, StopsALibraryThatIsBeingLoaded) {
  const auto late = lua_.FunctionsOf("redis.register_function('f', type)", milliseconds(500));
  ASSERT_FALSE(late);
  EXPECT_THAT(late.error().text, HasSubstr("took longer"));
  tick_ = milliseconds(50);
  const auto endless = lua_.FunctionsOf("table.insert({}, -2^22, 1)");
  ASSERT_FALSE(endless);
  EXPECT_THAT(endless.error().text, HasSubstr("took longer"));
}

// Its first command lasts until the alarm has rung, as one slow instruction would.
class SlowHost final : public LuaHost {
 public:
  std::string Call(std::span<const std::string_view> /*words*/, RespVersion /*version*/) override {
    if (++calls == 1) {
      sigset_t alarm;
      sigset_t before;
      sigemptyset(&alarm);
      sigaddset(&alarm, SIGRTMIN);
      pthread_sigmask(SIG_BLOCK, &alarm, &before);
      sigsuspend(&before);
      pthread_sigmask(SIG_SETMASK, &before, nullptr);
      now += kLuaTimeMax;
    }
    return ":1\r\n";
  }
  std::optional<bool> Allows(std::span<const std::string_view> /*words*/) override { return true; }

  int calls = 0;
  MonotonicTime now;
};

TEST(LuaAlarmTest, StopsAtTheFirstInstructionAfterTheDeadline) {
  for (const char* source : {"local call = redis.call call('') call('')",
                             "coroutine.wrap(function(call) call('') call('') end)(redis.call)"}) {
    SlowHost host;
    LuaInterpreter lua({.clock = [&] { return host.now; }, .has_alarm = true});
    EXPECT_EQ(
        lua.Run({.source = source, .time = {.spent = milliseconds(499)}}, RespVersion::k2, &host)
            .reply,
        kTooLong);
    EXPECT_EQ(host.calls, 1);
  }
}

// Strings of one hash stay in the order of their insertion when they are the keys of a table, so
// the order shows whether they collide without any measurement of time.
TEST_F(LuaTest, HashesEveryByteOfSimilarStrings) {
  for (const size_t size : {40U, 450U, 5000U}) {
    std::vector<std::string> jobs;
    for (char id = 0; id < 64; ++id) {
      jobs.emplace_back(size, 'x')[size / 2 + 2] = id;
    }
    EXPECT_EQ(Run(R"(
      local t, in_order, previous = {}, 0, 0
      for i, job in ipairs(ARGV) do t[job] = i end
      for _, i in pairs(t) do
        if math.abs(i - previous) == 1 then in_order = in_order + 1 end
        previous = i
      end
      return in_order < 16)",
                  jobs),
              ":1\r\n")
        << size;
  }
}

TEST_F(LuaTest, EqualStringsStayEqualAcrossCollections) {
  EXPECT_EQ(Run(R"(
    for _, size in ipairs{0, 15, 30, 200, 3000} do
      local pad, kept = ('x'):rep(size), {}
      for round = 1, 3 do
        for i = 100, 999 do
          local text = pad .. i .. pad
          if round == 1 and i % 2 == 1 then kept[text] = i end
          if kept[text] ~= (i % 2 == 1 and i or nil) then return text end
          if i % 7 == 0 then collectgarbage('step') end
        end
        collectgarbage()
      end
    end
    return 1)"),
            ":1\r\n");
}

// The numbers are spread over 2^15 nodes and all collide among 2^16.
TEST_F(LuaTest, RefusesARehashThatWouldTakeQuadraticTime) {
  std::vector<std::string> keys;
  for (uint64_t i = 0; i <= 1 << 15; ++i) {
    constexpr uint64_t kHigh = 0x3ff00000;
    const auto low = static_cast<uint32_t>(i * 65535 - kHigh);
    keys.push_back(fmt::format("{}", std::bit_cast<double>(kHigh << 32 | low)));
  }
  EXPECT_THAT(Run("local t = {} for _, key in ipairs(ARGV) do t[key + 0] = 1 end", keys),
              HasSubstr("too many keys of the same hash"));
  EXPECT_EQ(Run("local t = {} for i = 1, 1e5 do t[i * 1000], t[i / 7], t['k' .. i] = 1, 1, 1 end "
                "return 1"),
            ":1\r\n");
}

TEST_F(LuaTest, GarbageDoesNotCountAsMemory) {
  const std::vector<std::string> megabyte = {std::string(1 << 20, 'x')};
  for (const char* source : {
           "for i = 1, 200 do local piece = ARGV[1]:sub(i) end",
           "collectgarbage('stop') for i = 1, 200 do local piece = ARGV[1] .. i end",
           "coroutine.wrap(function() for i = 1, 200 do ARGV[1]:sub(i) end end)()",
           "local t = {} for i = 1, 200 do t[i] = i end "
           "local s = ARGV[1] table.foreach(t, function(i) s:sub(i) end)",
           "local kept = {} for i = 1, 55 do kept[i] = ARGV[1] .. i end "
           "for i = 1, 200 do ARGV[1]:sub(i) end",
           "local s = '\"' .. ARGV[1] for i = 1, 200 do cjson.decode(s .. i .. '\"') end",
       }) {
    EXPECT_EQ(Run(fmt::format("{} return 1", source), megabyte), ":1\r\n") << source;
  }
}

TEST_F(LuaTest, LiveDataIsLimited) {
  const std::vector<std::string> megabyte = {std::string(1 << 20, 'x')};
  for (const char* source : {
           "local t = {} for i = 1, 66 do t[i] = ARGV[1] .. i end",
           "local t = {} for i = 1, 2^22 + 1 do t[i] = i end",
           "local s = ARGV[1] for i = 1, 10 do s = s .. s end",
           "local t = {} for i = 1, 1000 do t[i] = ARGV[1] end return #table.concat(t)",
           "cjson.decode('[' .. ('[],'):rep(2e6) .. '1]')",
       }) {
    EXPECT_EQ(Run(source, megabyte), kTooLarge) << source;
    EXPECT_EQ(lua_.bytes(), 0U);
  }
}

TEST_F(LuaTest, ASharedValueCountsEachTimeThatItIsReturned) {
  EXPECT_THAT(Run("local t = {ARGV[1]} t[2], t[3] = t, t return t", {std::string(1 << 20, 'x')}),
              HasSubstr("returned more than 64 MiB"));
}

// Lua grows the stack of a coroutine before it enters a protected call there.
TEST_F(LuaTest, SurvivesTheMemoryLimitWhileItPassesArgumentsToACoroutine) {
  EXPECT_EQ(Run(R"(
    local arguments, waiting = {}, {}
    for i = 1, 7000 do arguments[i] = i end
    local function wait(...) coroutine.yield() end
    for i = 1, 2000 do waiting[i] = coroutine.create(wait) end
    for i = 1, 2000 do coroutine.resume(waiting[i], unpack(arguments)) end)"),
            kTooLarge);
}

TEST_F(LuaTest, TheNullsOfASparseArrayCountAsItsSize) {
  for (const char* settings : {"false, 0", "true, 2^31 - 1", "true, 2, 2^31 - 1"}) {
    EXPECT_THAT(
        Run(fmt::format("cjson.encode_sparse_array({}) cjson.encode({{[1e9] = 1}})", settings)),
        HasSubstr("too large"));
  }
  EXPECT_EQ(Run("cjson.encode_sparse_array(true) return #cjson.encode({[1e9] = 1})"), ":16\r\n");
}

TEST_F(LuaTest, SettingsOfTheCollectorEndWithTheScript) {
  for (int run = 0; run < 2; ++run) {
    EXPECT_EQ(Run("return collectgarbage('setpause', 50)"), ":200\r\n");
  }
}

TEST_F(LuaTest, IterationHandsOutNoWritableLibrary) {
  EXPECT_EQ(Run(R"(
    local tables = {select(2, pairs(_G)), rawget(_G, '_G'), rawget(_G, 'string')}
    for name, value in pairs(_G) do
      if type(value) == 'table' and name ~= 'KEYS' and name ~= 'ARGV' then
        tables[#tables + 1] = value
      end
    end
    for _, library in ipairs(tables) do
      if pcall(function() library.x = 1 end) then return 0 end
    end
    return #tables > 10)"),
            ":1\r\n");
}

}  // namespace
}  // namespace eddy::server
