#include "model/record/seen.h"

#include <rapidcheck.h>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "tests/model/record/generators.h"

namespace eddy::lattice {
namespace {

Record RecordWith(uint64_t actor, uint64_t counter) {
  Record record;
  record.Put({}, {.dot = {Actor(actor), counter}, .timestamp = {}, .value = "v"}, {});
  return record;
}

TEST(Seen, IsInWhatHoldsTheWriteAndNotInWhatLacksIt) {
  const Seen seen = Seen::Of(RecordWith(1, 5));
  Record more = RecordWith(1, 5);
  more.Join(RecordWith(2, 3));
  EXPECT_TRUE(seen.IsIn(more));
  EXPECT_FALSE(seen.IsIn(RecordWith(2, 3)));
  EXPECT_FALSE(seen.IsIn({}));
  EXPECT_TRUE(Seen().IsIn({}));
}

TEST(Seen, KnowsThatADeletedValueIsGone) {
  const Record before = RecordWith(1, 5);
  Record after = before;
  after.Delete(after.context());
  EXPECT_FALSE(Seen::Of(after).IsIn(before));
  EXPECT_TRUE(Seen::Of(before).IsIn(after));
}

TEST(Seen, RefusesWhatWouldTakeForEverToGoThrough) {
  CausalContext endless;
  endless.Add({Actor(1), 0, UINT64_MAX});
  const Seen seen{.context = endless, .there = endless};
  EXPECT_EQ(seen.Encode(), "");
  std::string forged = "\1";
  endless.AppendTo(&forged);
  endless.AppendTo(&forged);
  EXPECT_EQ(Seen::Decode(forged).error().code, Code::kInvalidArgument);
  EXPECT_FALSE(Seen::Decode("").has_value());
}

RC_GTEST_PROP(Seen, IsInARecordThatIncludesTheOneThatWasShown,
              (const Record& shown, const Record& other)) {
  Record joined = shown;
  joined.Join(other);
  RC_ASSERT(Seen::Of(shown).IsIn(joined));
  if (Seen::Of(shown).IsIn(other)) RC_ASSERT(Seen::Of(joined) == Seen::Of(other));
}

RC_GTEST_PROP(Seen, OfTwoRecordsIsWhatTheirJoinShows, (const Record& a, const Record& b)) {
  Record joined = a;
  joined.Join(b);
  Seen seen = Seen::Of(a);
  seen.Join(Seen::Of(b));
  RC_ASSERT(seen == Seen::Of(joined));
}

RC_GTEST_PROP(Seen, ReadsWhatItWrites, (const Record& record)) {
  const Seen seen = Seen::Of(record);
  RC_ASSERT(*Seen::Decode(seen.Encode()) == seen);
}

}  // namespace
}  // namespace eddy::lattice
