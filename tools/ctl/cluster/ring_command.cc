// ring: where a key lives, and who holds which partition.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "client/routing.h"
#include "ring/machine_count.h"
#include "server/insight/verdict/bucket_rules.h"
#include "tools/backup/export/json_lines.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/session.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct RingOptions {
  std::string key;
  std::string bucket = "default";
  std::optional<uint32_t> partition;
  std::optional<uint32_t> n;  // nullopt: the bucket's
  bool all = false;
  bool watch = false;
};

// The replicas that serve a bucket for the clients of the node that was asked.
struct BucketPlacement {
  size_t n = 3;  // in that node's region
  // Only if they are not simply the first `n` nodes of that region.
  std::optional<insight::ReplicaGroup> group = {};
  std::optional<ring::Layout> layout = {};  // of `group`
  bool has_fallbacks = false;               // likewise
};

BucketPlacement AskBucketPlacement(const GlobalOptions& global, const wire::NodeStatus& status,
                                   const RingOptions& options) {
  if (options.n) return {.n = *options.n};
  const auto answer = AskJson(global, AddressOfSelf(status), "buckets.rules", Json::object());
  const auto rules = answer ? insight::BucketRulesFromJson(*answer) : std::nullopt;
  const insight::BucketClass* const bucket = rules ? FindClass(*rules, options.bucket) : nullptr;
  if (bucket == nullptr || bucket->groups[rules->reading].empty()) {
    if (bucket != nullptr && bucket->n > 0) return {.n = bucket->n};
    global.output.Note("The node does not tell this user the bucket's n. Assuming 3; -n sets it.");
    return {};
  }
  const size_t reading =
      rules->ReadBy(rules->layouts.back().PartitionOf(ring::TokenOf(options.bucket, options.key)));
  const ring::Layout& layout = rules->layouts[reading];
  const ring::Member* const self = layout.Find(status.node);
  const std::string region = self != nullptr ? layout.RegionOf(*self).name() : "";
  const std::vector<insight::ReplicaGroup>& groups = bucket->groups[reading];
  if (groups.empty()) return {.n = bucket->n};
  for (const insight::ReplicaGroup& group : groups) {
    const auto own = std::ranges::find(group.shares, region, &insight::ReplicaGroup::Share::region);
    if (own == group.shares.end()) continue;
    if (group.shares.size() == 1 && rules->in_use.empty()) return {.n = own->replicas};
    return {.n = own->replicas,
            .group = group,
            .layout = layout,
            .has_fallbacks = group.shares.size() == 1};
  }
  return {.n = groups.front().shares.front().replicas, .group = groups.front(), .layout = layout};
}

ExitCode ShowKey(const GlobalOptions& global, const RingOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const BucketPlacement placement = AskBucketPlacement(global, *status, options);
  const auto layout =
      placement.layout ? Result<ring::Layout>(*placement.layout) : client::LayoutOf(*status);
  if (!layout) return output.Fail(layout.error());

  const ring::Token token = ring::TokenOf(options.bucket, options.key);
  const ring::PartitionId partition = layout->PartitionOf(token);
  std::vector<ring::MemberIndex> list;
  std::span<const ring::MemberIndex> fallbacks;
  if (placement.group) {
    list = placement.group->ReplicasOf(*layout, partition);
    if (placement.has_fallbacks) {
      const std::string& region = placement.group->shares.front().region;
      fallbacks = layout->FindRegion(region)->Walk(partition).subspan(list.size());
    }
  } else {
    const auto first = layout->PreferenceList(partition, placement.n);
    list.assign(first.begin(), first.end());
    fallbacks = layout->Walk(partition).subspan(list.size());
  }
  if (output.json()) {
    const auto names = [&](std::span<const ring::MemberIndex> members) {
      Json array = Json::array();
      for (const ring::MemberIndex index : members) array.push_back(layout->member(index).name);
      return array;
    };
    Json object;
    SetBytes("bucket", options.bucket, &object);
    SetBytes("key", options.key, &object);
    object["token"] = fmt::format("{:016x}", token.value);
    object["slot"] = ring::SlotOf(token);
    object["partition"] = partition.value;
    object["preference_list"] = names(list);
    object["fallbacks"] = names(fallbacks);
    output.Json(object);
    return ExitCode::kOk;
  }
  output.Line(fmt::format("token {:016x}, slot {} of {}, partition {} of {}", token.value,
                          ring::SlotOf(token), ring::kSlots, partition.value,
                          layout->partition_count()));
  const auto show = [&](std::string_view role, std::span<const ring::MemberIndex> members) {
    for (const ring::MemberIndex index : members) {
      const ring::Member& member = layout->member(index);
      output.Line(fmt::format("{:<9} {}  {}:{}  {}", role, member.name, member.doors.host,
                              member.doors.native, member.zone));
    }
  };
  show("replica", list);
  show("fallback", fallbacks);
  return ExitCode::kOk;
}

