#include "server/insight/keys/key_walk.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "model/types/reply.h"
#include "ring/token.h"

namespace eddy::insight {
namespace {

using WalkedKeys = std::vector<std::string>;

uint64_t CursorOfWalkedKey(std::string_view bucket, std::string_view key) {
  return (ring::TokenOf(bucket, key).value >> 12) + 1;
}

// One bucket that answers as a node does (node/features/listing/key_list.h), and counts its work.
class WalkedBucket {
 public:
  static constexpr unsigned kPartitionBits = 6;

  explicit WalkedBucket(std::string name = "b") : name_(std::move(name)) {}

  // The type "none" makes a tombstone.
  void Add(const std::string& key, const std::string& type = "string") {
    rows_[{CursorOfWalkedKey(name_, key), key}] = type;
  }
  void AddMany(size_t count, const std::string& prefix, const std::string& type = "string") {
    for (size_t i = 0; i < count; ++i) Add(fmt::format("{}{}", prefix, i), type);
  }
  // In ring order.
  WalkedKeys OfType(std::string_view type) const {
    WalkedKeys keys;
    for (const auto& [place, its_type] : rows_) {
      if (its_type == type) keys.push_back(place.second);
    }
    return keys;
  }

  KeyWalk Begin(KeyWalk::Options options, CursorRange range = {}) const {
    options.bucket = name_;
    return {std::move(options), KeyWalk::Partitions{.bits = kPartitionBits, .range = range}};
  }
  std::vector<wire::ClientReply> Answer(const std::vector<wire::ClientRequest>& requests) {
    EXPECT_FALSE(requests.empty());
    EXPECT_LE(requests.size(), KeyWalk::kReadsMax);
    ++rounds;
    std::vector<wire::ClientReply> replies;
    for (const wire::ClientRequest& request : requests) {
      const auto* list = std::get_if<wire::ListAction>(&request.action);
      replies.push_back(list != nullptr ? List(*list) : Read(request));
    }
    return replies;
  }
  WalkedKeys Finish(KeyWalk* walk) {
    while (!walk->done()) walk->Take(Answer(walk->Next()));
    WalkedKeys keys;
    for (const KeyWalk::Found& found : walk->TakeFound()) keys.push_back(found.key.key);
    return keys;
  }
  WalkedKeys Walk(KeyWalk::Options options, CursorRange range = {}) {
    KeyWalk walk = Begin(std::move(options), range);
    return Finish(&walk);
  }
  // One walk after the other, as a client of SCAN makes them.
  WalkedKeys Scan(const KeyWalk::Options& options) {
    WalkedKeys keys;
    for (std::optional<uint64_t> cursor = 0; cursor;) {
      KeyWalk walk = Begin(options, {.begin = *cursor});
      const WalkedKeys page = Finish(&walk);
      cursor = walk.cursor();
      if (cursor) {
        EXPECT_EQ(page.size(), options.count);
      }
      keys.insert(keys.end(), page.begin(), page.end());
    }
    return keys;
  }

  size_t page_rows_max = SIZE_MAX;  // large values end a page early
  size_t rows_listed = 0;
  size_t keys_read = 0;
  size_t rounds = 0;

 private:
  wire::ClientReply List(const wire::ListAction& list) {
    constexpr unsigned kShift = CursorRange::kBits - kPartitionBits;
    const uint64_t end = ((((std::max<uint64_t>(list.cursor, 1) - 1) >> kShift) + 1) << kShift) + 1;
    uint64_t next = end == CursorRange::kRingEnd ? 0 : end;
    WalkedKeys keys;
    for (auto row = rows_.lower_bound({list.cursor, ""}); row != rows_.end(); ++row) {
      const auto& [cursor, key] = row->first;
      if (cursor >= end) break;
      if (keys.size() == std::min<size_t>(list.limit, page_rows_max)) {
        next = cursor;
        break;
      }
      keys.push_back(key);
    }
    rows_listed += keys.size();
    wire::ClientReply reply;
    types::ReplyWriter writer(&reply.result);
    writer.Array(keys.size() + 1);
    writer.Integer(static_cast<int64_t>(next));
    for (const std::string& key : keys) {
      writer.Bulk(key);
      const std::string& type = rows_.at({CursorOfWalkedKey(name_, key), key});
      if (list.types && key.starts_with("agreed")) writer.Status(type);
    }
    return reply;
  }
  wire::ClientReply Read(const wire::ClientRequest& request) {
    ++keys_read;
    const std::string& type = rows_.at({CursorOfWalkedKey(name_, request.key), request.key});
    wire::ClientReply reply;
    if (!std::get<wire::GetAction>(request.action).words.empty()) {
      types::ReplyWriter(&reply.result).Bulk(type);
    } else if (type != "none") {
      reply.siblings.push_back({.value = type});
    }
    return reply;
  }

