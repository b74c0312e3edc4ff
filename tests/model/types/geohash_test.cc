// Places as scores: near the truth after coming back, the edges of the map too.
#include "model/types/geohash.h"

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
