#include <chrono>
#include <cstdlib>
#include <ctime>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "base/random.h"
#include "ring/coverage.h"
#include "ring/planner.h"
#include "storage/features/log/log_row.h"
#include "storage/features/undo/rewound_engine.h"
#include "storage/identity.h"
#include "storage/memory_engine.h"
#include "storage/records/record_codec.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/temp_dir.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/covered_times.h"
#include "tools/backup/create/backup_coverage.h"
#include "tools/backup/history_summary.h"
#include "tools/backup/restore/rewound_nodes.h"
#include "tools/backup/typed_time.h"

namespace eddy::tools::rewind_test {
namespace {

using storage::Space;
using Rows = std::map<std::string, std::string>;

void Commit(storage::Engine* engine, const storage::WriteBatch& batch) {
  ASSERT_TRUE(engine->Write(batch, storage::Logging::kLogged));
}

storage::Write PageWith(const std::string& key, const storage::UndoImage& image) {
  std::string page;
  storage::BeginUndoPage(WallTime(), &page);
  storage::AppendUndoImage(image, &page);
  storage::SealRow(key, &page);
  return {Space::kUndo, key, page};
}

// In scans of a few rows, as a restore reads them.
Rows RowsIn(storage::Engine* engine, Space space) {
  Rows rows;
  for (int left = 0; left == 0;) {
    left = 30;
    const std::string from = rows.empty() ? "" : rows.rbegin()->first + '\0';
    const auto visit = [&](std::string_view key, std::string_view row) {
      EXPECT_TRUE(left > 0 && (rows.empty() || rows.rbegin()->first < key));
      rows.emplace(key, row);
      return --left > 0;
    };
    EXPECT_TRUE(engine->Scan(space, from, {}, visit));
  }
  return rows;
}

TEST(Rewind, ReturnsToEveryTickInMemoryAndOnDisk) {
  for (uint64_t target = 1; target <= 5; ++target) {
    Random random(target);
    const TempDir directory;
    auto engine = std::make_unique<storage::MemoryEngine>();
    Rows records;
    Rows then;
    for (uint64_t tick = 1; tick <= 5; ++tick) {
      for (uint32_t number = 0; number < 100; ++number) {
        const std::string key = "some key " + std::to_string(random.Below(80));
        std::string& record = records[key];
        const auto page = PageWith(storage::UndoPageKey(tick, number), {Space::kData, key, record});
        record = random.Chance(1, 3) ? "" : std::string(900, 'x') + std::to_string(random.Next());
        const storage::UndoImage after{Space::kData, key, record};
        Commit(engine.get(), {page, {Space::kData, key, after.Row()}});
      }
      if (tick == target) then = RowsIn(engine.get(), Space::kData);
    }
    storage::RewindOptions options{.tick = target, .segment_bytes = 20'000};
    if (target == 2) {
      options.make_scratch = [&]() -> Result<std::unique_ptr<storage::Engine>> {
        return storage::RocksEngine::Open({.path = directory.path().string()}).value();
      };
    }
    const auto rewound = storage::Rewind(std::move(engine), options).value();
    EXPECT_TRUE(RowsIn(rewound.get(), Space::kData) == then) << target;
    for (const auto& [key, record] : records) {
      std::string row;
      const auto found = rewound->Get(Space::kData, key, storage::Tier::kDisk, &row).value();
      EXPECT_EQ(found == storage::Presence::kFound, then.contains(key));
      EXPECT_EQ(row, then[key]);
    }
  }
}

TEST(Rewind, FailsOnlyForACorruptPageAfterTheTick) {
  for (const uint64_t tick : {6U, 7U}) {
    auto engine = std::make_unique<storage::MemoryEngine>();
    Commit(engine.get(), {{Space::kUndo, storage::UndoPageKey(7, 0), "this is not a page"}});
    const auto rewound = storage::Rewind(std::move(engine), {.tick = tick});
    EXPECT_EQ(rewound.has_value(), tick == 7);
  }
}

TEST(RewindCoverage, CountsMachinesInEachRegionOfTheBucket) {
  const auto two = [](const std::string& region, size_t) { return region == "us" ? 0U : 2U; };
  std::vector<ring::MemberHistory> members = {
      {"a", "eu", 10U}, {"b", "eu", 20U}, {"c", "eu"}, {"c", "eu"}, {"d", "us"}};
  EXPECT_EQ(ring::EarliestCoveredTick(members, two), 20U);
  members.push_back({"e", "asia", 30U});
  EXPECT_EQ(ring::EarliestCoveredTick(members, two), 30U);
  members.push_back({"a", "eu"});
  EXPECT_FALSE(ring::EarliestCoveredTick(members, two));
}

TEST(RewindCoverage, CountsTheReplicasOfEachPartition) {
  ring::PlanRequest request;
  for (uint64_t i = 0; i < 6; ++i) {
    ring::Member& member = request.members.emplace_back();
    member.id = {.high = 1, .low = i};
    member.name = "n" + std::to_string(i);
    member.zone = "z" + std::to_string(i % 3);
    member.weight = 100;
  }
  const ring::Layout layout = ring::PlanLayout(request).value().layout;
  BucketSettings::Own own;
  const auto suffice = [&](const std::vector<uint64_t>& numbers) {
    std::set<NodeId> nodes;
    for (const uint64_t number : numbers) nodes.insert({.high = 1, .low = number});
    return HoldAllWrites(nodes, layout, BucketSettings(own));
  };
  EXPECT_TRUE(suffice({0, 1, 3, 4}));
  EXPECT_FALSE(suffice({0, 1, 3}));
  own["cache"]["w"] = "1";
  EXPECT_FALSE(suffice({0, 1, 2, 3, 4}));
  EXPECT_TRUE(suffice({0, 1, 2, 3, 4, 5}));
}

// Three nodes, whose histories of `carts` begin at the ticks 10, 20 and 30.
RewoundNodes ThreeNodesAt(uint64_t tick) {
  std::vector<ring::Member> members(3);
  for (uint64_t i = 0; i < members.size(); ++i) {
    members[i].id = {.high = 1, .low = i + 1};
    members[i].name = "n" + std::to_string(i + 1);
  }
  RewoundNodes nodes({.tick = tick}, members);
  Random random(1);
  for (const ring::Member& member : members) {
    auto engine = std::make_unique<storage::MemoryEngine>();
    EXPECT_TRUE(storage::OpenIdentity(engine.get(), {"eddy", member.name, member.id}, &random));
    storage::UndoState state;
    state.clock = storage::HistoryClock(40, {});
    state.windows["carts"] = {.mode = storage::UndoWindow::Mode::kOn, .since = 10 * member.id.low};
    Commit(engine.get(), {state.StateRow(), state.TickRow()});
    const Status added = nodes.Add({.name = member.name, .engine = std::move(engine)});
    EXPECT_TRUE(added);
  }
  return nodes;
}

TEST(RewindCoverage, LeavesOutANodeWhoseHistoryIsTooShort) {
  const std::vector<std::string> carts = {"carts"};
  BucketSettings::Own own;
  EXPECT_EQ(ThreeNodesAt(15).FirstCoveredTick(carts, BucketSettings(own)), 20U);
  EXPECT_EQ(ThreeNodesAt(25).FirstCoveredTick(carts, BucketSettings(own)), 25U);
  EXPECT_THAT(ThreeNodesAt(25).Missing(carts, BucketSettings(own)), ::testing::ElementsAre("n3"));
  EXPECT_EQ(ThreeNodesAt(25).TakeReadable(carts).size(), 2U);
  own["carts"]["w"] = "1";
  EXPECT_EQ(ThreeNodesAt(25).FirstCoveredTick(carts, BucketSettings(own)), 30U);
}

// Covers `carts` between these seconds. One of its three clocks is 50 seconds behind.
FoundBackup BackupCovering(uint64_t from, uint64_t to) {
  auto answer = nlohmann::ordered_json::parse(R"({"offsets": [], "buckets": [{
      "bucket_base64": "Y2FydHM=", "deletes": [{"tick": 150, "keys": 7, "everything": false}]}]})");
  answer["buckets"].front()["since"] = from - 1;
  std::vector<ShownHistory> members;
  for (const char* name : {"n1", "n2", "n3"}) members.push_back({name, "", answer});
  members.front().answer["offsets"].push_back({{"tick", 60}, {"seconds", 50}});
  BackupManifest manifest;
  manifest.id = "b";
  manifest.history = SummarizeHistory(to - 1, members, BucketSettings()).value();
  return {.path = "b", .manifest = DecodeManifest(EncodeManifest(manifest))};
}

