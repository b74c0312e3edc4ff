#include "server/insight/verdict/recovery_window.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "ring/coverage.h"
#include "ring/machine.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

WallTime ReportedTime(const Json& ms) {
  return ms.is_null() ? WallTime::max() : WallTime(std::chrono::milliseconds(ms.get<int64_t>()));
}

// When nodes have joined and left, read from the sentences of ring::Describe.
class MemberTenures {
 public:
  explicit MemberTenures(const RecoveryFacts& facts) {
    for (const Json& note : facts.changes) {
      for (const Json& change : note.at("changes")) {
        Read(change.get<std::string>(), ReportedTime(note.at("at_ms")));
      }
      changed_at_ = std::max(changed_at_, ReportedTime(note.at("at_ms")));
    }
    // It is still leaving, or the change was cancelled.
    for (const MemberUndo& each : facts.members) left_.erase(each.member.name);
    for (const auto& [name, at] : left_) former_.push_back({name, JoinedAt(name), at});
  }

  WallTime JoinedAt(const std::string& name) const {
    return joined_.contains(name) ? joined_.at(name) : WallTime::min();
  }
  UndoGap GapOf(const std::string& name, WallTime since) const {
    // A node that has asked to join holds nothing until it has the settings, and then saves.
    constexpr std::chrono::seconds kJoinDelayMax{10};
    const WallTime joined = JoinedAt(name);
    return {name, joined, since <= joined + kJoinDelayMax ? joined : since};
  }
  const std::vector<UndoGap>& former() const { return former_; }
  // The present layouts say nothing about earlier times.
  WallTime changed_at() const { return changed_at_; }

 private:
  void Read(const std::string& change, WallTime at) {
    const std::string name = change.substr(0, change.find(' '));
    const std::string rest = change.substr(name.size());
    if (rest == " leaves" || rest == " is removed") left_[name] = at;
    if (rest == " joins") Admit(name, at);
    for (const std::string_view verb : {" replaces ", " takes over from "}) {
      if (!rest.starts_with(verb)) continue;
      left_[rest.substr(0, rest.find(',')).substr(verb.size())] = at;
      Admit(name, at);
    }
  }
  void Admit(const std::string& name, WallTime at) {
    if (const auto namesake = left_.extract(name)) {
      former_.push_back({name, JoinedAt(name), namesake.mapped()});
    }
    joined_[name] = at;
  }

  std::map<std::string, WallTime> joined_;
  std::map<std::string, WallTime> left_;
  std::vector<UndoGap> former_;
  WallTime changed_at_;
};

struct BucketUndo {
  std::string name;
  std::string state;  // empty: no member has its history
  uint64_t bytes = 0;
  std::map<std::string, WallTime> since;  // by member
};
using UndoByBucket = std::map<std::string, BucketUndo>;

UndoByBucket CollectUndo(const std::vector<MemberUndo>& members) {
  UndoByBucket buckets;
  for (const MemberUndo& each : members) {
    if (!each.shown) continue;
    for (const Json& row : each.shown->at("buckets")) {
      const auto name = DecodeBase64(row.at("bucket_base64").get<std::string>(), Base64::kStandard);
      if (!name) continue;
      BucketUndo& bucket = buckets[*name];
      bucket.name = name->empty() ? "(all others)" : row.at("name").get<std::string>();
      if (row.at("state") != "none") bucket.state = row.at("state").get<std::string>();
      bucket.bytes += row.at("bytes").get<uint64_t>();
      bucket.since[each.member.name] = ReportedTime(row.at("since_ms"));
    }
  }
  if (const auto others = buckets.find(""); others != buckets.end()) {
    const std::map<std::string, WallTime> unlisted = others->second.since;
    for (auto& [name, bucket] : buckets) {
      if (!IsOrderedBucket(name)) bucket.since.insert(unlisted.begin(), unlisted.end());
    }
  }
  std::erase_if(buckets, [](const auto& each) { return each.second.state.empty(); });
  return buckets;
}

const BucketClass* ClassOfStoredBucket(const BucketRules& rules, const std::string& bucket) {
  const auto table = OrderedBucket::Parse(bucket);
  return FindClass(rules, table ? std::string(ListedParent(table->parent)) : bucket);
}

