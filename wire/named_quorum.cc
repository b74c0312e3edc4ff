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

std::optional<size_t> ReplicasInRefusal(const Error& refusal) {
  constexpr std::string_view kBeforeReplicas = " can never be met with n = ";
  if (refusal.code != Code::kInvalidArgument) return std::nullopt;
  const std::string_view text = refusal.text;
  const size_t found = text.find(kBeforeReplicas);
  if (found == std::string_view::npos) return std::nullopt;
  const std::string_view size = text.substr(0, found);
  if (!size.ends_with(" = 254") && !size.ends_with(" = 255")) return std::nullopt;
  size_t n = 0;
  std::from_chars(text.data() + found + kBeforeReplicas.size(), text.data() + text.size(), n);
  return n == 0 || n >= kMajorityOfReplicas ? std::nullopt : std::optional(n);
}

bool ResolveQuorumNames(size_t replicas, QuorumOptions* quorum) {
  const QuorumOptions before = *quorum;
  for (std::optional<uint8_t>* size : {&quorum->r, &quorum->w, &quorum->pr, &quorum->pw}) {
    if (size->has_value()) *size = ResolveQuorumSize(**size, static_cast<uint8_t>(replicas));
  }
  return *quorum != before;
}

}  // namespace eddy::wire
