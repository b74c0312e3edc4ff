// What both layouts of a backup place promise, and the leases of a repository.
#include "tools/backup/backup_place.h"

#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/check.h"
#include "base/hash.h"
#include "storage/rocks/durable_file.h"
#include "tests/storage/temp_dir.h"
#include "tools/backup/backup_location.h"
#include "tools/backup/store/directory_store.h"
#include "tools/backup/store/encryption.h"
#include "tools/backup/store/store_lease.h"

namespace eddy::tools {
namespace {

// A file's content is its name, so equal names are equal files.
struct PlaceFixture {
  explicit PlaceFixture(bool encrypted) {
    location.path = directory / "backups";
    location.work_directory = directory / "work";
    if (!encrypted) return;
    location.key_file = directory / "key";
    CHECK(storage::WriteFileDurably(location.key_file, BackupKey::Generate()).has_value());
  }

  std::unique_ptr<BackupPlace> Open() const { return std::move(OpenBackupPlace(location).value()); }

  // Stores the files; `before_commit` returns false to abandon the backup.
  Status Create(
      const std::vector<std::string>& names,
      const std::function<bool()>& before_commit = [] { return true; }) {
    const auto place = Open();
    if (Status locked = place->LockForCreate(); !locked) return locked;
    BackupManifest manifest;
    manifest.id = BackupIdAt(WallTime(std::chrono::seconds(++backups)));
    manifest.identity = identity;
    manifest.without = without;
    manifest.nodes.emplace_back().name = "n1";
    manifest.nodes[0].id = node;
    const auto writer = std::move(place->Begin(manifest.id, place->List().value()).value());
    const auto sink = std::move(writer->SinkFor("n1").value());
    for (const std::string& name : names) {
      const BackupFile file{.name = name, .bytes = name.size(), .xxh3 = Hash128(name)};
      manifest.nodes[0].files.push_back(file);
      if (sink->NeedsChecksum(file) && sink->Reuse(file).value()) continue;
      ++files_written;
      const auto object = std::move(sink->Write(file).value());
      CHECK(object->Append(name).has_value() && object->Commit().has_value());
    }
    return before_commit() ? writer->Commit(manifest, documents) : Status();
  }

  Result<PruneReport> Prune(size_t keep, uint64_t steps = UINT64_MAX, bool dry_run = false) const {
    return Open()->Prune({.keep = keep,
                          .dry_run = dry_run,
                          .progress = [=](uint64_t done, uint64_t) { return done < steps; }});
  }

  // How many backups are listed. Each must be whole.
  size_t CountWholeBackups() const {
    const auto place = Open();
    const BackupList list = place->List().value();
    for (const FoundBackup& backup : list.backups) {
      const auto flaws = place->Open(backup).value()->Load(backup.manifest.value().nodes,
                                                           [](uint64_t) { return true; });
      EXPECT_THAT(flaws.value(), testing::IsEmpty()) << backup.path;
    }
    return list.backups.size();
  }

  std::vector<std::string> PathsWith(const std::string& name) const {
    std::vector<std::string> paths;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(location.path)) {
      if (entry.path().filename().string().starts_with(name)) paths.push_back(entry.path());
    }
    return paths;
  }

