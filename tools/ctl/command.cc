#include "tools/ctl/command.h"

#include "base/text/figures.h"
#include "wire/named_quorum.h"

namespace eddy::tools {

void AddDurationOption(Verb verb, const std::string& name, const std::string& about,
                       std::function<void(std::chrono::milliseconds)> take) {
  const auto read = [take = std::move(take)](const std::string& text) -> Status {
    const auto duration = ParseDuration(text);
    if (!duration) return std::unexpected(duration.error());
    take(*duration);
    return {};
  };
  verb.Read(name, read, about).Value("DURATION");
}

void AddQuorumOption(Verb verb, const std::string& name, const std::string& about,
                     std::optional<uint8_t>* quorum) {
  if (name == "-n") {
    verb.Take(name, quorum, about).Within(0, 255).Value("COUNT");
    return;
  }
  const auto read = [quorum](const std::string& text) -> Status {
    const auto size = wire::ParseQuorumSize(text);
    if (!size) return std::unexpected(size.error());
    *quorum = *size;
    return {};
  };
  verb.Read(name, read, about).Value("COUNT|one|quorum|all");
}

void AddDirectFlag(Verb verb, bool* direct) {
  verb.Flag("--direct", direct,
            "Send all requests to the nodes given with --node instead of each key's replicas");
}

}  // namespace eddy::tools
