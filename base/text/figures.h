// Figures as people read them, beside what base/text/text.h has for every part. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/text.h"
#include "base/time.h"

namespace eddy {

// "12,345", "4.2 GiB", "3 h 5 min", "2026-01-31T12:00:00.000Z".
std::string FormatCount(uint64_t count);
std::string FormatBytes(uint64_t bytes);
std::string FormatSeconds(uint64_t seconds);
std::string FormatWallTime(WallTime time);

// "n1", "n1 and n2", "n1, n2 and n3".
std::string Listed(const std::vector<std::string>& names);

// As a word that a shell takes back as these bytes: quoted where it must be.
std::string ShellQuoted(std::string_view word);

}  // namespace eddy
