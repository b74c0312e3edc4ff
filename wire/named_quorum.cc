#include "wire/named_quorum.h"

#include <charconv>
#include <string>

#include "base/text/text.h"

namespace eddy::wire {

Result<uint8_t> ParseQuorumSize(std::string_view text) {
  const std::string name = LowerCase(text);
  if (name == "one") return 1;
  if (name == "quorum") return kMajorityOfReplicas;
  if (name == "all") return kAllReplicas;
  uint8_t size = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), size);
  if (error == std::errc::result_out_of_range) {
    return Fail(Code::kInvalidArgument, "expected a number of replicas, 0 to 255");
  }
  if (error != std::errc() || end != text.data() + text.size()) {
    return Fail(Code::kInvalidArgument, "expected one, quorum, all or a number of replicas");
  }
  if (IsNamedQuorum(size)) {
    return Fail(Code::kInvalidArgument, "no key has so many replicas; for all of them, give all");
  }
  return size;
}

}  // namespace eddy::wire
