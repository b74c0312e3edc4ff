#include "model/vector_clock/dot.h"

#include <algorithm>
#include <charconv>

#include "base/text/text.h"

namespace eddy::lattice {

std::string DotToText(const Dot& dot) {
  return dot.actor.ToHex() + ":" + std::to_string(dot.counter);
}

Result<Dot> DotFromText(std::string_view text) {
  const size_t colon = std::min(text.find(':'), text.size());
  const auto actor = ActorId::FromHex(text.substr(0, colon));
  const std::string_view digits = text.substr(std::min(colon + 1, text.size()));
  Dot dot;
  const auto [end, error] =
      std::from_chars(digits.data(), digits.data() + digits.size(), dot.counter);
  const bool is_number = error == std::errc() && end == digits.data() + digits.size();
  if (!actor || !is_number || dot.counter == 0) {
    return Fail(Code::kInvalidArgument, Quoted(text) +
                                            " is not a dot: copy it from the list of siblings, 32 "
                                            "digits and a number with a colon between");
  }
  dot.actor = *actor;
  return dot;
}

}  // namespace eddy::lattice
