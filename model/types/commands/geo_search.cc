// GEOSEARCH and its older kin: the members within a circle or a box. What they store is made by the
// doors, of what they answer then: members and their scores.
#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "model/types/commands/geo.h"
#include "model/types/structures/scores.h"

namespace eddy::types {

namespace {

constexpr std::string_view kNoPlace = "ERR could not decode requested zset member";

struct GeoQuery {
  // What the command is.
  bool searches = false;  // GEOSEARCH, whose options say where; else that comes first
  bool may_store = false;
  // Where. There is no centre if the key is absent, and none is needed.
  bool from_member = false;
  bool from_place = false;
  Place centre;
  double metres = 1;  // of the unit
  std::optional<double> radius;
  std::optional<std::pair<double, double>> box;  // width and height
  // What is shown.
  bool with_distance = false;
  bool with_hash = false;
  bool with_place = false;
  bool any = false;
  bool sorts = false;
  bool descends = false;
  int64_t count = 0;  // 0: all
  bool stores = false;
  bool stores_distances = false;
};

struct FoundPlace {
  Ranked member;
  Place place;
  double metres = 0;
};

bool FailSearch(const Call& call, std::string_view error) {
  call.reply.Error(error);
  return false;
}

// Each reads words from `at` on, and answers the error: false.

bool ReadMember(const Call& call, size_t at, GeoQuery* query) {
  query->from_member = true;
  if (call.key.type() == Type::kNone) return true;
  const auto place = PlaceOf(call.key, call.words[at]);
  if (!place) return FailSearch(call, kNoPlace);
  query->centre = *place;
  return true;
}

bool ReadCentre(const Call& call, size_t at, GeoQuery* query) {
  const auto place = ReadPlace(call, call.words[at], call.words[at + 1]);
  if (!place) return false;
  query->from_place = true;
  query->centre = *place;
  return true;
}

bool ReadRadius(const Call& call, size_t at, GeoQuery* query) {
  const auto radius = ParseScore(call.words[at]);
  if (!radius) return FailSearch(call, "ERR need numeric radius");
  if (*radius < 0) return FailSearch(call, "ERR radius cannot be negative");
  const auto metres = ReadLengthUnit(call, call.words[at + 1]);
  if (!metres) return false;
  query->radius = *radius;
  query->metres = *metres;
  return true;
}

bool ReadBox(const Call& call, size_t at, GeoQuery* query) {
  const auto width = ParseScore(call.words[at]);
  if (!width) return FailSearch(call, "ERR need numeric width");
  const auto height = ParseScore(call.words[at + 1]);
  if (!height) return FailSearch(call, "ERR need numeric height");
  if (*width < 0 || *height < 0) {
    return FailSearch(call, "ERR height or width cannot be negative");
  }
  const auto metres = ReadLengthUnit(call, call.words[at + 2]);
  if (!metres) return false;
  query->box.emplace(*width, *height);
  query->metres = *metres;
  return true;
}

// WITHDIST and the like, which stand alone; false: it is none of them.
bool TakeGeoFlag(std::string_view word, GeoQuery* query) {
  if (WordIs(word, "WITHDIST")) return query->with_distance = true;
  if (WordIs(word, "WITHHASH")) return query->with_hash = true;
  if (WordIs(word, "WITHCOORD")) return query->with_place = true;
  if (WordIs(word, "ANY")) return query->any = true;
  const bool descends = WordIs(word, "DESC");
  if (!descends && !WordIs(word, "ASC")) return false;
  query->descends = descends;
  return query->sorts = true;
}

bool ReadGeoCount(const Call& call, size_t at, GeoQuery* query) {
  const auto count = call.Integer(call.words[at]);
  if (!count) return false;
  if (*count <= 0) return FailSearch(call, "ERR COUNT must be > 0");
  query->count = *count;
  return true;
}

bool ReadGeoOptions(const Call& call, size_t at, GeoQuery* query) {
  for (; at < call.words.size(); ++at) {
    const std::string_view word = call.words[at];
    const size_t left = call.words.size() - at - 1;
    const bool olden = !query->searches && query->may_store && left >= 1;
    if (TakeGeoFlag(word, query)) continue;
    if (WordIs(word, "COUNT") && left >= 1) {
      if (!ReadGeoCount(call, at + 1, query)) return false;
      ++at;
    } else if (olden && (WordIs(word, "STORE") || WordIs(word, "STOREDIST"))) {
      query->stores = true;
      query->stores_distances = WordIs(word, "STOREDIST");
      ++at;
    } else if (!query->searches) {
      return FailSearch(call, kSyntaxError);
    } else if (query->may_store && WordIs(word, "STOREDIST")) {
      query->stores_distances = true;
    } else if (WordIs(word, "FROMMEMBER") && left >= 1 && !query->from_place) {
      if (!ReadMember(call, at + 1, query)) return false;
      ++at;
    } else if (WordIs(word, "FROMLONLAT") && left >= 2 && !query->from_member) {
      if (!ReadCentre(call, at + 1, query)) return false;
      at += 2;
    } else if (WordIs(word, "BYRADIUS") && left >= 2 && !query->box) {
      if (!ReadRadius(call, at + 1, query)) return false;
      at += 2;
    } else if (WordIs(word, "BYBOX") && left >= 3 && !query->radius) {
      if (!ReadBox(call, at + 1, query)) return false;
      at += 3;
    } else {
      return FailSearch(call, kSyntaxError);
    }
  }
  return true;
}

bool IsWholeQuery(const Call& call, const GeoQuery& query) {
  if (query.stores && (query.with_distance || query.with_hash || query.with_place)) {
    return FailSearch(
        call, fmt::format("ERR {} is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
                          query.searches ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS"));
  }
  if (query.searches && !query.from_member && !query.from_place) {
    return FailSearch(
        call, fmt::format("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {}",
                          call.name()));
  }
  if (query.searches && !query.radius && !query.box) {
    return FailSearch(
        call,
        fmt::format("ERR exactly one of BYRADIUS and BYBOX can be specified for {}", call.name()));
  }
  if (query.any && query.count == 0) {
    return FailSearch(call, "ERR the ANY argument requires COUNT argument");
  }
  return true;
}

// How far away it is, if it is within the circle or the box.
std::optional<double> DistanceWithin(const GeoQuery& query, const Place& place) {
  if (query.box) {
    const auto [width, height] = *query.box;
    const Place north{query.centre.longitude, place.latitude};
    if (MetresBetween(query.centre, north) > height * query.metres / 2) return std::nullopt;
    if (MetresBetween(north, place) > width * query.metres / 2) return std::nullopt;
  }
  const double metres = MetresBetween(query.centre, place);
  if (!query.box && metres > *query.radius * query.metres) return std::nullopt;
  return metres;
}

std::vector<FoundPlace> FindPlaces(const Call& call, const GeoQuery& query) {
  const Ranking ranking(&call.key, call.ordered);
  const double east = query.metres * (query.box ? query.box->first / 2 : *query.radius);
  const double north = query.metres * (query.box ? query.box->second / 2 : *query.radius);
  std::vector<FoundPlace> found;
  for (const GeoCell& cell : CellsAround(query.centre, east, north)) {
    const Range ranks = ranking.Between(ScoreBound{cell.begin}, ScoreBound{cell.end, true});
    for (int64_t rank = ranks.first; rank <= ranks.last; ++rank) {
      if (query.any && std::ssize(found) == query.count) break;
      const Ranked member = ranking.At(rank);
      const auto place = DecodePlace(member.score);
      const auto metres = place ? DistanceWithin(query, *place) : std::nullopt;
      if (metres) found.push_back({member, *place, *metres});
    }
  }
  const auto count = static_cast<size_t>(query.count);
  // The nearest are those that count.
  if (query.sorts || (count != 0 && !query.any)) {
    std::ranges::stable_sort(found, {}, [&](const FoundPlace& each) {
      return query.descends ? -each.metres : each.metres;
    });
  }
  if (count != 0 && count < found.size()) found.resize(count);
  return found;
}

void ShowFound(const Call& call, const GeoQuery& query, const std::vector<FoundPlace>& found) {
  const size_t more = query.with_distance + query.with_hash + query.with_place;
  call.reply.Array(found.size());
  for (const FoundPlace& each : found) {
    if (more > 0) call.reply.Array(1 + more);
    call.reply.Bulk(each.member.name);
    if (query.with_distance) ShowDistance(call, each.metres / query.metres);
    if (query.with_hash) call.reply.Integer(static_cast<int64_t>(each.member.score));
    if (query.with_place) ShowPlace(call, each.place);
  }
}

void SearchPlaces(const Call& call, size_t options_at, GeoQuery* query) {
  if (!ReadGeoOptions(call, options_at, query) || !IsWholeQuery(call, *query)) return;
  std::vector<FoundPlace> found;
  if (call.key.type() != Type::kNone) found = FindPlaces(call, *query);
  if (!query->stores) return ShowFound(call, *query, found);
  call.reply.Array(2 * found.size());
  for (const FoundPlace& each : found) {
    call.reply.Bulk(each.member.name);
    call.reply.Double(query->stores_distances ? each.metres / query->metres : each.member.score);
  }
}

void SearchAround(const Call& call, bool may_store) {
  if (!call.Is(Type::kSortedSet)) return;
  GeoQuery query{.may_store = may_store};
  if (ReadCentre(call, 1, &query) && ReadRadius(call, 3, &query)) SearchPlaces(call, 5, &query);
}
void RunGeoRadius(const Call& call) { SearchAround(call, true); }
void RunGeoRadiusRo(const Call& call) { SearchAround(call, false); }

void SearchAroundMember(const Call& call, bool may_store) {
  if (!call.Is(Type::kSortedSet)) return;
  GeoQuery query{.may_store = may_store};
  // Redis does not look at a radius around nothing.
  const bool there = call.key.type() != Type::kNone;
  if (there && (!ReadMember(call, 1, &query) || !ReadRadius(call, 2, &query))) return;
  SearchPlaces(call, 4, &query);
}
void RunGeoRadiusByMember(const Call& call) { SearchAroundMember(call, true); }
void RunGeoRadiusByMemberRo(const Call& call) { SearchAroundMember(call, false); }

void RunGeoSearch(const Call& call) {
  GeoQuery query{.searches = true};
  if (call.Is(Type::kSortedSet)) SearchPlaces(call, 1, &query);
}
void RunGeoSearchStore(const Call& call) {
  GeoQuery query{.searches = true, .may_store = true, .stores = true};
  if (call.Is(Type::kSortedSet)) SearchPlaces(call, 1, &query);
}

}  // namespace

std::span<const Command> GeoSearchCommands() {
  using enum Command::Flag;
  static constexpr auto kCommands = std::to_array<Command>({
      Step("GEORADIUS", 5, kReadOnly, Scope::kRanks, kNoGrowth, kNoEvent, RunGeoRadius),
      Step("GEORADIUSBYMEMBER", 4, kReadOnly, Scope::kRankOfFirst, kNoGrowth, kNoEvent,
           RunGeoRadiusByMember),
      {"GEORADIUSBYMEMBER_RO", -5, kReadOnly, kOneKey, Scope::kRankOfFirst, kNoGrowth, kNoEvent,
       RunGeoRadiusByMemberRo, "geo", "3.2.10", "Returns the members within a radius of a member."},
      {"GEORADIUS_RO", -6, kReadOnly, kOneKey, Scope::kRanks, kNoGrowth, kNoEvent, RunGeoRadiusRo,
       "geo", "3.2.10", "Returns the members within a radius of a point."},
      {"GEOSEARCH", -7, kReadOnly, kOneKey, Scope::kRankOfCentre, kNoGrowth, kNoEvent, RunGeoSearch,
       "geo", "6.2.0", "Returns the members within a circle or a box."},
      Step("GEOSEARCHSTORE", 1, kReadOnly, Scope::kRankOfCentre, kNoGrowth, kNoEvent,
           RunGeoSearchStore),
  });
  return kCommands;
}

}  // namespace eddy::types
