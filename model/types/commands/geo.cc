// Places as members of a sorted set: adding them, and looking at some that are named. The search is
// in model/types/commands/geo_search.cc.
#include "model/types/commands/geo.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace eddy::types {

std::optional<double> ReadLengthUnit(const Call& call, std::string_view word) {
  static constexpr auto kUnits = std::to_array<std::pair<std::string_view, double>>(
      {{"M", 1}, {"KM", 1000}, {"FT", 0.3048}, {"MI", 1609.34}});
  for (const auto& [name, metres] : kUnits) {
    if (WordIs(word, name)) return metres;
  }
  call.reply.Error("ERR unsupported unit provided. please use M, KM, FT, MI");
  return std::nullopt;
}

std::optional<Place> ReadPlace(const Call& call, std::string_view longitude,
                               std::string_view latitude) {
  const auto east = ParseScore(longitude);
  const auto north = ParseScore(latitude);
  if (!east || !north) {
    call.reply.Error(kNotAFloat);
    return std::nullopt;
  }
  const Place place{*east, *north};
  if (IsOnTheMap(place)) return place;
  call.reply.Error(fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", *east, *north));
  return std::nullopt;
}

std::optional<Place> PlaceOf(const Elements& key, std::string_view member) {
  const Elements::Element* const element = key.Find(member);
  return element == nullptr ? std::nullopt : DecodePlace(element->score);
}

void ShowDistance(const Call& call, double distance) {
  call.reply.Bulk(fmt::format("{:.4f}", distance));
}

void ShowPlace(const Call& call, const Place& place) {
  call.reply.Array(2);
  call.reply.LongDouble(place.longitude);
  call.reply.LongDouble(place.latitude);
}

namespace {

// Is a ZADD with places for scores.
void RunGeoAdd(const Call& call) {
  std::vector<std::string_view> words = {"ZADD"};
  size_t at = 1;
  bool if_absent = false;
  bool if_present = false;
  for (; at < call.words.size(); ++at) {
    const bool absent = WordIs(call.words[at], "NX");
    const bool present = WordIs(call.words[at], "XX");
    if (!absent && !present && !WordIs(call.words[at], "CH")) break;
    if_absent |= absent;
    if_present |= present;
    words.push_back(call.words[at]);
  }
  const auto places = call.words.subspan(at);
  if (places.empty() || places.size() % 3 != 0 || (if_absent && if_present)) {
    return call.SyntaxError();
  }
  std::vector<std::string> scores;
  for (size_t i = 0; i < places.size(); i += 3) {
    const auto place = ReadPlace(call, places[i], places[i + 1]);
    if (!place) return;
    scores.push_back(FormatScore(EncodePlace(*place)));
  }
  for (size_t i = 0; i < scores.size(); ++i) {
    words.push_back(scores[i]);
    words.push_back(places[3 * i + 2]);
  }
  FindCommand(words[0])->run({words, call.key, call.reply, call.random});
}

void RunGeoDist(const Call& call) {
  if (call.words.size() > 4) return call.SyntaxError();
  const auto metres = call.words.size() == 4 ? ReadLengthUnit(call, call.words[3]) : 1;
  if (!metres || !call.Is(Type::kSortedSet)) return;
  const auto from = PlaceOf(call.key, call.words[1]);
  const auto to = PlaceOf(call.key, call.words[2]);
  if (!from || !to) return call.reply.Null();
  ShowDistance(call, MetresBetween(*from, *to) / *metres);
}

void RunGeoHash(const Call& call) {
  if (!call.Is(Type::kSortedSet)) return;
  call.reply.Array(call.arguments().size());
  for (const std::string_view member : call.arguments()) {
    const auto place = PlaceOf(call.key, member);
    place ? call.reply.Bulk(GeohashOf(*place)) : call.reply.Null();
  }
}

void RunGeoPos(const Call& call) {
  if (!call.Is(Type::kSortedSet)) return;
  call.reply.Array(call.arguments().size());
  for (const std::string_view member : call.arguments()) {
    const auto place = PlaceOf(call.key, member);
    place ? ShowPlace(call, *place) : call.reply.NoArray();
  }
}

}  // namespace

std::span<const Command> GeoCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      {"GEOADD", -5, kStore, kOneKey, Scope::kArguments, kAddsElements, Event('z', "zadd", kAlways),
       RunGeoAdd, "geo", "3.2.0", "Adds members with coordinates, or updates them."},
      {"GEODIST", -4, kReadOnly, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunGeoDist, "geo",
       "3.2.0", "Returns the distance between two members."},
      {"GEOHASH", -2, kReadOnly, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunGeoHash, "geo",
       "3.2.0", "Returns the geohashes of members."},
      {"GEOPOS", -2, kReadOnly, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunGeoPos, "geo",
       "3.2.0", "Returns the longitude and latitude of members."},
  });
  return kCommands;
}

}  // namespace eddy::types
