// Two replicas change one key without seeing each other, and then merge.
#include "model/types/string_notes.h"

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/text/words.h"
#include "model/types/chunks/chunk_edit.h"
#include "model/types/command.h"
#include "model/types/excerpt_edit.h"
#include "model/types/overlay.h"
#include "model/types/reply.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"

namespace eddy::types {
namespace {

using NoteWords = std::vector<std::string_view>;

class StringNotes : public ::testing::Test {
 protected:
  static constexpr WallTime kStart{std::chrono::seconds(1'000)};

  struct Side {
    ActorId actor;
    lattice::Record record = {};
  };

  // Each command has a later timestamp than the one before.
  EditTerms TermsFor(const Side& side, uint64_t dots) {
    counter_ += dots;
    return {.author = {side.actor, {}},
            .first_counter = counter_ - dots + 1,
            .dots = dots,
            .timestamp = {(uint64_t{1'000'000} << 16) + 10 * counter_},
            .now = kStart,
            .writes_notes = true,
            .outranks_before = horizon_};
  }
  // The commands that follow are clearly later than all so far.
  void LetSecondsPass() { horizon_ = TermsFor(a_, 1).timestamp; }
  void Apply(Side* side, const NoteWords& words) {
    Edit(words, TermsFor(*side, DotsFor(words)), &side->record);
  }
  void ApplyScript(Side* side, const std::vector<NoteWords>& commands) {
    Overlay overlay({{"key", side->record}}, TermsFor(*side, 0), counter_);
    for (const NoteWords& words : commands) overlay.Run("key", PackWords(words));
    for (const auto& [key, edit] : overlay.Changes()) {
      const std::string packed = PackChunkEdit(edit);
      lattice::Excerpt excerpt(side->record);
      EditExcerpt(*UnpackWords(packed), TermsFor(*side, edit.added.size()), &excerpt);
      side->record = excerpt.ReadAll();
    }
  }
  void Share(const NoteWords& words) {
    Apply(&a_, words);
    b_.record = a_.record;
  }
  // The reply after the merge, as text.
  std::string Merged(const NoteWords& words = {"GET"}, WallTime now = kStart) {
    a_.record.Join(b_.record);
    const std::string reply = Look(words, a_.record, now, 0);
    ReplyReader reader(reply);
    auto value = reader.Next();
    if (value->kind == ReplyKind::kArray) value = reader.Next();
    if (value->kind == ReplyKind::kInteger) return std::to_string(value->number);
    return std::string(value->text);
  }
  storage::Lifetime MergedLifetime() {
    a_.record.Join(b_.record);
    return storage::LifetimeOf(storage::EncodeRecord(a_.record), false);
  }

  Side a_{{0, 1}};
  Side b_{{0, 2}};
  uint64_t counter_ = 0;
  Timestamp horizon_;
};

TEST_F(StringNotes, NoCommandUndoesASetThatItHasNotSeen) {
  for (const NoteWords& words : std::vector<NoteWords>{{"APPEND", "0"},
                                                       {"SETRANGE", "0", "9"},
                                                       {"SETBIT", "7", "0"},
                                                       {"GETSET", "2"},
                                                       {"SET", "2", "XX"},
                                                       {"INCR"},
                                                       {"INCRBYFLOAT", "0.5"},
                                                       {"EXPIRE", "100"},
                                                       {"GETEX", "EX", "100"}}) {
    for (const bool in_script : {false, true}) {
      Share({"SET", "1"});
      Apply(&a_, {"SET", "1000"});
      in_script ? ApplyScript(&b_, {words}) : Apply(&b_, words);
      EXPECT_EQ(Merged(), "1000") << words[0];
      EXPECT_EQ(Merged({"TTL"}), "-1") << words[0];
    }
  }
}

TEST_F(StringNotes, ASetErasesNoChangeThatIsClearlyLater) {
  for (const auto& [words, expected] :
       std::vector<std::pair<NoteWords, std::string>>{{{"APPEND", "0"}, "10"},
                                                      {{"SET", "2", "XX"}, "2"},
                                                      {{"INCRBY", "5"}, "1005"},
                                                      {{"INCRBYFLOAT", "0.5"}, "1000.5"}}) {
    for (const bool in_script : {false, true}) {
      Share({"SET", "1"});
      Apply(&a_, {"SET", "1000"});
      LetSecondsPass();
      in_script ? ApplyScript(&b_, {words}) : Apply(&b_, words);
      EXPECT_EQ(Merged(), expected) << words[0];
    }
  }
}

TEST_F(StringNotes, ASetErasesNoLaterChangeOfAKeyThatWasAbsent) {
  Apply(&a_, {"SET", "1000"});
  LetSecondsPass();
  Apply(&b_, {"INCR"});
  EXPECT_EQ(Merged(), "1001");
  Share({"INCR"});
  EXPECT_EQ(Merged(), "1002");

  Share({"DEL"});
  Apply(&a_, {"SET", "failed"});
  LetSecondsPass();
  Apply(&b_, {"SET", "holder", "NX"});
  EXPECT_EQ(Merged(), "holder");
}

TEST_F(StringNotes, ASetWinsOverChangesWithAnEarlierHorizon) {
  Share({"SET", "1"});
  LetSecondsPass();
  Apply(&a_, {"SET", "1000"});
  Apply(&b_, {"APPEND", "0"});
  Apply(&b_, {"INCR"});
  Apply(&b_, {"EXPIRE", "100"});
  EXPECT_EQ(Merged(), "1000");
  EXPECT_EQ(Merged({"TTL"}), "-1");
}

TEST_F(StringNotes, ALaterExpiryAppliesToAnUnseenSetUnlessThatHadExpired) {
  Share({"SET", "old"});
  Apply(&a_, {"SET", "new"});
  LetSecondsPass();
  Apply(&b_, {"EXPIRE", "100"});
  EXPECT_EQ(Merged(), "new");
  EXPECT_EQ(MergedLifetime().visible_until, kStart + std::chrono::seconds(100));

  Share({"SET", "old"});
  lattice::Sibling expired{.dot = {a_.actor, counter_ + 1},
                           .timestamp = TermsFor(a_, 1).timestamp,
                           .expires_at = kStart,
                           .value = "new"};
  a_.record.Put(a_.record.context(), std::move(expired), {});
  LetSecondsPass();
  Apply(&b_, {"EXPIRE", "100"});
  EXPECT_EQ(Merged({"EXISTS"}), "0");
}

TEST_F(StringNotes, AScriptsSetIsDerivedOnlyIfItHasReadTheKey) {
  Share({"SET", "old"});
  Apply(&a_, {"SET", "plain"});
  ApplyScript(&b_, {{"GET"}, {"SET", "derived"}});
  EXPECT_EQ(Merged(), "plain");
  ApplyScript(&b_, {{"SET", "5"}, {"INCR"}, {"EXPIRE", "100"}, {"APPEND", "0"}});
  EXPECT_EQ(Merged(), "60");
  EXPECT_EQ(Merged({"TTL"}), "100");
}

TEST_F(StringNotes, ADerivedValueOutranksWhatItsOriginOutranked) {
  Apply(&a_, {"SET", "earlier"});
  Apply(&b_, {"SET", "later"});
  Apply(&b_, {"APPEND", "!"});
  Apply(&b_, {"APPEND", "!"});
  EXPECT_EQ(Merged(), "later!!");
}

TEST_F(StringNotes, OfTwoValuesWithOneOriginTheLaterWins) {
  Share({"SET", "x"});
  Apply(&b_, {"APPEND", "b"});
  Apply(&a_, {"APPEND", "a"});
  EXPECT_EQ(Merged(), "xa");
}

TEST_F(StringNotes, IncrementsOfBothSidesAddUp) {
  for (Side* side : {&a_, &b_}) ApplyScript(side, {{"SET", "0", "NX", "EX", "60"}, {"INCR"}});
  EXPECT_EQ(Merged(), "2");
  Share({"SET", "10"});
  Apply(&a_, {"INCRBYFLOAT", "0.5"});
  Apply(&b_, {"INCRBY", "2"});
  EXPECT_EQ(Merged(), "12.5");
}

TEST_F(StringNotes, AnExpiryDoesNotRestoreADeletedKey) {
  for (const NoteWords& write :
       std::vector<NoteWords>{{"SET", "1"}, {"INCR"}, {"HSET", "f", "1"}}) {
    Share(write);
    Apply(&a_, {"DEL"});
    Apply(&b_, {"EXPIRE", "100"});
    ApplyScript(&b_, {{"HEXPIRE", "100", "FIELDS", "1", "f"}});
    EXPECT_EQ(Merged({"EXISTS"}), "0") << write[0];
    EXPECT_EQ(MergedLifetime().garbage_at, storage::Lifetime::kEnded) << write[0];
  }
}

TEST_F(StringNotes, OfTwoChangesTheLaterExpiryCounts) {
  Share({"SET", "v", "EX", "50"});
  Apply(&a_, {"EXPIRE", "100"});
  Apply(&b_, {"EXPIRE", "10"});
  EXPECT_EQ(Merged({"GET"}, kStart + std::chrono::seconds(99)), "v");
  EXPECT_EQ(MergedLifetime().visible_until, kStart + std::chrono::seconds(100));
  Share({"EXPIRE", "5"});
  EXPECT_EQ(Merged({"GET"}, kStart + std::chrono::seconds(5)), "");
  EXPECT_EQ(MergedLifetime().garbage_at, kStart + std::chrono::seconds(5));
}

TEST_F(StringNotes, TheExpiryOfAFieldDoesNotRestoreItsOlderValue) {
  Share({"HSET", "f", "old"});
  Apply(&a_, {"HSET", "f", "new"});
  const std::string before = Look(NoteWords{"EDDY.REVISION"}, b_.record, kStart, 0);
  Apply(&b_, {"HEXPIRE", "100", "FIELDS", "1", "f"});
  EXPECT_NE(Look(NoteWords{"EDDY.REVISION"}, b_.record, kStart, 0), before);
  EXPECT_EQ(Merged({"HGET", "f"}), "new");
  b_.record = a_.record;
  ApplyScript(&b_, {{"HEXPIRE", "10", "FIELDS", "1", "f"}});
  EXPECT_EQ(Merged({"HTTL", "FIELDS", "1", "f"}), "10");
}

TEST_F(StringNotes, ACommandKeepsALosingSetThatMayStillBeRaised) {
  for (const NoteWords& words : std::vector<NoteWords>{{"APPEND", "!"}, {"GETDEL"}}) {
    Share({"DEL"});
    Apply(&a_, {"SET", "in flight"});
    Apply(&b_, {"SET", "acknowledged"});
    b_.record.Join(a_.record);
    Apply(&b_, words);
    EXPECT_NE(Look(NoteWords{"GET"}, b_.record, kStart, 0),
              Look(NoteWords{"GET"}, a_.record, kStart, 0));
    lattice::Sibling raised = a_.record.siblings().at(0);
    raised.timestamp.value += 1'000;
    a_.record = *lattice::Record::FromParts(a_.record.context(), {raised});
    EXPECT_EQ(Merged(), "in flight") << words[0];
  }
}

TEST_F(StringNotes, WatchNoticesAKeyThatHasComeAndGone) {
  const std::string before = Merged({"EDDY.REVISION"});
  Apply(&a_, {"DEL"});
  EXPECT_EQ(Merged({"EDDY.REVISION"}), before);
  Apply(&a_, {"SET", "v"});
  Apply(&a_, {"DEL"});
  EXPECT_NE(Merged({"EDDY.REVISION"}), before);
}

TEST_F(StringNotes, OnlyTheyNeedTheNewFormat) {
  const auto needs = [&](const NoteWords& words) {
    Apply(&a_, words);
    return storage::HasNotes(storage::EncodeRecord(a_.record));
  };
  EXPECT_FALSE(needs({"HSET", "f", "v"}));
  EXPECT_FALSE(needs({"SET", "1"}));
  EXPECT_TRUE(needs({"INCR"}));
  EXPECT_FALSE(needs({"SET", "1"}));
  EXPECT_TRUE(needs({"EXPIRE", "1"}));
  EXPECT_TRUE(needs({"APPEND", "1"}));
}

}  // namespace
}  // namespace eddy::types
