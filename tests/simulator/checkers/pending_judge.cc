#include "tests/simulator/checkers/pending_judge.h"

#include <optional>

#include <fmt/core.h>

#include "model/types/command.h"
#include "model/types/reply.h"
#include "storage/records/record_codec.h"

namespace eddy::sim {

namespace {

constexpr std::string_view kConsumerGroup = "workers";

// No field, value or consumer of this workload has a dash.
std::vector<std::string> EntryIdsIn(std::string_view reply) {
  std::vector<std::string> ids;
  types::ReplyReader reader(reply);
  while (const auto value = reader.Next()) {
    if (value->kind != types::ReplyKind::kError && value->text.contains('-')) {
      ids.emplace_back(value->text);
    }
  }
  return ids;
}

// The ids that the group delivers from now on; nullopt: there is no such group.
std::optional<std::set<std::string>> IdsLeftToDeliver(lattice::Record stream) {
  const std::vector<std::string_view> read = {"XREADGROUP", "",  kConsumerGroup, "last",
                                              ">",          "0", "NOACK"};
  types::EditTerms terms = types::kScratchTerms;
  terms.now = WallTime();
  terms.dots = types::DotsFor(read);
  std::set<std::string> left;
  for (;; terms.first_counter += terms.dots) {
    const std::string reply = types::Edit(read, terms, &stream);
    if (types::ReplyReader(reply).Next()->kind == types::ReplyKind::kError) return std::nullopt;
    const std::vector<std::string> ids = EntryIdsIn(reply);
    if (ids.empty()) return left;
    left.insert(ids.begin(), ids.end());
  }
}

}  // namespace

std::vector<std::string> PendingJudge::Draw(uint64_t ticket, std::string_view stream,
                                            Random* random) {
  const std::string key(stream);
  const std::string group(kConsumerGroup);
  const std::string consumer = random->Chance(1, 2) ? "ann" : "bob";
  std::vector<std::string>& words = asked_[ticket];
  if (!has_group_) return words = {"XGROUP|CREATE", key, group, "0", "MKSTREAM"};
  if (delivered_.empty() || random->Chance(1, 2)) {
    return words = {"XREADGROUP", key, group, consumer, ">", "5", "ACK"};
  }
  const std::string& id = delivered_[random->Below(delivered_.size())];
  if (random->Chance(1, 3)) {
    return words = {"XCLAIM", key, group, consumer, "0", id, "JUSTID"};
  }
  tried_.insert(id);
  return words = {"XACK", key, group, id};
}

void PendingJudge::Answered(uint64_t ticket, std::string_view result) {
  const auto asked = asked_.extract(ticket);
  if (asked.empty()) return;
  const std::vector<std::string>& words = asked.mapped();
  has_group_ = true;
  if (words[0] == "XREADGROUP") {
    const std::vector<std::string> ids = EntryIdsIn(result);
    delivered_.insert(delivered_.end(), ids.begin(), ids.end());
  } else if (words[0] == "XACK") {
    acknowledged_.insert(words.back());
  }
}

std::string PendingJudge::Check(std::string_view record, bool calm) const {
  const auto stream = storage::DecodeRecord(record);
  if (!stream) return {};
  const std::vector<std::string_view> all = {"XPENDING", "", kConsumerGroup, "-", "+", "1000000"};
  const std::vector<std::string> ids = EntryIdsIn(types::Look(all, *stream, WallTime(), 0));
  const std::set<std::string> pending(ids.begin(), ids.end());
  if (const auto left = IdsLeftToDeliver(*stream)) {
    const std::vector<std::string_view> range = {"XRANGE", "", "-", "+"};
    for (const std::string& id : EntryIdsIn(types::Look(range, *stream, WallTime(), 0))) {
      if (!left->contains(id) && !pending.contains(id) && !tried_.contains(id)) {
        return fmt::format("a consumer group has skipped the entry {}", id);
      }
    }
  }
  std::set<std::string> seen;
  for (const std::string& id : delivered_) {
    if (!pending.contains(id) && !tried_.contains(id)) {
      return fmt::format("a stream has lost the pending entry {}", id);
    }
    if (!calm) continue;
    if (!seen.insert(id).second) return fmt::format("the entry {} was delivered twice", id);
    if (pending.contains(id) && acknowledged_.contains(id)) {
      return fmt::format("the entry {} is pending after it was acknowledged", id);
    }
  }
  return {};
}

}  // namespace eddy::sim
