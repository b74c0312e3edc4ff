// Places as scores: near the truth after coming back, the edges of the map too.
#include "model/types/structures/geohash.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include <gtest/gtest.h>

namespace eddy::types {
namespace {

TEST(Geohash, APlaceComesBackWithinAMetre) {
  for (const Place place :
       {Place{13.361389, 38.115556}, Place{-180, -85.05112878}, Place{180, 85.05112878}, Place{}}) {
    ASSERT_TRUE(IsOnTheMap(place));
    const auto again = DecodePlace(EncodePlace(place));
    ASSERT_TRUE(again.has_value());
    EXPECT_LT(MetresBetween(place, *again), 1) << place.longitude;
  }
  EXPECT_EQ(GeohashOf(*DecodePlace(EncodePlace({13.361389, 38.115556}))), "sqc8b49rny0");
}

TEST(Geohash, TheCellsAroundACentreHoldEveryPlaceInReachOnce) {
  std::vector<Place> places;
  for (const double longitude : {-180.0, -179.99, -90.0, -0.001, 0.0, 13.3, 13.31, 179.9, 180.0}) {
    for (const double latitude : {-85.05112878, -60.0, -0.001, 0.0, 38.1, 84.9, 85.05112878}) {
      places.push_back({longitude, latitude});
    }
  }
  for (const Place& centre : places) {
    for (const Place& place : places) {
      const double score = EncodePlace(place);
      const double metres = MetresBetween(centre, *DecodePlace(score));
      const std::vector<GeoCell> cells = CellsAround(centre, metres, metres);
      const auto holds = [&](GeoCell cell) { return cell.begin <= score && score < cell.end; };
      ASSERT_EQ(std::ranges::count_if(cells, holds), 1) << score << " " << metres;
      ASSERT_LE(cells.size(), 10U);
    }
  }
}

TEST(Geohash, ScoresThatArePlacesAreToldFromOthers) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  for (const double score : {-1.0, kInfinity, -kInfinity, std::nan(""), 1e17}) {
    EXPECT_FALSE(DecodePlace(score).has_value()) << score;
  }
  EXPECT_FALSE(IsOnTheMap({0, 86}));
  EXPECT_FALSE(IsOnTheMap({std::nan(""), 0}));
}

}  // namespace
}  // namespace eddy::types
