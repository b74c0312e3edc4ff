// What members say of the data that they move, put together and into words.
#include "server/insight/transfers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::insight {
namespace {

using Json = nlohmann::ordered_json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

Json Said(uint64_t partitions, uint64_t copied, uint64_t bytes) {
  return {{"layout", 4},
          {"elapsed_ms", 2000},
          {"partitions", partitions},
          {"copied", copied},
          {"checked", 0},
          {"sources", Json::array({{{"from", "n1"},
                                    {"comparisons", partitions},
                                    {"copied", copied},
                                    {"checked", 0},
                                    {"records", 1200},
                                    {"bytes", bytes}}})},
          {"partitions_to_hand_over", 0},
          {"handed_over", true},
          {"bytes_per_second", 64 << 20},
          {"background_percent", 50}};
}

Json Idle() {
  Json said = Said(0, 0, 0);
  said["elapsed_ms"] = nullptr;
  said["sources"] = Json::array();
  return said;
}

TEST(Transfers, SaysWhichPartitionsHaveSwitchedAndForWhomTheOthersWait) {
  const Json moves = Json::parse(R"({"switched": 5, "partitions": [
      {"partition": 1, "switched": false, "copying": ["n4"], "absent": []},
      {"partition": 2, "switched": false, "copying": ["n4"], "absent": ["n2"]},
      {"partition": 3, "switched": true, "copying": [], "absent": ["n2"]}]})");
  EXPECT_THAT(DescribeMoves(moves),
              ElementsAre("Switched to their new replicas: 5 of 7 moving partitions.",
                          "1 partition waits for the copy on n4.",
                          HasSubstr("1 partition waits for n2, which does not answer; "),
                          HasSubstr("Of the switched ones, 1 partition waits for n2")));
}

TEST(Transfers, AFullReceiverHasNoEstimate) {
  Json transfers = MergeTransfers({{"n4", Said(8, 2, 1000)}});
  transfers["moves"] = Json::parse(R"({"switched": 0, "partitions": [], "full": ["n4"]})");
  EXPECT_THAT(DescribeTransfers(transfers),
              ::testing::Contains(::testing::EndsWith("fetched; waits for disk space")));
}

TEST(Transfers, WhatIsDoneSaysWhatTheRestTakes) {
  const TransferEstimate none = EstimateTransfer({.partitions = 8});
  EXPECT_EQ(none.bytes_left, std::nullopt);
  EXPECT_EQ(none.seconds_left, std::nullopt);
  const TransferEstimate some =
      EstimateTransfer({.partitions = 8, .copied = 2, .bytes = 1000, .elapsed_ms = 500});
  EXPECT_EQ(some.bytes_per_second, 2000u);
  EXPECT_EQ(some.bytes_left, 3000u);
  EXPECT_EQ(some.seconds_left, 2u) << "1.5 s, rounded up";
  const TransferEstimate all =
      EstimateTransfer({.partitions = 8, .copied = 8, .bytes = 1000, .elapsed_ms = 500});
  EXPECT_EQ(all.bytes_left, 0u);
  EXPECT_EQ(all.seconds_left, 0u);
}

TEST(Transfers, EstimatesByBytesWhenOnePartitionHasMostOfTheData) {
  Json giver = Idle();
  giver["partition_bytes"] = {10, 10, 1'000'000, 10};
  Json receiver = Said(4, 3, 200'000);
  receiver["partition_bytes"] = {10, 10, 200'000, nullptr};
  receiver["missing_partitions"] = Json::array({2});
  const Json merged = MergeTransfers({{"n1", giver}, {"n2", Json(nullptr)}, {"n4", receiver}});
  EXPECT_EQ(merged["receivers"][0]["bytes_left"], 800'000);
  EXPECT_EQ(merged["receivers"][0]["seconds_left"], 8);
  EXPECT_THAT(DescribeTransfers(merged)[2], HasSubstr("[####----------------] 3 of 4"));
}

TEST(Transfers, TellsOfReceiversOfGiversAndOfTheSilent) {
  Json giver = Idle();
  giver["handed_over"] = false;
  giver["partitions_to_hand_over"] = 3;
  Json receiver = Said(8, 2, 4096);
  receiver["handed_over"] = false;  // it has not begun to
  const Json merged =
      MergeTransfers({{"n1", giver}, {"n2", Idle()}, {"n3", Json(nullptr)}, {"n4", receiver}});
  EXPECT_EQ(merged["moving"], true);
  EXPECT_EQ(merged["silent"], Json::array({"n3"}));
  ASSERT_EQ(merged["receivers"].size(), 1u);
  EXPECT_EQ(merged["receivers"][0]["bytes_left"], 3 * 4096);
  EXPECT_THAT(
      DescribeTransfers(merged),
      ElementsAre(HasSubstr("comparisons"), HasSubstr("2 of 8"),
                  "n4 [#####---------------] 2 of 8 partitions, 4.0 KiB fetched, about 12.0 KiB "
                  "left; 2.0 KiB a second, about 6 s left; throttled to 50% to protect clients",
                  "n1 is handing over data that it no longer owns: 3 partitions left to scan",
                  "n3 does not answer"));
}

TEST(Transfers, ACopyThatWaitsForAnAbsentMemberIsNotBeingVerified) {
  Json merged = MergeTransfers({{"n4", Said(8, 8, 4096)}});
  EXPECT_THAT(DescribeTransfers(merged), testing::Contains(HasSubstr("being verified")));
  merged["moves"] = Json::parse(
      R"({"switched": 7, "partitions": [{"switched": false, "copying": [], "absent": ["n2"]}]})");
  EXPECT_THAT(DescribeTransfers(merged), testing::Not(testing::Contains(HasSubstr("verified"))));
}

TEST(Transfers, SaysThatNothingMoves) {
  const Json merged = MergeTransfers({{"n1", Idle()}});
  EXPECT_EQ(merged["moving"], false);
  EXPECT_THAT(DescribeTransfers(merged), ElementsAre("No data is moving."));
  EXPECT_THROW(MergeTransfers({{"n1", Json::object()}}), Json::exception);
}

TEST(Transfers, ANodeThatOnlyScansHandsNothingOver) {
  Json survivor = Said(0, 0, 0);
  survivor["elapsed_ms"] = nullptr;
  survivor["handed_over"] = false;
  survivor["holds_data_of_others"] = false;
  EXPECT_TRUE(MergeTransfers({{"n1", survivor}}).at("handing_over").empty());
}

}  // namespace
}  // namespace eddy::insight
