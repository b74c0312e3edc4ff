// What the expiry of a PutAction can say beside a moment. kNever (model/record/record.h) leaves it
// to the bucket, whose values may live for a time; kForEver is for a value that is to stay whatever
// its bucket says. A node that does not know it takes it for the moment that it is, at the end of
// all time.
#pragma once

#include <chrono>

#include "base/time.h"
#include "model/record/record.h"

namespace eddy::wire {

inline constexpr WallTime kForEver = lattice::Sibling::kNever - std::chrono::milliseconds(1);

}  // namespace eddy::wire