TEST(CoveredTimes, ChooseTheEarliestBackupOrTheNearestTime) {
  const std::vector backups = {BackupCovering(100, 200), BackupCovering(160, 300),
                               BackupCovering(400, 500)};
  const RewindTarget carts{.bucket = "carts"};
  EXPECT_EQ(ChooseBackupAt(backups, carts, 99), nullptr);
  EXPECT_EQ(ChooseBackupAt(backups, carts, 100), &backups.front());
  EXPECT_EQ(ChooseBackupAt(backups, carts, 200), &backups.front());
  EXPECT_EQ(ChooseBackupAt(backups, carts, 201), &backups[1]);
  EXPECT_EQ(ChooseBackupAt(backups, carts, 301), nullptr);
  EXPECT_EQ(NearestCoveredTime(backups, carts, 340), 300U);
  EXPECT_EQ(NearestCoveredTime(backups, carts, 360), 400U);
  EXPECT_FALSE(NearestCoveredTime(backups, {.table = "carts"}, 100));
}

TEST(Thinning, KeepsTheLastBackupBeforeALossAndOneThatCannotBeRead) {
  BackupList list;
  for (int second = 0; second < 4; ++second) {
    FoundBackup& backup = list.backups.emplace_back(BackupCovering(100, 200));
    backup.path = backup.manifest->id = BackupIdAt(WallTime(std::chrono::seconds(second)));
    backup.cluster_id = "ours";
    backup.manifest->without.emplace_back(second < 2 ? "n1" : "the lost replicas");
  }
  EXPECT_THAT(PlanPrune(list, {}, {}).value().Report().kept,
              ::testing::ElementsAre(list.backups[1].path, list.backups[3].path));
  list.backups[0].manifest = Fail(Code::kIo, "stale file handle");
  EXPECT_THAT(PlanPrune(list, {}, {}).value().Report().removed,
              ::testing::ElementsAre(list.backups[2].path));
}

