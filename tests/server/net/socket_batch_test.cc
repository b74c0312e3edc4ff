#include "server/net/socket_batch.h"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <span>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

// The parameter says whether io_uring is tried.
class SocketBatchTest : public testing::TestWithParam<bool> {
 protected:
  using Results = std::vector<ssize_t>;

  void SetUp() override {
    for (auto& ends : pairs_) ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
  }
  void TearDown() override {
    for (const auto& ends : pairs_) {
      for (const int end : ends) ::close(end);
    }
  }

  // Sends at the first end of each pair, or receives at the second.
  Results Move(bool sends, std::vector<std::string>* texts) {
    std::vector<SocketBatch::Transfer> transfers(texts->size());
    for (size_t i = 0; i < transfers.size(); ++i) {
      transfers[i].socket = sends ? pairs_[i][0] : pairs_[i][1];
      transfers[i].bytes = std::span<char>((*texts)[i].data(), (*texts)[i].size());
    }
    sends ? batch_.Send(transfers) : batch_.Receive(transfers);
    Results results;
    for (const SocketBatch::Transfer& each : transfers) results.push_back(each.result);
    return results;
  }

  SocketBatch batch_{GetParam()};
  std::array<std::array<int, 2>, SocketBatch::kSocketsMax> pairs_{};
};

TEST_P(SocketBatchTest, GivesEachSocketItsOwnBytes) {
  for (size_t count = 0; count <= SocketBatch::kSocketsMax; ++count) {
    std::vector<std::string> sent;
    std::vector<std::string> received;
    Results sizes;
    for (size_t i = 0; i < count; ++i) {
      sent.emplace_back(count + i, static_cast<char>('a' + i));
      received.emplace_back(count + i, '?');
      sizes.push_back(static_cast<ssize_t>(count + i));
    }
    EXPECT_EQ(Move(true, &sent), sizes);
    EXPECT_EQ(Move(false, &received), sizes);
    EXPECT_EQ(received, sent);
  }
}

TEST_P(SocketBatchTest, WaitsForNoSocketAndContinuesAfterAFailure) {
  ASSERT_EQ(::shutdown(pairs_[0][0], SHUT_WR), 0);
  std::vector<std::string> texts = {"ended", std::string(8'000'000, 'x'), "small"};
  EXPECT_EQ(Move(false, &texts), (Results{0, -EAGAIN, -EAGAIN}));
  const Results first = Move(true, &texts);
  EXPECT_GT(first[1], 0);
  EXPECT_LT(first[1], std::ssize(texts[1]));
  EXPECT_EQ(Move(true, &texts), (Results{-EPIPE, -EAGAIN, 5}));
}

INSTANTIATE_TEST_SUITE_P(WithAndWithoutIoUring, SocketBatchTest, testing::Bool());

}  // namespace
}  // namespace eddy::server
