#include "tests/fuzz/target.h"

#include <array>

namespace eddy::fuzz {

namespace {

// A separator survives insertions and deletions, which a length in front would not.
constexpr std::string_view kPartSeparator = "\n--\n";

}  // namespace

std::span<const Target> AllTargets() {
  static const std::array kTargets = {
      CommandsTarget(), DocumentsTarget(), DynamodbTarget(), ExpressionsTarget(),
      FramesTarget(),   GossipTarget(),    GroupsTarget(),   HttpTarget(),
      LuaTarget(),      PartiqlTarget(),   RdbTarget(),      RecordTarget(),
      RespTarget(),     RowsTarget(),      TokensTarget(),   TransactionTarget()};
  return kTargets;
}

std::string JoinParts(std::string_view first, std::string_view second) {
  return std::string(first).append(kPartSeparator).append(second);
}

std::pair<std::string_view, std::string_view> SplitParts(std::string_view input) {
  const size_t at = input.find(kPartSeparator);
  if (at == std::string_view::npos) return {input, {}};
  return {input.substr(0, at), input.substr(at + kPartSeparator.size())};
}

}  // namespace eddy::fuzz