TEST(Thinning, KeepsRecentHourlyAndDailyBackupsAndEveryCoveredTime) {
  constexpr uint64_t kHour = 3600;
  constexpr uint64_t kReplacedAt = 60 * kHour + kHour / 2;
  BackupList list;
  for (uint64_t now = kHour; now <= 73 * kHour; now += kHour / 4) {
    FoundBackup& backup =
        list.backups.emplace_back(BackupCovering(now > kReplacedAt ? kReplacedAt : 100, now));
    backup.manifest->created_at = WallTime(std::chrono::seconds(now));
    backup.path = backup.manifest->id = BackupIdAt(backup.manifest->created_at);
    backup.cluster_id = now <= kHour + kHour / 4 ? "lost" : "ours";
    if (now == 48 * kHour) backup.manifest->without.emplace_back("n3");
    list = PlanPrune(
               list,
               {.keep = 2,
                .progress = {},
                .periods = {.hours = 3, .days = 2},
                .thinning = Thinning{.newest_id = backup.path, .covered_from = 0, .adopts = true}},
               {})
               .value()
               .kept;
  }
  std::vector<std::string> times;
  times.reserve(list.backups.size());
  for (const FoundBackup& backup : list.backups) times.push_back(backup.path.substr(7, 6));
  EXPECT_THAT(times, ::testing::ElementsAre("1T0100", "1T0115", "3T0015", "3T1230", "3T2300",
                                            "4T0000", "4T0045", "4T0100"));
}

TEST(CoveredTimes, ChooseABackupThatCoversATableThatWasCreatedAgain) {
  std::vector backups = {BackupCovering(100, 200), BackupCovering(100, 300)};
  const BucketHistory deleted{.bucket = "first", .table = "gone", .since = 99};
  const BucketHistory successor{.bucket = "second", .table = "gone", .since = 190};
  backups.front().manifest->history->buckets.push_back(deleted);
  backups.back().manifest->history->buckets.push_back(deleted);
  backups.back().manifest->history->buckets.push_back(successor);
  const RewindTarget gone{.table = "gone"};
  EXPECT_EQ(ChooseBackupAt(backups, gone, 150), &backups.front());
  EXPECT_EQ(ChooseBackupAt(backups, gone, 200), &backups.back());
}

TEST(CoveredTimes, AreListedWithTheirDeletesAndNamedWhenPruned) {
  const std::vector backups = {BackupCovering(100, 200), BackupCovering(160, 300)};
  EXPECT_THAT(DescribeCoverage(backups),
              ::testing::ElementsAre(
                  "bucket 'carts': any time from 1970-01-01T00:01:40Z to 1970-01-01T00:05:00Z",
                  "  1970-01-01T00:02:30Z  deleted keys: about 7"));
  const BackupList removed{.backups = {backups.front()}, .partials = {}};
  EXPECT_THAT(DescribeLostCoverage(removed, std::span(backups).subspan(1)),
              ::testing::ElementsAre(::testing::EndsWith("00:01:40Z to 1970-01-01T00:02:39Z")));
  EXPECT_TRUE(DescribeLostCoverage(removed, backups).empty());
}

