// slow: the operations of late that took longest, of all members, and where their time went.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "base/text/table.h"
#include "server/insight/keys/hidden_names.h"
#include "tools/backup/export/json_lines.h"
#include "tools/ctl/command.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct SlowOptions {
  std::string member;  // empty: all
  size_t count = 20;
};

std::string Decoded(const Json& object, const char* name) {
  return DecodeBase64(object.at(name).get<std::string>(), Base64::kStandard).value_or("");
}

std::string InMilliseconds(uint64_t us) {
  return fmt::format("{:.1f} ms", static_cast<double>(us) / 1000);
}

// What a node has noted of one operation.
struct SlowOne {
  std::string node;
  Json json;

  uint64_t Figure(const char* name) const { return json.at(name).get<uint64_t>(); }
  std::string Key() const {
    const std::string key = Decoded(json, "key_base64");
    const uint64_t bytes = Figure("key_bytes");
    return DescribeKey(key) + (bytes > key.size() ? fmt::format(".. ({} bytes)", bytes) : "");
  }
};

// "its own disk 31.0 ms, waiting for room 2.0 ms": what is worth a word, the longest first.
std::string WhereOf(const SlowOne& one) {
  const uint64_t all = one.Figure("us");
  const uint64_t queued = one.Figure("queued_us");
  const std::string awaited = one.json.at("awaited").get<std::string>();
  const uint64_t last = awaited.empty() ? 0 : one.Figure("awaited_us");
  const uint64_t rest = all - std::min(all, queued + last);
  std::vector<std::pair<uint64_t, std::string>> parts = {
      {queued, "queued"},
      {last, awaited == one.node ? "its own disk" : fmt::format("waiting for {}", awaited)},
      {rest, awaited.empty() ? "waiting without a reply" : "other work"}};
  std::ranges::stable_sort(parts, std::ranges::greater(), &std::pair<uint64_t, std::string>::first);
  std::vector<std::string> said;
  for (const auto& [us, what] : parts) {
    if (us > 0 && us >= all / 20) said.push_back(fmt::format("{} {}", what, InMilliseconds(us)));
  }
  return fmt::format("{}", fmt::join(said, ", "));
}

std::vector<std::string> RowOf(const SlowOne& one, const insight::HiddenNames& names) {
  const std::string bucket = Decoded(one.json, "bucket_base64");
  const std::string ending = one.json.at("ending").get<std::string>();
  const WallTime at(std::chrono::milliseconds(one.json.at("at_ms").get<int64_t>()));
  return {InMilliseconds(one.Figure("us")),
          FormatWallTime(at),
          one.node,
          one.json.at("door").get<std::string>(),
          one.json.at("command").get<std::string>() + (ending == "ok" ? "" : ": " + ending),
          names.Bucket(bucket),
          names.Key(bucket, Decoded(one.json, "key_base64")).value_or(one.Key()),
          FormatBytes(one.Figure("bytes")),
          WhereOf(one)};
}

Json ObjectOf(const SlowOne& one) {
  Json object = {{"node", one.node}};
  for (const auto& [name, value] : one.json.items()) {
    if (name == "bucket_base64") {
      SetBytes("bucket", Decoded(one.json, "bucket_base64"), &object);
    } else if (name == "key_base64") {
      SetBytes("key", Decoded(one.json, "key_base64"), &object);
    } else {
      object[name] = value;
    }
  }
  return object;
}

ExitCode ShowSlow(const GlobalOptions& global, const SlowOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  std::vector<AskedMember> members = MembersOf(*status);
  if (!options.member.empty()) {
    std::erase_if(members, [&](const AskedMember& each) { return each.name != options.member; });
    if (members.empty()) {
      return output.Fail(ExitCode::kUsage, "invalid_argument",
                         fmt::format("no member is named {}", Quoted(options.member)));
    }
  }
  const auto said = AskEach<Json>(global, members, "slow.show", Json::object(),
                                  [](Json json, size_t) { return json; });
  if (const auto refusal = RefusalAmong(said)) return output.Fail(*refusal);
  std::vector<SlowOne> all;
  Json silent = Json::array();
  uint64_t least_us = UINT64_MAX;
  try {
    for (size_t i = 0; i < members.size(); ++i) {
      if (!said[i]) {
        silent.push_back({{"name", members[i].name}, {"error", said[i].error().text}});
        continue;
      }
      const auto slower_than = said[i]->at("slower_than_us").get<int64_t>();
      if (slower_than >= 0) least_us = std::min(least_us, static_cast<uint64_t>(slower_than));
      for (const Json& each : said[i]->at("operations")) all.push_back({members[i].name, each});
    }
    std::ranges::stable_sort(all, std::ranges::greater(),
                             [](const SlowOne& one) { return one.Figure("us"); });
    if (all.size() > options.count) all.resize(options.count);
    if (output.json()) {
      Json operations = Json::array();
      for (const SlowOne& one : all) operations.push_back(ObjectOf(one));
      output.Json({{"operations", std::move(operations)}, {"silent", silent}});
    } else if (all.empty()) {
      output.Paragraph(
          least_us == UINT64_MAX
              ? "the slow log is off on every node (CONFIG GET slowlog-log-slower-than)"
              : fmt::format("no recent operation took {} or longer", InMilliseconds(least_us)));
    } else {
      std::vector<std::vector<std::string>> rows = {
          {"took", "at", "node", "protocol", "command", "bucket", "key", "size", "where"}};
      const insight::HiddenNames names(AskTables(global, *status).value_or(TablesByName()));
      for (const SlowOne& one : all) rows.push_back(RowOf(one, names));
      for (const std::string& line : FormatTable(rows)) output.Paragraph(line);
    }
  } catch (const Json::exception&) {
    return output.Fail(
        Error{Code::kCorruption, "this version of eddyctl cannot read a node's reply"});
  }
  if (!output.json()) {
    for (const Json& each : silent) {
      output.Line(fmt::format("{}  {}", each.at("name").get<std::string>(),
                              each.at("error").get<std::string>()));
    }
  }
  return silent.empty() ? ExitCode::kOk : ExitCode::kUnhealthy;
}

}  // namespace

void AddSlowCommand(Verb app) {
  const Verb slow = app.Add("slow", "Show the slowest recent operations and where their time went");
  const auto options = std::make_shared<SlowOptions>();
  slow.Take("--member", &options->member, "Only this member [all]").Value("NAME");
  slow.Take("--count", &options->count, "Show at most this many operations")
      .Value("COUNT")
      .Within(1, 100'000);
  slow.Does([options](const GlobalOptions& global) { return ShowSlow(global, *options); });
}

}  // namespace eddy::tools
