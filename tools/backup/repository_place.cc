#include "tools/backup/repository_place.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <ranges>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "tools/backup/catalog/backup_order.h"
#include "tools/backup/catalog/bucket_sources.h"
#include "tools/backup/repository.h"
#include "tools/backup/repository_copy.h"
#include "tools/backup/store/encryption.h"
#include "tools/backup/store/store_lease.h"
#include "tools/backup/store/transfer_pool.h"
#include "tools/backup/transfer/object_reuse.h"

namespace eddy::tools {

namespace {

// Followed by ID-RANDOM.
constexpr std::string_view kHoldPrefix = "leases/restore.";

std::string ManifestObjectAt(const std::string& path) {
  return kManifestsFolder + std::filesystem::path(path).filename().string();
}

bool IsKeyMismatch(const Error& error) {
  return error.code == Code::kDenied || error.code == Code::kInvalidArgument;
}

// The name of the first object that the backup needs and `index` lacks.
std::optional<std::string> FirstMissingObject(const Repository& repository,
                                              const ObjectIndex& index,
                                              const BackupManifest& manifest) {
  for (const BackupNode& node : manifest.nodes) {
    for (const BackupFile& file : node.files) {
      if (!repository.Has(index, node.name, file)) return repository.NameOf(node.name, file);
    }
  }
  return std::nullopt;
}

// Calls `ask` on several threads for the objects of the backup that `index` has, until one fails.
Status ForEachObject(const Repository& repository, const ObjectIndex& index,
                     const BackupManifest& manifest,
                     const std::function<Status(const StoredObject&)>& ask) {
  TransferPool pool;
  for (const BackupNode& node : manifest.nodes) {
    for (const BackupFile& file : node.files) {
      const auto found = index.find(repository.NameOf(node.name, file));
      if (found == index.end()) continue;
      if (Status started = pool.Start([&ask, found] { return ask(found->second); }); !started)
        return started;
    }
  }
  return pool.Wait();
}

// An explanation for a store without manifests, or nothing.
std::string HintAtFolderLayout(ObjectStore* store) {
  const auto is_of_folder = [](const std::string& name) {
    return IsBackupId(name.substr(0, name.find('/'))) || name == kManifestName;
  };
  if (std::ranges::none_of(store->FirstNames(), is_of_folder)) return {};
  return "it holds a copy of a backup directory, whose layout differs from that of backups on S3. "
         "Copy it to a local directory, as with 'aws s3 sync', and name that";
}

// The first backup of all nodes after `backup`, which is one of `backups`; null if there is none.
const FoundBackup* NextBackupOfAllNodes(const std::vector<FoundBackup>& backups,
                                        const FoundBackup& backup) {
  const auto next = std::find_if(
      std::ranges::find(backups, backup.path, &FoundBackup::path), backups.end(),
      [](const FoundBackup& each) { return each.manifest && each.manifest->without.empty(); });
  return next == backups.end() ? nullptr : &*next;
}

// Without them, the time up to which objects are spared would advance with each pruning.
std::set<std::string> SuccessorsOfUnreadable(const std::vector<FoundBackup>& backups,
                                             const PruneOptions& options) {
  std::set<std::string> ids;
  for (const FoundBackup& backup : backups) {
    if (backup.manifest || (HasDamagedManifest(backup) && !options.thinning)) continue;
    if (const FoundBackup* const next = NextBackupOfAllNodes(backups, backup))
      ids.insert(next->manifest->id);
  }
  return ids;
}

// Spares all that a backup may need whose list of files cannot be read. A node never gets a deleted
// table file or log back. So if such a file is in that backup, it is either in the next readable
// backup of all nodes, or was last uploaded before that one.
void SpareObjectsOfUnreadable(std::vector<FoundBackup> backups, const PrunePlan& plan,
                              const std::vector<StoredObject>& manifests, ObjectIndex* garbage) {
  std::erase_if(backups, [&](const FoundBackup& backup) {
    return std::ranges::count(plan.removed.backups, backup.path, &FoundBackup::path) > 0;
  });
  const auto stored_at = [&](const FoundBackup& backup) {
    return std::ranges::find(manifests, ManifestObjectAt(backup.path), &StoredObject::name)
        ->modified;
  };
  for (const FoundBackup& backup : backups) {
    if (backup.manifest) continue;
    const FoundBackup* const next = NextBackupOfAllNodes(backups, backup);
    if (next == nullptr) return garbage->clear();
    const WallTime uploaded_by = std::max(stored_at(backup), stored_at(*next));
    std::erase_if(*garbage, [&](const auto& entry) {
      const auto& [name, object] = entry;
      // A node's replacement can have the same ones.
      const bool may_recur = name.contains("/CURRENT.") || name.contains("/OPTIONS-");
      return may_recur || object.modified <= uploaded_by;
    });
  }
}

class RepositorySink final : public BackupSink {
 public:
  RepositorySink(Repository* repository, const ObjectIndex* reusable, std::string node,
                 ObjectReuse* reuse, TransferPool* uploads, bool trusts)
      : repository_(*repository),
        reusable_(*reusable),
        node_(std::move(node)),
        reuse_(*reuse),
        uploads_(*uploads),
        trusts_(trusts) {}

