// explain: one key, on every node: who owns it, what each of them holds, what others keep for them,
// and whether that is all the same.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/text/figures.h"
#include "client/routing.h"
#include "server/insight/keys/explain.h"
#include "server/insight/keys/key_verdict.h"
#include "server/insight/keys/vector_clocks.h"
#include "tools/backup/export/json_lines.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/clock_form.h"
#include "tools/ctl/data/staleness_calls.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_commands.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
using insight::ElementName;
using insight::NodeOfKey;
using insight::OwnersOfKey;

struct ExplainOptions {
  std::string bucket = "default";
  std::string key;
  ItemOptions item;
  std::string clocks{kReadableClocks};
};

std::string Time(const Json& ms) {
  return FormatWallTime(WallTime(std::chrono::milliseconds(ms.get<int64_t>())));
}

std::string Dot(const Json& at) {
  return fmt::format("{}:{}", at.at("actor").get<std::string>().substr(0, 8),
                     at.at("counter").get<uint64_t>());
}

// "{3f2a91bc:7 77e0d41a:(3..9]}": all up to a counter, or an interval of counters.
std::string Context(const Json& record) {
  std::vector<std::string> intervals;
  for (const Json& interval : record.at("context")) {
    const std::string actor = interval.at("actor").get<std::string>().substr(0, 8);
    const uint64_t after = interval.at("after").get<uint64_t>();
    const uint64_t last = interval.at("last").get<uint64_t>();
    intervals.push_back(after == 0 ? fmt::format("{}:{}", actor, last)
                                   : fmt::format("{}:({}..{}]", actor, after, last));
  }
  return fmt::format("{{{}}}", fmt::join(intervals, " "));
}

// "v1 and v2", "n1, n2 and n3", or "12 versions".
std::string Several(const Json& list) {
  constexpr size_t kListedMax = 6;
  if (list.size() > kListedMax && list.front().is_number()) {
    return fmt::format("{} versions", list.size());
  }
  std::vector<std::string> names;
  for (const Json& each : list) {
    names.push_back(each.is_number() ? "v" + each.dump() : each.get<std::string>());
  }
  return Listed(names);
}

// "newer than v1; concurrent with v3", of a version or a record.
std::string Relations(const Json& object) {
  std::vector<std::string> relations;
  for (const auto& [member, words] :
       {std::pair("newer_than", "newer than"), std::pair("older_than", "older than"),
        std::pair("concurrent_with", "concurrent with")}) {
    const Json& others = object.at(member);
    if (!others.empty()) relations.push_back(fmt::format("{} {}", words, Several(others)));
  }
  return fmt::format("{}", fmt::join(relations, "; "));
}

std::string Summary(const Json& record, bool stored) {
  if (record.is_null()) return "nothing";
  if (record.contains("error")) return "corrupt: " + record.at("error").get<std::string>();
  const size_t siblings = record.at("siblings").size();
  std::string what = siblings == 0   ? "a tombstone"
                     : siblings == 1 ? "one value"
                                     : fmt::format("{} siblings", siblings);
  if (const std::string type = record.value("type", ""); type == "none") {
    what = "expired elements";
  } else if (type == "string") {
    what = "a counter";
  } else if (record.contains("has_chunks")) {
    what = fmt::format("the head of a {} that continues in chunks", type);
  } else if (!type.empty()) {
    const auto elements = record.at("elements").get<uint64_t>();
    what =
        fmt::format("a {} of {} element{}", type, FormatCount(elements), elements == 1 ? "" : "s");
  }
  if (!stored && !record.at("versions").empty()) {
    what += fmt::format(" ({})", Several(record.at("versions")));
  }
  return fmt::format(
      "{}, record {}, {}, {}", what, record.at("digest").get<std::string>().substr(0, 8),
      FormatBytes(record.at("bytes").get<uint64_t>()),
      stored ? "context " + Context(record) : "clock " + insight::ClockText(record.at("clock")));
}

// "6 B", and the expiry if there is one.
std::string SizeAndExpiry(const Json& sibling) {
  std::string text = FormatBytes(sibling.at("bytes").get<uint64_t>());
  if (const auto at = sibling.find("expires_at_ms"); at != sibling.end()) {
    const auto now =
        std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
    const bool past = at->get<int64_t>() <= now.time_since_epoch().count();
    text += fmt::format(", {} {}", past ? "expired" : "expires", Time(*at));
  }
  return text;
}

// "'pears'  written by n1 (n1:7) at 2026-01-31T12:00:00.000Z, 5 B"
std::string ReadableSibling(const Json& sibling) {
  std::string what = ElementName(sibling);
  if (sibling.contains("value_base64")) what = "binary";
  if (sibling.contains("value")) {
    const std::string value = sibling.at("value");
    const bool is_unknown = value.empty() && sibling.contains("value_truncated");
    what = is_unknown ? "" : Quoted(value);
  }
  return fmt::format("{0}{1}written by {2} ({2}:{3}) at {4}, {5}", what, what.empty() ? "" : "  ",
                     sibling.at("writer").get<std::string>(), sibling.at("counter").get<uint64_t>(),
                     Time(sibling.at("time_ms")), SizeAndExpiry(sibling));
}

