#include "wire/fixed_layout.h"

#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "tests/wire/messages.h"
#include "wire/codec.h"
#include "wire/flat.h"

namespace eddy::wire {
namespace {

std::vector<PeerMessage> MessagesOfFixedLayout() {
  std::vector<PeerMessage> messages;
  for (size_t i = 0; i < 8; ++i) {
    const std::string key(i + 1, 'k');
    messages.emplace_back(
        ReadRequest{.op = i, .key = key, .have = Digest{1, 2}, .budget = Duration(3)});
    messages.emplace_back(ReadReply{.op = i, .same = (i & 1) != 0});
    messages.emplace_back(WriteRequest{.op = ~i,
                                       .key = key,
                                       .record = std::string(3 * i, 'r'),
                                       .durability = static_cast<uint8_t>(1 + i % 3),
                                       .budget = Duration(4),
                                       .background = (i & 1) != 0,
                                       .uses_reserve = (i & 2) != 0,
                                       .overwrites = (i & 4) != 0});
    messages.emplace_back(WriteReply{.op = i, .overwrites = (i & 1) != 0});
  }
  return messages;
}

bool VerifierAccepts(std::string_view payload) {
  return Root<flat::PeerMessage>(payload, "message").has_value();
}

TEST(FixedLayout, IsAFlatBufferOfTheSameMessage) {
  for (const PeerMessage& message : MessagesOfFixedLayout()) {
    std::string frame;
    ASSERT_TRUE(Encoder().AppendPeerMessage(message, &frame).has_value());
    const std::string_view payload = OnlyFrame(frame).payload;
    EXPECT_TRUE(HasFixedLayout(payload));
    EXPECT_TRUE(VerifierAccepts(payload));
    EXPECT_TRUE(DecodePeerMessage(payload) == message);
  }
}

TEST(FixedLayout, ShowsTheOperationOfAWholeReply) {
  std::string frame;
  ASSERT_TRUE(Encoder().AppendPeerMessage(WriteReply{.op = 7}, &frame).has_value());
  EXPECT_EQ(GuessRepliedOp(frame), 7U);
  frame.pop_back();
  EXPECT_EQ(GuessRepliedOp(frame), 0U);
}

TEST(FixedLayout, AcceptsNoDamageThatTheVerifierRefuses) {
  for (const PeerMessage& message : MessagesOfFixedLayout()) {
    std::string frame;
    ASSERT_TRUE(Encoder().AppendPeerMessage(message, &frame).has_value());
    const std::string_view payload = OnlyFrame(frame).payload;
    for (size_t at = 0; at < payload.size(); ++at) {
      EXPECT_FALSE(HasFixedLayout(ExactCopy(payload.substr(0, at)).view())) << at;
      for (int bit = 0; bit < 8; ++bit) {
        std::string damaged(payload);
        damaged[at] = static_cast<char>(damaged[at] ^ (1 << bit));
        EXPECT_TRUE(!HasFixedLayout(damaged) || VerifierAccepts(damaged)) << at;
      }
    }
  }
}

}  // namespace
}  // namespace eddy::wire