  // The checksum is a part of the object's name.
  bool NeedsChecksum(const BackupFile&) const override { return true; }

  Result<bool> Reuse(const BackupFile& file) override {
    if (!repository_.Has(reusable_, node_, file)) return false;
    auto may = reuse_.MayReuse(reusable_.at(repository_.NameOf(node_, file)), trusts_);
    if (!may || !*may) return may;
    return trusts_ || !repository_.store().local() || repository_.IsSound(node_, file);
  }

  Result<std::unique_ptr<ObjectWriter>> Write(const BackupFile& file) override {
    return repository_.WriteFile(node_, file, &uploads_);
  }

 private:
  Repository& repository_;
  const ObjectIndex& reusable_;
  const std::string node_;
  ObjectReuse& reuse_;
  TransferPool& uploads_;
  const bool trusts_;
};

class RepositoryWriter final : public BackupWriter {
 public:
  RepositoryWriter(Repository* repository, StoreLease* lease, const RepositoryOptions& options,
                   ObjectIndex reusable)
      : repository_(*repository),
        lease_(*lease),
        memory_(*options.memory),
        reusable_(std::move(reusable)),
        reuse_(&repository->store(), &memory_, options.now) {}

  // Most files of the last backup will be reused. Asking for all of them at once lets the sinks,
  // which take one file at a time, find the answers in the memory.
  Status PrepareReuse(const BackupManifest& last) {
    if (repository_.store().local()) return {};
    const Status asked =
        ForEachObject(repository_, reusable_, last, [this](const StoredObject& object) -> Status {
          const auto may = reuse_.MayReuse(object, /*is_round=*/false);
          if (!may) return std::unexpected(may.error());
          if (!*may) return Fail(Code::kConflict, "the others will probably be refused too");
          return {};
        });
    return !asked && asked.error().code == Code::kUnavailable ? asked : Status();
  }

  Result<std::unique_ptr<BackupSink>> SinkFor(const std::string& node) override {
    return std::make_unique<RepositorySink>(&repository_, &reusable_, node, &reuse_, &uploads_,
                                            trusts_);
  }

  void TrustStoredFiles() override { trusts_ = true; }

  std::string warning() const override {
    return reuse_.warning().empty() ? repository_.store().warning() : reuse_.warning();
  }

  std::optional<std::string> DirectoryOf(const std::string&) const override { return std::nullopt; }

  // A lease that has lapsed does no harm yet, because Commit looks for every object again.
  Status KeepAlive() override {
    if (Status sent = uploads_.Check(); !sent) return sent;
    Status kept = lease_.Keep();
    return !kept && kept.error().code == Code::kConflict ? lease_.Acquire() : kept;
  }

  Status Commit(const BackupManifest& manifest, BackupDocuments documents) override {
    if (Status sent = uploads_.Wait(); !sent) return sent;
    if (Status held = lease_.Acquire(); !held) return held;
    auto index = repository_.ListFiles();
    if (!index) return std::unexpected(index.error());
    if (Status whole = RequireReadable(manifest, *index); !whole) return whole;
    memory_.KeepOnlyObjects(*index);
    memory_.SetListing(manifest.id, *std::move(index));
    documents[kManifestName] = EncodeManifest(manifest);
    const std::string name = kManifestsFolder + manifest.id;
    Status done = lease_.Keep();
    if (done) done = repository_.WriteDocuments(name, documents);
    if (!done) return done;
    repository_.store().TryRemove(name + kPartialSuffix);
    // Without this mark, the manifest is only read more often.
    if (manifest.history && manifest.identity != Digest()) {
      const BackupOrigin origin{.cluster_id = ClusterIdOf(manifest),
                                .tick = manifest.history->tick};
      (void)repository_.WriteDocuments(ObjectOfOrigin(manifest.id, origin), {});
    }
    return {};
  }

