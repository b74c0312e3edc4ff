// The census against a model that reads every record, and its parts by themselves.
#include "storage/census/census.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/random.h"
#include "model/types/elements.h"
#include "storage/features/voted/outcomes.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {
namespace {

constexpr WallTime kCensusStart{std::chrono::seconds(1'700'000'000)};

WallTime CensusTime(uint64_t ms) { return kCensusStart + std::chrono::milliseconds(ms); }

// Strings, counters, elements and expiries of keys in any mix, or a tombstone.
lattice::Record AnyCensusRecord(Random* random) {
  const std::vector<std::string> fields = {"", "", "e", "e", "s", "s", "h"};
  std::vector<lattice::Sibling> siblings;
  for (uint64_t counter = 1, count = 1 + random->Below(4); counter <= count; ++counter) {
    lattice::Sibling sibling{
        .dot = {{9, 1}, counter},
        .timestamp = {(static_cast<uint64_t>(kCensusStart.time_since_epoch().count()) << 16) +
                      random->Below(3)},
        .value = std::string(random->Below(20), 'v'),
        .field = fields[random->Below(fields.size())]};
    if (sibling.field == "s" || sibling.field == "h") sibling.field += std::to_string(counter);
    if (random->Chance(1, 2)) sibling.expires_at = CensusTime(1 + random->Below(100));
    siblings.push_back(std::move(sibling));
  }
  lattice::Record record;
  record.Edit({{9, 1}, {}}, {}, std::move(siblings));
  if (random->Chance(1, 5)) record.Delete(record.context());
  return record;
}

bool IsVisibleAt(const std::string& encoded, WallTime now) {
  const lattice::Record record = *DecodeRecord(encoded);
  return types::Elements(record, now).type() != types::Type::kNone;
}

TEST(Lifetime, EndsWhenCommandsNoLongerFindTheKey) {
  Random random(1);
  for (int i = 0; i < 2000; ++i) {
    const std::string encoded = EncodeRecord(AnyCensusRecord(&random));
    const WallTime now = CensusTime(random.Below(110));
    const Lifetime lifetime = LifetimeOf(encoded, false);
    ASSERT_EQ(lifetime.visible_until > now, IsVisibleAt(encoded, now)) << i;
    ASSERT_GE(lifetime.garbage_at, lifetime.visible_until);
  }
}

TEST(TokenSchedule, StaysWithinItsSizeAndLosesNoToken) {
  Random random(2);
  TokenSchedule schedule(2, 50);
  std::vector<std::pair<uint64_t, WallTime>> added;
  for (int i = 0; i < 2000; ++i) {
    added.emplace_back(random.Below(100'000), CensusTime(random.Below(1000)));
    schedule.Add(1, added.back().first, added.back().second);
    ASSERT_LE(schedule.size(), 50U);
  }
  std::vector<TokenSpan> spans;
  schedule.Take(1, CensusTime(5), &spans);
  for (const auto& entry : added) {
    const auto holds = [&](TokenSpan span) {
      return span.first <= entry.first && entry.first <= span.last;
    };
    EXPECT_TRUE(entry.second > CensusTime(5) || std::ranges::any_of(spans, holds));
  }
  EXPECT_GT(schedule.next_due(1), CensusTime(5));
}

TEST(TokenSchedule, ReadsALargeDatabaseAboutOnceForEachSchedulesWorthOfExpiries) {
  constexpr size_t kSessions = 16'000;
  constexpr size_t kEntries = 1'000;
  Random random(3);
  TokenSchedule schedule(1, kEntries);
  std::map<uint64_t, WallTime> sessions;
  std::vector<uint64_t> by_expiry;
  for (size_t i = 0; i < kSessions; ++i) {
    sessions[by_expiry.emplace_back(random.Next() >> 14)] = CensusTime(i);
  }
  for (const auto& [token, due] : sessions) schedule.Add(0, token, due);
  size_t read = 0;
  for (size_t i = 0; i < 3 * kEntries; ++i) {
    std::vector<TokenSpan> spans;
    schedule.Take(0, CensusTime(i), &spans);
    NormalizeSpans(&spans);
    for (const TokenSpan span : spans) {
      for (auto row = sessions.lower_bound(span.first);
           row != sessions.end() && row->first <= span.last; ++read) {
        const bool has_expired = row->second <= CensusTime(i);
        if (!has_expired) schedule.Add(0, row->first, row->second);
        row = has_expired ? sessions.erase(row) : std::next(row);
      }
    }
    ASSERT_FALSE(sessions.contains(by_expiry[i])) << i;
    ASSERT_LE(schedule.size(), kEntries);
  }
  EXPECT_LE(read, 5 * kSessions);
}

TEST(TokenSchedule, StaysExactWhileFewKeysAreDeletedAgainAndAgain) {
  TokenSchedule schedule(1, 50);
  for (uint64_t i = 0; i < 1000; ++i) schedule.Add(0, i % 3 * 10, CensusTime(i));
  std::vector<TokenSpan> spans;
  schedule.Take(0, CensusTime(1000), &spans);
  NormalizeSpans(&spans);
  EXPECT_EQ(spans, (std::vector<TokenSpan>{{0, 0}, {10, 10}, {20, 20}}));
}

TEST(TokenSchedule, CancelsOnlyWhatWasAddedBefore) {
  TokenSchedule schedule(1, 50);
  for (const uint64_t token : {1U, 2U, 3U, 4U, 5U, 2U, 6U}) schedule.Add(0, token, kCensusStart);
  schedule.Cancel(0, 2);
  schedule.Cancel(0, 6);
  schedule.Add(0, 6, kCensusStart);
  std::vector<TokenSpan> spans;
  schedule.Take(0, kCensusStart, &spans);
  EXPECT_EQ(spans, (std::vector<TokenSpan>{{1, 1}, {3, 3}, {4, 4}, {5, 5}, {6, 6}}));
  EXPECT_EQ(schedule.size(), 0U);
}

TEST(BucketTally, CountsAnExpiredKeyForLessThanAHundredthOfItsLife) {
  BucketTally tally;
  const WallTime expiry = CensusTime(3'600'001);
  tally.Replace({}, {.token = 7, .bytes = 10, .lifetime = {expiry, expiry, kCensusStart}});
  tally.Expire(expiry - std::chrono::milliseconds(1));
  EXPECT_EQ(tally.totals(), (KeyTotals{1, 1, 10, 7}));
  EXPECT_EQ(tally.Sample(0), 7U);
  tally.Expire(expiry + std::chrono::seconds(36));
  EXPECT_EQ(tally.totals(), KeyTotals());
  EXPECT_EQ(tally.Sample(0), std::nullopt);
}

TEST(RecordSeal, KeepsATimeOfDeathApartFromTheRecord) {
  std::string row = "record";
  SealRecord("key", 5, &row, kCensusStart);
  std::optional<WallTime> died_at;
  EXPECT_EQ(UnsealRecord("key", &row, &died_at), 5U);
  EXPECT_EQ(row, "record");
  EXPECT_EQ(died_at, kCensusStart);
}

TEST(Census, SchedulesReceiptsWithRemovedDataAlsoAfterARestart) {
  std::string receipts(sizeof(uint64_t), 'h');
  AppendVarint(&receipts, static_cast<uint64_t>(kCensusStart.time_since_epoch().count()));
  Outcomes outcomes;
  outcomes.SetReceipts(receipts);
  lattice::Record item;
  item.Put({}, {.dot = {.actor = {1, 1}, .counter = 1}}, {});
  const lattice::Round round{.number = 1, .proposer = {{1, 1}, 1}};
  const std::string row = EncodeVoted({.accepted = {round, 1},
                                       .promised = round,
                                       .record = EncodeRecord(item),
                                       .outcomes = outcomes.Encode()});

  Census census(0);
  std::vector<ScannedRow> rows;
  rows.push_back({EncodeKey({.token = 7, .bucket = "b", .key = "k"}), row, {}});
  ASSERT_TRUE(census.Execute({CensusBegin{0}}, {}).has_value());
  ASSERT_TRUE(census.Execute({CensusFeed{std::move(rows), ""}}, {}).has_value());
  const auto due = [&](WallTime now) {
    const GarbageTake take{.notes = {}, .partition = 0, .since = {now, now, now, now}};
    return DecodeSpans(census.Execute({take}, {}).value());
  };
  EXPECT_TRUE(due(kCensusStart - std::chrono::minutes(1)).empty());
  EXPECT_EQ(due(kCensusStart + std::chrono::minutes(1)), (std::vector<TokenSpan>{{7, 7}}));
}

// One partition whose records change at random, also between the steps of a count.
class CensusModel {
 public:
  explicit CensusModel(uint64_t seed) : random_(seed) { Follow({{"b", true}}); }

  PartitionSurvey Follow(std::vector<CensusSettings::Bucket> buckets,
                         size_t list_bytes_max = SIZE_MAX) {
    return DecodeSurvey(Run(CensusSettings{.buckets = std::move(buckets),
                                           .now = kCensusStart,
                                           .died_at = kCensusStart,
                                           .schedule_entries_max = 16,
                                           .list_bytes_max = list_bytes_max}))
        .at(0);
  }

  void ChangeSome() {
    for (uint64_t left = random_.Below(20); left > 0; --left) {
      const std::string key = EncodeKey({random_.Below(60), random_.Chance(1, 5) ? "x" : "b", "k"});
      const std::string after = random_.Chance(1, 8) ? "" : EncodeRecord(AnyCensusRecord(&random_));
      census_.Change(key, {records_[key], records_[key].size()}, after);
      records_[key] = after;
    }
  }
  void Recount() {
    Run(CensusBegin{0});
    std::string from;
    do {
      ChangeSome();
      CensusFeed feed;
      for (auto row = records_.lower_bound(from); row != records_.end(); ++row) {
        if (feed.rows.size() == 10) {
          feed.next = row->first;
          break;
        }
        if (!row->second.empty()) feed.rows.push_back({row->first, row->second, {}});
      }
      from = feed.next;
      ChangeSome();
      Run(std::move(feed));
    } while (!from.empty());
  }
  std::vector<PartitionCount> Counts(WallTime now, std::string bucket = "b") {
    return *DecodeCounts(Run(BucketCount{.bucket = std::move(bucket), .now = now}));
  }
  ListedKeys List(WallTime now, uint64_t from) {
    return DecodeListedKeys(
        Run(ListedKeysRead{"b", {0}, {.from = from, .keys_max = 7, .now = now}}));
  }
  void ExpectListAt(WallTime now) {
    std::map<uint64_t, uint64_t> listed;
    for (ListedKeys page; page.partitions_ended == 0;) {
      page = List(now, page.next);
      ASSERT_FALSE(page.has_no_list);
      for (const CacheKey& key : page.keys)
        EXPECT_TRUE(listed.emplace(key.token, key.bytes).second);
    }
    std::map<uint64_t, uint64_t> live;
    for (const auto& [key, record] : records_) {
      if (BucketIn(key) == "b" && IsVisibleAt(record, now))
        live[TokenOfKey(key)] = key.size() + record.size();
    }
    EXPECT_EQ(listed, live);
  }
  std::string TakeGrown() { return Run(GrownCachesTake()); }
  void Fill() {
    for (int i = 0; i < 10; ++i) ChangeSome();
    Recount();
  }
  void ExpectCountAt(WallTime now) {
    uint64_t keys = 0;
    uint64_t bytes = 0;
    for (const auto& [key, record] : records_) {
      if (BucketIn(key) != "b" || !IsVisibleAt(record, now)) continue;
      ++keys;
      bytes += key.size() + record.size();
    }
    const std::vector<PartitionCount> counts = Counts(now);
    EXPECT_EQ(counts.empty() ? 0 : counts[0].totals.keys, keys);
    EXPECT_EQ(counts.empty() ? 0 : counts[0].totals.bytes, bytes);
  }
  void ExpectAllGarbageScheduled(WallTime now) {
    const std::vector<TokenSpan> spans =
        DecodeSpans(Run(GarbageTake{.notes = {}, .partition = 0, .since = {now, now, now, now}}));
    for (const auto& [key, record] : records_) {
      if (record.empty() || LifetimeOf(record, false).garbage_at > now) continue;
      EXPECT_TRUE(std::ranges::any_of(spans, [token = TokenOfKey(key)](TokenSpan span) {
        return span.first <= token && token <= span.last;
      }));
    }
  }

 private:
  template <class Step>
  std::string Run(Step step) {
    return *census_.Execute({std::move(step)}, {});
  }

  Random random_;
  Census census_{0};
  std::map<std::string, std::string> records_;
};

TEST(Census, AgreesWithReadingEveryRecord) {
  for (uint64_t seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE(seed);
    CensusModel model(seed);
    model.ChangeSome();
    EXPECT_FALSE(model.Counts(kCensusStart).at(0).counted);
    for (uint64_t ms = 0; ms < 120; ms += 10) {
      if (ms % 50 == 0) model.Recount();
      model.ChangeSome();
      model.ExpectCountAt(CensusTime(ms));
      model.ExpectListAt(CensusTime(ms));
    }
    model.ExpectAllGarbageScheduled(CensusTime(50));
  }
}

TEST(Census, CountsANewEmptyBucketAtOnceAndKeepsTheOtherCounts) {
  CensusModel model(1);
  model.Fill();
  EXPECT_FALSE(model.Follow({{"a", true}, {"b", true}}).outdated);
  EXPECT_TRUE(model.Counts(kCensusStart, "a").empty());
  model.ChangeSome();
  model.ExpectCountAt(kCensusStart);
  model.ExpectListAt(kCensusStart);
}

TEST(Census, ReadsAPartitionAgainForANewBucketThatHasKeys) {
  CensusModel model(1);
  model.Fill();
  const PartitionSurvey survey = model.Follow({{"b", true}, {"x", true}});
  EXPECT_TRUE(survey.counted && survey.outdated);
  EXPECT_FALSE(model.Counts(kCensusStart, "x").at(0).counted);
  model.ExpectCountAt(kCensusStart);
  model.Recount();
  EXPECT_GT(model.Counts(kCensusStart, "x").at(0).totals.keys, 0U);
  EXPECT_FALSE(model.Follow({{"b", true}, {"x", true}}).outdated);
}

TEST(Census, DropsAListThatOutgrowsItsMemoryAndStillCounts) {
  CensusModel model(1);
  model.Follow({{"b", true}}, 500);
  model.Fill();
  EXPECT_TRUE(model.List(kCensusStart, 0).has_no_list);
  model.ExpectCountAt(kCensusStart);
}

TEST(Census, NamesACacheOnceAfterItHasGrown) {
  CensusModel model(1);
  model.Fill();
  EXPECT_EQ(model.TakeGrown(), "\1b");
  EXPECT_EQ(model.TakeGrown(), "");
}

}  // namespace
}  // namespace eddy::storage
