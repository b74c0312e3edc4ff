// What the geo commands share. Internal to model/types/.
#pragma once

#include <optional>
#include <string_view>

#include "model/types/run.h"
#include "model/types/structures/geohash.h"

namespace eddy::types {

// How many metres a unit has. Each reader answers the error, and returns nothing.
std::optional<double> ReadLengthUnit(const Call& call, std::string_view word);
std::optional<Place> ReadPlace(const Call& call, std::string_view longitude,
                               std::string_view latitude);
// Where a member is; nullopt: there is none, or its score is no place.
std::optional<Place> PlaceOf(const Elements& key, std::string_view member);
// With four digits behind the point.
void ShowDistance(const Call& call, double distance);
void ShowPlace(const Call& call, const Place& place);

}  // namespace eddy::types