 private:
  Status RequireReadable(const BackupManifest& manifest, const ObjectIndex& index) {
    const auto lost = [this](const std::string& name) {
      return Fail(
          Code::kConflict,
          fmt::format("{} was deleted or archived while the backup was running: run it again",
                      repository_.store().PathOf(name)));
    };
    if (const auto missing = FirstMissingObject(repository_, index, manifest))
      return lost(*missing);
    return ForEachObject(repository_, index, manifest, [&](const StoredObject& object) -> Status {
      const auto is_archived = reuse_.IsArchived(object);
      if (!is_archived) return std::unexpected(is_archived.error());
      return *is_archived ? lost(object.name) : Status();
    });
  }

  Repository& repository_;
  StoreLease& lease_;
  PlaceMemory& memory_;
  const ObjectIndex reusable_;
  ObjectReuse reuse_;
  TransferPool uploads_;
  bool trusts_ = false;
};

class RepositoryPlace final : public BackupPlace {
 public:
  RepositoryPlace(std::unique_ptr<ObjectStore> store, RepositoryOptions options)
      : options_(std::move(options)), repository_(std::move(store), options_.key) {}
  ~RepositoryPlace() override {
    for (const std::string& name : holds_) repository_.store().TryRemove(name);
  }
  RepositoryPlace(const RepositoryPlace&) = delete;
  RepositoryPlace& operator=(const RepositoryPlace&) = delete;

  Result<BackupList> List() override { return ListAndExplain(std::nullopt); }
  Result<BackupList> ListNeeded(const std::string& id) override { return ListAndExplain(id); }

  std::string PathOf(const std::string& id) const override {
    return repository_.store().PathOf(kManifestsFolder + id);
  }

  Result<std::unique_ptr<LocalBackup>> Open(const FoundBackup& backup) override {
    const auto objects = repository_.ListManifests();
    if (!objects) return std::unexpected(objects.error());
    const auto object =
        std::ranges::find(*objects, ManifestObjectAt(backup.path), &StoredObject::name);
    if (object == objects->end()) return Fail(Code::kConflict, backup.path + " was just removed");
    const auto documents = repository_.ReadDocuments(*object);
    if (!documents) return std::unexpected(documents.error());
    if (const auto manifest = ManifestIn(*documents); !manifest) {
      // It has become damaged since it was listed, which the next listing must show.
      options_.memory->KeepOnlyManifests({});
      return std::unexpected(manifest.error());
    }
    // Reading a local store again costs too little to leave decrypted files behind.
    KeptDownload* const kept = repository_.store().local() ? nullptr : options_.download.get();
    return MakeRepositoryCopy(&repository_, **documents, options_.work_directory, kept);
  }

  Status LockForCreate() override {
    if (Status whole = RequireWholeRepository(); !whole) return whole;
    return lease_
        .emplace(&repository_.store(), LeaseKind::kCreate, options_.now, options_.lease_holder)
        .Acquire();
  }

  Result<std::unique_ptr<BackupWriter>> Begin(const std::string& id,
                                              const std::optional<BackupList>& earlier) override {
    const Status marked = repository_.WriteDocuments(kManifestsFolder + id + kPartialSuffix, {});
    if (!marked) return std::unexpected(marked.error());
    // A store that refuses the last manifest, as under a disabled KMS key, refuses its files too.
    const auto is_refused = [](const FoundBackup& last) {
      return !last.manifest && last.manifest.error().code == Code::kIo;
    };
    const bool reuses =
        earlier && (earlier->backups.empty() || !is_refused(earlier->backups.back()));
    auto reusable = reuses ? repository_.ListFiles() : ObjectIndex();
    if (!reusable) return std::unexpected(reusable.error());
    auto writer =
        std::make_unique<RepositoryWriter>(&repository_, &*lease_, options_, std::move(*reusable));
    if (earlier && !earlier->backups.empty() && earlier->backups.back().manifest) {
      const Status prepared = writer->PrepareReuse(*earlier->backups.back().manifest);
      if (!prepared) return std::unexpected(prepared.error());
    }
    return writer;
  }

