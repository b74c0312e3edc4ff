#include "storage/features/voted/voted.h"

#include "base/text/words.h"
#include "model/types/reply.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/outcomes.h"
#include "tests/storage/store_fixture.h"

namespace eddy::storage {
namespace {

using lattice::Ballot;
using lattice::Round;

constexpr Round kOurs{.number = 10, .proposer = {kSelf, 1}};
constexpr Round kTheirs{.number = 20, .proposer = {kPeer, 1}};

std::string RecordWith(uint64_t counter, const std::string& value) {
  return EncodeRecord(PeersRecord(counter, value));
}

TEST(VotedTest, BytesAreReadAsTheyWereWritten) {
  const std::string inner = RecordWith(7, "value");
  const std::string encoded =
      EncodeVoted({.accepted = {kOurs, 300}, .promised = kTheirs, .record = inner});
  ASSERT_TRUE(IsVoted(encoded));
  const auto voted = DecodeVoted(encoded);
  ASSERT_TRUE(voted.has_value());
  EXPECT_EQ(voted->accepted, (Ballot{kOurs, 300}));
  EXPECT_EQ(voted->promised, kTheirs);
  EXPECT_EQ(voted->record, inner);
  // Whoever only wants the record finds it.
  EXPECT_EQ(DecodeRecord(encoded)->siblings().front().value, "value");
  for (size_t bytes = 1; bytes + inner.size() < encoded.size(); ++bytes) {
    EXPECT_FALSE(DecodeVoted(std::string_view(encoded).substr(0, bytes)).has_value()) << bytes;
  }
  // Nothing is taken that was not promised.
  EXPECT_FALSE(DecodeVoted(EncodeVoted({.accepted = {kTheirs, 1}, .promised = kOurs})).has_value());
}

TEST(VotedTest, AHeldKeySaysByWhomAndWhatItBecomes) {
  const std::string now = RecordWith(7, "now");
  const std::string then = RecordWith(8, "then");
  const std::string encoded = EncodeVoted({.accepted = {kOurs, 1},
                                           .promised = kOurs,
                                           .record = now,
                                           .holder = "transaction",
                                           .held = then});
  ASSERT_TRUE(IsVoted(encoded));
  EXPECT_EQ(HolderIn(encoded), "transaction");
  EXPECT_EQ(DecodeVoted(encoded)->held, then);
  EXPECT_EQ(DecodeRecord(encoded)->siblings().front().value, "now");
  EXPECT_EQ(VersionAt(encoded), VersionAt(now)) << "of the value alone";
  const std::string free = EncodeVoted({.accepted = {kOurs, 1}, .promised = kOurs, .record = now});
  EXPECT_EQ(HolderIn(free), "");
  const std::string later =
      EncodeVoted({.accepted = {kOurs, 2}, .promised = kOurs, .record = then});
  EXPECT_EQ(*JoinVoted(encoded, later), later);
  EXPECT_EQ(*JoinVoted(encoded, EncodeVoted({.promised = kOurs})), encoded);
}

// Owners that tell each other what they have voted for end equal, whatever the order.
TEST(VotedTest, TheLastVoteHasOneValueInAnyOrder) {
  Random random(1);
  const auto draw = [&] {
    const Round round{random.Between(1, 3), {kPeer, random.Between(1, 2)}};
    const Ballot accepted{round, random.Below(3)};
    const std::string record =
        RecordWith(1, std::to_string(round.number * 100 + round.proposer.counter * 10) +
                          std::to_string(accepted.change));
    const Round promised = std::max(round, Round{random.Between(1, 4), {kPeer, 1}});
    return EncodeVoted({.accepted = accepted, .promised = promised, .record = record});
  };
  for (int i = 0; i < 1'000; ++i) {
    const std::string a = draw();
    const std::string b = draw();
    const std::string c = draw();
    EXPECT_EQ(*JoinVoted(a, a), a);
    EXPECT_EQ(*JoinVoted(a, b), *JoinVoted(b, a));
    EXPECT_EQ(*JoinVoted(a, *JoinVoted(b, c)), *JoinVoted(*JoinVoted(a, b), c));
  }
}

// A bucket was dropped, and another one made of its name.
TEST(VotedTest, WhatADroppedBucketHasLeftIsNoVote) {
  const std::string deleted = EncodeRecord(*Record::FromParts(PeersRecord(1, "old").context(), {}));
  const std::string voted = EncodeVoted({{kOurs, 1}, kOurs, RecordWith(7, "new")});
  EXPECT_EQ(DecodeVoted(*JoinVoted(deleted, voted))->accepted, (Ballot{kOurs, 1}));
  EXPECT_EQ(DecodeRecord(*JoinVoted(deleted, voted))->siblings().size(), 1u);
  const std::string ended = EncodeVoted({{kOurs, 2}, kOurs, deleted});
  const std::string written = RecordWith(8, "eventual");
  EXPECT_FALSE(IsVoted(*JoinVoted(ended, written)));
  EXPECT_EQ(DecodeRecord(*JoinVoted(ended, written))->siblings().front().value, "eventual");
  EXPECT_EQ(*JoinVoted(ended, written), *JoinVoted(written, ended));
}

TEST(VotedTest, ALateCopyOfADroppedValueDoesNotEndTheVote) {
  const std::string old = EncodeRecord(PeersRecord(1, "old"));
  const std::string deleted = EncodeRecord(*Record::FromParts(PeersRecord(1, "old").context(), {}));
  const std::string voted = EncodeVoted({{kOurs, 1}, kOurs, deleted});
  EXPECT_EQ(*JoinVoted(old, voted), voted);
  EXPECT_EQ(*JoinVoted(voted, old), voted);
}

class VotedStoreTest : public StoreTest {
 protected:
  EditVerb Command(std::vector<std::string_view> words, const Round& round) {
    EditVerb edit{.words = PackWords(words)};
    edit.terms.author = {kSelf, lattice::History{1}};
    edit.terms.first_counter = ++counter_;
    edit.terms.dots = 1;
    edit.round = round;
    edit.remembered_since = remembered_since_;
    return edit;
  }
  void Promise(const Round& round) {
    remembered_since_ = Execute(1, PromiseVerb{.round = round}).front().remembered_since;
  }
  uint64_t remembered_since_ = 0;
  Voted Held() {
    Settle();
    held_ = *Execute(99, ReadVerb{}).front().record;
    return *DecodeVoted(held_);
  }
  std::string held_;
};

TEST_F(VotedStoreTest, ALeaderChangesTheKeyWithoutAskingAgain) {
  Promise(kOurs);
  EXPECT_EQ(Held().promised, kOurs);
  EXPECT_FALSE(Leads(Held(), {kSelf, {1}}));
  // The first change of a round builds on what a majority knew of.
  EditVerb first = Command({"APPEND", "b"}, kOurs);
  EXPECT_THAT(Brief(Execute(2, first)), ElementsAre("2 applied busy"));
  first = Command({"APPEND", "b"}, kOurs);
  first.others = {EncodeVoted(
      {.accepted = {{5, {kPeer, 1}}, 1}, .promised = kOurs, .record = RecordWith(1, "a")})};
  EXPECT_THAT(Brief(Execute(3, first)), ElementsAre("3 applied"));
  EXPECT_TRUE(Leads(Held(), {kSelf, {1}}));
  EXPECT_FALSE(Leads(Held(), {kPeer, {1}}));
  // Who has forgotten what it did in the round does not go on with it.
  EXPECT_FALSE(Leads(Held(), {kSelf, {2}}));
  const Ballot before = Held().accepted;
  EXPECT_THAT(Brief(Execute(4, Command({"APPEND", "c"}, kOurs))), ElementsAre("4 applied"));
  EXPECT_GT(Held().accepted, before);
  EXPECT_EQ(DecodeRecord(held_)->siblings().front().value, "abc");
}

// A script has run on what the election found, so its result fits no other record.
TEST_F(VotedStoreTest, ARoundBeginsWithTheElectedRecordAlsoIfRepairHasBroughtALaterOne) {
  const Round earlier{5, {kPeer, 1}};
  const std::string later = EncodeVoted({{earlier, 2}, earlier, RecordWith(2, "later")});
  Promise(kOurs);
  StoreVerb repair{.id = 2, .key = kKey, .action = JoinVerb{.record = later}, .background = true};
  std::vector<StoreResult> results;
  ASSERT_TRUE(store_->Execute(&repair, Tier::kDisk, &results));
  Settle();
  EditVerb first = Command({"APPEND", "!"}, kOurs);
  first.others = {EncodeVoted({{earlier, 1}, kOurs, RecordWith(1, "elected")})};
  EXPECT_THAT(Brief(Execute(3, first)), ElementsAre("3 applied"));
  EXPECT_EQ(DecodeRecord(Held().record)->siblings().front().value, "elected!");
}

TEST_F(VotedStoreTest, ATransactionHoldsTheKeyAsItHasSeenIt) {
  Promise(kOurs);
  EditVerb set = Command({"SET", "a"}, kOurs);
  set.others = {std::string(EncodeVoted({.promised = kOurs}))};
  Execute(2, set);
  Settle();
  const std::string seen = VersionAt(*Execute(3, ReadVerb{}).front().record);
  const auto ask = [&](const std::string& words) {
    EditVerb edit = Command({"GET"}, kOurs);
    edit.words = words;
    const StoreResult result = Execute(4, std::move(edit)).front();
    const auto said = types::ReplyReader(result.reply).Next();
    return said ? static_cast<char>(said->kind) + std::string(said->text) : "nothing";
  };
  const std::string words = PackWords(std::vector<std::string_view>{"SET", "b"});
  const auto hold = [&](std::string_view transaction, std::string_view version) {
    return ask(PackHold({transaction, version, WallTime(), words}));
  };
  EXPECT_EQ(hold("t1", "another"), "_");
  EXPECT_EQ(hold("t1", seen), "+OK");
  EXPECT_EQ(hold("t1", seen), "+OK") << "the same request again";
  EXPECT_EQ(hold("t2", seen), "$t1");
  EXPECT_EQ(HolderIn(EncodeVoted(Held())), "t1");
  EXPECT_EQ(DecodeRecord(held_)->siblings().front().value, "a") << "until the verdict";
  EXPECT_THAT(Brief(Execute(5, Command({"SET", "c"}, kOurs))), ElementsAre("5 applied busy"));
  EXPECT_EQ(ask(PackSettle({"t2", true})), "+OK");
  EXPECT_EQ(Held().holder, "t1") << "another one's verdict";
  // What a crash leaves is held still.
  Crash();
  EXPECT_EQ(Held().holder, "t1");
  remembered_since_ = Execute(6, PromiseVerb{.round = kOurs}).front().remembered_since;
  EXPECT_EQ(ask(PackSettle({"t1", true})), "+OK");
  EXPECT_EQ(Held().holder, "");
  EXPECT_EQ(DecodeRecord(held_)->siblings().front().value, "b");
  EXPECT_EQ(hold("t1", seen), "_") << "a late one finds another version";
}

TEST_F(VotedStoreTest, ARequestIsDoneOnceHoweverOftenItComes) {
  Promise(kOurs);
  EditVerb set = Command({"SET", "0"}, kOurs);
  set.others = {std::string(EncodeVoted({.promised = kOurs}))};
  Execute(2, set);
  WallTime now(std::chrono::hours(1));
  const auto add = [&](uint64_t sequence, bool repeated, WallTime sent_at) {
    now += std::chrono::seconds(1);
    EditVerb edit = Command({"INCR"}, kOurs);
    edit.terms.now = now;
    edit.request = EditVerb::Request{.id = {1, sequence}, .sent_at = sent_at, .repeated = repeated};
    const StoreResult result = Execute(3, edit).front();
    if (!result.record) return std::string(CodeName(result.record.error().code));
    return std::to_string(types::ReplyReader(result.reply).Next()->number);
  };
  EXPECT_EQ(add(1, true, now), "unknown-outcome") << "nothing says whether it was done";
  const WallTime early = now;
  EXPECT_EQ(add(2, false, now), "1");
  EXPECT_EQ(add(3, false, now), "2");
  EXPECT_EQ(add(1, true, early), "unknown-outcome")
      << "it may have been done before the list began";
  EXPECT_EQ(add(2, true, early), "1");
  EXPECT_EQ(add(2, false, early), "1") << "the first try comes after the second one";
  Settle();
  Crash();
  Promise(kTheirs);
  Promise(kOurs);
  remembered_since_ = Execute(1, PromiseVerb{.round = kOurs}).front().remembered_since;
  const Voted voted = Held();
  EXPECT_EQ(Outcomes::Decode(voted.outcomes)->Find({1, 3})->at, early + std::chrono::seconds(2));
}

TEST_F(VotedStoreTest, AFirstTryIsNotDoneAfterTheClientHasTheAnswerToItsRetry) {
  Promise(kOurs);
  const WallTime now(std::chrono::hours(1));
  const auto add = [&](const EditVerb::Request& request) {
    EditVerb edit = Command({"INCR"}, kOurs);
    edit.others = {std::string(EncodeVoted({.promised = kOurs}))};
    edit.terms.now = now;
    edit.request = request;
    const StoreResult result = Execute(2, edit).front();
    if (!result.record) return std::string(CodeName(result.record.error().code));
    return std::to_string(types::ReplyReader(result.reply).Next()->number);
  };
  EXPECT_EQ(add({.id = {1, 1}, .sent_at = now, .repeated = true}), "1");
  EXPECT_EQ(add({.id = {1, 2}, .sent_at = now, .done_below = 2}), "2");
  EXPECT_EQ(add({.id = {1, 1}, .sent_at = now}), "unknown-outcome");
  EXPECT_EQ(add({.id = {1, 3}, .sent_at = now, .done_below = 3}), "3");

  const EditVerb::Request retry{.id = {1, 3}, .sent_at = now, .repeated = true};
  EXPECT_EQ(add(retry), "3");
  EXPECT_EQ(add({.id = {1, 4}, .sent_at = now, .done_below = 4}), "4");
  EXPECT_EQ(add(retry), "unknown-outcome") << "nor is a retry that another one has overtaken";

  // A node has answered a retry of request 4 from its memory, so the key has never seen one.
  EXPECT_EQ(add({.id = {1, 7}, .sent_at = now, .done_below = 6}), "5");
  EXPECT_EQ(add({.id = {1, 4}, .sent_at = now, .repeated = true}), "unknown-outcome");
  EXPECT_EQ(add({.id = {1, 6}, .sent_at = now, .repeated = true}), "6") << "it is still awaited";
}

TEST_F(VotedStoreTest, WhatARequestHasAnsweredIsForgottenInTheEnd) {
  Outcomes outcomes;
  const WallTime begun(std::chrono::hours(1));
  const auto at = [&](uint64_t pair) { return begun + std::chrono::seconds(2 * pair); };
  for (uint64_t i = 1; i <= Outcomes::kMax; ++i)
    outcomes.Add({{1, i}, at(i), std::to_string(i)}, 0);
  EXPECT_FALSE(outcomes.MayHaveForgotten(begun, at(130)));
  EXPECT_TRUE(outcomes.MayHaveForgotten(begun, at(700))) << "none is kept for longer";
  EXPECT_EQ(outcomes.Find({1, 1})->reply, "1");
  outcomes.Add({{1, 999}, at(130), std::string(Outcomes::kReplyBytesMax + 1, 'x')}, 0);
  EXPECT_EQ(outcomes.Find({1, 999})->reply, "") << "too long to be kept";
  EXPECT_EQ(outcomes.Find({1, 1}), nullptr);
  EXPECT_TRUE(outcomes.MayHaveForgotten(at(1), at(130)));
  EXPECT_FALSE(outcomes.MayHaveForgotten(at(152), at(152))) << "however far clocks are apart";
  outcomes.Add({{2, 1}, at(131), "1"}, 100);
  EXPECT_NE(outcomes.Find({1, 99}), nullptr) << "another client's";
  outcomes.Add({{1, 1000}, at(131), "1"}, 100);
  EXPECT_EQ(outcomes.Find({1, 98})->state, Outcome::State::kFloor) << "its client has the answer";
  EXPECT_NE(outcomes.Find({1, 100}), nullptr);
  const std::string encoded = outcomes.Encode();
  EXPECT_EQ(Outcomes::Decode(encoded)->Encode(), encoded);
  for (size_t bytes = 0; bytes < encoded.size(); ++bytes) {
    const auto cut = Outcomes::Decode(std::string_view(encoded).substr(0, bytes));
    if (!cut) continue;
    EXPECT_EQ(cut->Encode(), encoded.substr(0, bytes)) << "whole ones alone";
  }
}

TEST_F(VotedStoreTest, WhatWasPromisedIsKept) {
  Promise(kTheirs);
  const std::string late =
      EncodeVoted({.accepted = {kOurs, 9}, .promised = kOurs, .record = RecordWith(1, "late")});
  const auto refused = Execute(2, JoinVerb{late});
  EXPECT_THAT(Brief(refused), ElementsAre("2 durable busy"));
  EXPECT_EQ(refused.front().reply, kKey);
  EXPECT_EQ(refused.front().promised, kTheirs.number);
  EXPECT_THAT(Brief(Execute(3, Command({"SET", "late"}, kOurs))), ElementsAre("3 applied busy"));
  Execute(4, PromiseVerb{.round = kOurs});
  EXPECT_EQ(Held().promised, kTheirs);
  // Also when the power fails, once it was told.
  Crash();
  EXPECT_EQ(Held().promised, kTheirs);
  EXPECT_EQ(Held().record, "");
}

TEST_F(VotedStoreTest, AChangeOfWhatWasReadFailsOnceItIsAnother) {
  Promise(kOurs);
  EditVerb set = Command({"SET", "a"}, kOurs);
  set.others = {std::string(EncodeVoted({.promised = kOurs}))};
  Execute(2, set);
  Settle();
  const CausalContext read = DecodeRecord(*Execute(3, ReadVerb{}).front().record)->context();
  EditVerb replace = Command({"SET", "b"}, kOurs);
  replace.seen = read;
  EXPECT_THAT(Brief(Execute(4, replace)), ElementsAre("4 applied"));
  replace = Command({"SET", "c"}, kOurs);
  replace.seen = read;
  const auto refused = Execute(5, replace);
  EXPECT_THAT(Brief(refused), ElementsAre("5 applied conflict"));
  EXPECT_TRUE(refused.front().twin_of.IsNone());
  Settle();
  EXPECT_THAT(Values(), ElementsAre("b"));
}

TEST(Outcomes, NoCommandThatWasDoneIsTakenForNewHoweverManyClientsThereAre) {
  const WallTime now(std::chrono::hours(1));
  for (const uint64_t clients : {1U, 60U, 100U, 128U, 200U}) {
    Outcomes outcomes;
    for (uint64_t sequence = 1; sequence <= 3; ++sequence) {
      for (uint64_t client = 1; client <= clients; ++client) {
        outcomes.Add({{client, sequence}, now, "reply", Outcome::State::kCommand}, sequence);
        outcomes = *Outcomes::Decode(outcomes.Encode());
      }
    }
    for (uint64_t client = 1; client <= clients; ++client) {
      EXPECT_FALSE(outcomes.ReplyTo({client, 1}, true, now).has_value()) << clients;
      if (clients > Outcomes::kMax) continue;
      EXPECT_EQ(*outcomes.ReplyTo({client, 3}, true, now), "reply") << clients;
      EXPECT_EQ(*outcomes.ReplyTo({client, 4}, true, now), std::nullopt) << clients;
    }
  }
}

TEST(Outcomes, AllOfATransactionStayOrGoTogether) {
  for (const bool committed : {false, true}) {
    Outcomes outcomes;
    for (uint64_t i = 1; i <= 3; ++i) {
      outcomes.Add({{1, i}, WallTime(), "reply", Outcome::State::kCommand, /*tentative=*/i > 1}, 0);
    }
    outcomes.Settle(committed);
    outcomes.Settle(false);  // the next transaction
    EXPECT_NE(outcomes.Find({1, 1}), nullptr);
    EXPECT_EQ(outcomes.Find({1, 2}) != nullptr, committed);
    EXPECT_EQ(outcomes.Find({1, 3}) != nullptr, committed);
  }
}

}  // namespace
}  // namespace eddy::storage