  const std::string name_;
  std::map<std::pair<uint64_t, std::string>, std::string> rows_;
};

TEST(KeyWalk, FindsTheKeysThatExistOnceAndInRingOrder) {
  WalkedBucket bucket;
  bucket.AddMany(700, "live");
  bucket.AddMany(700, "dead", "none");
  EXPECT_EQ(bucket.Walk({.read = KeyWalk::Read::kSiblings}), bucket.OfType("string"));
  EXPECT_EQ(bucket.Walk({.read = KeyWalk::Read::kType}), bucket.OfType("string"));
  EXPECT_EQ(bucket.keys_read, 2800u);
  EXPECT_EQ(bucket.Walk({.read = KeyWalk::Read::kNone}).size(), 1400u);
  EXPECT_EQ(bucket.keys_read, 2800u);
}

TEST(KeyWalk, ReadsNoKeyWhoseTypeThePageNames) {
  WalkedBucket bucket;
  bucket.AddMany(2000, "agreed");
  bucket.AddMany(500, "agreed-list", "list");
  bucket.AddMany(30, "differing");
  bucket.AddMany(20, "deleted", "none");
  const KeyWalk::Options strings{.read = KeyWalk::Read::kType, .type = "string"};
  EXPECT_EQ(bucket.Walk(strings), bucket.OfType("string"));
  EXPECT_EQ(bucket.keys_read, 50U);
  EXPECT_EQ(bucket.Scan({.read = KeyWalk::Read::kType, .type = "list", .count = 7}),
            bucket.OfType("list"));
}

TEST(KeyWalk, ReadsOnlyKeysThatPassTheFilter) {
  WalkedBucket bucket;
  bucket.AddMany(30, "a", "hash");
  bucket.AddMany(20, "ab");
  bucket.AddMany(500, "c", "hash");
  const WalkedKeys keys =
      bucket.Walk({.filter = [](std::string_view key) { return key.starts_with('a'); },
                   .read = KeyWalk::Read::kType,
                   .type = "string"});
  EXPECT_EQ(keys, bucket.OfType("string"));
  EXPECT_EQ(bucket.keys_read, 50u);
}

TEST(KeyWalk, ListsEveryRowOnceHoweverManyPagesAPartitionHas) {
  for (const size_t keys : {size_t{500}, size_t{5'000}}) {
    WalkedBucket bucket;
    bucket.page_rows_max = 10;
    bucket.AddMany(keys, "k");
    EXPECT_EQ(bucket.Walk({.read = KeyWalk::Read::kType}).size(), keys);
    EXPECT_EQ(bucket.rows_listed, keys);
    EXPECT_EQ(bucket.keys_read, keys);
  }
}

TEST(KeyWalk, ContinuesAtItsCursorAndListsFewRowsTwice) {
  for (const size_t count : {size_t{1}, size_t{10}, size_t{300}}) {
    WalkedBucket bucket;
    bucket.AddMany(2'000, "live");
    bucket.AddMany(1'000, "dead", "none");
    EXPECT_EQ(bucket.Scan({.read = KeyWalk::Read::kType, .count = count}), bucket.OfType("string"));
    EXPECT_LE(bucket.rows_listed, 3 * 3'000u) << count;
    EXPECT_LE(bucket.keys_read, 2 * 3'000u) << count;
  }
}

TEST(KeyWalk, PassesManyTombstonesInFewRounds) {
  WalkedBucket bucket("redis:1");
  bucket.AddMany(2'000, "dead", "none");
  EXPECT_EQ(bucket.Walk({.read = KeyWalk::Read::kType, .count = 1}), WalkedKeys{});
  EXPECT_LE(bucket.rounds, 30u);
}

TEST(KeyWalk, ListsOnlyTheSlotOfARedisDatabase) {
  WalkedBucket bucket("redis:3");
  bucket.AddMany(50, "k");
  EXPECT_EQ(bucket.Walk({}), bucket.OfType("string"));
  EXPECT_EQ(bucket.rounds, 1u);
}

TEST(KeyWalk, StaysInItsRange) {
  WalkedBucket bucket;
  bucket.AddMany(2'000, "other");
  bucket.AddMany(40, "{tag}");
  WalkedKeys of_slot = bucket.OfType("string");
  std::erase_if(of_slot, [](const auto& key) { return ring::SlotOf(key) != ring::SlotOf("tag"); });
  EXPECT_EQ(bucket.Walk({}, CursorRange::OfSlot(ring::SlotOf("tag"))), of_slot);
  EXPECT_TRUE(bucket.Begin({}, {.begin = CursorRange::kRingEnd + 5}).done());
}

TEST(KeyWalk, ThatStopsListingIsContinuedWithoutAGap) {
  WalkedBucket bucket;
  bucket.page_rows_max = 3;
  bucket.AddMany(400, "k");
  WalkedKeys keys;
  for (std::optional<uint64_t> cursor = 0; cursor;) {
    KeyWalk walk = bucket.Begin({.read = KeyWalk::Read::kSiblings}, {.begin = *cursor});
    walk.Take(bucket.Answer(walk.Next()));
    walk.StopListing();
    for (const std::string& key : bucket.Finish(&walk)) keys.push_back(key);
    cursor = walk.cursor();
  }
  EXPECT_EQ(keys, bucket.OfType("string"));
}

TEST(KeyWalk, RequestsAFailedPageAgainAndSkipsAFailedRead) {
  WalkedBucket bucket("redis:1");
  bucket.AddMany(2, "k");
  const wire::ClientReply failed{.error = Error{Code::kUnavailable, "too few replicas"}};
  KeyWalk walk = bucket.Begin({.read = KeyWalk::Read::kSiblings});
  const std::vector<wire::ClientRequest> pages = walk.Next();
  walk.Take({failed});
  EXPECT_EQ(walk.Next(), pages);
  walk.Take(bucket.Answer(pages));
  std::vector<wire::ClientReply> reads = bucket.Answer(walk.Next());
  reads.front() = failed;
  walk.Take(reads);
  EXPECT_EQ(bucket.Finish(&walk), WalkedKeys{bucket.OfType("string").back()});
}

TEST(KeyWalk, MergesTheListsOfMembersWhateverTheirPages) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    Random random(seed);
    std::set<std::tuple<uint64_t, std::string, std::string>> ring_order;
    for (uint64_t i = random.Below(40); i > 0; --i) {
      const std::string bucket = random.Chance(1, 2) ? "a" : "b";
      const std::string key = fmt::format("{}", random.Below(30));
      ring_order.emplace(ring::TokenOf(bucket, key).value, bucket, key);
    }
    std::vector<std::vector<wire::ListedKey>> members(random.Below(5));
    std::vector<wire::ListedKey> expected;
    for (const auto& [token, bucket, key] : ring_order) {
      bool held = false;
      for (std::vector<wire::ListedKey>& member : members) {
        if (random.Chance(1, 2)) continue;
        member.push_back({.bucket = bucket, .key = key});
        held = true;
      }
      if (held) expected.push_back({.bucket = bucket, .key = key});
    }

    KeyWalk walk({}, KeyWalk::Members{members.size()});
    while (const auto page = walk.NextMemberPage()) {
      const std::vector<wire::ListedKey>& held = members[page->member];
      size_t at = page->request.cursor.empty() ? 0 : std::stoul(page->request.cursor);
      wire::KeyListReply reply;
      // A page may be empty and not the last.
      for (uint64_t i = random.Below(4); i > 0 && at < held.size(); --i) {
        reply.keys.push_back(held[at++]);
      }
      if (at < held.size()) reply.cursor = std::to_string(at);
      walk.TakeMemberPage(page->member, std::move(reply));
    }
    EXPECT_TRUE(walk.done());
    std::vector<wire::ListedKey> merged;
    for (const KeyWalk::Found& found : walk.TakeFound()) merged.push_back(found.key);
    EXPECT_EQ(merged, expected) << "seed " << seed;
  }
}

TEST(KeyWalk, ReadsTheKeysOfMembersBeforeItListsMore) {
  WalkedBucket bucket;
  bucket.Add("live");
  bucket.Add("dead", "none");
  KeyWalk walk({.read = KeyWalk::Read::kSiblings}, KeyWalk::Members{1});
  walk.TakeMemberPage(0, {.keys = {{"b", "dead"}, {"b", "live"}}, .cursor = "more"});
  EXPECT_FALSE(walk.NextMemberPage());
  walk.Take(bucket.Answer(walk.Next()));
  const std::vector<KeyWalk::Found> found = walk.TakeFound();
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(found[0].key.key, "live");
  EXPECT_EQ(ValueBytesOf(found[0].read), std::string_view("string").size());
  EXPECT_EQ(walk.NextMemberPage()->request.cursor, "more");
}

TEST(KeyWalk, GivesASlowFilterFewKeysInEachRound) {
  WalkedBucket bucket;
  bucket.AddMany(3000, "key");
  for (const size_t round_keys_max : {1u, 7u, 2500u}) {
    std::map<size_t, size_t> keys_by_round;
    const auto filter = [&](std::string_view) { return ++keys_by_round[bucket.rounds] > 0; };
    EXPECT_EQ(bucket.Walk({.filter = filter, .round_keys_max = round_keys_max}),
              bucket.OfType("string"));
    for (const auto& [round, keys] : keys_by_round) ASSERT_LE(keys, round_keys_max);
  }
}

}  // namespace
}  // namespace eddy::insight