// Holds under every layout that the members may have had.
WallTime StartByMachines(const RecoveryFacts& facts, const MemberTenures& tenures,
                         const UndoByBucket::value_type& bucket,
                         const std::set<std::string>& leaving, const std::vector<UndoGap>& former) {
  const bool table = IsOrderedBucket(bucket.first);
  const BucketClass* const rules = ClassOfStoredBucket(facts.rules, bucket.first);
  const std::map<std::string, WallTime>& since = bucket.second.since;
  WallTime start = WallTime::max();
  if (rules == nullptr) return start;
  for (const auto& [member, time] : since) start = std::min(start, time);
  for (const ReplicaGroup& group : rules->groups[facts.rules.reading]) {
    for (const ReplicaGroup::Share& share : group.shares) {
      // The regions of former members are not recorded, so they count in each.
      std::vector<UndoGap> gaps = former;
      std::set<std::string_view> machines;
      // The rules no longer say where a dropped bucket was stored.
      bool is_stored = bucket.second.state != "dropped";
      for (const MemberUndo& each : facts.members) {
        const std::string& name = each.member.name;
        if (each.member.weight == 0 || each.member.region != share.region) continue;
        machines.insert(ring::MachineOf(name));
        const WallTime own = since.contains(name) ? since.at(name) : WallTime::max();
        is_stored = is_stored || own != WallTime::max() || !each.shown;
        gaps.push_back(leaving.contains(name) ? UndoGap{name, tenures.JoinedAt(name), facts.now}
                                              : tenures.GapOf(name, own));
      }
      if (!is_stored) continue;
      const size_t replicas = std::min(share.replicas, machines.size());
      if (replicas == 0) return WallTime::max();
      const size_t quorum =
          table || rules->linearizable ? replicas / 2 + 1 : group.quorums[replicas - 1].w;
      start = std::max(start, EndOfGaps(gaps, std::min(quorum, replicas)));
    }
  }
  return start;
}

class WindowStarts {
 public:
  explicit WindowStarts(const RecoveryFacts& facts) : facts_(facts), tenures_(facts) {}

  WallTime Of(const UndoByBucket::value_type& bucket, const std::set<std::string>& leaving) {
    return std::min(StartByMachines(facts_, tenures_, bucket, leaving, tenures_.former()),
                    ByPartitions(bucket, leaving));
  }
  // If no former member had taken its history along.
  WallTime WithoutDepartures(const UndoByBucket::value_type& bucket) const {
    return StartByMachines(facts_, tenures_, bucket, {}, {});
  }
  std::set<std::string> DepartedSince(WallTime time) const {
    std::set<std::string> names;
    for (const UndoGap& gap : tenures_.former()) {
      if (gap.until >= time) names.insert(gap.member);
    }
    return names;
  }

 private:
  WallTime ByPartitions(const UndoByBucket::value_type& bucket,
                        const std::set<std::string>& leaving) {
    const BucketClass* const rules = ClassOfStoredBucket(facts_.rules, bucket.first);
    if (rules == nullptr) return WallTime::max();
    const bool is_table = IsOrderedBucket(bucket.first);
    std::vector<ring::PartitionCoverage>& layouts =
        coverages_[{rules - facts_.rules.classes.data(), is_table}];
    if (layouts.empty()) layouts = CoverageOfClass(facts_.rules, *rules, is_table);
    const auto since_ms = [&](const ring::Member& member) -> std::optional<uint64_t> {
      const auto own = bucket.second.since.find(member.name);
      if (own == bucket.second.since.end() || own->second == WallTime::max() ||
          leaving.contains(member.name))
        return std::nullopt;
      return static_cast<uint64_t>(own->second.time_since_epoch().count());
    };
    WallTime start = tenures_.changed_at();
    for (const ring::PartitionCoverage& layout : layouts) {
      const std::optional<uint64_t> ms = layout.EarliestTick(since_ms);
      start = std::max(start, ms ? WallTime(std::chrono::milliseconds(*ms)) : WallTime::max());
    }
    return start;
  }

  const RecoveryFacts& facts_;
  const MemberTenures tenures_;
  // By the number of the class, and whether it is for tables.
  std::map<std::pair<ptrdiff_t, bool>, std::vector<ring::PartitionCoverage>> coverages_;
};

std::string SayRecoveryWindow(WallTime start, WallTime now) {
  if (start == WallTime::max()) return "none, because too many nodes are down or lack the history";
  const auto length = std::chrono::duration_cast<std::chrono::seconds>(now - std::min(start, now));
  return fmt::format("{}, since {}", FormatSeconds(static_cast<uint64_t>(length.count())),
                     FormatWallTime(start));
}

}  // namespace

