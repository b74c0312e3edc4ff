#include "node/features/commands/programs/program_queues.h"

#include <chrono>
#include <cstddef>
#include <tuple>
#include <utility>

namespace eddy::node {

namespace {

// Of one group. They keep it far below the limits of a single program.
constexpr size_t kGroupRequestsMax = 1024;
constexpr size_t kGroupKeysMax = 4096;
constexpr size_t kGroupProgramBytesMax = size_t{4} << 20;
// A group has the earliest deadline of its requests, so each may lose this much of its time.
constexpr Duration kGroupDeadlineSpread = std::chrono::milliseconds(100);

// Whether one read and one write can serve both requests.
bool HaveSameTerms(const Coordination& a, const Coordination& b) {
  const auto terms = [](const Coordination& each) {
    const Quorum& quorum = each.quorum;
    return std::tie(each.epoch, each.logged, each.durability, quorum.n, quorum.r, quorum.w,
                    quorum.pr, quorum.pw, quorum.sloppy);
  };
  return terms(a) == terms(b) && std::chrono::abs(a.deadline - b.deadline) <= kGroupDeadlineSpread;
}

}  // namespace

void ProgramQueues::Enter(const Run& run) {
  const auto [queue, is_new] = queues_.try_emplace(run.coordination().key);
  queue->second.waiting.push_back(run.id());
  if (is_new) due_.push_back(queue->first);
}

void ProgramQueues::Leave(const Run& run) {
  const auto queue = queues_.find(run.coordination().key);
  if (queue == queues_.end() || queue->second.running != run.id()) return;
  if (queue->second.waiting.empty()) {
    queues_.erase(queue);
    return;
  }
  queue->second.running = 0;
  due_.push_back(queue->first);
}

std::vector<uint64_t> ProgramQueues::TakeDue() {
  std::vector<uint64_t> runs;
  for (const std::string& key : std::exchange(due_, {})) {
    Queue& queue = queues_.at(key);
    if (queue.waiting.empty()) {
      queues_.erase(key);
      continue;
    }
    queue.running = runs.emplace_back(queue.waiting.front());
    queue.waiting.pop_front();
    // A full disk accepts some programs and refuses others.
    if (!node_.no_room) Gather(*runs_.Find(queue.running), &queue.waiting);
  }
  return runs;
}

void ProgramQueues::Gather(Run& first, std::deque<uint64_t>* waiting) {
  // The run's own deadline falls as it takes requests.
  const Coordination terms = first.coordination();
  size_t bytes = first.requests.front().edit.words.size();
  for (; !waiting->empty() && first.requests.size() < kGroupRequestsMax; waiting->pop_front()) {
    Run& next = *runs_.Find(waiting->front());
    const EditQueue::Edit& edit = next.requests.front().edit;
    bytes += edit.words.size();
    if (bytes > kGroupProgramBytesMax || first.keys().size() + next.keys().size() > kGroupKeysMax ||
        !HaveSameTerms(terms, next.coordination())) {
      return;
    }
    node_.operations.recent().Move(edit.coordination.origin.request, next.id(), first.id());
    first.TakeRequestsOf(&next);
    runs_.Erase(next.id());
  }
}

std::vector<uint64_t> ProgramQueues::TakeLate(const OpContext& context) {
  std::vector<uint64_t> late;
  for (auto& [key, queue] : queues_) {
    std::erase_if(queue.waiting, [&](uint64_t run) {
      if (!context.IsLate(runs_.Find(run)->coordination())) return false;
      late.push_back(run);
      return true;
    });
  }
  return late;
}

}  // namespace eddy::node
