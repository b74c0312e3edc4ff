#include "server/admin/admin_buckets.h"

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "model/record/record.h"
#include "node/routing/bucket.h"
#include "ring/token.h"
#include "server/admin/admin_looks.h"
#include "storage/hints/hint_key.h"
#include "storage/memory_engine.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::server {
namespace {

class AdminBucketsTest : public ::testing::Test {
 protected:
  using Arguments = nlohmann::ordered_json;
  using KeysAndBytes = std::map<std::string, std::pair<uint64_t, uint64_t>>;
  static constexpr WallTime kNow{std::chrono::seconds(10)};

  void Store(storage::RecordKey key, lattice::Sibling sibling) {
    key.token = ring::TokenOf(key.bucket, key.key).value;
    sibling.dot = {ActorId{.high = 1, .low = 2}, 1};
    lattice::Record record;
    record.Put({}, std::move(sibling), {});
    const std::string place = storage::EncodeKey(key);
    std::string row = storage::EncodeRecord(record);
    storage::SealRecord(place, 0, &row);
    ASSERT_TRUE(engine_.Write({{storage::Space::kData, place, row}}, storage::Logging::kLogged));
  }
  static lattice::Sibling Value(std::string value, std::string field = "") {
    lattice::Sibling sibling;
    sibling.value = std::move(value);
    sibling.field = std::move(field);
    return sibling;
  }
  KeysAndBytes CountAll(const char* text = "{}") {
    Arguments arguments = Arguments::parse(text);
    KeysAndBytes found;
    for (pages_ = 1;; ++pages_) {
      const Arguments page = CountBucketsPage(&engine_, kNow, arguments).value();
      for (const Arguments& bucket : page.at("buckets")) {
        const auto name = bucket.at("bucket_base64").get<std::string>();
        auto& [keys, bytes] = found[DecodeBase64(name, Base64::kStandard).value()];
        keys += bucket.at("keys").get<uint64_t>();
        bytes += bucket.at("bytes").get<uint64_t>();
      }
      if (!page.contains("cursor")) return found;
      arguments["cursor"] = page.at("cursor");
    }
  }

  storage::MemoryEngine engine_;
  int pages_ = 0;
};

TEST_F(AdminBucketsTest, CountsOnlyLiveKeysOfClients) {
  Store({0, "carts", "a"}, Value("abc"));
  Store({0, "carts", "b"}, Value("de"));
  lattice::Sibling expired = Value("old");
  expired.expires_at = kNow - std::chrono::seconds(1);
  Store({0, "sessions", "a"}, expired);
  Store({0, node::BucketTable::kTransactionsBucket, "a"}, Value("internal"));
  EXPECT_EQ(CountAll(), (KeysAndBytes{{"carts", {2, 5}}}));
}

TEST_F(AdminBucketsTest, CountsOnlyTheGivenSlots) {
  Store({0, "low", "b"}, Value("x"));     // slot 3300
  Store({0, "middle", "c"}, Value("x"));  // slot 7365
  Store({0, "high", "a"}, Value("x"));    // slot 15495
  EXPECT_EQ(CountAll(R"({"slots": [[3300, 3300], [7366, 16383]]})"),
            (KeysAndBytes{{"high", {1, 1}}, {"low", {1, 1}}}));
}

TEST_F(AdminBucketsTest, CountsOnlyTheNamedBucketsAndTheirTables) {
  for (const char* bucket : {"a", "b"}) {
    Store({0, bucket, "key"}, Value("x"));
    Store({0, OrderedBucket{.id = 1, .parent = bucket}.Name(), "\1k"}, Value("item"));
  }
  const char* const only_b = R"({"buckets_base64": ["Yg=="]})";
  EXPECT_EQ(CountAll(only_b), (KeysAndBytes{{"b", {1, 1}}}));
  EXPECT_EQ(CountBucketsPage(&engine_, kNow, Arguments::parse(only_b)).value().at("tables"),
            Arguments::parse(R"([{"parent": "b", "items": 1, "bytes": 4}])"));
}

TEST_F(AdminBucketsTest, CountsACollectionOnceAcrossPages) {
  const std::string large(kLookBytesMax, 'x');
  Store({0, "redis", "b"}, Value(large, "hf"));
  Store({0, "redis", "b", "1"}, Value(large, "hg"));
  Store({0, "redis", "b", "2"}, Value(large, "hh"));
  Store({0, "redis", "a"}, Value("x"));
  EXPECT_EQ(CountAll(R"({"slots": [[0, 4000], [5000, 16383]]})"),
            (KeysAndBytes{{"redis", {2, 3 * (large.size() + 1) + 1}}}));
  EXPECT_EQ(pages_, 4);
}

TEST_F(AdminBucketsTest, ListsStoredValuesAlsoExpiredAndHintedOnesAndNoTombstones) {
  std::set<std::string> expected = {"expired", "hinted"};
  for (int i = 0; i < 600; ++i) {
    Store({0, "b", *expected.insert(std::to_string(i)).first}, Value("x"));
  }
  Store({0, "other", "k"}, Value("x"));
  lattice::Sibling expired = Value("x");
  expired.expires_at = kNow;
  Store({0, "b", "expired"}, expired);
  lattice::Record record;
  const auto write = [&](storage::Space space, const std::string& place) {
    std::string row = storage::EncodeRecord(record);
    storage::SealRecord(place, 0, &row);
    ASSERT_TRUE(engine_.Write({{space, place, row}}, storage::Logging::kLogged));
  };
  record.Put({}, {.dot = {{1, 2}, 1}, .timestamp = {}, .value = "x"}, {});
  write(storage::Space::kHints,
        storage::EncodeHintKey({1, 1}, storage::EncodeKey({1, "b", "hinted"})));
  record.Delete(record.context());
  write(storage::Space::kData, storage::EncodeKey({1, "b", "deleted"}));

  std::set<std::string> listed;
  Arguments arguments = Arguments::parse(R"({"buckets_base64": ["Yg=="]})");
  do {
    const Arguments page = ListStoredKeysPage(&engine_, arguments).value();
    for (const Arguments& key : page.at("keys")) {
      listed.insert(*DecodeBase64(key.at("key_base64").get<std::string>(), Base64::kStandard));
    }
    arguments["cursor"] = page.value("cursor", Arguments());
  } while (!arguments["cursor"].is_null());
  EXPECT_EQ(listed, expected);
  for (const char* text : {R"({"cursor": ""})", R"({"cursor": 1})", R"({"buckets_base64": [1]})"}) {
    EXPECT_FALSE(ListStoredKeysPage(&engine_, Arguments::parse(text)).has_value()) << text;
  }
}

TEST_F(AdminBucketsTest, RefusesInvalidArguments) {
  for (const char* text :
       {R"({"slots": 1})", R"({"slots": [[1]]})", R"({"slots": [[2, 1]]})",
        R"({"slots": [[0, 16384]]})", R"({"slots": [[-1, 1]]})", R"({"slots": [[0, 5], [5, 6]]})",
        R"({"cursor": ""})", R"({"cursor": "eA=="})", R"({"cursor": 1})"}) {
    const AdminAnswer answer = CountBucketsPage(&engine_, kNow, Arguments::parse(text));
    ASSERT_FALSE(answer.has_value()) << text;
    EXPECT_EQ(answer.error().code, Code::kInvalidArgument) << text;
  }
}

}  // namespace
}  // namespace eddy::server
