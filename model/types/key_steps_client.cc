// What clients need of a list of steps, apart from the table of commands.
#include <utility>

#include "base/text/words.h"
#include "model/types/key_steps.h"

namespace eddy::types {

KeyStep CheckStep(std::string bucket, std::string key, std::string condition) {
  return {std::move(bucket), std::move(key), {std::string(kCheckCommand), std::move(condition)}};
}

std::string PackSteps(std::span<const KeyStep> steps) {
  std::vector<std::string> packed;
  for (const KeyStep& step : steps) {
    std::vector<std::string_view> words = {step.bucket, step.key};
    words.insert(words.end(), step.words.begin(), step.words.end());
    packed.push_back(PackWords(words));
  }
  std::vector<std::string_view> all = {kStepsCommand};
  all.insert(all.end(), packed.begin(), packed.end());
  return PackWords(all);
}

std::optional<StepsReply> ReadStepsReply(std::string_view reply) {
  const auto words = UnpackWords(reply);
  if (!words || (words->front() != "done" && words->front() != "failed")) return std::nullopt;
  StepsReply read;
  read.replies.assign(words->begin() + 1, words->end());
  if (words->front() == "failed" && !read.replies.empty()) read.failed = read.replies.size() - 1;
  return read;
}

}  // namespace eddy::types
