// Clients set and delete keys, and a subscriber keeps a copy of them from the change feed. It reads
// the keys of each page, and then keeps the page's position. When its node fails, and sometimes
// without a reason, it resumes from that position at another node. In the end its copy must equal
// the database.
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"
#include "tests/simulator/redis/sim_server.h"

namespace eddy::sim {

namespace {

constexpr const char* kFedPrefix = "fed";

class FeedJudge final : public RedisJudge {
 public:
  explicit FeedJudge(RedisContext* context)
      : context_(*context),
        random_(context->random()),
        bucket_(node::BucketTable::RedisBucket(context->plan().redis->database)) {
    position_.listed = 0;
  }

  void Step() override {
    if (random_.Chance(1, 16)) Leave();
    Subscribe();
    // Each key is written for a short while only, because a later change would hide a missed one.
    const std::string key = fmt::format("{}{}", kFedPrefix, ++writes_ / 3 + random_.Below(2));
    keys_.insert(key);
    const RedisCommand write = random_.Chance(1, 4)
                                   ? RedisCommand{"DEL", key}
                                   : RedisCommand{"SET", key, std::to_string(writes_)};
    context_.Ask({write}, [](const RedisClients::Replies&) {});
  }

  void ReadBack() override {
    for (const std::string& key : keys_) {
      context_.ReadBack({"GET", key}, [this, key](const RedisValue& value) {
        if (!value.null()) database_[key] = value.text;
      });
    }
  }

  bool CatchUp() override {
    Subscribe();
    return copy_ == database_;
  }

  void Check() override {
    Leave();
    for (const std::string& key : keys_) {
      if (copy_[key] == database_[key]) continue;
      return context_.Violated(Rule::kFeed, fmt::format("{} is '{}', and the subscriber has '{}'",
                                                        key, database_[key], copy_[key]));
    }
  }

 private:
  // Null: there is no subscription, or its process has ended.
  server::ChangeHub* Hub() {
    SimNode& node = context_.node(node_);
    const bool lives = follower_ && node.running() && node.life() == life_;
    return lives ? &node.server().change_hub() : nullptr;
  }

  void Subscribe() {
    if (Hub() != nullptr) return;
    follower_.reset();
    page_.reset();
    node_ = context_.DrawNode();
    SimNode& node = context_.node(node_);
    if (!node.ready()) return;
    life_ = node.life();
    const auto follower = node.server().change_hub().Follow(
        {.bucket = bucket_, .prefix = kFedPrefix}, position_, [this](Now now) { Look(now); });
    if (follower) follower_ = *follower;
  }

  void Leave() {
    if (server::ChangeHub* hub = Hub()) hub->Leave(*follower_);
    follower_.reset();
  }

  void Look(Now now) {
    server::ChangeTail& tail = Hub()->TailOf(*follower_);
    if (tail.refused()) return Leave();
    if (page_) return;
    page_ = tail.Next(now.monotonic);
    if (!page_) return;
    if (page_->listing_begins) listed_.clear();
    ReadNext();
  }

  void ReadNext() {
    if (page_->keys.empty()) return EndPage();
    wire::ClientRequest read;
    read.bucket = bucket_;
    read.key = page_->keys.back();
    read.quorum = Hub()->QuorumOf(bucket_);
    Hub()->Submit(*follower_, std::move(read), [this](wire::ClientReply&& reply) {
      if (reply.error) return Leave();
      const std::string key = std::move(page_->keys.back());
      page_->keys.pop_back();
      listed_.insert(key);
      copy_.erase(key);
      if (!reply.siblings.empty()) copy_[key] = reply.siblings.front().value;
      ReadNext();
    });
  }

  void EndPage() {
    if (page_->listing_ended) {
      std::erase_if(copy_, [&](const auto& entry) { return !listed_.contains(entry.first); });
    }
    position_ = std::move(page_->behind);
    page_.reset();
  }

  RedisContext& context_;
  Random& random_;
  const std::string bucket_;
  uint64_t writes_ = 0;
  std::set<std::string> keys_;
  std::map<std::string, std::string> database_;  // at the end

  // The subscriber.
  NodeIndex node_;
  uint64_t life_ = 0;
  std::optional<uint64_t> follower_;
  std::optional<server::ChangePage> page_;  // with the keys that are still to be read
  server::ChangePosition position_;
  std::set<std::string> listed_;  // since the last listing began
  std::map<std::string, std::string> copy_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeFeedJudge(RedisContext* context) {
  return std::make_unique<FeedJudge>(context);
}

}  // namespace eddy::sim