  TempDir directory;
  BackupLocation location;
  Digest identity = Hash128("first");
  NodeId node{.high = 1, .low = 1};
  std::vector<std::string> without;
  BackupDocuments documents;
  int backups = 0;
  int files_written = 0;
};

class BackupPlaceLayout : public testing::TestWithParam<bool> {
 protected:
  PlaceFixture place_{GetParam()};
};

INSTANTIATE_TEST_SUITE_P(Both, BackupPlaceLayout, testing::Bool(), [](const auto& encrypted) {
  return encrypted.param ? "Repository" : "Folder";
});

TEST_P(BackupPlaceLayout, PruneKeepsSharedFilesAndFreesTheRest) {
  ASSERT_TRUE(place_.Create({"old.sst", "shared.sst"}));
  ASSERT_TRUE(place_.Create({"shared.sst", "new.sst"}));
  EXPECT_EQ(place_.files_written, 3);
  const PruneReport planned = place_.Prune(1, UINT64_MAX, true).value();
  EXPECT_EQ(place_.CountWholeBackups(), 2u);
  const PruneReport report = place_.Prune(1).value();
  EXPECT_EQ(report.removed.size(), 1u);
  EXPECT_EQ(report.removed, planned.removed);
  EXPECT_GT(report.freed_bytes, 0u);
  EXPECT_EQ(place_.CountWholeBackups(), 1u);
  EXPECT_THAT(place_.PathsWith("old.sst"), testing::IsEmpty());
  EXPECT_EQ(place_.Prune(5).value().freed_bytes, 0u);
}

TEST_P(BackupPlaceLayout, PruneKeepsTheLastAndTheLastCompleteBackupOfEachCluster) {
  ASSERT_TRUE(place_.Create({"superseded.sst"}));
  ASSERT_TRUE(place_.Create({"complete.sst"}));
  place_.without = {"n2"};
  ASSERT_TRUE(place_.Create({"incomplete.sst"}));
  ASSERT_TRUE(place_.Create({"last.sst"}));
  place_.identity = Hash128("second");
  place_.without = {};
  ASSERT_TRUE(place_.Create({"empty.sst"}));
  ASSERT_TRUE(place_.Create({"empty.sst"}));
  EXPECT_EQ(place_.Prune(1).value().spared.size(), 2u);
  EXPECT_EQ(place_.CountWholeBackups(), 3u);
  EXPECT_THAT(place_.PathsWith("complete.sst"), testing::SizeIs(1));
  EXPECT_THAT(place_.PathsWith("last.sst"), testing::SizeIs(1));
}

TEST_P(BackupPlaceLayout, EveryListingHasTheNotes) {
  const BackupNotes notes{.ancestors = {{"lost", "ID"}}, .buckets = {{"pages", {}}}};
  place_.documents = {{kNotesFileName, notes.Encode()}};
  ASSERT_TRUE(place_.Create({"a.sst"}));
  for (int listing = 0; listing < 2; ++listing)
    EXPECT_TRUE(place_.Open()->List().value().backups.at(0).notes == notes) << listing;
}

TEST_P(BackupPlaceLayout, BackupsWithoutAnIdentityAreToldApartByTheirNodes) {
  place_.identity = {};
  ASSERT_TRUE(place_.Create({"lost.sst"}));
  place_.node.high = uint64_t{2} << 60;
  ASSERT_TRUE(place_.Create({"before-upgrade.sst"}));
  place_.identity = Hash128("second");
  ASSERT_TRUE(place_.Create({"upgraded.sst"}));
  place_.node.high = uint64_t{3} << 60;
  ASSERT_TRUE(place_.Create({"replaced.sst"}));
  ASSERT_TRUE(place_.Prune(1));
  EXPECT_EQ(place_.CountWholeBackups(), 2u);
  EXPECT_THAT(place_.PathsWith("lost.sst"), testing::SizeIs(1));
}

TEST_P(BackupPlaceLayout, PruneCanBeInterruptedAfterEveryStep) {
  for (const char* name : {"a.sst", "b.sst", "c.sst"}) ASSERT_TRUE(place_.Create({name, "z.sst"}));
  int interrupted = 0;
  for (; !place_.Prune(1, 1) && interrupted < 10; ++interrupted) {
    EXPECT_GE(place_.CountWholeBackups(), 1u);
  }
  EXPECT_GT(interrupted, 0);
  EXPECT_EQ(place_.CountWholeBackups(), 1u);
  EXPECT_THAT(place_.PathsWith("b.sst"), testing::IsEmpty());
}

TEST_P(BackupPlaceLayout, PruneWaitsForARunningBackup) {
  ASSERT_TRUE(place_.Create({"a.sst"}));
  ASSERT_TRUE(place_.Create({"b.sst"}));
  ASSERT_TRUE(place_.Create({"a.sst", "c.sst"}, [&] {
    EXPECT_EQ(place_.Prune(1).error().code, Code::kConflict);
    return true;
  }));
  EXPECT_EQ(place_.CountWholeBackups(), 3u);
}

TEST_P(BackupPlaceLayout, PruneLeavesAnInterruptedBackupToBeContinued) {
  ASSERT_TRUE(place_.Create({"a.sst"}));
  ASSERT_TRUE(place_.Create({"b.sst", "gone.sst"}, [] { return false; }));
  EXPECT_EQ(place_.CountWholeBackups(), 1u);
  EXPECT_THAT(place_.Prune(1).value().removed, testing::IsEmpty());
  ASSERT_TRUE(place_.Create({"b.sst"}));
  EXPECT_EQ(place_.files_written, 3);
  EXPECT_EQ(place_.Prune(2).value().removed.size(), 1u);
  EXPECT_THAT(place_.PathsWith("gone.sst"), testing::IsEmpty());
  EXPECT_EQ(place_.CountWholeBackups(), 2u);
}

TEST_P(BackupPlaceLayout, PruneDoesNotTradeAWholeBackupForADamagedOne) {
  ASSERT_TRUE(place_.Create({"a.sst"}));
  ASSERT_TRUE(place_.Create({"b.sst"}));
  std::filesystem::remove(place_.PathsWith("b.sst").at(0));
  EXPECT_EQ(place_.Prune(1).error().code, Code::kCorruption);
  const std::string newest = place_.Open()->List().value().backups.back().path;
  std::filesystem::resize_file(GetParam() ? newest : newest + "/" + kManifestName, 60);
  EXPECT_EQ(place_.Prune(1).error().code, Code::kCorruption);
  std::filesystem::remove_all(newest);
  EXPECT_EQ(place_.CountWholeBackups(), 1u);
}

TEST_P(BackupPlaceLayout, PruneLeavesOtherFilesAlone) {
  ASSERT_TRUE(place_.Create({"a.sst"}));
  for (const char* folder : {"/objects/n1", "/manifests", "/photos.partial"}) {
    ASSERT_TRUE(MakePrivateDirectories(place_.location.path + folder));
    ASSERT_TRUE(storage::WriteFileDurably(place_.location.path + folder + "/mine.txt", "x"));
  }
  ASSERT_TRUE(place_.Prune(1));
  EXPECT_EQ(place_.PathsWith("mine.txt").size(), 3u);
}

TEST_P(BackupPlaceLayout, DoesNotReuseAFileThatHasBecomeCorrupt) {
  ASSERT_TRUE(place_.Create({"a.sst"}));
  const std::string path = place_.PathsWith("a.sst").at(0);
  ASSERT_TRUE(storage::WriteFileDurably(path, std::string(std::filesystem::file_size(path), 'x')));
  ASSERT_TRUE(place_.Create({"a.sst"}));
  ASSERT_TRUE(place_.Prune(1));
  EXPECT_EQ(place_.CountWholeBackups(), 1u);
}

TEST_P(BackupPlaceLayout, IsReadableByItsOwnerOnly) {
  using std::filesystem::perms;
  ASSERT_TRUE(place_.Create({"a.sst"}));
  std::vector<std::string> paths = place_.PathsWith("");
  paths.push_back(place_.location.path);
  for (const std::string& path : paths) {
    EXPECT_EQ(std::filesystem::status(path).permissions() & ~perms::owner_all, perms::none) << path;
  }
}

TEST_P(BackupPlaceLayout, DoesNotMixEncryptedAndUnencryptedBackups) {
  const PlaceFixture opposite(!GetParam());
  for (const bool complete : {false, true}) {
    ASSERT_TRUE(place_.Create({"a.sst"}, [=] { return complete; }));
    BackupLocation location = place_.location;
    location.key_file = opposite.location.key_file;
    const auto place = OpenBackupPlace(location);
    const Error error = place ? (*place)->List().error() : place.error();
    EXPECT_THAT(error.text, testing::HasSubstr("--key-file"));
  }
}

TEST(BackupRepository, DoesNotCommitABackupWhoseObjectWasDeleted) {
  PlaceFixture place(true);
  ASSERT_TRUE(place.Create({"a.sst"}, [] { return false; }));
  const Status created = place.Create(
      {"a.sst"}, [&] { return std::filesystem::remove(place.PathsWith("a.sst").at(0)); });
  EXPECT_EQ(created.error().code, Code::kConflict);
  EXPECT_EQ(place.CountWholeBackups(), 0u);
}

TEST(BackupRepository, RemovesItsTemporaryCopyAndThoseOfKilledProcesses) {
  PlaceFixture fixture(true);
  ASSERT_TRUE(fixture.Create({"a.sst"}));
  ASSERT_TRUE(MakePrivateDirectories(fixture.directory / "work/eddyctl-backup-copy-1/backup"));
  {
    const auto place = fixture.Open();
    const auto in_use = place->Open(place->List().value().backups.at(0));
    EXPECT_EQ(fixture.CountWholeBackups(), 1u);
    EXPECT_TRUE(std::filesystem::exists(in_use.value()->directory()));
  }
  EXPECT_TRUE(std::filesystem::is_empty(fixture.directory / "work"));
}

TEST_P(BackupPlaceLayout, ReadsEachManifestOnce) {
  ASSERT_TRUE(place_.Create({"a.sst"}));
  const std::string backup = place_.Open()->List().value().backups.at(0).path;
  const std::string path = GetParam() ? backup : backup + "/" + kManifestName;
  const auto modified = std::filesystem::last_write_time(path);
  ASSERT_TRUE(storage::WriteFileDurably(path, std::string(std::filesystem::file_size(path), 'x')));
  std::filesystem::last_write_time(path, modified);
  EXPECT_TRUE(place_.Open()->List().value().backups.at(0).manifest);
  std::filesystem::last_write_time(path, modified + std::chrono::seconds(1));
  EXPECT_FALSE(place_.Open()->List().value().backups.at(0).manifest);
}

TEST(BackupRepository, ARememberedManifestDoesNotHideAnotherKey) {
  PlaceFixture place(true);
  ASSERT_TRUE(place.Create({"a.sst"}));
  ASSERT_TRUE(place.Open()->List());
  ASSERT_TRUE(storage::WriteFileDurably(place.location.key_file, BackupKey::Generate()));
  EXPECT_EQ(place.Open()->List().error().code, Code::kDenied);
}

TEST(BackupRepository, OtherUrlsAreRefused) {
  for (const char* url : {"gs://b/x", "https://host/b", "file:///x", "s3:/b/x", "s3:b"}) {
    BackupLocation location;
    location.path = url;
    const auto place = OpenBackupPlace(location);
    ASSERT_FALSE(place.has_value()) << url;
    EXPECT_THAT(place.error().text, testing::HasSubstr("s3://BUCKET/PREFIX"));
  }
}

TEST(StoreLease, ExcludesTheOtherKindUntilItIsReleased) {
  TempDir directory;
  const auto store = OpenDirectoryStore(directory.path());
  {
    StoreLease first(store.get(), LeaseKind::kCreate, WallTimeNow);
    ASSERT_TRUE(first.Acquire());
    EXPECT_TRUE(StoreLease(store.get(), LeaseKind::kCreate, WallTimeNow).Acquire());
    EXPECT_FALSE(StoreLease(store.get(), LeaseKind::kPrune, WallTimeNow).Acquire());
  }
  StoreLease prune(store.get(), LeaseKind::kPrune, WallTimeNow);
  ASSERT_TRUE(prune.Acquire());
  EXPECT_FALSE(StoreLease(store.get(), LeaseKind::kCreate, WallTimeNow).Acquire());
}

TEST(StoreLease, OneThatItsHolderHasLeftBehindDoesNotBlockIt) {
  TempDir directory;
  const auto store = OpenDirectoryStore(directory.path());
  StoreLease left(store.get(), LeaseKind::kPrune, WallTimeNow, "service");
  ASSERT_TRUE(left.Acquire());
  EXPECT_FALSE(StoreLease(store.get(), LeaseKind::kCreate, WallTimeNow, "other").Acquire());
  EXPECT_TRUE(StoreLease(store.get(), LeaseKind::kCreate, WallTimeNow, "service").Acquire());
}

TEST(StoreLease, ExpiresByTheStoresClock) {
  TempDir directory;
  const auto store = OpenDirectoryStore(directory.path());
  const std::string remote = directory / "leases/create.elsewhere.1.0";
  ASSERT_TRUE(MakePrivateDirectories(directory / "leases"));
  ASSERT_TRUE(storage::WriteFileDurably(remote, ""));
  StoreLease prune(store.get(), LeaseKind::kPrune,
                   [] { return WallTimeNow() + std::chrono::hours(5); });
  EXPECT_FALSE(prune.Acquire());
  std::filesystem::last_write_time(
      remote, std::filesystem::last_write_time(remote) - StoreLease::kExpiresAfter);
  EXPECT_TRUE(prune.Acquire());
  EXPECT_FALSE(std::filesystem::exists(remote));
}

TEST(StoreLease, IsNotTrustedAfterALongPause) {
  TempDir directory;
  const auto store = OpenDirectoryStore(directory.path());
  WallTime now = WallTimeNow();
  StoreLease lease(store.get(), LeaseKind::kPrune, [&] { return now; });
  ASSERT_TRUE(lease.Acquire());
  for (int i = 0; i < 5; ++i) {
    now += StoreLease::kTrustedFor;
    EXPECT_TRUE(lease.Keep());
  }
  now += StoreLease::kTrustedFor + std::chrono::seconds(1);
  EXPECT_FALSE(lease.Keep());
  EXPECT_FALSE(lease.Keep());
}

}  // namespace
}  // namespace eddy::tools
