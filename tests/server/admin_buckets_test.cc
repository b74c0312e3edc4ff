#include "server/admin/admin_buckets.h"

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "base/base64.h"
#include "model/record/record.h"
#include "node/bucket.h"
#include "ring/token.h"
#include "server/admin/admin_looks.h"
#include "storage/key.h"
#include "storage/memory_engine.h"
#include "storage/record_codec.h"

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
