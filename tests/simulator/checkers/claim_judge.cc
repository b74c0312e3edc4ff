#include "tests/simulator/checkers/claim_judge.h"

#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "storage/records/key.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/world.h"

namespace eddy::sim {

namespace {

constexpr std::string_view kClaimPrefix = "claim";

}  // namespace

ClaimJudge::ClaimJudge(const Plan& plan) : random_(plan.seed ^ 0x636c6169) {}

bool ClaimJudge::Names(std::string_view key) {
  const auto named = storage::DecodeKey(key);
  return named && named->bucket == kRegisterBucket && named->key.starts_with(kClaimPrefix);
}

ClaimJudge::Ask ClaimJudge::Draw(VirtualTime now) {
  Ask ask{.ticket = next_++, .request = {}};
  ask.request.bucket = kRegisterBucket;
  if (reads_.empty() || random_.Chance(1, 2)) {
    // Mostly the newest key, so that readers meet; else one that may have been reaped since.
    const auto newest = static_cast<uint64_t>(now.time_since_epoch() / std::chrono::seconds(3));
    ask.request.key = fmt::format("{}{}", kClaimPrefix,
                                  random_.Chance(3, 4) ? newest : random_.Below(newest + 1));
    ask.request.action = wire::GetAction{};
    asked_[ask.ticket].read.key = ask.request.key;
    return ask;
  }
  Asked asked{.read = std::move(reads_.front()), .writes = true};
  reads_.pop_front();
  ask.request.key = asked.read.key;
  ask.request.id = {kTickets, ask.ticket - kTickets + 1};
  if (!asked.read.value.empty() && random_.Chance(1, 2)) {
    asked.ends_key = true;
    ask.request.action = wire::DeleteAction{.context = asked.read.context};
  } else {
    wire::PutAction put{.value = std::to_string(ask.ticket - kTickets),
                        .context = asked.read.context};
    asked.ends_key = random_.Chance(1, 4);
    if (asked.ends_key) {
      put.expires_at =
          kWallAtStart + std::chrono::milliseconds(random_.Between(1, 1'000)) +
          std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch());
    }
    ask.request.action = std::move(put);
  }
  if (asked.ends_key) ++keys_[ask.request.key].ended;
  asked_.emplace(ask.ticket, std::move(asked));
  return ask;
}

std::string ClaimJudge::Answered(uint64_t ticket, const wire::ClientReply& reply) {
  auto found = asked_.extract(ticket);
  if (found.empty()) return {};
  Asked& asked = found.mapped();
  Key& key = keys_[asked.read.key];
  if (reply.error) {
    if (asked.ends_key && reply.error->code == Code::kConflict) --key.ended;
    return {};
  }
  if (!asked.writes) {
    if (!reply.siblings.empty()) asked.read.value = reply.siblings.front().value;
    asked.read.context = reply.context;
    reads_.push_back(std::move(asked.read));
    return {};
  }
  const uint64_t write = ticket - kTickets;
  if (asked.read.value.empty()) {
    if (++key.created <= key.ended + 1) return {};
    return fmt::format("#{} has created {}: that makes {} times, and it has gone {} times at most",
                       write, asked.read.key, key.created, key.ended);
  }
  const auto [other, fresh] = replaced_by_.emplace(asked.read.value, write);
  if (fresh) return {};
  return fmt::format("#{} and #{} have both replaced value {} of {}", other->second, write,
                     asked.read.value, asked.read.key);
}

}  // namespace eddy::sim
