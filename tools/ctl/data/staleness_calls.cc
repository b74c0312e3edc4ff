#include "tools/ctl/data/staleness_calls.h"

#include <vector>

#include <nlohmann/json.hpp>

#include "tools/ctl/each_member.h"

namespace eddy::tools {
namespace {

using Json = nlohmann::ordered_json;

}  // namespace

Result<std::map<std::string, insight::BucketStaleness>> AskStaleness(
    const GlobalOptions& global, const wire::NodeStatus& status) {
  std::vector<Json> answers;
  for (auto& said : AskEach<Json>(global, MembersOf(status), "staleness.show", Json::object(),
                                  [](Json json, size_t) { return json; })) {
    if (IsRefusal(said)) return std::unexpected(said.error());
    if (said) answers.push_back(*std::move(said));
  }
  try {
    return insight::MergeStaleness(answers);
  } catch (const Json::exception&) {
    return {};
  }
}

}  // namespace eddy::tools
