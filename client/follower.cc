#include "client/follower.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/hash.h"
#include "base/text/base64.h"
#include "client/cluster_pin.h"
#include "client/node_pool.h"
#include "client/routing.h"

namespace eddy::client {

namespace {

using std::chrono::milliseconds;

constexpr size_t kReadAtOnce = 32;
constexpr size_t kShownSlots = 4096;
constexpr milliseconds kFollowerWaitMax{30'000};
// Beyond the wait. A node itself waits a second for the other members.
constexpr milliseconds kFollowerSilence{2000};
constexpr milliseconds kInterruptEvery{200};

std::string QuestionOf(const FollowerOptions& options, milliseconds wait) {
  nlohmann::json arguments = {{"bucket_base64", EncodeBase64(options.bucket, Base64::kStandard)},
                              {"wait_ms", wait.count()}};
  if (!options.key.empty()) arguments["key_base64"] = EncodeBase64(options.key, Base64::kStandard);
  if (!options.prefix.empty())
    arguments["prefix_base64"] = EncodeBase64(options.prefix, Base64::kStandard);
  if (options.rows) arguments["rows"] = true;
  if (!options.since.empty()) arguments["since"] = options.since;
  return arguments.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace

Follower::Follower(ClientOptions client, FollowerOptions options)
    : access_(WithSharedState(std::move(client))),
      options_(std::move(options)),
      client_(std::make_unique<Client>(access_)),
      shown_(kShownSlots) {}

Follower Follower::Resumed() const {
  // A forked child has neither the threads of running lookups nor those that hold a lock.
  ClientOptions access = access_;
  access.pin = nullptr;
  access.lookups = nullptr;
  return {std::move(access), options_};
}

bool Follower::IsFinal(const Error& error) {
  return error.code == Code::kInvalidArgument || error.code == Code::kTooLarge ||
         error.code == Code::kDenied || error.code == Code::kWrongCluster ||
         error.code == Code::kUnsupported;
}

Result<Change> Follower::Next(milliseconds wait) {
  Status got;
  if (closing_.empty()) got = AskForPage(std::clamp(wait, {}, kFollowerWaitMax));
  while (got && ready_.empty() && !unread_.empty()) got = ReadSome();
  if (!got && ready_.empty()) return std::unexpected(got.error());
  std::deque<Change>& from = ready_.empty() ? closing_ : ready_;
  Change next = std::move(from.front());
  from.pop_front();
  if (next.kind == Change::Kind::kPosition) options_.since = behind_;
  return next;
}

Status Follower::AskForPage(milliseconds wait) {
  Error last{Code::kInvalidArgument, "no node is configured; give one"};
  for (size_t tried = 0; tried < access_.nodes.size(); ++tried) {
    const Result<std::string> answer = AskFirstNode(wait);
    if (answer) return TakePage(*answer);
    const Code code = answer.error().code;
    // One address that leads to another cluster must not end the feed while the others are down.
    if (tried == 0 || code != Code::kWrongCluster) last = answer.error();
    connection_.reset();
    // The next member may be of a newer version, or of the right cluster.
    const bool is_of_node = code == Code::kUnsupported || code == Code::kWrongCluster;
    if ((IsFinal(last) && !is_of_node) || options_.interrupted()) return std::unexpected(last);
    std::ranges::rotate(access_.nodes, std::next(access_.nodes.begin()));
  }
  if (access_.pin->FollowRebuiltCluster()) last.code = Code::kUnavailable;
  return std::unexpected(last);
}

Result<std::string> Follower::AskFirstNode(milliseconds wait) {
  const wire::AdminRequest question{.id = {.client = 1, .sequence = ++asked_},
                                    .call = "changes.next",
                                    .arguments = QuestionOf(options_, wait)};
  if (question.arguments.size() > wire::kAdminArgumentsBytesMax) {
    return Fail(Code::kTooLarge, "the bucket, prefix or position is too long");
  }
  if (connection_ == nullptr) {
    auto connection = Connection::Connect(access_.nodes.front(), ConnectionOptionsOf(access_),
                                          TimeIn(access_.connect_timeout));
    if (!connection) return std::unexpected(connection.error());
    connection_ = *std::move(connection);
    if (access_.ring_aware) MeetMembers();
  }
  if (Status sent = connection_->SendAdminRequest(question); !sent)
    return std::unexpected(sent.error());
  const TimePoint until = TimeIn(wait + kFollowerSilence);
  for (;;) {
    auto reply = connection_->Receive(std::min(until, TimeIn(kInterruptEvery)));
    if (!reply) {
      if (reply.error().code == Code::kTimeout && TimeIn({}) < until && !options_.interrupted())
        continue;
      return std::unexpected(reply.error());
    }
    auto* const said = std::get_if<wire::AdminReply>(&*reply);
    if (said == nullptr) return Fail(Code::kCorruption, "the node sent an unexpected reply");
    if (said->error) return std::unexpected(*said->error);
    return std::move(said->result);
  }
}

void Follower::MeetMembers() {
  const auto status = client_->Status(access_.nodes.front());
  if (!status) return;
  for (const wire::MemberStatus& member : status->members) {
    if (member.doors.native == 0) continue;
    const Address address = AddressOf(member);
    const auto known = std::ranges::find_if(
        access_.nodes, [&](const Address& each) { return each.IsAt(address); });
    if (known == access_.nodes.end()) {
      access_.nodes.push_back(address);
    } else if (!known->node.IsNone()) {
      known->node = member.id;
    }
  }
  // It talks to nobody before the first change, and those that it was given may be dead by then.
  client_ = std::make_unique<Client>(access_);
}

Status Follower::TakePage(const std::string& answer) {
  try {
    const auto page = nlohmann::json::parse(answer);
    page.at("since").get_to(behind_);
    quorum_ = {};
    if (page.contains("r")) quorum_ = {.r = page.at("r").get<uint8_t>(), .sloppy = false};
    for (const auto& key : page.at("keys_base64")) {
      unread_.push_back(DecodeBase64(key.get<std::string>(), Base64::kStandard).value());
    }
    const bool level = page.value("level", unread_.empty());
    const bool ended = page.at("listing_ended");
    if (page.at("listing_begins")) {
      ready_.push_back({.kind = Change::Kind::kListing});
      std::ranges::fill(shown_, 0);
    }
    if (ended) closing_.push_back({.kind = Change::Kind::kListed});
    closing_.push_back({.kind = Change::Kind::kPosition, .level = level});
    return {};
  } catch (const std::exception&) {
    unread_.clear();
    return Fail(Code::kUnsupported, "this client cannot read the node's reply: upgrade the client");
  }
}

Status Follower::ReadSome() {
  Status all;
  for (size_t left = std::min(kReadAtOnce, unread_.size()); left > 0; --left) {
    const std::string key = std::move(unread_.front());
    unread_.pop_front();
    client_->Submit({.bucket = options_.bucket,
                     .key = key,
                     .quorum = quorum_,
                     .action = wire::GetAction{.record = true}},
                    [this, &all, key](wire::ClientReply reply) {
                      if (reply.error) {
                        all = std::unexpected(*reply.error);
                        return unread_.push_back(key);
                      }
                      Change change{
                          .kind = Change::Kind::kKey, .key = key, .read = std::move(reply)};
                      if (IsNews(change)) ready_.push_back(std::move(change));
                    });
  }
  client_->Drain();
  return all;
}

// The owners of a key tell of one change each, and mostly of the same.
bool Follower::IsNews(const Change& change) {
  const uint64_t place = Hash64(change.key);
  uint64_t hash = Hash64(change.read.context, Hash64(change.read.result, place));
  for (const wire::ShownSibling& sibling : change.read.siblings)
    hash = Hash64(sibling.value, hash + sibling.dot.counter);
  return std::exchange(shown_[place % kShownSlots], hash) != hash;
}

}  // namespace eddy::client