void PrintVersions(const Output& output, const Json& shown) {
  const Json& versions = shown.at("versions");
  if (versions.empty()) return;
  output.Line("versions:");
  for (const Json& version : versions) {
    const std::string label = fmt::format("  v{}  ", version.at("number").get<size_t>());
    output.Line(label + ReadableSibling(version));
    std::string relations = Relations(version);
    if (version.at("replaced").get<bool>() && version.at("older_than").empty()) {
      relations += relations.empty() ? "replaced or deleted" : "; replaced or deleted";
    }
    if (!relations.empty()) output.Line(std::string(label.size(), ' ') + relations);
  }
  if (const size_t more = shown.value("versions_left_out", size_t{0}); more > 0) {
    output.Line(fmt::format("  .. and {} more; --json has them in each node's record", more));
  }
  output.Line("");
}

// The lines below its summary.
void PrintRecord(const Output& output, const Json& record, bool stored) {
  if (record.is_null() || record.contains("error")) return;
  if (!stored) {
    if (const std::string relations = Relations(record); !relations.empty()) {
      output.Line("    " + relations);
    }
    if (!record.contains("type")) return;  // its siblings are among the versions
  }
  constexpr size_t kShownMax = 20;
  size_t shown = 0;
  for (const Json& sibling : record.at("siblings")) {
    if (record.contains("type") && shown++ == kShownMax) {
      return output.Line("    .. and more; --json has them");
    }
    const std::string name = ElementName(sibling);
    output.Line(stored ? fmt::format("    {}{}{}  written {}, {}", Dot(sibling),
                                     name.empty() ? "" : "  ", name, Time(sibling.at("time_ms")),
                                     SizeAndExpiry(sibling))
                       : "    " + ReadableSibling(sibling));
  }
}

// `rows`: the `nodes` of insight::ToJson.
void PrintCopies(const Output& output, const std::vector<NodeOfKey>& nodes, const Json& rows,
                 bool stored) {
  for (const Json& row : rows) {
    const std::string name = row.at("name");
    const bool owner = row.at("owner");
    if (row.contains("error")) {
      const std::string error = row.at("error");
      if (owner) output.Line(fmt::format("{}  does not answer: {}", name, error));
    } else if (const Json& record = row.at("record"); owner || !record.is_null()) {
      output.Line(fmt::format("{}  {}{}", name, Summary(record, stored),
                              owner ? "" : " (not a replica; waiting for handoff)"));
      PrintRecord(output, record, stored);
    }
  }
  for (const Json& row : rows) {
    for (const Json& hint : row.value("hints", Json::array())) {
      const std::string id = hint.at("owner");
      const auto owner =
          std::ranges::find_if(nodes, [&](const NodeOfKey& node) { return node.id.ToHex() == id; });
      output.Line(fmt::format("{}  hint for {}: {}", row.at("name").get<std::string>(),
                              owner != nodes.end() ? owner->name : id.substr(0, 8),
                              Summary(hint.at("record"), stored)));
      PrintRecord(output, hint.at("record"), stored);
    }
  }
}

Result<std::vector<NodeOfKey>> AskNodes(const GlobalOptions& global, const wire::NodeStatus& status,
                                        const ExplainOptions& options, uint32_t partition) {
  std::vector<NodeOfKey> nodes;
  const std::vector<AskedMember> members = MembersOf(status);
  const Json key = {{"bucket_base64", EncodeBase64(options.bucket, Base64::kStandard)},
                    {"key_base64", EncodeBase64(options.key, Base64::kStandard)}};
  auto shown = AskEach<Json>(global, members, "key.show", key, [](Json json, size_t) {
    static_cast<void>(json.at("record"));
    static_cast<void>(json.at("hints"));
    return json;
  });
  if (const auto refusal = RefusalAmong(shown)) return std::unexpected(*refusal);
  std::vector<AskedMember> answering;
  for (size_t i = 0; i < members.size(); ++i) {
    if (shown[i]) answering.push_back(members[i]);
  }
  const auto repair = AskEach<Json>(global, answering, "repair.status", Json::object(),
                                    [](Json json, size_t) { return json; });
  if (const auto refusal = RefusalAmong(repair)) return std::unexpected(*refusal);
  size_t answered = 0;
  for (size_t i = 0; i < members.size(); ++i) {
    NodeOfKey node{.id = members[i].id, .name = members[i].name, .shown = std::move(shown[i])};
    if (node.shown) {
      const Result<Json>& said = repair[answered++];
      if (said) insight::ReadRepairStatus(*said, partition, &node);
    }
    nodes.push_back(std::move(node));
  }
  return nodes;
}

