#include "tests/simulator/queue_judge.h"

#include <set>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/words.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "storage/key.h"
#include "storage/record_codec.h"

namespace eddy::sim {

namespace {

constexpr std::string_view kQueue = "queue";

// Says that its client will take the element, who never does.
constexpr std::string_view kPeek = "pop later";

std::string ElementOf(uint64_t ticket) { return fmt::format("e{}", ticket); }

}  // namespace

QueueJudge::QueueJudge(const Plan& plan, std::string bucket, bool calm)
    : bucket_(plan.queue || calm ? std::move(bucket) : std::string()),
      calm_(calm),
      random_(plan.seed ^ 0x71756575) {
  if (!watches()) return;
  key_ = storage::EncodeKey({ring::TokenOf(bucket_, kQueue).value, bucket_, std::string(kQueue)});
}

node::ProgramOutput QueueJudge::RunPop(const node::ProgramInput& input) {
  std::string reply =
      input.keys->Run(kQueue, PackWords(std::vector<std::string_view>{std::string_view("LPOP")}));
  const auto element = types::ReplyReader(reply).Next();
  if (input.may_wait && element && element->kind == types::ReplyKind::kNull) {
    return {.reply = {}, .waits_as = std::string(input.program), .rivals = std::string(kQueue)};
  }
  if (input.program == kProgram) return {.reply = std::move(reply)};
  input.keys->TakeBack();
  return {.reply = {}, .reserves_for = std::chrono::milliseconds(50)};
}

QueueJudge::Ask QueueJudge::Draw(NodeIndex node, VirtualTime now) {
  Ask ask{.ticket = next_++, .request = {}, .wait_max = {}};
  ask.request.bucket = bucket_;
  ask.request.key = kQueue;
  std::vector<std::string_view> words;
  const std::string element = ElementOf(ask.ticket);
  if (random_.Chance(1, 2)) {
    pushes_[element].asked_at = now;
    ask.request.id = {kTickets, ask.ticket};
    words = {"RPUSH", element};
  } else {
    pops_[ask.ticket] = {.node = node, .asked_at = now};
    ask.wait_max = std::chrono::milliseconds(random_.Between(1, 5'000));
    words = {node::kProgramCommand, calm_ && ask.ticket % 8 == 0 ? kPeek : kProgram, kQueue};
  }
  ask.request.action = wire::EditAction{.words = PackWords(words)};
  return ask;
}

void QueueJudge::Refused(uint64_t ticket) {
  pushes_.erase(ElementOf(ticket));
  pops_.erase(ticket);
}

void QueueJudge::Answered(uint64_t ticket, const wire::ClientReply& reply, VirtualTime now) {
  if (const auto push = pushes_.find(ElementOf(ticket)); push != pushes_.end()) {
    if (!reply.error) push->second.done_at = now;
    return;
  }
  const auto pop = pops_.find(ticket);
  if (pop == pops_.end()) return;
  pop->second.ended = true;
  pop->second.ended_at = now;
  const auto element = types::ReplyReader(reply.result).Next();
  if (!reply.error && element) pop->second.element = element->text;
}

void QueueJudge::ProcessGone(NodeIndex node) {
  for (auto& [ticket, pop] : pops_) {
    if (pop.node == node) pop.ended = true;
  }
}

std::string QueueJudge::Waiting() const {
  std::string waiting;
  for (const auto& [ticket, pop] : pops_) {
    if (pop.ended) continue;
    waiting += fmt::format(" {:x} at n{} since {} us", ticket, pop.node.value,
                           pop.asked_at.time_since_epoch().count());
  }
  return waiting;
}

// While the element lay there nobody waited for long, and who got it had waited longest.
std::string QueueJudge::CheckWaits(const Push& push, const Pop* taker) const {
  constexpr Duration kSoon = std::chrono::seconds(1);
  for (const auto& [ticket, pop] : pops_) {
    if (&pop == taker || !push.done_at) continue;
    const VirtualTime taken_at = taker == nullptr ? VirtualTime::max() : taker->ended_at;
    const VirtualTime both_from = std::max(*push.done_at, pop.asked_at);
    if (std::min(taken_at, pop.ended_at) > both_from + kSoon) {
      return "an element lay in a list, and a client waited for one";
    }
    if (taker != nullptr && pop.asked_at + kSoon < taker->asked_at &&
        taker->asked_at + kSoon < push.asked_at && pop.ended_at > taken_at + kSoon) {
      return "an element went to a client, and another one has waited for longer";
    }
  }
  return {};
}

std::string QueueJudge::Check(std::string_view record) const {
  std::map<std::string_view, const Pop*> takers;
  for (const auto& [ticket, pop] : pops_) {
    if (pop.element.empty()) continue;
    if (!pushes_.contains(pop.element)) return "a client got an element that nobody has pushed";
    if (!takers.emplace(pop.element, &pop).second && calm_) return "two clients got one element";
  }
  if (!calm_) return {};
  const auto decoded = storage::DecodeRecord(record);
  if (!decoded) return {};
  const std::string all =
      types::Look(std::vector<std::string_view>{"LRANGE", "0", "-1"}, *decoded, WallTime(), 0);
  std::set<std::string_view> left;
  types::ReplyReader reader(all);
  reader.Next();
  while (const auto element = reader.Next()) left.insert(element->text);
  for (const auto& [element, push] : pushes_) {
    const auto taker = takers.find(element);
    const bool taken = taker != takers.end();
    if (taken && left.contains(element)) return "a client got an element that is still there";
    if (!taken && push.done_at && !left.contains(element)) {
      return fmt::format("{} was pushed, and no client got it", element);
    }
    std::string wrong = CheckWaits(push, taken ? taker->second : nullptr);
    if (!wrong.empty()) return wrong;
  }
  return {};
}

}  // namespace eddy::sim