// The node's answer, with names and zones in the place of indices.
Json NamedRing(const Json& ring) {
  Json named = {{"partitions", ring.at("partitions")},
                {"reading", ring.at("reading")},
                {"reading_by_partition", ring.value("reading_by_partition", Json::array())},
                {"layouts", Json::array()}};
  for (const Json& layout : ring.at("layouts")) {
    Json partitions = Json::array();
    auto number = ring.at("first").get<uint64_t>();
    for (const Json& list : layout.at("lists")) {
      Json owners = Json::array();
      for (const Json& index : list) {
        const Json& member = layout.at("members").at(index.get<size_t>());
        owners.push_back({{"node", member.at("name")}, {"zone", member.at("zone")}});
      }
      partitions.push_back({{"partition", number++}, {"owners", std::move(owners)}});
    }
    named["layouts"].push_back(
        {{"version", layout.at("version")}, {"partitions", std::move(partitions)}});
  }
  return named;
}

std::string ListOf(const Json& owners) {
  std::vector<std::string> list;
  for (const Json& owner : owners) {
    const auto zone = owner.at("zone").get<std::string>();
    const auto node = owner.at("node").get<std::string>();
    list.push_back(zone.empty() ? node : fmt::format("{} ({})", node, zone));
  }
  return fmt::format("{}", fmt::join(list, ", "));
}

