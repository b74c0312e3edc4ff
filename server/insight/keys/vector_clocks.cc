#include "server/insight/keys/vector_clocks.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/text.h"
#include "model/vector_clock/dot.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

// A record or a hint, as one node has described it.
struct ClockedCopy {
  std::string node;
  bool is_hint = false;
  Json* record = nullptr;
  lattice::CausalContext context = {};
  std::set<lattice::Dot> dots = {};

  bool HasDropped(const lattice::Dot& dot) const {
    return context.Covers(dot) && !dots.contains(dot) && !record->contains("siblings_left_out");
  }
  // A delete has no dot of its own, so the clocks alone do not say this.
  bool Descends(const ClockedCopy& other) const {
    return context.Covers(other.context) &&
           std::ranges::none_of(dots, [&](const auto& dot) { return other.HasDropped(dot); });
  }
};

struct ClockedVersion {
  lattice::Dot dot;
  Json sibling;
  std::vector<const ClockedCopy*> holders = {};

  bool IsOlderThan(const ClockedVersion& other) const {
    return std::ranges::all_of(other.holders,
                               [&](const ClockedCopy* copy) { return copy->HasDropped(dot); });
  }
};

ActorId ActorIn(const Json& object) {
  return ActorId::FromHex(object.at("actor").get<std::string>()).value_or(ActorId{});
}

lattice::Dot DotIn(const Json& sibling) {
  return {.actor = ActorIn(sibling), .counter = sibling.at("counter").get<uint64_t>()};
}

// Such as types::kChunksActor. The id of a node's actor is random in both halves.
bool IsMarkActor(ActorId actor) { return actor.low == 0; }

std::vector<ClockedCopy> ClockedCopiesIn(Json* explained) {
  std::vector<ClockedCopy> copies;
  const auto add = [&](const Json& node, Json* record, bool is_hint) {
    if (!record->contains("context")) return;
    ClockedCopy copy{.node = node.at("name"), .is_hint = is_hint, .record = record};
    for (const Json& interval : record->at("context")) {
      const lattice::Interval part{.actor = ActorIn(interval),
                                   .after = interval.at("after").get<uint64_t>(),
                                   .last = interval.at("last").get<uint64_t>()};
      if (part.after < part.last) copy.context.Add(part);
    }
    for (const Json& sibling : record->at("siblings")) copy.dots.insert(DotIn(sibling));
    copies.push_back(std::move(copy));
  };
  for (Json& node : explained->at("nodes")) {
    if (!node.contains("record")) continue;
    add(node, &node.at("record"), false);
    for (Json& hint : node.at("hints")) add(node, &hint.at("record"), true);
  }
  return copies;
}

// A node that has replaced another one, or has taken a new actor, shares its name with an earlier
// writer. The earlier one then also gets the beginning of its id.
WriterByActor WritersOf(const std::vector<NodeOfKey>& nodes, const lattice::CausalContext& all) {
  WriterByActor known;
  std::set<std::string> current;
  for (const NodeOfKey& node : nodes) {
    if (!node.shown) continue;
    known.merge(node.shown->value("writers", WriterByActor()));
    current.insert(node.shown->value("actor", ""));
  }
  WriterByActor writers;
  std::map<std::string, size_t> uses;
  for (const lattice::Interval& interval : all.intervals()) {
    const std::string actor = interval.actor.ToHex();
    if (IsMarkActor(interval.actor) || writers.contains(actor)) continue;
    ++uses[writers[actor] = WriterOf(known, interval.actor)];
  }
  for (auto& [actor, name] : writers) {
    if (uses[name] > 1 && !current.contains(actor)) name += fmt::format(" ({:.8})", actor);
  }
  return writers;
}

// Oldest first. The elements of a collection are no versions of it.
std::vector<ClockedVersion> ClockedVersionsOf(const std::vector<ClockedCopy>& copies) {
  std::map<lattice::Dot, ClockedVersion> by_dot;
  for (const ClockedCopy& copy : copies) {
    if (copy.record->contains("type")) continue;
    for (const Json& sibling : copy.record->at("siblings")) {
      ClockedVersion& version = by_dot[DotIn(sibling)];
      version.dot = DotIn(sibling);
      // A node of an older version sends no value.
      if (version.holders.empty() || sibling.size() > version.sibling.size()) {
        version.sibling = sibling;
      }
      version.holders.push_back(&copy);
    }
  }
  std::vector<ClockedVersion> versions;
  versions.reserve(by_dot.size());
  for (auto& [dot, version] : by_dot) versions.push_back(std::move(version));
  std::ranges::stable_sort(versions, {}, [](const ClockedVersion& version) {
    return version.sibling.at("time_ms").get<int64_t>();
  });
  return versions;
}

void AddNoRelations(Json* object) {
  for (const char* name : {"older_than", "newer_than", "concurrent_with"}) {
    (*object)[name] = Json::array();
  }
}