TEST(TypedTime, AcceptsTheUsualFormsAndGuessesNothing) {
  constexpr uint64_t kSecond = 1'772'361'660;
  const WallTime now{std::chrono::seconds(kSecond + 5400)};
  EXPECT_EQ(FormatUnixSecond(kSecond), "2026-03-01T10:41:00Z");
  for (const char* text :
       {"2026-03-01T10:41:00Z", "2026-03-01 16:11+05:30", "2026-02-28T23:41:00,9-11",
        "2026-03-01 11:41:00 +0100", "20260301T104100.123Z", "2026-03-01 10:41 UTC", "1772361660",
        "@1772361660.5", "1772361660999", "90m ago", "1h30m ago", "1 hour 30 minutes ago", "10:41Z",
        "today 12:41 UTC+2", "yesterday 23:41 gmt-11", "2026-03-01 9:41 -1"}) {
    EXPECT_EQ(ParseTypedTime(text, now).value_or(0), kSecond) << text;
  }
  for (const char* text : {"", "10m", "ago", "10 ago", "5ms ago", "1 month ago", "999999999d ago",
                           "20260301", "10", "1041", "10:4", "yesterday", "13:41 pm", "10:41 UTC+",
                           "2026-02-30T10:41Z", "2026-03-01T24:00Z", "2026-03-01T10:41Z+1"}) {
    EXPECT_FALSE(ParseTypedTime(text, now)) << text;
  }
}

TEST(TypedTime, ReadsWhatProgramsPrintOrNamesTheAmbiguity) {
  const WallTime now{std::chrono::seconds(1'772'361'660 + 5400)};
  const auto read = [now](std::string_view text) {
    const auto second = ParseTypedTime(text, now);
    return second ? FormatUnixSecond(*second) : second.error().text;
  };
  for (const char* text :
       {"Sun Mar  1 10:41:00 UTC 2026", "Sun Mar  1 11:41:00 AM CET 2026",
        "Sun Mar  1 13:41:00 +03 2026", "Sun 01 Mar 2026 07:41:00 PM JST",
        "Sun, 01 Mar 2026 10:41:00 GMT", "[01/Mar/2026:11:41:00 +0100]", "2026/03/01 10:41:00 UTC",
        "Mar  1 10:41:00 UTC", "01 Mar 2026 10:41:00.123 UTC", "01/Mar/2026:10:41:00 +0000",
        "Sun  1 Mar 10:41:00 GMT 2026", "12:41 am HST", "1.5h ago", "-90m", "now-1h30m",
        "1772361660000000000"}) {
    EXPECT_EQ(read(text), "2026-03-01T10:41:00Z") << text;
  }
  EXPECT_EQ(read("2026-03-01 UTC"), "2026-03-01T00:00:00Z");
  EXPECT_EQ(read("Dec 31 23:00:00 UTC"), "2025-12-31T23:00:00Z");
  for (const char* text :
       {"03/01/2026 10:41", "2/28/2026", "Mon Mar 1 10:41:00 UTC 2026", "10:41 XYZ"}) {
    EXPECT_THAT(read(text), ::testing::HasSubstr("is ambiguous"));
  }
}

TEST(TypedTime, ALocalTimeIsTheLatestOneAndNeverAGuess) {
  const char* const zone = std::getenv("TZ");
  const std::optional<std::string> former =
      zone == nullptr ? std::nullopt : std::optional<std::string>(zone);
  ASSERT_EQ(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
  const WallTime now{std::chrono::seconds(ParseTypedTime("2026-10-25T09:00Z", WallTime()).value())};
  const auto read = [now](std::string_view text) {
    const auto second = ParseTypedTime(text, now);
    return second ? FormatUnixSecond(*second) : second.error().text;
  };
  EXPECT_EQ(read("9:41"), "2026-10-25T08:41:00Z");
  EXPECT_EQ(read("10:41"), "2026-10-24T08:41:00Z");
  EXPECT_EQ(read("yesterday 9:41"), "2026-10-24T07:41:00Z");
  EXPECT_THAT(read("2:30"), ::testing::HasSubstr("2026-10-25T02:30:00+02:00 for the first"));
  EXPECT_THAT(read("2026-10-25 02:30"), ::testing::HasSubstr("02:30:00+01:00 for the second"));
  EXPECT_THAT(read("2026-03-29 02:30"), ::testing::HasSubstr("skipped"));
  EXPECT_EQ(former ? setenv("TZ", former->c_str(), 1) : unsetenv("TZ"), 0);
  tzset();
}

}  // namespace
}  // namespace eddy::tools::rewind_test