WallTime EndOfGaps(const std::vector<UndoGap>& gaps, size_t quorum) {
  const auto ms_of = [](WallTime time) {
    return static_cast<uint64_t>(std::max<int64_t>(time.time_since_epoch().count(), 0));
  };
  const auto quorum_of = [quorum](const std::string& /*region*/, size_t /*machines*/) {
    return quorum;
  };
  WallTime end = WallTime::min();
  for (const UndoGap& ending : gaps) {
    if (ending.until <= end) continue;
    std::vector<ring::MemberHistory> members;  // that have joined before it ends
    for (const UndoGap& gap : gaps) {
      if (gap.from >= ending.until) continue;
      members.push_back(
          {.machine = std::string(ring::MachineOf(gap.member)), .since = ms_of(gap.until)});
    }
    if (ring::EarliestCoveredTick(members, quorum_of).value_or(0) >= ms_of(ending.until))
      end = ending.until;
  }
  return end;
}

std::vector<ring::PartitionCoverage> CoverageOfClass(const BucketRules& rules,
                                                     const BucketClass& buckets, bool of_tables) {
  // Without a log, the records of a linearizable bucket's transactions may be in any partition.
  const bool is_spread = of_tables || (buckets.linearizable && !buckets.has_log);
  std::vector<ring::PartitionCoverage> layouts;
  for (size_t i = 0; i < rules.layouts.size(); ++i) {
    std::vector<bool> uses(rules.in_use.size());
    for (uint32_t partition = 0; partition < uses.size(); ++partition)
      uses[partition] = rules.Uses({partition}, i);
    ring::PartitionCoverage& coverage = layouts.emplace_back(&rules.layouts[i], std::move(uses));
    for (const ReplicaGroup& group : buckets.groups[i]) {
      ring::PartitionCoverage::Shares shares;
      for (const ReplicaGroup::Share& share : group.shares) shares[share.region] = share.replicas;
      coverage.Require(shares, is_spread ? std::nullopt : buckets.partition, [&](size_t machines) {
        const QuorumRule& quorum = group.quorums[machines - 1];
        return of_tables || buckets.linearizable ? machines / 2 + 1 : std::max(quorum.w, quorum.pw);
      });
    }
  }
  return layouts;
}

Json DescribeRecovery(const RecoveryFacts& facts) {
  WindowStarts starts(facts);
  std::set<std::string> departed;
  WallTime departed_start = WallTime::min();
  Json buckets = Json::array();
  WallTime latest_start = WallTime::min();
  bool leaving_shortens = false;
  for (const auto& bucket : CollectUndo(facts.members)) {
    const WallTime start = starts.Of(bucket, {});
    const bool has_window = start != WallTime::max();
    if (!has_window && bucket.second.state != "on") continue;
    latest_start = std::max(latest_start, start);
    // The nodes' windows begin a moment apart, which is not worth a backup.
    constexpr std::chrono::seconds kStartsApartMax{2};
    leaving_shortens =
        leaving_shortens ||
        (!facts.leaving.empty() && starts.Of(bucket, facts.leaving) - kStartsApartMax > start);
    if (const WallTime whole = starts.WithoutDepartures(bucket);
        has_window && start - kStartsApartMax > whole) {
      departed.merge(starts.DepartedSince(whole));
      departed_start = std::max(departed_start, start);
    }
    buckets.push_back({{"name", bucket.second.name},
                       {"bucket_base64", EncodeBase64(bucket.first, Base64::kStandard)},
                       {"state", bucket.second.state},
                       {"since_ms", has_window ? Json(start.time_since_epoch().count()) : Json()},
                       {"bytes", bucket.second.bytes},
                       {"text", SayRecoveryWindow(start, facts.now)}});
  }
  uint64_t bytes = 0;
  std::vector<std::string> shortened;
  for (const MemberUndo& each : facts.members) {
    if (!each.shown) continue;
    bytes += each.shown->at("bytes").get<uint64_t>();
    if (each.shown->at("shortened").get<bool>()) shortened.push_back(each.member.name);
  }
  std::string text;
  if (!buckets.empty()) {
    text = fmt::format("{}window: {}; {} on disk", buckets.size() > 1 ? "shortest " : "",
                       SayRecoveryWindow(latest_start, facts.now), FormatBytes(bytes));
    if (!shortened.empty()) text += "; shortened by a full disk on " + Listed(shortened);
    if (!departed.empty())
      text += "; earlier history has left with " + Listed({departed.begin(), departed.end()});
  }
  Json answer = {{"text", text},
                 {"bytes", bytes},
                 {"shortened_on", shortened},
                 {"leaving_shortens", leaving_shortens},
                 {"buckets", std::move(buckets)}};
  if (!departed.empty())
    answer["departed"] = {{"members", departed},
                          {"since_ms", departed_start.time_since_epoch().count()}};
  return answer;
}

}  // namespace eddy::insight
