// Places on the earth as scores of a sorted set, which Redis's geo commands keep them as: 26 bits
// for the longitude and for the latitude each, in turns, so that near places mostly have near
// scores. A score means a cell of some decimetres; who decodes it gets the middle.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace eddy::types {

struct Place {
  double longitude = 0;  // in degrees
  double latitude = 0;
};

// Within 180 degrees of longitude and 85.05112878 of latitude, where square maps end.
bool IsOnTheMap(const Place& place);
// Requires a place on the map.
double EncodePlace(const Place& place);
// nullopt: no place has that score.
std::optional<Place> DecodePlace(double score);
// 11 letters and digits that geohash.org and other programs know. Its latitudes reach the poles.
std::string GeohashOf(const Place& place);

// The scores from `begin` to before `end`.
struct GeoCell {
  double begin = 0;
  double end = 0;
};
// A few cells, ascending and disjoint, with every place that is at most so far east or west, and
// north or south, of the centre.
std::vector<GeoCell> CellsAround(const Place& centre, double east_metres, double north_metres);

// As the crow flies, on a sphere.
double MetresBetween(const Place& a, const Place& b);

}  // namespace eddy::types