Json ClockedVersionJson(const std::vector<ClockedVersion>& versions, size_t index,
                        const std::vector<ClockedCopy>& copies) {
  const ClockedVersion& version = versions[index];
  Json shown = {{"number", index + 1}, {"dot", lattice::DotToText(version.dot)}};
  shown.update(version.sibling);
  shown["replaced"] = std::ranges::any_of(
      copies, [&](const ClockedCopy& copy) { return copy.HasDropped(version.dot); });
  shown["held_by"] = Json::array();
  shown["hinted_by"] = Json::array();
  for (const ClockedCopy* copy : version.holders) {
    Json& holders = shown[copy->is_hint ? "hinted_by" : "held_by"];
    if (holders.empty() || holders.back() != copy->node) holders.push_back(copy->node);
    copy->record->at("versions").push_back(index + 1);
  }
  AddNoRelations(&shown);
  for (size_t other = 0; other < versions.size(); ++other) {
    if (other == index) continue;
    const bool is_older = version.IsOlderThan(versions[other]);
    const bool is_newer = versions[other].IsOlderThan(version);
    const char* const relation = is_older ? "older_than" : "newer_than";
    shown[is_older == is_newer ? "concurrent_with" : relation].push_back(other + 1);
  }
  return shown;
}

// The others are the records of the nodes, not their hints.
void AddRelationsOfCopy(const ClockedCopy& copy, const std::vector<ClockedCopy>& copies) {
  AddNoRelations(copy.record);
  for (const ClockedCopy& other : copies) {
    if (other.is_hint || other.record->at("digest") == copy.record->at("digest")) continue;
    const bool is_older = other.Descends(copy);
    const bool is_newer = copy.Descends(other);
    if (is_older && is_newer)
      continue;  // they differ in something without a dot, such as an expiry
    const char* const relation = is_older ? "older_than" : "newer_than";
    copy.record->at(is_older || is_newer ? relation : "concurrent_with").push_back(other.node);
  }
}

}  // namespace

std::string WriterOf(const WriterByActor& writers, ActorId actor) {
  const std::string id = actor.ToHex();
  const auto found = writers.find(id);
  return found != writers.end() ? found->second : fmt::format("unknown ({:.8})", id);
}

Json ClockOf(const lattice::CausalContext& context, const WriterByActor& writers) {
  std::map<std::string, lattice::Interval, decltype(&NaturalLess)> last(NaturalLess);
  for (const lattice::Interval& interval : context.intervals()) {
    if (!IsMarkActor(interval.actor)) last[WriterOf(writers, interval.actor)] = interval;
  }
  Json clock = Json::array();
  for (const auto& [writer, interval] : last) {
    clock.push_back(
        {{"writer", writer}, {"actor", interval.actor.ToHex()}, {"counter", interval.last}});
  }
  return clock;
}

std::string ClockText(const Json& clock) {
  std::vector<std::string> entries;
  for (const Json& entry : clock) {
    entries.push_back(fmt::format("{}:{}", entry.at("writer").get<std::string>(),
                                  entry.at("counter").get<uint64_t>()));
  }
  return fmt::format("{{{}}}", fmt::join(entries, ", "));
}

void AddVectorClocks(const std::vector<NodeOfKey>& nodes, Json* explained) {
  const std::vector<ClockedCopy> copies = ClockedCopiesIn(explained);
  lattice::CausalContext all;
  for (const ClockedCopy& copy : copies) all.Join(copy.context);
  const WriterByActor writers = WritersOf(nodes, all);
  for (const ClockedCopy& copy : copies) {
    for (Json& sibling : copy.record->at("siblings")) {
      sibling["writer"] = WriterOf(writers, ActorIn(sibling));
    }
    (*copy.record)["clock"] = ClockOf(copy.context, writers);
    (*copy.record)["versions"] = Json::array();
    AddRelationsOfCopy(copy, copies);
  }
  std::vector<ClockedVersion> versions = ClockedVersionsOf(copies);
  const size_t left_out = versions.size() - std::min(versions.size(), kVersionsMax);
  versions.resize(versions.size() - left_out);
  Json shown = Json::array();
  for (size_t i = 0; i < versions.size(); ++i) {
    shown.push_back(ClockedVersionJson(versions, i, copies));
  }
  // Last, because a new member moves the records that `copies` point to.
  (*explained)["writers"] = writers;
  (*explained)["clock"] = ClockOf(all, writers);
  (*explained)["versions"] = std::move(shown);
  if (left_out > 0) (*explained)["versions_left_out"] = left_out;
}

bool WantsValues(const Json& arguments) {
  const auto values = arguments.find("values");
  return values == arguments.end() || *values == true || *values == "true";
}

void RemoveValues(Json* shown) {
  const auto remove = [](Json& record) {
    if (!record.contains("siblings")) return;
    for (Json& sibling : record.at("siblings")) {
      for (const char* name : {"value", "value_base64", "value_truncated"}) sibling.erase(name);
    }
  };
  remove(shown->at("record"));
  for (Json& hint : shown->at("hints")) remove(hint.at("record"));
}

}  // namespace eddy::insight
