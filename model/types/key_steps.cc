#include "model/types/key_steps.h"

#include <utility>

#include "base/text/words.h"
#include "model/tables/item_edit.h"
#include "model/types/command.h"
#include "model/types/reply.h"

namespace eddy::types {

namespace {

// Whether it is done: the reply of a check that has failed is a string.
bool StepIsDone(const KeyStep& step, std::string_view reply) {
  const auto value = ReplyReader(reply).Next();
  if (!value || value->kind == ReplyKind::kError) return false;
  return step.words.front() != kCheckCommand || value->kind == ReplyKind::kStatus;
}

}  // namespace

Result<std::vector<KeyStep>> UnpackSteps(std::string_view packed) {
  const auto all = UnpackWords(packed);
  const auto malformed = [] {
    return Fail(Code::kInvalidArgument, "nothing done: this is not a list of steps");
  };
  if (!all || all->front() != kStepsCommand || all->size() == 1) return malformed();
  std::vector<KeyStep> steps;
  steps.reserve(all->size() - 1);
  for (const std::string_view one : std::span(*all).subspan(1)) {
    const auto words = UnpackWords(one);
    if (!words || words->size() < 3) return malformed();
    if (MannerOf((*words)[2]) == Manner::kUnknown) {
      return Fail(Code::kUnsupported, "nothing done: this node does not know the command " +
                                          std::string((*words)[2].substr(0, 64)));
    }
    steps.push_back(
        {std::string((*words)[0]), std::string((*words)[1]), {words->begin() + 2, words->end()}});
  }
  return steps;
}

std::string NameOfKey(std::string_view bucket, std::string_view key) {
  return PackWords(std::vector<std::string_view>{bucket, key});
}

std::string RunSteps(std::span<const KeyStep> steps, Overlay* keys) {
  std::vector<std::string> replies;
  bool done = true;
  for (const KeyStep& step : steps) {
    const std::vector<std::string_view> words(step.words.begin(), step.words.end());
    replies.push_back(keys->Run(NameOfKey(step.bucket, step.key), PackWords(words)));
    done &= StepIsDone(step, replies.back());
    // DynamoDB gives a reason for each item of a transaction that it cancels.
    if (!done && !step.words.front().starts_with(tables::kItemCommand)) break;
  }
  if (!done) keys->TakeBack();
  std::vector<std::string_view> words = {done ? "done" : "failed"};
  words.insert(words.end(), replies.begin(), replies.end());
  return PackWords(words);
}

}  // namespace eddy::types