  Status RemovePartials(const std::vector<std::string>& partials) override {
    for (const std::string& path : partials) {
      if (Status gone = repository_.store().Remove(ManifestObjectAt(path)); !gone) return gone;
    }
    return {};
  }

  Result<PruneReport> Prune(const PruneOptions& options) override {
    StoreLease lease(&repository_.store(), LeaseKind::kPrune, options_.now, options_.lease_holder);
    Status ready = RequireWholeRepository();
    if (!ready) return std::unexpected(ready.error());
    auto manifests = repository_.ListManifests();
    // Without a manifest, nothing shows that the objects here belong to Eddy.
    if (manifests && manifests->empty()) return PruneReport();
    if (manifests && !options.dry_run) {
      if (ready = lease.Acquire(); !ready) return std::unexpected(ready.error());
      manifests = repository_.ListManifests();
    }
    if (!manifests) return std::unexpected(manifests.error());
    const auto list = ListOf(*manifests, std::nullopt);
    if (!list) return std::unexpected(list.error());
    auto claims = ListClaims();
    if (!claims) return std::unexpected(claims.error());
    claims->needed_ids = SuccessorsOfUnreadable(list->backups, options);
    const auto plan = PlanPrune(*list, options, *claims);
    if (!plan) return std::unexpected(plan.error());
    PruneReport report = plan->Report();
    auto garbage = FindGarbage(plan->kept, *manifests, options);
    if (!garbage) return std::unexpected(garbage.error());
    SpareObjectsOfUnreadable(list->backups, *plan, *manifests, &*garbage);

    // Manifests go first, so that no listed backup ever lacks an object.
    std::vector<std::string> names;
    for (const std::string& path : report.removed) names.push_back(ManifestObjectAt(path));
    for (const auto& [name, object] : *garbage) {
      names.push_back(name);
      report.freed_bytes += object.bytes;
    }
    if (options.dry_run) return report;
    Status done = RemoveAll(names, options, &lease);
    if (done) done = lease.Keep();
    if (!done) return std::unexpected(done.error());
    for (const std::string& path : report.removed)
      claims->marks.Forget(&repository_.store(), BackupIdIn(path));
    if (Status swept = repository_.store().RemoveUnfinished(kObjectsFolder); !swept) {
      report.warnings.push_back("unfinished uploads were not removed: " + swept.error().text);
    }
    return report;
  }

  Status Hold(const FoundBackup& backup) override {
    std::string name = fmt::format("{}{}-{}", kHoldPrefix, backup.manifest->id, RandomHex(4));
    const auto writer = repository_.store().Write(name, 0);
    if (!writer) return std::unexpected(writer.error());
    if (Status written = (*writer)->Commit(); !written) return written;
    holds_.push_back(std::move(name));
    // A prune that is running may have looked for holds already.
    return RetryWhilePlaceIsBusy([this] {
      return StoreLease(&repository_.store(), LeaseKind::kCreate, options_.now).Acquire();
    });
  }

  ObjectStore* store_of_marks() override { return &repository_.store(); }

 private:
  Result<BackupClaims> ListClaims() {
    // Long enough to need no renewal: the hold of a killed restore only keeps one backup more.
    constexpr std::chrono::days kHoldExpiresAfter{2};
    auto marks = BackupMarks::List(&repository_.store());
    if (!marks) return std::unexpected(marks.error());
    BackupClaims claims{.marks = *std::move(marks)};
    const auto leases = repository_.store().List("leases/");
    if (!leases) return std::unexpected(leases.error());
    for (const StoredObject& lease : *leases) {
      if (!lease.name.starts_with(kHoldPrefix)) continue;
      const std::string rest = lease.name.substr(kHoldPrefix.size());
      claims.held_ids.insert(rest.substr(0, rest.rfind('-')));
      if (lease.modified + kHoldExpiresAfter < options_.now())
        repository_.store().TryRemove(lease.name);
    }
    return claims;
  }

  Status RequireWholeRepository() const {
    if (options_.only_id.empty()) return {};
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is itself a backup: pass {}, which holds all backups",
                            PathOf(options_.only_id), repository_.store().PathOf("")));
  }

