// RESTORE takes what DUMP has made, and no byte of it changed.
#include <cmath>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "model/types/command.h"
#include "model/types/reply.h"

namespace eddy::types {
namespace {

constexpr WallTime kTransferTime{std::chrono::milliseconds(1'000'000)};

std::string RunOn(const std::vector<std::string_view>& words, lattice::Record* record) {
  static uint64_t counter = 0;
  const EditTerms terms{.author = {ActorId{.high = 0, .low = 1}, {1}},
                        .first_counter = counter + 1,
                        .dots = DotsFor(words),
                        .timestamp = {uint64_t{1'000'000} << 16},
                        .now = kTransferTime};
  counter += terms.dots;
  const std::string reply = Edit(words, terms, record);
  return std::string(ReplyReader(reply).Next()->text);
}

std::string DumpOf(const lattice::Record& record) {
  const std::string reply = Look(std::vector<std::string_view>{"DUMP"}, record, kTransferTime, 0);
  return std::string(ReplyReader(reply).Next()->text);
}

TEST(Transfer, FieldsKeepTheirExpiryAndAKeyMayHaveMoreElementsThanWords) {
  lattice::Record old;
  std::vector<std::string> names;
  for (int i = 0; i < 100; ++i) names.push_back(std::to_string(i));
  std::vector<std::string_view> words = {"HSET"};
  for (const std::string& name : names) words.insert(words.end(), {name, "v"});
  RunOn(words, &old);
  RunOn({"HPEXPIREAT", "2000000", "FIELDS", "1", "7"}, &old);
  lattice::Record restored;
  EXPECT_EQ(RunOn({"RESTORE", "0", DumpOf(old)}, &restored), "OK");
  const Elements key(restored, kTransferTime);
  EXPECT_EQ(key.size(), 100u);
  EXPECT_EQ(key.Find("7")->expires_at, WallTime(std::chrono::milliseconds(2'000'000)));
  EXPECT_EQ(key.Find("8")->expires_at, lattice::Sibling::kNever);
}

TEST(Transfer, ADamagedPayloadIsRefused) {
  lattice::Record record;
  RunOn({"RPUSH", "a", "b"}, &record);
  const std::string payload = DumpOf(record);
  for (size_t at = 0; at < payload.size(); ++at) {
    std::string damaged = payload;
    damaged[at] = static_cast<char>(damaged[at] ^ 1);
    lattice::Record restored;
    EXPECT_EQ(RunOn({"RESTORE", "0", damaged}, &restored),
              "ERR DUMP payload version or checksum are wrong");
    EXPECT_EQ(RunOn({"RESTORE", "0", payload.substr(0, at)}, &restored),
              "ERR DUMP payload version or checksum are wrong");
    EXPECT_TRUE(restored.empty());
  }
}

TEST(Transfer, APayloadThatLiesAboutItselfIsRefused) {
  for (const uint64_t count : {uint64_t{0}, uint64_t{2}, uint64_t{1} << 60}) {
    std::string payload = "EDDY\x01";
    AppendBytes(&payload, "set");
    AppendVarint(&payload, count);
    AppendBytes(&payload, "member");
    AppendBytes(&payload, "");
    AppendVarint(&payload, 0);
    AppendU64(&payload, Hash64(payload));
    lattice::Record restored;
    EXPECT_EQ(RunOn({"RESTORE", "0", payload}, &restored), "ERR Bad data format") << count;
    EXPECT_TRUE(restored.empty());
  }
}

std::string PayloadOfOneElement(std::string_view type, std::string_view value, uint64_t expiry) {
  std::string payload = "EDDY\x01";
  AppendBytes(&payload, type);
  AppendVarint(&payload, 1);
  AppendBytes(&payload, "name");
  AppendBytes(&payload, value);
  AppendVarint(&payload, expiry);
  AppendU64(&payload, Hash64(payload));
  return payload;
}

TEST(Transfer, ANegativeExpiryOrAScoreThatIsNoNumberIsRefused) {
  for (const std::string& payload : {PayloadOfOneElement("hash", "v", uint64_t{1} << 63),
                                     PayloadOfOneElement("set", "", UINT64_MAX),
                                     PayloadOfOneElement("zset", EncodeScore(std::nan("")), 0)}) {
    lattice::Record restored;
    EXPECT_EQ(RunOn({"RESTORE", "0", payload}, &restored), "ERR Bad data format");
    EXPECT_TRUE(restored.empty());
  }
}

TEST(Transfer, AKeyThatIsLoadedWithAnExpiryBefore1970HasExpired) {
  for (const auto& words : {std::vector<std::string_view>{"EDDY.LOAD", "string", "-2", "v"},
                            {"EDDY.LOAD", "set", "-2", "member"},
                            {"EDDY.LOAD", "hash", "-1", "field", "v", "-2"}}) {
    lattice::Record record;
    EXPECT_EQ(RunOn(words, &record), "OK");
    EXPECT_EQ(Elements(record, kTransferTime).type(), Type::kNone);
    for (const lattice::Sibling& sibling : record.siblings()) {
      EXPECT_GE(sibling.expires_at, WallTime()) << words[1];
    }
  }
}

}  // namespace
}  // namespace eddy::types
