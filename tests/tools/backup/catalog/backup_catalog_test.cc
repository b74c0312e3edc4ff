// Which cluster a restore means, which backup supplies a bucket, and which backups stay.
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/backup/backup_place.h"
#include "tools/backup/catalog/backup_notes.h"
#include "tools/backup/catalog/bucket_sources.h"
#include "tools/backup/catalog/cluster_lineage.h"

namespace eddy::tools::backup_catalog_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Day 0 is Thursday, 1 January 1970.
WallTime Day(int day) { return WallTime(std::chrono::days(day)); }
std::string IdOfDay(int day) { return BackupIdAt(Day(day)); }

FoundBackup BackupOf(const std::string& cluster, int day, BackupNotes notes = {}) {
  BackupManifest manifest;
  manifest.id = IdOfDay(day);
  manifest.created_at = Day(day);
  for (const auto& [name, coverage] : notes.buckets) {
    if (!coverage.is_covered) manifest.without = {"n3"};
  }
  return {
      .path = manifest.id, .manifest = manifest, .cluster_id = cluster, .notes = std::move(notes)};
}

// "bank" and "locks" can share a transaction.
BackupNotes Lacking(const std::vector<std::string>& names) {
  BackupNotes notes{.buckets = {{"", {true, false}},
                                {"bank", {true, true}},
                                {"locks", {true, true}},
                                {"pages", {true, false}}}};
  for (const std::string& name : names) notes.buckets[name].is_covered = false;
  return notes;
}

std::vector<std::string> Kept(const BackupList& list, const PruneOptions& options,
                              const BackupClaims& claims = {}) {
  return PlanPrune(list, options, claims).value().Report().kept;
}

TEST(BackupNotes, SurviveTheirEncodingAndAreEmptyIfDamaged) {
  BackupNotes notes = Lacking({"pages"});
  notes.ancestors = {{"a", IdOfDay(1)}};
  std::string text = notes.Encode();
  EXPECT_TRUE(BackupNotes::Decode(text) == notes);
  text.replace(text.find("pages"), 1, "c");
  for (const std::string& damaged : {text, std::string("[]"), std::string()})
    EXPECT_TRUE(BackupNotes::Decode(damaged) == BackupNotes());
}

TEST(ClusterLineage, OnlyTheTargetReplacesItsAncestors) {
  BackupList list{
      .backups = {BackupOf("a", 1), BackupOf("b", 2, {.ancestors = {{"a", IdOfDay(1)}}}),
                  BackupOf("c", 3, {.ancestors = {{"a", IdOfDay(1)}, {"b", IdOfDay(2)}}})},
      .partials = {}};
  EXPECT_THAT(ClusterLineage(list).CandidatesFor(""), ElementsAre("a", "b", "c"));
  EXPECT_THAT(ClusterLineage(list).CandidatesFor("c"), ElementsAre("c"));
  EXPECT_THAT(ClusterLineage(list).CandidatesFor("a"), ElementsAre("a"));
  EXPECT_THAT(ClusterLineage(list).RivalsOf("c", Day(3)), IsEmpty());
  list.backups.push_back(BackupOf("d", 4));
  EXPECT_THAT(ClusterLineage(list).CandidatesFor("c"), ElementsAre("c", "d"));
}

TEST(ClusterLineage, AnAncestorThatLivesOnIsARivalUntilItFallsSilent) {
  const BackupList list{.backups = {BackupOf("a", 1), BackupOf("a", 2),
                                    BackupOf("b", 3, {.ancestors = {{"a", IdOfDay(1)}}})},
                        .partials = {}};
  const ClusterLineage lineage(list);
  EXPECT_THAT(lineage.CandidatesFor(""), ElementsAre("a", "b"));
  EXPECT_THAT(lineage.RivalsOf("a", Day(3)), ElementsAre("b"));
  EXPECT_THAT(lineage.RivalsOf("b", Day(3)), ElementsAre("a"));
  EXPECT_THAT(lineage.RivalsOf("b", Day(4)), IsEmpty());
}

TEST(BucketSources, BucketsThatShareTransactionsComeFromOneBackup) {
  const BackupList list{
      .backups = {BackupOf("a", 1, Lacking({})), BackupOf("a", 2, Lacking({"bank", "pages"})),
                  BackupOf("a", 3, Lacking({"locks"})), BackupOf("other", 4, Lacking({})),
                  BackupOf("a", 5, Lacking({"locks", "pages", "new"}))},
      .partials = {}};
  const BucketSources sources = ChooseBucketSources(list.backups, list.backups.back());
  ASSERT_EQ(sources.earlier.size(), 2U);
  EXPECT_EQ(sources.earlier[0].backup->path, IdOfDay(1));
  EXPECT_THAT(sources.earlier[0].buckets, ElementsAre("bank", "locks"));
  EXPECT_EQ(sources.earlier[1].backup->path, IdOfDay(3));
  EXPECT_THAT(sources.uncovered, ElementsAre("new"));
  EXPECT_EQ(ChooseBucketSources(list.backups, list.backups.back(), "locks").earlier.at(0).backup,
            &list.backups[1]);
  EXPECT_THAT(ChooseBucketSources(list.backups, list.backups.back(), "carts").earlier, IsEmpty());
  EXPECT_EQ(Kept(list, {}).size(), list.backups.size());
}

TEST(PlanPrune, KeepsTheFirstBackupOfWeeksAndMonthsAndThoseThatAreHeld) {
  BackupList list;
  for (int day = 0; day < 70; ++day) list.backups.push_back(BackupOf("a", day));
  PruneOptions options;
  options.periods = {.weeks = 2, .months = 2};
  EXPECT_THAT(
      Kept(list, options, {.held_ids = {IdOfDay(5)}}),
      ElementsAre(IdOfDay(5), IdOfDay(31), IdOfDay(59), IdOfDay(60), IdOfDay(67), IdOfDay(69)));
}

}  // namespace
}  // namespace eddy::tools::backup_catalog_test
