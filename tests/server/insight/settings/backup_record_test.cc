#include "server/insight/settings/backup_record.h"

#include <chrono>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "server/insight/doctor/doctor_backups.h"

namespace eddy::insight::backup_record_test {
namespace {

using ::testing::HasSubstr;

WallTime Minute(int minute) { return WallTime(std::chrono::minutes(minute)); }

BackupRecord MadeAt(int minute, uint64_t every_seconds = 300) {
  return {.made = BackupEvent{
              .at = Minute(minute), .destination = "/vault", .every_seconds = every_seconds}};
}

nlohmann::ordered_json ProcessWith(const BackupRecord& record, int now) {
  return {{"backups", BackupView{record, Minute(now)}.ToJson()}};
}

Finding FindingFor(const BackupRecord& record, int now,
                   const nlohmann::ordered_json& recovery = nullptr) {
  std::vector<NodeFacts> nodes(1);
  nodes.front().process = ProcessWith(record, now);
  Diagnosis diagnosis(nodes);
  ExamineBackups(&diagnosis, recovery);
  return diagnosis.Take().at(0);
}

TEST(BackupRecord, ARoundThatTakesLongerThanItsIntervalIsAFindingWithTheRealLoss) {
  BackupRecord record = MadeAt(1);
  record.round = BackupEvent{.at = Minute(8), .every_seconds = 300, .took_seconds = 420};
  EXPECT_THAT(FindingFor(record, 9).text, HasSubstr("can cost the writes of 14 min"));
  EXPECT_FALSE((BackupView{record, Minute(60)}.IsSlow())) << "the service has stopped";
  record.round->took_seconds = 300;
  EXPECT_FALSE((BackupView{record, Minute(9)}.IsSlow()));
}

TEST(BackupRecord, JoinIsCommutativeAssociativeAndIdempotent) {
  const std::vector<BackupRecord> records = {
      {}, MadeAt(1), MadeAt(1, 60), MadeAt(2), {.verified = MadeAt(3).made}};
  const auto join = [](BackupRecord left, const BackupRecord& right) {
    left.Join(right);
    return left;
  };
  for (const BackupRecord& a : records) {
    EXPECT_TRUE(join(a, a) == a);
    for (const BackupRecord& b : records) {
      EXPECT_TRUE(join(a, b) == join(b, a));
      for (const BackupRecord& c : records) EXPECT_TRUE(join(join(a, b), c) == join(a, join(b, c)));
    }
  }
}

TEST(BackupRecord, NeitherAnOutdatedNodeNorAWrongClockHidesTheLastBackup) {
  BackupView view = BackupView::OfProcesses({ProcessWith(MadeAt(1), 10), ProcessWith(MadeAt(7), 10),
                                             ProcessWith(MadeAt(997), 1000)})
                        .value_or(BackupView());
  EXPECT_THAT(view.Say(), HasSubstr("the writes of the last 3 min"));
  EXPECT_TRUE(view.RecordAt(Minute(20)) == MadeAt(17));
  view.HideDetails();
  EXPECT_FALSE(view.ToJson().dump().contains("vault"));
}

TEST(BackupRecord, TheDoctorWarnsOfLateFailedAndDamagedBackupsButNotOfNone) {
  EXPECT_EQ(FindingFor({}, 10).weight, Weight::kGood);
  EXPECT_EQ(FindingFor(MadeAt(0), 15).weight, Weight::kGood);
  EXPECT_EQ(FindingFor(MadeAt(0), 16).weight, Weight::kWarning);
  EXPECT_EQ(FindingFor(MadeAt(0, 0), 26 * 60).weight, Weight::kGood);
  EXPECT_EQ(FindingFor(MadeAt(0, 0), 27 * 60).weight, Weight::kWarning);
  const BackupEvent error{.at = Minute(5), .error = "the cause"};
  EXPECT_THAT(FindingFor({.failed = error}, 9).text, HasSubstr("the cause"));
  EXPECT_EQ(FindingFor({.made = MadeAt(6).made, .failed = error}, 9).weight, Weight::kGood);
  EXPECT_THAT(FindingFor({.made = MadeAt(6).made, .verified = error}, 9).text,
              HasSubstr("is damaged"));
}

TEST(BackupRecord, TheDoctorWarnsOfDepartedHistoryUnlessABackupIsRecent) {
  const auto recovery =
      nlohmann::ordered_json::parse(R"({"departed":{"members":["n2","n3"],"since_ms":3600000}})");
  EXPECT_THAT(FindingFor({}, 61, recovery).text, HasSubstr("n2 and n3 has shortened"));
  EXPECT_EQ(FindingFor(MadeAt(0, 0), 61, recovery).weight, Weight::kWarning);
  EXPECT_EQ(FindingFor(MadeAt(56), 61, recovery).weight, Weight::kGood);
  EXPECT_THAT(FindingFor(MadeAt(90), 91, recovery).text, HasSubstr("only backups from before"));
}

TEST(BackupRecord, BucketsThatTheLastBackupLacksAreNamedWithTheirAge) {
  BackupRecord record = MadeAt(0);
  record.partial = MadeAt(60).made;
  record.partial->without = {"n3"};
  record.partial->gaps = {{.buckets = {"pages"}, .count = 1, .behind_seconds = 3600},
                          {.buckets = {"fresh"}, .count = 1}};
  const std::string text = FindingFor(record, 62).text;
  EXPECT_THAT(text, HasSubstr("of bucket 'pages' is 1 h 2 min old; there is no good backup of"));
  EXPECT_FALSE(text.contains("OVERDUE"));
  EXPECT_THAT(FindingFor(record, 90).text, HasSubstr("OVERDUE"));
  BackupView view{record, Minute(62)};
  view.HideDetails();
  EXPECT_FALSE(view.ToJson().dump().contains("pages"));
  record.Join(MadeAt(61));
  EXPECT_EQ(FindingFor(record, 62).weight, Weight::kGood);
}

TEST(BackupRecord, AdviceOpensTheDestinationAsItsServiceDoes) {
  BackupRecord record = MadeAt(1);
  record.made->id = "ID";
  record.made->options = {{"--key-file", "/my key"}, {"--s3-sse", "AES256"}};
  record.verified = BackupEvent{.at = Minute(2), .destination = "/vault", .error = "the cause"};
  EXPECT_THAT(FindingFor(record, 3).commands,
              ::testing::ElementsAre(
                  "eddyctl backup create /vault --key-file '/my key' --s3-sse AES256 --full",
                  "eddyctl backup verify /vault --key-file '/my key'"));
  std::vector<NodeFacts> nodes(1);
  nodes.front().process = ProcessWith(record, 3);
  EXPECT_EQ(CommandToRestoreLoss(Diagnosis(nodes)).text(),
            "eddyctl backup restore /vault --key-file '/my key' --s3-sse AES256 --backup ID");
}

TEST(BackupRecord, TheRecordOfThePreviousReleaseIsRead) {
  const auto view = BackupView::FromJson(nlohmann::ordered_json::parse(
      R"({"now_ms":0,"verified":null,"failed":null,"made":{"at_ms":60000,"id":"",
          "destination":"/vault","without":[],"every_seconds":300,"error":""}})"));
  EXPECT_TRUE(view && view->record == MadeAt(1));
}

TEST(BackupRecord, ADamagedBackupIsNotCalledGood) {
  BackupView view{MadeAt(1), Minute(3)};
  view.record.verified = BackupEvent{.at = Minute(2), .id = "ID", .error = "the cause"};
  EXPECT_THAT(view.Say(), HasSubstr("backup ID was found DAMAGED"));
  EXPECT_FALSE(view.Say().contains("good"));
}

}  // namespace
}  // namespace eddy::insight::backup_record_test
