#include "tests/simulator/checkers/lock_judge.h"

#include <vector>

#include <fmt/core.h>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::sim {

LockJudge::Ask LockJudge::AskFor(const std::string& name, Step step) {
  using Words = std::vector<std::string_view>;
  Ask ask{.ticket = next_++,
          .key = storage::EncodeKey({ring::TokenOf(bucket_, name).value, bucket_, name}),
          .request = {.bucket = bucket_, .key = name, .action = wire::PutAction{.value = "taken"}}};
  if (step != Step::kWrite) {
    const Words words = step == Step::kRead ? Words{"PERSIST"} : Words{"SETNX", "mine"};
    ask.request.action = wire::EditAction{PackWords(words)};
  }
  ask.request.quorum.sloppy = false;
  asked_.emplace(ask.ticket, Asked{name, step});
  keys_.insert(ask.key);
  return ask;
}

LockJudge::Race LockJudge::Draw() {
  const std::string name = fmt::format("lock{}", keys_.size());
  return {.write = AskFor(name, Step::kWrite), .read = AskFor(name, Step::kRead)};
}

bool LockJudge::Answered(uint64_t ticket, const wire::ClientReply& reply) {
  if (reply.error) return false;
  const auto& [name, step] = asked_.at(ticket);
  if (step == Step::kClaim && types::ReplyReader(reply.result).Next()->number != 0) {
    wrong_ = fmt::format("SETNX has set {} after a write of it was acknowledged", name);
  }
  return step == Step::kWrite;
}

LockJudge::Ask LockJudge::Claim(uint64_t written) {
  return AskFor(asked_.at(written).name, Step::kClaim);
}

}  // namespace eddy::sim
