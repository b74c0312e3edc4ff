// A dot names one write for ever: the actor that minted it and that actor's counter (Almeida et
// al., Dotted version vectors). Counters start at 1, and no counter is minted twice by one actor,
// whatever crashes.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"

namespace eddy::lattice {

struct Dot {
  ActorId actor;
  uint64_t counter = 0;

  friend auto operator<=>(const Dot&, const Dot&) = default;
};

// As people and text protocols see it: "0fe298...:3", the actor's digits and the counter.
std::string DotToText(const Dot& dot);
// kInvalidArgument for what is no dot's text.
[[nodiscard]] Result<Dot> DotFromText(std::string_view text);

}  // namespace eddy::lattice
