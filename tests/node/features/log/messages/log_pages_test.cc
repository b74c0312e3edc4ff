// What keeps the row of a replicated log small: pages, and the notices of senders.
#include "node/features/log/messages/log_pages.h"

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "node/features/leaders/confirmations.h"

namespace eddy::node {
namespace {

class LogPagesTest : public ::testing::Test {
 protected:
  static constexpr WallTime kNow{std::chrono::hours(500'000)};

  static storage::LogOutcomes::Request RequestOf(uint64_t node, uint64_t sequence) {
    storage::LogOutcomes::Request request{.id = {node, sequence}, .repeated = true};
    request.is_command = true;
    return request;
  }
  // Its entry has a short reply for each of so many nodes.
  void Vote(uint64_t nodes) {
    LogEntry entry{.number = ++entries_};
    for (uint64_t node = 1; node <= nodes; ++node) {
      outcomes_.Add(RequestOf(node, entries_), std::to_string(entries_), entries_, kNow);
    }
    if (pages_.NeedsUpdate()) pages_.Update(entries_, &entry);
    pages_.NoteVote(entries_);
    for (const auto& [key, change] : entry.changes.All()) stored_[key] = change.record;
  }
  std::string Row() const { return outcomes_.Encode({.begin = pages_.first_entry_in_row()}); }
  storage::LogOutcomes Recover(bool expects_pages) {
    std::vector<std::string> records(pages_.ForRow().count);
    for (size_t i = 0; i < records.size(); ++i) records[i] = stored_[KeyOfLogPage(database_, i)];
    storage::LogOutcomes recovered = *storage::LogOutcomes::Decode(Row());
    LogMessages::Decoded none;
    EXPECT_EQ(RecoverLogPages(pages_.ForRow(), records, &recovered, &none), expects_pages);
    return recovered;
  }

  const std::string database_ = "redis:0";
  const NodeOptions options_{.row_kept_bytes_max = 100, .log_pages_max = 3};
  storage::LogOutcomes outcomes_;
  LogMessages messages_{database_};
  LogPages pages_{&database_, &options_, &outcomes_, &messages_};
  uint64_t entries_ = 0;
  std::map<std::string, std::string> stored_;
};

TEST_F(LogPagesTest, ManyShortRepliesOfManyNodesSurviveInFewPages) {
  for (int vote = 0; vote < 60; ++vote) {
    Vote(20);
    outcomes_.Confirm({1, entries_ / 2});
    ASSERT_LT(Row().size(), 900U);
    ASSERT_EQ(Recover(true).Encode({}), outcomes_.Encode({}));
  }
  EXPECT_EQ(stored_.size(), options_.log_pages_max);
}

TEST_F(LogPagesTest, RepliesThatAreConfirmedInTimeNeedNoPage) {
  for (uint64_t vote = 1; vote < 20; ++vote) {
    Vote(50);
    for (uint64_t node = 1; node <= 50; ++node) outcomes_.Confirm({node, vote - 1});
  }
  EXPECT_TRUE(stored_.empty());
}

TEST_F(LogPagesTest, AnOutdatedPageDoesNotLetAResentCommandRunAgain) {
  for (int vote = 0; vote < 10; ++vote) Vote(20);
  const std::string outdated = stored_.at(KeyOfLogPage(database_, 0));
  for (int vote = 0; vote < 30; ++vote) Vote(20);
  stored_[KeyOfLogPage(database_, 0)] = outdated;
  const auto reply = Recover(false).ReplyTo(RequestOf(1, 12), kNow);
  ASSERT_FALSE(reply.has_value());
  EXPECT_EQ(reply.error().code, Code::kUnknownOutcome);
}

TEST(Confirmations, NeverPassACommandThatMayBeResent) {
  CommandIds ids(7);
  Confirmations confirmations;
  confirmations.NoteLeader(1, "redis:0", kSelf);
  const wire::CommandId first = ids.Open(1);
  const wire::CommandId second = ids.Open(1);
  const wire::CommandId open = ids.Open(1);
  EXPECT_FALSE(ids.Close(second, Confirmations::kReplyBytesMin).has_value());
  confirmations.Add(ids.Close(first, 1).value_or(CommandIds::Done()));
  const RequestId after_second{.client = second.id.client, .sequence = second.id.sequence + 1};
  EXPECT_EQ(Confirmations::Decode(confirmations.TakeDue().at(0).publication.message),
            std::vector{after_second});
  EXPECT_LE(after_second, open.id);

  confirmations.Add(ids.Close(open, 1).value_or(CommandIds::Done()));
  EXPECT_TRUE(confirmations.TakeDue().empty()) << "a short reply is not worth a notice";
}

}  // namespace
}  // namespace eddy::node
