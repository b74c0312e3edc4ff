#include "node/features/commands/edit_queue.h"

#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy::node {
namespace {

const std::string kKey = storage::EncodeKey({.token = 1, .bucket = "b", .key = "k"});

EditQueue::Edit Of(const std::string& key, uint64_t program = 0) {
  EditQueue::Edit edit{.coordination = {}, .words = {}, .program = program};
  edit.coordination.key = key;
  return edit;
}

TEST(EditQueue, OneReadServesAllThatHadCome) {
  EditQueue queue;
  EXPECT_NE(queue.Add(Of(kKey)).read, nullptr);
  EXPECT_EQ(queue.Add(Of(kKey)).read, nullptr);
  queue.NoteSent();
  EXPECT_EQ(queue.Add(Of(kKey)).read, nullptr);
  EXPECT_EQ(queue.Take({.key = kKey}).edits.size(), 2u) << "the read had left before the third";
  ASSERT_NE(queue.Next(kKey), nullptr);
  EXPECT_EQ(queue.Take({.key = kKey}).edits.size(), 1u);
  EXPECT_EQ(queue.Next(kKey), nullptr);
  EXPECT_EQ(queue.size(), 0u);
}

// Edits come, reads and checks leave and end in any order, and others write between them.
TEST(EditQueue, NoEditIsServedWithWhatWasOverwrittenBeforeItCame) {
  struct Asked {
    OpenedKey opened;
    uint64_t found = 0;  // the key's version when it left; 0: it has not
  };
  size_t by_checks = 0;
  for (uint64_t seed = 0; seed < 2000; ++seed) {
    Random random(seed);
    EditQueue queue;
    std::vector<Asked> asked;
    uint64_t version = 1;
    uint64_t ops = 0;
    size_t come = 0;
    size_t served = 0;
    const auto read = [&](const Coordination* wanted) {
      if (wanted != nullptr) asked.push_back({{.op = ++ops, .key = kKey}});
    };
    for (int step = 0; step < 60 || !asked.empty(); ++step) {
      if (random.Chance(1, 8)) ++version;
      if (step < 60 && random.Chance(1, 2)) {
        EditQueue::Edit edit = Of(kKey, random.Chance(1, 40) ? 7 : 0);
        edit.coordination.op = edit.program == 0 ? come++ : 0;
        edit.coordination.epoch = version;
        const EditQueue::Wanted wanted = queue.Add(std::move(edit));
        read(wanted.read);
        if (wanted.check != nullptr && random.Chance(3, 4)) {
          asked.push_back({{.op = ++ops, .key = kKey, .is_check = true}});
          queue.BeganCheck(kKey, ops);
        }
      }
      if (random.Chance(1, 2)) {
        for (Asked& each : asked) each.found = each.found == 0 ? version : each.found;
        queue.NoteSent();
      }
      if (asked.empty()) continue;
      const auto ends = asked.begin() + static_cast<std::ptrdiff_t>(random.Below(asked.size()));
      if (ends->found == 0 || random.Chance(1, 2)) continue;
      OpenedKey opened = ends->opened;
      if (random.Chance(5, 6)) opened.agreed = {.high = 0, .low = ends->found};
      if (!opened.is_check) opened.record = std::to_string(ends->found);
      asked.erase(ends);
      if (opened.is_check && queue.Checked(&opened).empty()) continue;
      if (opened.unread) {
        read(queue.Next(kKey));
        continue;
      }
      const EditQueue::Turn turn = queue.Take(opened);
      by_checks += opened.is_check ? 1 : 0;
      for (const EditQueue::Edit& edit : turn.edits) {
        ASSERT_EQ(edit.coordination.op, served++) << "seed " << seed;
        ASSERT_GE(std::stoull(opened.record), edit.coordination.epoch) << "seed " << seed;
      }
      ASSERT_FALSE(turn.program != 0 && opened.is_check) << "seed " << seed;
      read(turn.program != 0 ? queue.Release(kKey) : queue.Next(kKey));
    }
    ASSERT_EQ(served, come) << "seed " << seed;
    ASSERT_EQ(queue.size(), 0u) << "seed " << seed;
  }
  EXPECT_GT(by_checks, 100u);
}

TEST(EditQueue, AProgramHasTheKeyToItself) {
  EditQueue queue;
  EXPECT_NE(queue.Add(Of(kKey)).read, nullptr);
  queue.NoteSent();
  queue.Add(Of(kKey));
  queue.Add(Of(kKey, 7));
  queue.Add(Of(kKey));
  queue.Take({.key = kKey});
  // It must see what the edit before it does, so it waits for another read.
  EditQueue::Turn turn = queue.Take({.key = kKey});
  EXPECT_EQ(turn.edits.size(), 1u);
  EXPECT_EQ(turn.program, 0u);
  ASSERT_NE(queue.Next(kKey), nullptr);
  turn = queue.Take({.key = kKey});
  EXPECT_TRUE(turn.edits.empty());
  EXPECT_EQ(turn.program, 7u);
  EXPECT_EQ(queue.Next(kKey), nullptr) << "nobody reads what it holds";
  EXPECT_EQ(queue.Add(Of(kKey)).read, nullptr);
  ASSERT_NE(queue.Release(kKey), nullptr);
  EXPECT_EQ(queue.Take({.key = kKey}).edits.size(), 2u);
  EXPECT_EQ(queue.size(), 0u);
}

TEST(EditQueue, WhoeverWantsAReadForHimselfHasOne) {
  EditQueue queue;
  queue.Add(Of(kKey));
  queue.NoteSent();
  queue.Add(Of(kKey));
  EditQueue::Edit alone = Of(kKey);
  alone.alone = true;
  queue.Add(std::move(alone));
  queue.Add(Of(kKey));
  queue.Take({.key = kKey});
  EXPECT_EQ(queue.Take({.key = kKey}).edits.size(), 1u) << "what came before it";
  const EditQueue::Turn turn = queue.Take({.key = kKey});
  ASSERT_EQ(turn.edits.size(), 1u);
  EXPECT_TRUE(turn.edits.front().alone);
  EXPECT_EQ(queue.Take({.key = kKey}).edits.size(), 1u);
  EXPECT_EQ(queue.size(), 0u);
}

}  // namespace
}  // namespace eddy::node