  // `needed_by`: as the id of ListNeeded; nullopt: all manifests are read.
  Result<BackupList> ListAndExplain(const std::optional<std::string>& needed_by) {
    const auto objects = repository_.ListManifests();
    if (!objects) return std::unexpected(objects.error());
    auto list = ListOf(*objects, needed_by);
    if (list && objects->empty()) list->hint = HintAtFolderLayout(&repository_.store());
    return list;
  }

  Result<BackupList> ListOf(const std::vector<StoredObject>& objects,
                            const std::optional<std::string>& needed_by) {
    BackupList list;
    std::set<std::string> versions;
    std::vector<StoredObject> manifests;
    for (const StoredObject& object : objects) {
      std::string path = repository_.store().PathOf(object.name);
      if (!options_.only_id.empty() && path != PathOf(options_.only_id)) continue;
      if (!path.ends_with(kPartialSuffix)) {
        manifests.push_back(object);
        versions.insert(VersionOf(object));
      } else if (manifests.empty() || manifests.back().name + kPartialSuffix != object.name) {
        // A bucket with versioning still has the mark of each finished backup.
        list.partials.push_back(std::move(path));
      }
    }
    options_.memory->KeepOnlyManifests(versions);
    Status done = needed_by ? ReadNeeded(manifests, *needed_by, &list) : ReadAll(manifests, &list);
    if (done) done = CheckKey(list, objects);
    if (!done) return std::unexpected(done.error());
    NameOriginsOfUnreadable(&list);
    ArrangeBackups(&list);
    return list;
  }

  Status ReadAll(const std::vector<StoredObject>& manifests, BackupList* list) {
    for (const StoredObject& object : manifests) {
      if (Status read = ReadInto(object, list); !read) return read;
    }
    return {};
  }

  // Reads each cluster's manifests from the newest, until one needs no earlier backup.
  Status ReadNeeded(const std::vector<StoredObject>& manifests, const std::string& id,
                    BackupList* list) {
    if (manifests.size() < 2) return ReadAll(manifests, list);
    const BackupMarks marks = BackupMarks::List(&repository_.store()).value_or(BackupMarks());
    // By cluster and tick. Only its manifest tells whose an unmarked backup is.
    std::map<std::string, std::multimap<uint64_t, const StoredObject*>> marked;
    std::vector<StoredObject> unmarked;
    for (const StoredObject& object : manifests) {
      const auto origin = marks.OriginOf(BackupIdIn(object.name));
      if (origin) marked[origin->cluster_id].emplace(origin->tick, &object);
      if (!origin) unmarked.push_back(object);
    }
    if (!id.empty()) {
      const auto named = std::ranges::find(manifests, kManifestsFolder + id, &StoredObject::name);
      if (named == manifests.end()) return ReadAll(manifests, list);
      if (Status read = ReadInto(*named, list); !read) return read;
      if (list->backups.back().manifest && !NeedsNoEarlierBackup(list->backups.back())) {
        list->backups.clear();
        return ReadAll(manifests, list);
      }
      const auto origin = marks.OriginOf(id);
      const StoredObject& newest =
          origin ? *marked.at(origin->cluster_id).rbegin()->second : manifests.back();
      if (newest.name != named->name) list->unread_newest_id = BackupIdIn(newest.name);
      return {};
    }
    for (const auto& [cluster, objects] : marked) {
      for (const auto& [tick, object] : std::views::reverse(objects)) {
        if (Status read = ReadInto(*object, list); !read) return read;
        if (NeedsNoEarlierBackup(list->backups.back())) break;
      }
    }
    return ReadAll(unmarked, list);
  }

  // Fails only if the store as a whole does.
  Status ReadInto(const StoredObject& object, BackupList* list) {
    std::string path = repository_.store().PathOf(object.name);
    if (auto known = options_.memory->FindManifest(VersionOf(object))) {
      list->backups.push_back({.path = std::move(path),
                               .manifest = std::move(known->manifest),
                               .notes = std::move(known->notes)});
      return {};
    }
    const auto documents = repository_.ReadDocuments(object);
    if (!documents) return std::unexpected(documents.error());
    auto manifest = ManifestIn(*documents);
    BackupNotes notes;
    if (manifest && (*documents)->contains(kNotesFileName))
      notes = BackupNotes::Decode((*documents)->at(kNotesFileName));
    if (manifest) options_.memory->AddManifest(VersionOf(object), {*manifest, notes});
    if (!manifest) manifest.error().text = fmt::format("{}: {}", path, manifest.error().text);
    list->backups.push_back(
        {.path = std::move(path), .manifest = std::move(manifest), .notes = std::move(notes)});
    return {};
  }

