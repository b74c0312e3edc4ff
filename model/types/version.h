// Which version of its value a key has, as 16 hexadecimal digits: another one after each write,
// by whomever, and the same at every replica that knows the same writes. HTTP calls it an ETag.
#pragma once

#include <span>
#include <string>

#include "base/time.h"
#include "model/record/record.h"
#include "model/vector_clock/dot.h"

namespace eddy::types {

// Of a key that shows these writes, in the order of their dots; empty: there is none.
std::string VersionOf(std::span<const lattice::Dot> shown);

// Of the record as readers are shown it. `last_writer_wins`: of several plain values one alone.
std::string VersionOf(const lattice::Record& record, WallTime now, bool last_writer_wins);

}  // namespace eddy::types
