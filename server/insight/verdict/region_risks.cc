#include "server/insight/verdict/region_risks.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "base/database_properties.h"
#include "base/ordered_bucket.h"
#include "ring/region.h"

namespace eddy::insight {

namespace {

std::vector<const ring::Layout::Region*> RegionsWithData(const ring::Layout& layout) {
  std::vector<const ring::Layout::Region*> regions;
  for (const ring::Layout::Region& region : layout.regions()) {
    if (region.holds_data()) regions.push_back(&region);
  }
  return regions;
}

// A value of `regions` with equal shares in all regions, so that none has a majority by itself. It
// has numbers only where n does not fit.
std::string EqualSharesOf(const BucketRules& rules, const BucketClass& buckets) {
  const auto regions = RegionsWithData(rules.layouts[rules.reading]);
  size_t share =
      std::min<size_t>(SharesOf(rules, buckets).front().replicas, ring::kWalkMax / regions.size());
  for (const auto* region : regions) share = std::min(share, region->Walk({}).size());
  std::string text;
  for (const auto* region : regions) {
    text += (text.empty() ? "" : ",") + ring::ShownRegionName(region->name());
    if (share != buckets.n) text += fmt::format(":{}", share);
  }
  return text;
}

std::vector<const BucketClass*> ClassesAtRegionRisk(const BucketRules& rules) {
  std::vector<const BucketClass*> exposed;
  if (RegionsWithData(rules.layouts[rules.reading]).size() < 2) return exposed;
  for (const BucketClass& buckets : rules.classes) {
    if (buckets.linearizable && !buckets.names_regions && SharesOf(rules, buckets).size() == 1) {
      exposed.push_back(&buckets);
    }
  }
  return exposed;
}

}  // namespace

std::map<std::string, std::string> RegionsThatEndRisk(const BucketRules& rules) {
  std::map<std::string, std::string> wanted;
  for (const BucketClass* buckets : ClassesAtRegionRisk(rules)) {
    const std::string regions = EqualSharesOf(rules, *buckets);
    if (buckets->names.empty()) wanted.emplace("NAME", regions);
    for (const std::string& name : buckets->names) wanted.emplace(name, regions);
  }
  // The databases inherit from the bucket redis, so one command does if that keeps its replicas.
  for (const BucketClass& parent : rules.classes) {
    const auto shares = SharesOf(rules, parent);
    if (shares.empty() || parent.names_regions ||
        std::ranges::count(parent.names, std::string("redis")) == 0)
      continue;
    const size_t replicas = shares.front().replicas;
    const auto differs = [&](const ReplicaGroup::Share& each) { return each.replicas != replicas; };
    if (std::ranges::any_of(shares, differs) || replicas * shares.size() > ring::kWalkMax) continue;
    const std::string regions = EqualSharesOf(rules, parent);
    const std::vector<std::string> databases = ColocatedDatabases();
    const auto inherits = [&](const auto& each) {
      return std::ranges::count(databases, each.first) > 0 && each.second == regions;
    };
    if (std::ranges::count_if(wanted, inherits) < 2) continue;
    std::erase_if(wanted, inherits);
    wanted.emplace("redis", regions);
  }
  return wanted;
}

namespace {

std::vector<Command> CommandsToSpanRegions(const BucketRules& rules) {
  constexpr size_t kCommandsMax = 5;
  std::vector<Command> commands;
  for (const auto& [name, regions] : RegionsThatEndRisk(rules)) {
    // Unused databases must not displace the tables, which come last.
    if (commands.size() >= kCommandsMax && name != kBuiltInParent) continue;
    if (name.empty()) {
      commands.emplace_back("eddyctl bucket defaults regions={}", regions);
    } else {
      commands.emplace_back(name.starts_with('-') ? "eddyctl bucket set -- {} regions={}"
                                                  : "eddyctl bucket set {} regions={}",
                            name, regions);
    }
  }
  return commands;
}

// An alternative to CommandsToSpanRegions, so it is not among the commands of the finding.
std::string SayHowToGiveUpLog(const BucketRules& rules,
                              const std::vector<const BucketClass*>& exposed) {
  const auto logged = std::ranges::find_if(exposed, &BucketClass::has_log);
  if (logged == exposed.end()) return {};
  const std::string name = (*logged)->names.empty() ? "NAME" : (*logged)->names.front();
  return fmt::format(
      ". Or make a database eventually consistent, so that it is copied in the background: "
      "eddyctl bucket set {} log=false failover=vote regions={}",
      name, EqualSharesOf(rules, **logged));
}

std::string SayStoredOnlyIn(const BucketNames& buckets, const std::string& region) {
  return fmt::format("{} {} stored only in region {}", buckets.Say(),
                     buckets.is_one() ? "is" : "are", ring::ShownRegionName(region));
}

// The buckets that cannot do without one region.
struct RegionDependants {
  BucketNames only_there;
  BucketNames majority_there;  // linearizable ones
  BucketNames without_quorum;  // these, and all others that cannot write without the region
  BucketNames below_w_regions;
};

RegionDependants DependantsOf(const BucketRules& rules, const std::string& region) {
  RegionDependants found;
  for (const BucketClass& buckets : rules.classes) {
    const RegionLoss loss = LossWith(rules, buckets, region);
    if (loss == RegionLoss::kAllKeys) {
      found.only_there.Add(buckets);
    } else if (loss == RegionLoss::kRecentWrites && buckets.linearizable) {
      found.majority_there.Add(buckets);
      found.without_quorum.Add(buckets);
    } else if (loss == RegionLoss::kAvailability) {
      found.without_quorum.Add(buckets);
      if (!buckets.linearizable) found.below_w_regions.Add(buckets);
    }
  }
  return found;
}

}  // namespace

std::string_view RegionLossName(RegionLoss loss) {
  constexpr auto kNames =
      std::to_array<std::string_view>({"nothing", "availability", "recent_writes", "all_keys"});
  return kNames.at(std::to_underlying(loss));
}

std::string_view SayRegionLoss(RegionLoss loss) {
  constexpr auto kTexts = std::to_array<std::string_view>(
      {"loses nothing", "stops, but keeps all writes", "loses recent writes", "loses all keys"});
  return kTexts.at(std::to_underlying(loss));
}

RegionLoss LossWith(const BucketRules& rules, const BucketClass& buckets, std::string_view region) {
  const std::vector<ReplicaGroup::Share> shares = SharesOf(rules, buckets);
  size_t there = 0;
  size_t elsewhere = 0;
  for (const ReplicaGroup::Share& share : shares) {
    (share.region == region ? there : elsewhere) += share.replicas;
  }
  if (there == 0) return RegionLoss::kNothing;
  if (elsewhere == 0) return RegionLoss::kAllKeys;
  if (!buckets.linearizable) {
    if (buckets.w_regions == 1) return RegionLoss::kRecentWrites;
    return shares.size() > buckets.w_regions ? RegionLoss::kNothing : RegionLoss::kAvailability;
  }
  const size_t majority = buckets.groups[rules.reading].front().quorums.back().w;
  if (there >= majority) return RegionLoss::kRecentWrites;
  return elsewhere >= majority ? RegionLoss::kNothing : RegionLoss::kAvailability;
}

BucketNames BucketsInOneRegion(const BucketRules& rules) {
  BucketNames names;
  if (RegionsWithData(rules.layouts[rules.reading]).size() < 2) return names;
  for (const BucketClass& buckets : rules.classes) {
    if (SharesOf(rules, buckets).size() == 1) names.Add(buckets);
  }
  return names;
}

std::optional<RegionRisk> FindRegionRisk(const BucketRules& rules) {
  const ring::Layout& layout = rules.layouts[rules.reading];
  const size_t regions = RegionsWithData(layout).size();
  const std::vector<const BucketClass*> exposed = ClassesAtRegionRisk(rules);
  if (exposed.empty()) return std::nullopt;
  BucketNames names;
  for (const BucketClass* buckets : exposed) names.Add(*buckets);
  const std::string_view outage =
      regions == 2 ? ", and with only two regions requests fail while either is down" : "";
  return RegionRisk{
      .text = SayStoredOnlyIn(names, SharesOf(rules, *exposed.front()).front().region) +
              ", and would not survive its loss",
      .advice = {"to store this data in every region, run: {} (each request then waits for another "
                 "region{}){}",
                 CommandsToSpanRegions(rules), outage, SayHowToGiveUpLog(rules, exposed)}};
}

std::vector<std::string> WarnOfRegionOutage(const BucketRules& rules, const std::string& region) {
  const RegionDependants found = DependantsOf(rules, region);
  std::vector<std::string> warnings;
  if (found.only_there.count > 0) {
    warnings.push_back(
        AsSentence(SayStoredOnlyIn(found.only_there, region) +
                   ". No other region has this data, so it is unavailable even after a promotion"));
  }
  if (found.without_quorum.count > 0) {
    warnings.push_back(
        AsSentence(fmt::format("{} cannot reach a quorum without region {}, even after a promotion",
                               found.without_quorum.Say(), ring::ShownRegionName(region))));
  }
  return warnings;
}

std::vector<std::string> WarnOfRegionLoss(const BucketRules& rules, const std::string& region) {
  const RegionDependants found = DependantsOf(rules, region);
  std::vector<std::string> warnings;
  if (found.only_there.count > 0) {
    warnings.push_back(AsSentence(SayStoredOnlyIn(found.only_there, region) +
                                  ", and all keys are lost. Requests will be refused until you "
                                  "restore a backup or run 'eddyctl region accept-loss'"));
  }
  if (found.majority_there.count > 0) {
    warnings.push_back(AsSentence(fmt::format(
        "{} may lose acknowledged writes, because most replicas are in region {}. Requests will be "
        "refused until you restore a backup or run 'eddyctl region accept-loss'",
        found.majority_there.Say(), ring::ShownRegionName(region))));
  }
  if (found.below_w_regions.count > 0) {
    warnings.push_back(
        AsSentence(found.below_w_regions.Say() + " will refuse writes until you lower w_regions"));
  }
  return warnings;
}

}  // namespace eddy::insight