// Of the layout that reads use.
void PrintRingSummary(const Output& output, const Json& named, const std::string& bucket) {
  struct Held {
    std::string zone;
    size_t first = 0;
    size_t replicas = 0;
  };
  const Json& layouts = named.at("layouts");
  const auto read = std::ranges::find_if(
      layouts, [&](const Json& layout) { return layout.at("version") == named.at("reading"); });
  const Json& partitions = (read != layouts.end() ? *read : layouts.at(0)).at("partitions");
  std::map<std::string, Held, decltype(&NaturalLess)> nodes(NaturalLess);
  for (const Json& partition : partitions) {
    bool is_first = true;
    for (const Json& owner : partition.at("owners")) {
      Held& held = nodes[owner.at("node").get<std::string>()];
      held.zone = owner.at("zone").get<std::string>();
      held.first += std::exchange(is_first, false) ? 1U : 0U;
      ++held.replicas;
    }
  }
  const size_t machines = ring::CountMachines(nodes, [](const auto& each) { return each.first; });
  output.Paragraph(fmt::format("{} partitions on {} node{}; bucket {} has N = {}",
                               partitions.size(), machines, machines == 1 ? "" : "s",
                               Quoted(bucket), partitions.at(0).at("owners").size()));
  if (layouts.size() > 1) {
    output.Paragraph(output.Typed("Data is moving to a new layout: see 'eddyctl transfers'"));
  }
  std::vector<std::vector<std::string>> rows = {
      {"node", "zone", "partitions", "as first replica", "share of the ring"}};
  for (const auto& [name, held] : nodes) {
    const double share =
        static_cast<double>(held.replicas) / static_cast<double>(partitions.size());
    rows.push_back({name, held.zone.empty() ? "-" : held.zone, FormatCount(held.replicas),
                    FormatCount(held.first), fmt::format("{:.1f}%", 100 * share)});
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  output.Line("");
}

void PrintRing(const Output& output, const Json& named) {
  const Json& layouts = named.at("layouts");
  const Json& serving = named.at("reading_by_partition");
  const bool are_mixed =
      std::ranges::any_of(serving, [&](const Json& each) { return each != named.at("reading"); });
  std::vector<std::vector<std::string>> rows = {{"partition"}};
  if (are_mixed) rows.front().emplace_back("reads use");
  for (const Json& layout : layouts) {
    const auto version = layout.at("version").get<uint64_t>();
    const bool is_read = !are_mixed && version == named.at("reading").get<uint64_t>();
    rows.front().push_back(fmt::format("layout {}{}", version, is_read ? " (used for reads)" : ""));
  }
  for (size_t i = 0; i < layouts.at(0).at("partitions").size(); ++i) {
    const Json& first = layouts.at(0).at("partitions").at(i);
    std::vector<std::string> row = {fmt::format("{}", first.at("partition").get<uint64_t>())};
    if (are_mixed) row.push_back(fmt::format("layout {}", serving.at(i).get<uint64_t>()));
    const Json* before = nullptr;
    for (const Json& layout : layouts) {
      const Json& owners = layout.at("partitions").at(i).at("owners");
      row.push_back(before != nullptr && owners == *before ? "the same" : ListOf(owners));
      before = &owners;
    }
    rows.push_back(std::move(row));
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
}

ExitCode ShowPartitions(const GlobalOptions& global, const RingOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  std::vector<client::Address> self;
  for (const wire::MemberStatus& member : status->members) {
    if (member.id != status->node) continue;
    self.push_back(client::AddressOf(member));
  }
  if (self.empty()) {
    return output.Fail({Code::kUnavailable, "the node is not a member of a cluster"});
  }
  const BucketPlacement placement = AskBucketPlacement(global, *status, options);
  if (placement.group && !placement.has_fallbacks) {
    output.Note(
        "Other regions store this bucket, and only this node's region is shown. With a key, all "
        "its replicas are.");
  }
  Json arguments = {{"replicas", placement.n}};
  if (options.partition) arguments["partition"] = *options.partition;
  const auto answer =
      std::move(AskAdminOfAll(global, self, "cluster.ring", arguments.dump()).front());
  if (!answer) return output.Fail(answer.error());
  const Json named = NamedRing(ParseNodeAnswer(*answer));
  if (output.json()) {
    output.Json(named);
    return ExitCode::kOk;
  }
  if (!options.partition) PrintRingSummary(output, named, options.bucket);
  // Hundreds of lines would push the summary off the screen.
  if (options.partition || options.all || !output.out_is_terminal()) {
    PrintRing(output, named);
  } else {
    output.Paragraph("--all lists the replicas of each partition, and a KEY those of one key.");
  }
  return ExitCode::kOk;
}

}  // namespace

void AddRingCommand(Verb app) {
  const Verb ring = app.Add("ring", "Show the replicas of a key or of each partition");
  const auto options = std::make_shared<RingOptions>();
  const Option key = ring.Take("KEY", &options->key, "The key; without one, summarise the ring");
  ring.Take("--bucket", &options->bucket, "The bucket [default]").Value("NAME");
  ring.Flag("--all", &options->all, "List every partition, as in output to a pipe").Excludes(key);
  ring.Take("--partition", &options->partition, "Show only this partition")
      .Excludes(key)
      .Value("NUMBER");
  ring.Take("-n", &options->n, "Replication factor [the bucket's]")
      .Within(1, ring::kWalkMax)
      .Value("COUNT");
  ring.Flag("--watch", &options->watch, kWatchHelp);
  ring.Does([options, key](const GlobalOptions& global) {
    const auto show = [&] {
      return key.given() ? ShowKey(global, *options) : ShowPartitions(global, *options);
    };
    return options->watch ? Watch(global, show) : show();
  });
}

}  // namespace eddy::tools
