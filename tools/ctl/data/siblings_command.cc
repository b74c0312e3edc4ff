// siblings top: the keys whose writers do not resolve what they write side by side.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "base/text/table.h"
#include "tools/backup/export/json_lines.h"
#include "tools/ctl/command.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct SiblingsOptions {
  std::string bucket;
  size_t count = 10;
  uint64_t least = 2;
};

// By bucket and key; of its replicas, the one with the most.
struct Crowd {
  uint64_t siblings = 0;
  uint64_t bytes = 0;
};
using KeyName = std::pair<std::string, std::string>;
using Crowds = std::map<KeyName, Crowd>;

std::string Bytes(const Json& object, const char* name) {
  return DecodeBase64(object.at(name).get<std::string>(), Base64::kStandard).value_or("");
}

void Add(const Json& page, Crowds* crowds) {
  for (const Json& key : page.at("keys")) {
    Crowd& crowd = (*crowds)[{Bytes(key, "bucket_base64"), Bytes(key, "key_base64")}];
    crowd.siblings = std::max(crowd.siblings, key.at("siblings").get<uint64_t>());
    crowd.bytes = std::max(crowd.bytes, key.at("bytes").get<uint64_t>());
  }
}

// Keeps the `count` with the most siblings, the largest first.
std::vector<std::pair<KeyName, Crowd>> Top(const Crowds& crowds, size_t count) {
  std::vector<std::pair<KeyName, Crowd>> top(crowds.begin(), crowds.end());
  std::ranges::stable_sort(top, std::ranges::greater(), [](const auto& crowd) {
    return std::tuple(crowd.second.siblings, crowd.second.bytes);
  });
  if (top.size() > count) top.resize(count);
  return top;
}

ExitCode ShowTop(const GlobalOptions& global, const SiblingsOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const std::vector<AskedMember> members = MembersOf(*status);
  CatchInterrupt();
  Progress progress("records", output.err_is_terminal() && !output.quiet() && !output.json());
  Crowds crowds;
  uint64_t records = 0;
  std::vector<std::string> failed;
  Json silent = Json::array();
  for (const AskedMember& member : members) {
    Json arguments = {{"least", options.least}};
    if (!options.bucket.empty()) {
      arguments["bucket_base64"] = EncodeBase64(options.bucket, Base64::kStandard);
    }
    for (bool more = true; more && !Interrupted();) {
      const auto page = std::move(
          AskEach<Json>(global, {member}, "siblings.page", arguments, [&](Json json, size_t) {
            Add(json, &crowds);
            records += json.at("records").get<uint64_t>();
            return json;
          }).front());
      if (IsRefusal(page)) return output.Fail(page.error());
      more = page && page->contains("cursor");
      if (more) arguments["cursor"] = page->at("cursor");
      if (!page) {
        failed.push_back(fmt::format("{}  {}", member.name, page.error().text));
        silent.push_back({{"name", member.name}, {"error", page.error().text}});
      }
      progress.Update(records, std::nullopt, records);
      // All but the largest are forgotten, so this needs little memory however many there are.
      if (crowds.size() > 100 * options.count) {
        const auto top = Top(crowds, 10 * options.count);
        crowds = Crowds(top.begin(), top.end());
      }
    }
  }
  progress.Hide();
  const auto top = Top(crowds, options.count);
  if (output.json()) {
    Json keys = Json::array();
    for (const auto& [name, crowd] : top) {
      Json key = Json::object();
      SetBytes("bucket", name.first, &key);
      SetBytes("key", name.second, &key);
      key["siblings"] = crowd.siblings;
      key["bytes"] = crowd.bytes;
      keys.push_back(std::move(key));
    }
    output.Json({{"records_read", records}, {"keys", std::move(keys)}, {"silent", silent}});
  } else {
    if (top.empty()) {
      output.Line(fmt::format("none of {} records has {} siblings or more", FormatCount(records),
                              options.least));
    } else {
      std::vector<std::vector<std::string>> rows = {{"siblings", "bytes", "bucket", "key"}};
      for (const auto& [name, crowd] : top) {
        rows.push_back({FormatCount(crowd.siblings), FormatBytes(crowd.bytes), Quoted(name.first),
                        DescribeKey(name.second)});
      }
      for (const std::string& line : FormatTable(rows)) output.Line(line);
      const auto& [bucket, key] = top.front().first;
      const auto row = RowKey::Parse(key);
      output.Advice(
          fmt::format("To see the siblings of the first key: eddyctl get --all --bucket {}{} -- {}",
                      ShellQuoted(bucket), row ? " --sort=" + ShellQuoted(row->sort) : "",
                      ShellQuoted(OwnerOfKey(key))));
      output.Line("A put or del replaces all siblings.");
    }
    for (const std::string& line : failed) output.Line(line);
  }
  if (Interrupted()) return ExitCode::kInterrupted;
  return failed.empty() ? ExitCode::kOk : ExitCode::kUnhealthy;
}

}  // namespace

void AddSiblingsCommand(Verb app) {
  const Verb siblings = app.Add("siblings", "Find keys with siblings (concurrent values)");
  siblings.RequirePart();
  const Verb top = siblings.Add(
      "top", "List the keys with the most siblings; reads every record of every node once");
  const auto options = std::make_shared<SiblingsOptions>();
  top.Take("--bucket", &options->bucket, "Only keys of this bucket").Value("NAME");
  top.Take("-n,--count", &options->count, "How many keys to show [10]")
      .Within(1, 10'000)
      .Value("COUNT");
  top.Take("--least", &options->least, "Only keys with at least this many siblings [2]")
      .Within(1, 1'000'000)
      .Value("COUNT");
  top.Does([options](const GlobalOptions& global) { return ShowTop(global, *options); });
}

}  // namespace eddy::tools
