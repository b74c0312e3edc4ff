#include "tests/simulator/checkers/register_judge.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::sim {

namespace {

constexpr size_t kRegisters = 3;

std::string RegisterName(size_t index) { return fmt::format("r{}", index); }

uint64_t NumberIn(std::string_view text) {
  return static_cast<uint64_t>(types::ParseInteger(text).value_or(0));
}

}  // namespace

RegisterJudge::RegisterJudge(const Plan& plan)
    : random_(plan.seed ^ 0x72656773), numbers_(kRegisters) {
  for (size_t i = 0; i < kRegisters; ++i) {
    const std::string name = RegisterName(i);
    const std::string bucket(kRegisterBucket);
    keys_.push_back(storage::EncodeKey({ring::TokenOf(bucket, name).value, bucket, name}));
  }
}

bool RegisterJudge::Names(std::string_view key) const {
  return std::ranges::find(keys_, key) != keys_.end();
}

uint64_t RegisterJudge::DoneBelow() const {
  uint64_t below = UINT64_MAX;
  for (const auto& [ticket, asked] : asked_) {
    if (asked.kind != Kind::kRead) below = std::min(below, asked.request.id.sequence);
  }
  return below;
}

std::optional<RegisterJudge::Ask> RegisterJudge::DrawRepeated(VirtualTime now) {
  constexpr auto kPatience = std::chrono::seconds(2);  // with a node that says nothing
  const auto again = std::ranges::find_if(asked_, [&](const auto& each) {
    const Asked& asked = each.second;
    return asked.kind != Kind::kRead && (asked.is_unknown ? now >= asked.at + wire::kRepeatedAfter
                                                          : now >= asked.at + kPatience);
  });
  if (again == asked_.end() || !random_.Chance(1, 3)) return std::nullopt;
  Asked asked = std::move(again->second);
  asked_.erase(again);
  asked.is_unknown = false;
  asked.request.sent_ago = std::chrono::duration_cast<Duration>(now - asked.at);
  asked.request.done_below = std::min(DoneBelow(), asked.request.id.sequence);
  Ask ask{.ticket = next_++, .request = asked.request};
  asked_.emplace(ask.ticket, std::move(asked));
  return ask;
}

RegisterJudge::Ask RegisterJudge::Draw(VirtualTime now) {
  if (auto again = DrawRepeated(now)) return *std::move(again);
  const uint64_t ticket = next_++;
  // Most are about one, so that they meet.
  Asked asked{.key = random_.Chance(1, 2) ? 0 : random_.Below(kRegisters), .at = now};
  Number& number = numbers_[asked.key];
  Ask ask{.ticket = ticket, .request = {}};
  ask.request.bucket = kRegisterBucket;
  ask.request.key = RegisterName(asked.key);
  switch (random_.Below(4)) {
    case 0:
    case 1:
      asked.kind = Kind::kAdd;
      ask.request.action =
          wire::EditAction{.words = PackWords(std::vector<std::string_view>{"INCRBY", "1"})};
      break;
    case 2:
      if (number.read > 0) {
        asked.kind = Kind::kReplace;
        asked.writes = number.read + 1;
        ask.request.action =
            wire::PutAction{.value = std::to_string(asked.writes), .context = number.context};
        break;
      }
      [[fallthrough]];
    default:
      ask.request.action = wire::GetAction{};
  }
  if (asked.kind != Kind::kRead) {
    ask.request.id = {kTickets, ticket - kTickets + 1};
    ask.request.done_below = std::min(DoneBelow(), ask.request.id.sequence);
    ++number.begun;
    asked.request = ask.request;
  }
  asked_.emplace(ticket, std::move(asked));
  return ask;
}

std::string RegisterJudge::Answered(uint64_t ticket, const wire::ClientReply& reply,
                                    VirtualTime now) {
  const auto found = asked_.find(ticket);
  if (found == asked_.end()) return {};
  if (reply.error) {
    const Code code = reply.error->code;
    const bool later = code == Code::kUnavailable || code == Code::kBusy || code == Code::kTimeout;
    Asked& asked = found->second;
    asked.is_unknown = code == Code::kUnknownOutcome;
    if (asked.is_unknown || (later && asked.request.sent_ago != Duration{})) return {};
    // It was not made, and is not going to be.
    if (asked.kind != Kind::kRead) --numbers_[asked.key].begun;
    asked_.erase(found);
    return {};
  }
  const Asked asked = std::move(found->second);
  asked_.erase(found);
  Number& number = numbers_[asked.key];
  uint64_t shows = asked.writes;
  if (asked.kind == Kind::kAdd) {
    const auto value = types::ReplyReader(reply.result).Next();
    shows = value ? static_cast<uint64_t>(value->number) : 0;
  } else if (asked.kind == Kind::kRead) {
    shows = reply.siblings.empty() ? 0 : NumberIn(reply.siblings.front().value);
    number.context = reply.context;
    number.read = shows;
  }
  return Check(ticket, asked, shows, now);
}

std::string RegisterJudge::Check(uint64_t ticket, const Asked& asked, uint64_t shows,
                                 VirtualTime now) {
  Number& number = numbers_[asked.key];
  const auto wrong = [&](std::string_view what, uint64_t figure) {
    return fmt::format("#{} {} {}, which is {}, and {} {}", ticket - kTickets,
                       asked.kind == Kind::kRead ? "has read" : "has made", RegisterName(asked.key),
                       shows, what, figure);
  };
  if (asked.kind != Kind::kRead) {
    const uint64_t change = asked.request.id.sequence;
    const auto [other, fresh] = number.made.emplace(shows, change);
    if (!fresh && other->second != change) return wrong("so has", other->second);
  }
  if (shows > number.begun) return wrong("so many changes were begun:", number.begun);
  // What had been shown when this was asked for.
  const auto later = number.shown.upper_bound(asked.at);
  const uint64_t before = later == number.shown.begin() ? 0 : std::prev(later)->second;
  const bool counts_it = asked.kind == Kind::kRead ? shows >= before : shows > before;
  if (!counts_it) return wrong("before that a client saw", before);
  const uint64_t most = number.shown.empty() ? 0 : number.shown.rbegin()->second;
  number.shown[now] = std::max(most, shows);
  return {};
}

std::string RegisterJudge::CheckFinal(size_t key, std::string_view record, bool kept) const {
  const auto decoded = storage::DecodeRecord(record);
  if (!decoded) return "a record of a linearizable bucket is damaged";
  const std::string look =
      types::Look(std::vector<std::string_view>{"GET"}, *decoded, WallTime(), 0);
  const auto text = types::ReplyReader(look).Next();
  const uint64_t is = text ? NumberIn(text->text) : 0;
  const Number& number = numbers_[key];
  const uint64_t most = number.shown.empty() ? 0 : number.shown.rbegin()->second;
  if (is > number.begun) {
    return fmt::format("{} is {} in the end, and {} changes may have been made", RegisterName(key),
                       is, number.begun);
  }
  if (is >= most || !kept) return {};
  return fmt::format("{} is {} in the end, and a client saw {}", RegisterName(key), is, most);
}

}  // namespace eddy::sim
