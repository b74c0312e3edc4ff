#include "server/api/changes/change_hub.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/text/base64.h"
#include "ring/machine.h"
#include "server/api/json_input.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;
using std::chrono::milliseconds;

constexpr milliseconds kNextWaitMax = std::chrono::seconds(30);
// For the members to answer, where the client waits less than that for news.
constexpr Duration kNextHearsMax = std::chrono::seconds(1);
constexpr Duration kAskedMax = std::chrono::minutes(1);

wire::AdminReply NextChangesReply(const ChangePage& page, bool level, std::string_view bucket,
                                  const wire::QuorumOptions& quorum) {
  Json keys = Json::array();
  for (const std::string& key : page.keys) keys.push_back(EncodeBase64(key, Base64::kStandard));
  Json json = {{"keys_base64", std::move(keys)},
               {"since", ChangePositionToText(page.behind, bucket)},
               {"listing_begins", page.listing_begins},
               {"listing_ended", page.listing_ended},
               {"level", level}};
  // Whoever reads the keys asks so many of their owners, and no stand-ins.
  if (quorum.r) json["r"] = *quorum.r;
  return {.id = {}, .error = {}, .result = json.dump(), .data = {}};
}

}  // namespace

Result<uint64_t> ChangeHub::Follow(storage::ChangesWanted wanted,
                                   std::optional<ChangePosition> since, Look look,
                                   milliseconds hold) {
  if (Status ok = CheckKey(wanted.bucket, wanted.key.empty() ? "*" : wanted.key); !ok) {
    return std::unexpected(ok.error());
  }
  if (stopped_) return std::unexpected(*stopped_);
  if (followers_.size() >= kFollowersMax) {
    return Fail(Code::kBusy,
                fmt::format("this node already has {} change-feed subscribers: use another node",
                            followers_.size()));
  }
  busy_ = true;
  const uint64_t number = next_follower_++;
  followers_.emplace(
      number, std::make_shared<Follower>(ChangeTail(std::move(wanted), std::move(since), hold),
                                         std::move(look)));
  return number;
}

void ChangeHub::Leave(uint64_t follower) { followers_.erase(follower); }

void ChangeHub::Submit(uint64_t follower, wire::ClientRequest request, Front::Done done) {
  front_.Submit(std::move(request),
                [this, follower, done = std::move(done)](wire::ClientReply reply) mutable {
                  if (followers_.contains(follower)) done(std::move(reply));
                });
}

size_t ChangeHub::MajorityOf(std::string_view bucket) const {
  const size_t owners = std::min<size_t>(host_.Buckets().Find(bucket).n, members_);
  std::vector<ChangeTail::Member> none;
  return host_.KeepServing(bucket, &none).value_or(owners) / 2 + 1;
}

size_t ChangeHub::ReplicasPerMachine(std::string_view bucket) {
  const ring::Layout& layout = front_.layout();
  if (std::exchange(counted_layout_, layout.version()) != layout.version())
    replicas_per_machine_.clear();
  const size_t n = host_.Buckets().Find(bucket).n;
  size_t& most = replicas_per_machine_[n];
  if (most != 0) return most;
  for (uint32_t i = 0; i < layout.partition_count(); ++i) {
    std::map<std::string_view, size_t> replicas;
    for (const ring::MemberIndex index : layout.PreferenceList(ring::PartitionId{i}, n)) {
      most = std::max(most, ++replicas[ring::MachineOf(layout.member(index).name)]);
    }
  }
  return most;
}

wire::QuorumOptions ChangeHub::QuorumOf(std::string_view bucket) {
  const node::BucketProperties& properties = host_.Buckets().Find(bucket);
  // There it is always one.
  if (properties.one_order()) return {};
  const auto majority = static_cast<uint8_t>(MajorityOf(bucket));
  return {.r = std::max(properties.r.value_or(majority), majority), .sloppy = false};
}

void ChangeHub::Take(NodeId from, const wire::AdminReply& reply) {
  const auto asked = asked_.extract(reply.id.sequence);
  if (asked.empty()) return;
  const auto found = followers_.find(asked.mapped().follower);
  if (found == followers_.end()) return;
  found->second->tail.Take(from, asked.mapped().number, ChangeAnswerFromAdmin(reply),
                           front_.now().monotonic);
  busy_ = busy_ || found->second->tail.busy();
}