ExitCode Show(const GlobalOptions& global, ExplainOptions options) {
  const Output& output = global.output;
  const auto subject = ResolveKey(global, &options.item, &options.bucket, &options.key);
  if (!subject) return output.Fail(subject.error());
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto layout = client::LayoutOf(*status);
  if (!layout) return output.Fail(layout.error());
  const ring::Token token = ring::TokenOf(options.bucket, options.key);
  const uint32_t partition = layout->PartitionOf(token).value;

  const auto asked_nodes = AskNodes(global, *status, options, partition);
  if (!asked_nodes) return output.Fail(asked_nodes.error());
  const std::vector<NodeOfKey>& nodes = *asked_nodes;
  // Any of those that answer knows the bucket and the ring.
  const auto answers =
      std::ranges::find_if(nodes, [](const NodeOfKey& node) { return node.shown.has_value(); });
  if (answers == nodes.end()) {
    return output.Fail(nodes.empty() ? Error{Code::kUnavailable, "the cluster has no members"}
                                     : nodes.front().shown.error());
  }
  const insight::KeyAsked asked{.bucket = options.bucket,
                                .key = options.key,
                                .partition = partition,
                                .n = answers->shown->value("n", uint64_t{3})};
  const auto members = MembersOf(*status);
  const auto member = std::ranges::find(members, answers->id, &AskedMember::id);
  const auto ring = std::move(
      AskEach<OwnersOfKey>(global, {*member}, "cluster.ring",
                           {{"partition", partition}, {"replicas", asked.n}},
                           [](const Json& json, size_t) { return insight::ReadOwners(json); })
          .front());
  if (!ring) return output.Fail(ring.error());

  const std::set<std::string> owners = ring->names();
  const insight::KeyExplained explained = insight::ExplainKey(asked, nodes, *ring);
  const insight::KeyVerdict& verdict = explained.verdict;
  const std::optional<uint64_t>& proven = explained.proven_ms_ago;

  const auto staleness =
      AskStaleness(global, *status).value_or(std::map<std::string, insight::BucketStaleness>());
  const auto stale = staleness.find(options.bucket);

  Json named = Json::object();
  SetBytes("bucket", options.bucket, &named);
  SetKeyName(options.key, &named);
  Json shown = insight::ToJson(std::move(named), asked, nodes, *ring, explained);
  if (output.json()) {
    if (stale != staleness.end()) shown["staleness"] = insight::ToJson(stale->second);
    output.Json(shown);
    return ExitCode::kOk;
  }

  output.Paragraph(fmt::format("{}: token {:016x}, partition {} of {}, N = {}", *subject,
                               token.value, partition, layout->partition_count(), asked.n));
  for (const OwnersOfKey::ByLayout& by : ring->layouts) {
    const bool changing = ring->layouts.size() > 1;
    output.Line(fmt::format("replicas{}: {}",
                            changing ? fmt::format(" by layout {}{}", by.version,
                                                   by.version == ring->reading ? " (read)" : "")
                                     : std::string(),
                            fmt::join(by.names, ", ")));
  }
  output.Line("");
  const bool stored = options.clocks == kStoredClocks;
  if (!stored) PrintVersions(output, shown);
  PrintCopies(output, nodes, shown.at("nodes"), stored);
  output.Line("");
  const bool all_answer = std::ranges::all_of(nodes, [&](const NodeOfKey& node) {
    return node.shown.has_value() || !owners.contains(node.name);
  });
  if (proven) {
    output.Line(fmt::format("The partition was verified in sync on all its replicas {} ago.",
                            FormatSeconds(*proven / 1000)));
  } else {
    output.Paragraph(
        all_answer
            ? "The partition has not been verified in sync since one of its replicas started."
            : "Whether the partition is in sync is unknown while a replica does not answer.");
  }
  output.Line(verdict.converged ? "Converged." : "Not converged.");
  for (const std::string& sentence : verdict.sentences) output.Paragraph(output.Typed(sentence));
  if (stale == staleness.end()) return ExitCode::kOk;
  if (const std::string said = insight::SayStaleness(stale->second); !said.empty()) {
    output.Paragraph(fmt::format("In this bucket {}.", said));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddExplainCommand(Verb app) {
  const Verb explain =
      app.Add("explain", "Show each replica's copy of a key, and whether they agree");
  const auto options = std::make_shared<ExplainOptions>();
  explain.Take("key", &options->key, "The key").Required().Value("KEY");
  AddItemOptions(
      explain,
      explain.Take("--bucket", &options->bucket, "The key's bucket [default]").Value("NAME"),
      &options->item);
  AddClocksOption(explain, &options->clocks, "readable");
  explain.Does([options](const GlobalOptions& global) { return Show(global, *options); });
}

}  // namespace eddy::tools
