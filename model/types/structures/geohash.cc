#include "model/types/structures/geohash.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <numbers>
#include <set>
#include <string_view>
#include <utility>

namespace eddy::types {

namespace {

constexpr unsigned kStepBits = 26;
constexpr double kSteps = 1U << kStepBits;
// The last meridian has a step of its own, behind all others.
constexpr double kPlaceScores = 4 * kSteps * kSteps;
constexpr double kEarthRadius = 6372797.560856;

struct Scale {
  double end = 0;  // it begins at the negative of that

  uint32_t Encode(double degrees) const {
    return static_cast<uint32_t>((degrees + end) / (2 * end) * kSteps);
  }
  // The first and the last step, with a margin for rounding. They may be beyond the map.
  std::pair<int64_t, int64_t> StepsAround(double degrees, double distance) const {
    const int64_t middle = Encode(degrees);
    const int64_t steps = static_cast<int64_t>(distance / (2 * end) * kSteps) + 2;
    return {middle - steps, middle + steps};
  }
  // The middle of the step.
  double Decode(uint32_t step) const {
    const double low = -end + step / kSteps * (2 * end);
    const double high = -end + (step + 1.0) / kSteps * (2 * end);
    return std::clamp((low + high) / 2, -end, end);
  }
};
constexpr Scale kLongitude{180};
constexpr Scale kLatitude{85.05112878};
constexpr Scale kWholeLatitude{90};

struct Spreading {
  int shift;
  uint64_t mask;
};
constexpr Spreading kSpreadings[] = {{16, 0x0000ffff0000ffff},
                                     {8, 0x00ff00ff00ff00ff},
                                     {4, 0x0f0f0f0f0f0f0f0f},
                                     {2, 0x3333333333333333},
                                     {1, 0x5555555555555555}};

// Each bit at twice its place.
uint64_t Spread(uint64_t bits) {
  for (const auto& [shift, mask] : kSpreadings) bits = (bits | bits << shift) & mask;
  return bits;
}

uint32_t Gather(uint64_t bits) {
  bits &= kSpreadings[4].mask;
  for (int i = 4; i > 0; --i)
    bits = (bits | bits >> kSpreadings[i].shift) & kSpreadings[i - 1].mask;
  return static_cast<uint32_t>(bits | bits >> kSpreadings[0].shift);
}

uint64_t Interleave(const Place& place, const Scale& latitude) {
  return Spread(kLongitude.Encode(place.longitude)) << 1 | Spread(latitude.Encode(place.latitude));
}

double Radians(double degrees) { return degrees * (std::numbers::pi / 180); }

}  // namespace

bool IsOnTheMap(const Place& place) {
  return std::fabs(place.longitude) <= kLongitude.end && std::fabs(place.latitude) <= kLatitude.end;
}

double EncodePlace(const Place& place) { return static_cast<double>(Interleave(place, kLatitude)); }

std::optional<Place> DecodePlace(double score) {
  if (!(score >= 0 && score < kPlaceScores)) return std::nullopt;
  const auto bits = static_cast<uint64_t>(score);
  return Place{kLongitude.Decode(Gather(bits >> 1)), kLatitude.Decode(Gather(bits))};
}

std::string GeohashOf(const Place& place) {
  constexpr std::string_view kDigits = "0123456789bcdefghjkmnpqrstuvwxyz";
  constexpr unsigned kDigitBits = 5;
  const uint64_t bits = Interleave(place, kWholeLatitude);
  std::string text;
  for (unsigned left = 2 * kStepBits; left >= kDigitBits; left -= kDigitBits) {
    text.push_back(kDigits[bits >> (left - kDigitBits) & 31]);
  }
  // There are 52 bits, two short of another one.
  return text + '0';
}

std::vector<GeoCell> CellsAround(const Place& centre, double east_metres, double north_metres) {
  const auto angle_of = [](double metres) {
    return std::fmin(metres / kEarthRadius, std::numbers::pi);
  };
  const double latitudes = angle_of(north_metres) / Radians(1);
  // A distance spans the most longitudes on the side that is nearest to a pole.
  const double outermost = std::min(std::fabs(centre.latitude) + latitudes, kLatitude.end);
  const double sine = std::sin(angle_of(east_metres) / 2) / std::cos(Radians(outermost));
  const double longitudes = 2 * std::asin(std::min(sine, 1.0)) / Radians(1);
  const auto [west, east] = kLongitude.StepsAround(centre.longitude, longitudes);
  const auto [south, north] = kLatitude.StepsAround(centre.latitude, latitudes);
  // The smallest cells of which three by three cover that.
  unsigned shift = 0;
  while (shift < kStepBits && (std::max(east - west, north - south) >> shift) > 1) ++shift;
  const auto wrapped = [shift](int64_t cell) {
    return Spread((static_cast<uint64_t>(cell) << shift) % (uint64_t{1} << kStepBits));
  };
  std::set<uint64_t> begins;
  for (int64_t column = west >> shift; column <= east >> shift; ++column) {
    for (int64_t row = south >> shift; row <= north >> shift; ++row) {
      begins.insert(wrapped(column) << 1 | wrapped(row));
    }
  }
  std::vector<GeoCell> cells;
  for (const uint64_t begin : begins) {
    cells.push_back(
        {static_cast<double>(begin), static_cast<double>(begin + (uint64_t{1} << 2 * shift))});
  }
  cells.push_back({kSteps * kSteps, kPlaceScores});  // the eastern and northern edges
  return cells;
}

double MetresBetween(const Place& a, const Place& b) {
  const double half_longitude = std::sin((Radians(b.longitude) - Radians(a.longitude)) / 2);
  const double half_latitude = std::sin((Radians(b.latitude) - Radians(a.latitude)) / 2);
  const double chord = half_latitude * half_latitude + std::cos(Radians(a.latitude)) *
                                                           std::cos(Radians(b.latitude)) *
                                                           half_longitude * half_longitude;
  return 2 * kEarthRadius * std::asin(std::sqrt(chord));
}

}  // namespace eddy::types