void ChangeHub::MoveOn(uint64_t number, const std::vector<ChangeTail::Member>& members, Now now) {
  const auto found = followers_.find(number);
  if (found == followers_.end()) return;
  // Stays while its own look has it leave.
  const std::shared_ptr<Follower> follower = found->second;
  ChangeTail& tail = follower->tail;
  std::vector<ChangeTail::Member> serving;
  const bool has_regions = front_.layout().regions().size() > 1;
  if (has_regions) {
    serving = members;
    host_.KeepServing(tail.wanted().bucket, &serving);
  }
  const ChangeTail::Terms terms{.members = has_regions ? serving : members,
                                .majority = MajorityOf(tail.wanted().bucket),
                                .replicas_per_machine = ReplicasPerMachine(tail.wanted().bucket)};
  for (ChangeTail::Question& each : tail.Ask(terms, now.monotonic)) {
    wire::AdminRequest question = ChangeQuestionToAdmin(each.question);
    question.id = {.client = 0, .sequence = next_question_++};
    asked_[question.id.sequence] = {.at = now.monotonic, .follower = number, .number = each.number};
    const RequestId id = question.id;
    if (Status asked = host_.AskMember(each.to, std::move(question)); !asked) {
      Take(each.to, {.id = id, .error = asked.error(), .result = {}, .data = {}});
    }
  }
  if (auto list = tail.List(now.monotonic)) {
    list->quorum = QuorumOf(list->bucket);
    Submit(number, *std::move(list), [this, number](const wire::ClientReply& reply) {
      TailOf(number).TakeListed(reply, front_.now().monotonic);
    });
  }
  follower->look(now);
  busy_ = busy_ || tail.busy();
}

void ChangeHub::Tick(Now now) {
  busy_ = false;
  // Of members that have died, or followers that have left.
  while (!asked_.empty() && now.monotonic - asked_.begin()->second.at > kAskedMax) {
    asked_.erase(asked_.begin());
  }
  if (followers_.empty()) return;
  const std::vector<ChangeTail::Member> members = host_.Followed();
  members_ = members.size();
  std::vector<uint64_t> numbers;
  for (const auto& [number, follower] : followers_) numbers.push_back(number);
  for (const uint64_t number : numbers) MoveOn(number, members, now);
}

void ChangeHub::Stop(Now now) {
  stopped_ = Error{Code::kUnavailable, "this node is stopping: continue at another one"};
  const auto followers = followers_;
  for (const auto& [number, follower] : followers) {
    follower->tail.Refuse(*stopped_);
    follower->look(now);
  }
}

void ChangeHub::AnswerNext(const wire::AdminRequest& request, Front::Answered answered) {
  const auto refuse = [&](const Error& error) {
    answered({.id = request.id, .error = error, .result = {}, .data = {}});
  };
  auto wanted = ChangesWantedIn(request);
  if (!wanted) return refuse(wanted.error());
  const Json arguments = *ParseJsonInput(request.arguments);
  const Json since = arguments.value("since", Json());
  const Json wait = arguments.value("wait_ms", Json(0U));
  if (!(since.is_null() || since.is_string()) || !wait.is_number_unsigned()) {
    return refuse({Code::kInvalidArgument, "since is a text, and wait_ms a number"});
  }
  std::optional<ChangePosition> position;
  if (since.is_string()) {
    auto read = ChangePositionFromText(since.get<std::string>(), wanted->bucket);
    if (!read) return refuse(read.error());
    position = *std::move(read);
  }
  const milliseconds hold =
      std::min(kNextWaitMax, milliseconds(std::min<uint64_t>(wait.get<uint64_t>(), 1'000'000)));
  // Whoever begins wants to know where that is.
  const MonotonicTime until = front_.now().monotonic + (since.is_null() ? milliseconds(0) : hold);
  struct Next {
    uint64_t follower = 0;
    std::string bucket;
    MonotonicTime until;
    Front::Answered answered;
  };
  const auto next = std::make_shared<Next>(
      Next{.bucket = wanted->bucket, .until = until, .answered = std::move(answered)});
  const RequestId id = request.id;
  const MonotonicTime late = front_.now().monotonic + kNextHearsMax;
  const auto look = [this, next, id, late](Now now) {
    ChangeTail& tail = TailOf(next->follower);
    wire::AdminReply reply;
    if (tail.refused()) {
      reply.error = tail.refused();
    } else if (!tail.begun()) {
      return;
    } else {
      const size_t majority = MajorityOf(next->bucket);
      const bool is_over =
          now.monotonic >= next->until && (now.monotonic >= late || tail.IsLevel(majority));
      if (!is_over && !tail.HasPage(now.monotonic)) return;
      const ChangePage page = tail.TakeAll();
      reply = NextChangesReply(page, tail.IsLevel(majority), next->bucket, QuorumOf(next->bucket));
    }
    reply.id = id;
    Leave(next->follower);
    next->answered(std::move(reply));
  };
  const auto follower = Follow(*std::move(wanted), std::move(position), look, hold);
  if (!follower) {
    return next->answered({.id = id, .error = follower.error(), .result = {}, .data = {}});
  }
  next->follower = *follower;
}

}  // namespace eddy::server
