// The pure parts of table streams that face users and operators: names, iterators and figures.
#include <algorithm>
#include <chrono>
#include <string>

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "server/api/dynamodb/requests/stream_names.h"
#include "server/api/dynamodb/streams/stream_metrics.h"
#include "server/insight/stream_health.h"

namespace eddy::dynamodb {
namespace {

using tables::StreamPosition;
using testing::HasSubstr;

constexpr WallTime kIteratorIssuedAt{std::chrono::seconds(1'800'000'000)};

insight::Stream StreamWithId(uint64_t id) {
  insight::Stream stream;
  stream.id = id;
  stream.shards = 2;
  return stream;
}

TEST(StreamNames, SequenceNumbersGrowWithTheirPositionsAndFitOneShardOnly) {
  const insight::Stream stream = StreamWithId(7);
  std::string previous;
  for (const StreamPosition position :
       {StreamPosition{1, 0}, {1, 9}, {1, StreamPosition::kIndexEnd}, {2, 0}, {1ULL << 40, 3}}) {
    const std::string number = SequenceNumberOf(stream, 1, position);
    EXPECT_THAT(number, testing::MatchesRegex("1[0-9]{27}"));
    EXPECT_GT(number, previous);
    EXPECT_EQ(PositionOfNumber(stream, 1, number), position);
    EXPECT_EQ(PositionOfNumber(stream, 0, number), std::nullopt);
    EXPECT_EQ(PositionOfNumber(StreamWithId(8), 1, number), std::nullopt);
    previous = number;
  }
}

TEST(StreamNames, AnIteratorLastsFifteenMinutes) {
  const ShardIterator iterator{.arn = "arn", .shard = 3, .position = StreamPosition{5, 6}};
  const std::string text = iterator.Encode(kIteratorIssuedAt);
  const WallTime end = kIteratorIssuedAt + std::chrono::minutes(15);
  EXPECT_TRUE(ShardIterator::Decode(text, end) == iterator);
  const auto late = ShardIterator::Decode(text, end + std::chrono::milliseconds(1));
  ASSERT_FALSE(late);
  EXPECT_THAT(late.error().Body(), HasSubstr("#ExpiredIteratorException"));
}

TEST(StreamNames, AnIteratorThatIsCutOrAlteredIsInvalid) {
  const std::string text = ShardIterator{.arn = "arn"}.Encode(kIteratorIssuedAt);
  for (size_t at = 0; at < text.size(); ++at) {
    std::string altered = text;
    altered[at] = altered[at] == 'A' ? 'B' : 'A';
    for (const std::string& wrong : {altered, text.substr(0, at)}) {
      const auto decoded = ShardIterator::Decode(wrong, kIteratorIssuedAt);
      ASSERT_FALSE(decoded) << wrong;
      EXPECT_EQ(decoded.error().type, ErrorType::kValidation);
    }
  }
}

TEST(StreamHealth, TheDelayIsTheLongestAndTheSizeTheSumOfAllNodes) {
  insight::StreamsHealth all;
  for (const uint64_t delay_ms : {90'000U, 20U}) {
    const insight::StreamsHealth own = {{"orders", {delay_ms, 1, 1024}}, {"visits", {5, 0, 0}}};
    insight::AddStreamsOfProcess({{"streams", insight::ToJson(own)}}, &all);
  }
  insight::AddStreamsOfProcess({{"name", "a node without streams"}}, &all);
  EXPECT_EQ(insight::SayStream(all["orders"]), "delay 1 min 30 s, 2 records, 2.0 KiB");
  EXPECT_EQ(insight::SayStreams(all), "2, with 2.0 KiB; longest delay 1 min 30 s, of table orders");
}

TEST(StreamHealth, MetricsOfManyTablesAreBoundedAndHideNoDelay) {
  insight::StreamsHealth streams;
  for (int number = 1000; number < 2000; ++number) streams[fmt::format("t{}", number)].bytes = 1;
  streams["t1999"].delay_ms = 90'000;
  server::MetricsPage page;
  server::AddStreamMetrics(&page, streams, /*with_names=*/true);
  EXPECT_EQ(std::ranges::count(page.text(), '{'), 2 * 129);
  EXPECT_THAT(page.text(), HasSubstr("eddy_stream_delay_seconds{table=\"(other)\"} 90"));
  EXPECT_THAT(page.text(), HasSubstr("eddy_stream_bytes{table=\"(other)\"} 872\n"));
}

}  // namespace
}  // namespace eddy::dynamodb
