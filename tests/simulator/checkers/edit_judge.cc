#include "tests/simulator/checkers/edit_judge.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "base/text/words.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/redis/redis_protocol.h"

namespace eddy::sim {

namespace {

constexpr std::array<std::string_view, EditJudge::kKeys> kNames = {"number", "set", "{bank}pays",
                                                                   "{bank}paid"};

constexpr std::array kCollections = {types::Type::kStream, types::Type::kSortedSet,
                                     types::Type::kSet, types::Type::kSortedSet};

std::string Look(std::string_view record, const std::vector<std::string_view>& words) {
  const auto decoded = storage::DecodeRecord(record);
  if (!decoded) return {};
  return types::Look(words, *decoded, WallTime(), 0);
}

std::string KeyOf(const std::string& bucket, std::string_view key) {
  return storage::EncodeKey({ring::TokenOf(bucket, key).value, bucket, std::string(key)});
}

bool IsCalm(const Plan& plan) {
  // What a first owner has no room for goes to another one, and then two act.
  const bool crowded =
      plan.transactions && plan.node.operations_max < node::NodeOptions().operations_max;
  return !crowded && std::ranges::none_of(plan.faults.every,
                                          [](const auto& every) { return every.has_value(); });
}

}  // namespace

EditJudge::EditJudge(const Plan& plan)
    : calm_(IsCalm(plan)),
      remembers_(plan.node.recent_requests_max == node::NodeOptions().recent_requests_max),
      strict_(plan.seed % 3 != 0),
      crowded_(plan.seed % 7 < 4),
      type_(kCollections[plan.seed % kCollections.size()]),
      random_(plan.seed ^ 0x65646974) {
  // One of the others could lose what was acknowledged without breaking a promise.
  const auto judged = std::ranges::find_if(plan.buckets, [&](const BucketPlan& bucket) {
    const node::BucketProperties& has = bucket.properties;
    const auto quorum = node::ResolveQuorum(has, {}, plan.nodes);
    return has.durability.value_or(plan.node.durability) == storage::Durability::kSync && quorum &&
           quorum->w > 1 && quorum->r + quorum->w > quorum->n && has.ttl.count() == 0;
  });
  if (judged == plan.buckets.end()) return;
  bucket_ = judged->name;
  std::ranges::transform(kNames, keys_.begin(), [&](auto name) { return KeyOf(bucket_, name); });
}

std::string EditJudge::NewMember(uint64_t number) const {
  for (unsigned attempt = 0;; ++attempt) {
    std::string member = fmt::format("m{}.{}", number, attempt);
    if (!crowded_ || types::ChunkOf(member, 1) == types::ChunkOf({}, 1)) return member;
  }
}

// One whose addition was acknowledged; null: none of those drawn was.
const std::string* EditJudge::DrawMember() {
  const auto drawn = edits_.lower_bound(random_.Between(kTickets, next_));
  const bool there = drawn != edits_.end() && drawn->second.done && !drawn->second.removes &&
                     !drawn->second.member.empty();
  return there ? &drawn->second.member : nullptr;
}

lattice::Record EditJudge::Whole(lattice::Record key,
                                 const std::map<std::string, lattice::Record>& chunks) {
  types::ChunkBook book("");
  types::ChunkedKey whole(std::move(key), &book, {}, {});
  for (;;) {
    if (auto record = whole.Whole()) return **std::move(record);
    if (whole.lacking().count) {
      for (const auto& [chunk, record] : chunks) whole.Count(chunk, record);
      whole.Counted();
    }
    for (const std::string& chunk : std::set<std::string>(whole.lacking().chunks)) {
      const auto found = chunks.find(chunk);
      whole.Add(chunk,
                found == chunks.end() ? lattice::Excerpt() : lattice::Excerpt(found->second));
    }
  }
}

std::vector<EditJudge::Ask> EditJudge::Draw(VirtualTime now) {
  using enum types::Type;
  const uint64_t ticket = next_++;
  Edit& edit = edits_[ticket];
  edit.asked_at = now;
  Ask ask{.ticket = ticket, .request = {}};
  ask.request.id = {kTickets, ticket - kTickets + 1};
  ask.request.bucket = bucket_;
  const auto command = [&](std::string_view key, std::vector<std::string_view> words) {
    ask.request.key = key;
    ask.request.action = wire::EditAction{.words = PackWords(words)};
  };
  const auto amount = static_cast<int64_t>(random_.Between(1, 9));
  const std::string digits = std::to_string(amount);
  const std::string* const known = DrawMember();
  switch (random_.Below(4)) {
    case 0:
      edit.by = amount;
      if (strict_) ask.request.quorum.sloppy = false;
      command(kNames[0], {"INCRBY", digits});
      break;
    case 1:
      edit.member = NewMember(ticket - kTickets);
      if (type_ == kStream) command(kNames[1], {"XADD", kNames[1], "*", edit.member, ""});
      if (type_ == kSortedSet) command(kNames[1], {"ZADD", digits, edit.member});
      if (type_ == kSet) command(kNames[1], {"SADD", edit.member});
      break;
    case 2:
      if (type_ == kStream) {
        const std::vector<std::string> words = pending_.Draw(ticket, kNames[1], &random_);
        command(kNames[1], {words.begin(), words.end()});
        break;
      }
      if (known != nullptr) {
        edit.member = *known;
        edit.removes = true;
        command(kNames[1], {type_ == kSortedSet ? "ZREM" : "SREM", edit.member});
        break;
      }
      [[fallthrough]];
    default:
      edit.paid = amount;
      const std::string pays(kNames[2]);
      const std::string paid(kNames[3]);
      ask.request.key = pays;
      ask.request.action =
          ExecAction({{"DECRBY", pays, digits}, {"INCRBY", paid, digits}}, {pays, paid});
  }
  std::vector<Ask> asks = {ask};
  // Where the first owner changes meanwhile, it could count twice. So could a transaction whose id
  // has been pushed out of a tiny memory.
  if (calm_ && random_.Chance(1, 3) && (remembers_ || edit.paid == 0)) {
    ask.ticket |= kAgain;
    asks.push_back(std::move(ask));
  }
  return asks;
}

std::optional<EditJudge::Ask> EditJudge::DrawCount() {
  if (count_ticket_ != 0) return std::nullopt;
  count_ticket_ = next_;
  return DrawEarlyCount();
}

std::optional<wire::WriteRequest> EditJudge::DrawLateChunk(std::string_view root) {
  const bool is_large = type_ == types::Type::kSet && storage::HasChunks(root);
  if (!is_large || counted_.value_or(0) == 0 || counted_before_late_) return std::nullopt;
  counted_before_late_ = std::exchange(counted_, {});
  count_ticket_ = 0;
  const std::string& member = edits_[next_++].member = "late";
  const ActorId away{kTickets, 1};
  lattice::Record chunk;
  chunk.Edit({.actor = away}, {}, {{.dot = {away, 1}, .field = "s" + member}});
  return wire::WriteRequest{.key = storage::KeyOfChunk(keys_[1], types::ChunkOf(member, 1)),
                            .record = storage::EncodeRecord(chunk),
                            .budget = std::chrono::seconds(1)};
}

EditJudge::Ask EditJudge::DrawEarlyCount() {
  std::vector<std::string_view> words = {"SCARD"};
  if (type_ == types::Type::kSortedSet) words = {"ZCOUNT", "-inf", "+inf"};
  if (type_ == types::Type::kStream) words = {"XLEN", kNames[1]};
  return Ask{next_++,
             {.bucket = bucket_,
              .key = std::string(kNames[1]),
              .action = wire::GetAction{.words = PackWords(words)}}};
}

std::string_view EditJudge::Answered(uint64_t ticket, const wire::ClientReply& reply,
                                     VirtualTime now) {
  if (ticket == count_ticket_ && !reply.error)
    counted_ = types::ReplyReader(reply.result).Next()->number;
  if (!reply.error) pending_.Answered(ticket & ~kAgain, reply.result);
  const auto edit = edits_.find(ticket & ~kAgain);
  if (edit == edits_.end()) return {};
  if (!reply.error) {
    if (edit->second.done) return {};
    const auto value = types::ReplyReader(reply.result).Next();
    edit->second.done = true;
    edit->second.done_at = now;
    edit->second.shown = value && edit->second.paid == 0 ? value->number : 0;
    if (!edit->second.removes && type_ != types::Type::kStream) return edit->second.member;
  } else if (reply.error->code != Code::kUnknownOutcome && !calm_) {
    edits_.erase(edit);
  }
  return {};
}

std::vector<std::string> EditJudge::PlacesOf(std::string_view member) const {
  std::vector<std::string> places = {keys_[1]};
  for (unsigned level = 1; level <= types::kChunkLevelsMax; ++level) {
    places.push_back(storage::KeyOfChunk(keys_[1], types::ChunkOf(member, level)));
  }
  return places;
}

// Each shows the sum of itself and all before it, and none comes before one that had ended when it
// was asked for.
std::string EditJudge::CheckOrder() const {
  std::vector<const Edit*> counted;
  for (const auto& [ticket, edit] : edits_) {
    if (edit.by == 0) continue;
    if (!edit.done) return {};
    counted.push_back(&edit);
  }
  std::ranges::sort(counted, {}, &Edit::shown);
  int64_t sum = 0;
  VirtualTime asked_last;
  for (const Edit* edit : counted) {
    sum += edit->by;
    if (edit->shown != sum) {
      return fmt::format("an increment by {} shows {}, and those before it come to {}", edit->by,
                         edit->shown, sum - edit->by);
    }
    if (edit->done_at < asked_last) return "an increment counts one that came after it";
    asked_last = std::max(asked_last, edit->asked_at);
  }
  return {};
}

std::string EditJudge::CheckStrict() const {
  std::multimap<VirtualTime, int64_t> done;
  for (const auto& [ticket, edit] : edits_) {
    if (edit.done && edit.by > 0) done.emplace(edit.done_at, edit.by);
  }
  int64_t before = 0;
  auto next = done.begin();
  for (const auto& [ticket, edit] : edits_) {
    for (; next != done.end() && next->first < edit.asked_at; ++next) before += next->second;
    if (!edit.done || edit.by == 0 || edit.shown >= before + edit.by) continue;
    return fmt::format("an increment by {} shows {}, and {} were acknowledged before it", edit.by,
                       edit.shown, before);
  }
  return {};
}

std::string EditJudge::CheckSum(std::string_view record, int64_t Edit::* part, int64_t sign,
                                bool kept) const {
  int64_t least = 0;
  int64_t most = 0;
  for (const auto& [ticket, edit] : edits_) {
    least += edit.done ? edit.*part : 0;
    most += edit.*part;
  }
  const std::string shown = Look(record, {"GET"});
  const auto text = types::ReplyReader(shown).Next();
  const int64_t sum = text ? sign * types::ParseInteger(text->text).value_or(0) : 0;
  if (sum <= most && (!kept || sum >= least)) return {};
  return fmt::format(
      "a number has changed by {}, of {} that were acknowledged and {} that were asked for", sum,
      least, most);
}

std::string EditJudge::CheckSet(std::string_view record, bool kept) const {
  std::set<std::string, std::less<>> acknowledged;
  std::set<std::string, std::less<>> asked;
  for (const auto& [ticket, edit] : edits_) {
    if (edit.member.empty() || edit.removes) continue;
    asked.insert(edit.member);
    if (edit.done) acknowledged.insert(edit.member);
  }
  // It was asked for when the addition had been acknowledged, so it has seen that.
  std::set<std::string, std::less<>> removed;
  for (const auto& [ticket, edit] : edits_) {
    if (!edit.removes) continue;
    acknowledged.erase(edit.member);
    if (edit.done && edit.shown == 1) removed.insert(edit.member);
  }
  std::vector<std::string_view> words = {"SMEMBERS"};
  if (type_ == types::Type::kSortedSet) words = {"ZRANGE", "0", "-1"};
  if (type_ == types::Type::kStream) words = {"XRANGE", kNames[1], "-", "+"};
  const std::string members = Look(record, words);
  types::ReplyReader reader(members);
  const auto all = reader.Next();
  if (kept && counted_ && all && all->number != *counted_) {
    return fmt::format("a set has {} members, and a client is told of {}", all->number, *counted_);
  }
  if (kept && counted_before_late_ && all && all->number != *counted_before_late_ + 1) {
    return fmt::format("a set has {} members with a late one, and a client was told of {} before",
                       all->number, *counted_before_late_);
  }
  while (const auto member = reader.Next()) {
    if (type_ == types::Type::kStream && !member->text.starts_with('m')) continue;
    if (!asked.contains(member->text)) return "a set has a member that no client has added";
    if (kept && removed.contains(member->text)) return "a set has a member that was removed";
    const auto known = acknowledged.find(member->text);
    if (known != acknowledged.end()) acknowledged.erase(known);
  }
  if (!kept || acknowledged.empty()) return {};
  return fmt::format("a set has lost {}, which was acknowledged", *acknowledged.begin());
}

std::string EditJudge::Check(const std::array<std::string, kKeys>& records, bool kept) const {
  for (std::string broken :
       {CheckSum(records[0], &Edit::by, 1, kept), CheckSet(records[1], kept),
        CheckSum(records[2], &Edit::paid, -1, kept), CheckSum(records[3], &Edit::paid, 1, kept)}) {
    if (!broken.empty()) return broken;
  }
  if (std::string broken = pending_.Check(records[1], calm_); kept && !broken.empty())
    return broken;
  const std::string wrong = strict_ && kept ? CheckStrict() : std::string();
  return wrong.empty() && calm_ ? CheckOrder() : wrong;
}

}  // namespace eddy::sim