  void NameOriginsOfUnreadable(BackupList* list) {
    std::optional<BackupMarks> marks;
    for (FoundBackup& backup : list->backups) {
      if (backup.manifest) continue;
      if (!marks) marks = BackupMarks::List(&repository_.store()).value_or(BackupMarks());
      const BackupOrigin origin = marks->OriginOf(BackupIdIn(backup.path)).value_or(BackupOrigin());
      backup.cluster_id = origin.cluster_id;
      backup.tick = origin.tick;
    }
  }

  // It includes the key, so that a manifest in the memory does not hide a wrong one.
  std::string VersionOf(const StoredObject& manifest) const {
    return fmt::format("{} {} {} {} {}", repository_.store().PathOf(manifest.name), manifest.bytes,
                       manifest.modified.time_since_epoch().count(),
                       static_cast<int>(manifest.tier),
                       options_.key ? options_.key->NameTag("") : "");
  }

  static Result<BackupManifest> ManifestIn(const Result<BackupDocuments>& documents) {
    if (!documents) return std::unexpected(documents.error());
    const auto text = documents->find(kManifestName);
    return DecodeManifest(text == documents->end() ? std::string_view() : text->second);
  }

  // One readable manifest proves the key right; others that seem to disagree are then damaged.
  Status CheckKey(const BackupList& list, const std::vector<StoredObject>& objects) {
    Status verdict;
    for (const FoundBackup& backup : list.backups) {
      if (backup.manifest) return {};
      if (IsKeyMismatch(backup.manifest.error()))
        verdict = std::unexpected(backup.manifest.error());
    }
    if (!list.backups.empty() || list.partials.empty()) return verdict;
    const auto mark = repository_.ReadDocuments(objects.back());
    if (!mark) return std::unexpected(mark.error());
    if (*mark || !IsKeyMismatch(mark->error())) return {};
    return Fail(mark->error().code,
                fmt::format("{}: {}", list.partials.back(), mark->error().text));
  }

  // The objects that no kept backup uses, except those that the next backup may continue with.
  Result<ObjectIndex> FindGarbage(const BackupList& kept,
                                  const std::vector<StoredObject>& manifests,
                                  const PruneOptions& options) {
    // An older listing only leaves some garbage for the next round.
    auto listed =
        options.thinning ? options_.memory->TakeListing(options.thinning->newest_id) : std::nullopt;
    auto garbage = listed ? Result<ObjectIndex>(*std::move(listed)) : repository_.ListFiles();
    if (!garbage) return garbage;
    for (const FoundBackup& backup : kept.backups) {
      if (!options.NeedsWhole(*backup.manifest)) continue;
      if (const auto missing = FirstMissingObject(repository_, *garbage, *backup.manifest)) {
        return KeptBackupIsDamaged(backup, repository_.store().PathOf(*missing));
      }
    }
    for (const FoundBackup& backup : kept.backups) {
      for (const BackupNode& node : backup.manifest->nodes) {
        for (const BackupFile& file : node.files)
          garbage->erase(repository_.NameOf(node.name, file));
      }
    }
    if (!kept.partials.empty()) {
      const WallTime began =
          std::ranges::find(manifests, ManifestObjectAt(kept.partials.front()), &StoredObject::name)
              ->modified;
      std::erase_if(*garbage, [&](const auto& entry) { return entry.second.modified >= began; });
    }
    return garbage;
  }

  Status RemoveAll(const std::vector<std::string>& names, const PruneOptions& options,
                   StoreLease* lease) {
    uint64_t done = 0;
    for (const std::string& name : names) {
      if (!options.progress(done++, names.size())) return Fail(Code::kUnavailable, "interrupted");
      if (Status kept = lease->Keep(); !kept) return kept;
      if (Status removed = repository_.store().Remove(name); !removed) return removed;
    }
    return {};
  }

  const RepositoryOptions options_;
  Repository repository_;
  std::optional<StoreLease> lease_;
  std::vector<std::string> holds_;
};

}  // namespace

std::unique_ptr<BackupPlace> OpenRepositoryPlace(std::unique_ptr<ObjectStore> store,
                                                 RepositoryOptions options) {
  return std::make_unique<RepositoryPlace>(std::move(store), std::move(options));
}

}  // namespace eddy::tools
