// Which clients are closed when their buffers are full, and how many requests one may run.
#include "server/net/client_memory.h"

#include <vector>

#include <gtest/gtest.h>

#include "server/net/reply_window.h"

namespace eddy::server {
namespace {

using ClientPace = ClientMemory::Pace;
using ConsumerIndexes = std::vector<size_t>;

// With a limit of 100, and a total that has just grown. `shared_bytes` of each consumer are the
// same messages.
ConsumerIndexes ClosedAmong(const std::vector<ClientMemory::Consumer>& consumers,
                            size_t shared_bytes = 0) {
  ClientMemory memory(100);
  MemoryShare held(memory.account());
  held.Add(shared_bytes);
  for (const ClientMemory::Consumer& consumer : consumers) held.Add(consumer.bytes - shared_bytes);
  held.Take(1);
  memory.EndTurn();
  held.Add(1);
  return memory.ChooseToClose(consumers);
}

// Starts as many reads as the window allows, and answers them; how many that were.
size_t RunRoundOfReads(ReplyWindow* window, size_t reply_bytes) {
  size_t running = 0;
  while (window->MayStart(running)) ++running;
  for (size_t i = 0; i < running; ++i) window->NoteReply(reply_bytes);
  return running;
}

TEST(ClientMemory, ClosesNobodyWithinTheLimit) {
  EXPECT_EQ(ClosedAmong({{60, ClientPace::kStalled}, {40, ClientPace::kStalled}}),
            ConsumerIndexes{});
}

TEST(ClientMemory, ClosesTheLargestUntilTheRestFits) {
  EXPECT_EQ(ClosedAmong({{40, ClientPace::kStalled},
                         {70, ClientPace::kStalled},
                         {50, ClientPace::kStalled},
                         {60, ClientPace::kStalled}}),
            (ConsumerIndexes{1, 3}));
}

TEST(ClientMemory, LetsOneClientThatReadsPassTheLimit) {
  EXPECT_EQ(ClosedAmong({{500, ClientPace::kSlow}, {90, ClientPace::kStalled}}), ConsumerIndexes{});
  EXPECT_EQ(ClosedAmong({{500, ClientPace::kStalled}, {90, ClientPace::kStalled}}),
            ConsumerIndexes{0});
  EXPECT_EQ(ClosedAmong({{500, ClientPace::kSlow}, {400, ClientPace::kSlow}}), ConsumerIndexes{0});
}

TEST(ClientMemory, SparesPromptClientsUpToTwiceTheLimit) {
  EXPECT_EQ(ClosedAmong({{60, ClientPace::kPrompt},
                         {60, ClientPace::kPrompt},
                         {60, ClientPace::kPrompt},
                         {5, ClientPace::kSlow}}),
            ConsumerIndexes{});
  EXPECT_EQ(ClosedAmong({{60, ClientPace::kPrompt},
                         {70, ClientPace::kPrompt},
                         {60, ClientPace::kPrompt},
                         {60, ClientPace::kPrompt}}),
            ConsumerIndexes{1});
  EXPECT_EQ(
      ClosedAmong({{70, ClientPace::kPrompt}, {60, ClientPace::kSlow}, {50, ClientPace::kSlow}}),
      ConsumerIndexes{1});
}

TEST(ClientMemory, LetsClientsReadABurstOfRepliesUnlessMoreFollows) {
  ClientMemory memory(100);
  MemoryShare held(memory.account());
  held.Set(600);
  std::vector<ClientMemory::Consumer> consumers(3, {200, ClientPace::kPrompt});
  EXPECT_EQ(memory.ChooseToClose(consumers), ConsumerIndexes{});
  memory.EndTurn();
  consumers[1].pace = ClientPace::kSlow;
  consumers[2].pace = ClientPace::kStalled;
  EXPECT_EQ(memory.ChooseToClose(consumers), ConsumerIndexes{2});
  held.Add(1);
  EXPECT_EQ(memory.ChooseToClose(consumers), (ConsumerIndexes{0, 1, 2}));
}

TEST(ClientMemory, CountsSharedMessagesOnce) {
  EXPECT_EQ(
      ClosedAmong(
          {{90, ClientPace::kStalled}, {90, ClientPace::kStalled}, {90, ClientPace::kStalled}}, 90),
      ConsumerIndexes{});
}

TEST(ReplyWindow, GrowsWithSmallRepliesAndShrinksWithALargeOne) {
  ReplyWindow window;
  EXPECT_EQ(RunRoundOfReads(&window, 100), 4u);
  EXPECT_EQ(RunRoundOfReads(&window, 100), 8u);
  EXPECT_EQ(RunRoundOfReads(&window, ReplyWindow::kBytes), 16u);
  EXPECT_EQ(RunRoundOfReads(&window, 100), 1u);
}

TEST(ReplyWindow, DoesNotGrowWhileItIsNotUsed) {
  ReplyWindow window;
  for (int i = 0; i < 1000; ++i) {
    ASSERT_TRUE(window.MayStart(0));
    window.NoteReply(100);
  }
  EXPECT_EQ(RunRoundOfReads(&window, 100), ReplyWindow::kInitialSize);
}

}  // namespace
}  // namespace eddy::server
