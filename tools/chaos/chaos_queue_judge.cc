#include "tools/chaos/chaos_queue_judge.h"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include <fmt/format.h>

namespace eddy::tools {

namespace {

// What the commands of one database add up to.
struct QueueTally {
  struct Job {
    ChaosOperation::Outcome pushed = ChaosOperation::Outcome::kNotDone;
    uint32_t found = 0;  // in replies to pops, and in the lists at the end
  };

  void Add(const ChaosQueueCommand& command) {
    using enum ChaosQueueCommand::Kind;
    const bool done = command.outcome == ChaosOperation::Outcome::kDone;
    if (command.kind == kPush) jobs[command.name].pushed = command.outcome;
    if (command.kind == kLeft || (command.kind == kPop && done)) ++jobs[command.name].found;
    if (command.kind == kPop && command.outcome == ChaosOperation::Outcome::kUnknown)
      ++unknown_pops;
    if (command.kind == kLock && done) ++holders[command.name];
  }

  std::map<std::string, Job> jobs;
  std::map<std::string, uint32_t> holders;  // by lock
  uint64_t unknown_pops = 0;
};

void JudgeQueueTally(const QueueTally& tally, bool linearizable, bool complete,
                     std::vector<ChaosViolation>* violations) {
  std::set<std::string_view> broken;
  const auto violate = [&](std::string_view promise, const std::string& text) {
    if (!broken.insert(promise).second) return;
    violations->push_back(
        {.promise = std::string(promise),
         .text = fmt::format("{} database: {}", linearizable ? "linearizable" : "eventual", text),
         .operations = {}});
  };
  std::vector<std::string_view> lost;
  for (const auto& [name, job] : tally.jobs) {
    if (job.pushed == ChaosOperation::Outcome::kDone && job.found == 0) lost.push_back(name);
    if (job.pushed == ChaosOperation::Outcome::kNotDone && job.found > 0) {
      violate("no job from nowhere", fmt::format("{} was refused or never pushed", name));
    }
    if (linearizable && job.found > 1) {
      violate("no job twice", fmt::format("{} was found {} times", name, job.found));
    }
  }
  if (complete && lost.size() > tally.unknown_pops) {
    violate("no job is lost",
            fmt::format("{} jobs such as {} are gone, and {} pops had an unknown outcome",
                        lost.size(), lost.front(), tally.unknown_pops));
  }
  for (const auto& [lock, holders] : tally.holders) {
    if (holders > 1) violate("one holder of a lock", fmt::format("{} has {}", lock, holders));
  }
}

}  // namespace

std::vector<ChaosViolation> JudgeQueues(std::span<const ChaosQueueCommand> commands,
                                        bool complete) {
  std::vector<ChaosViolation> violations;
  for (const bool linearizable : {false, true}) {
    QueueTally tally;
    for (const ChaosQueueCommand& command : commands) {
      if (command.linearizable == linearizable) tally.Add(command);
    }
    JudgeQueueTally(tally, linearizable, complete, &violations);
  }
  return violations;
}

}  // namespace eddy::tools
