// The objects of a backup repository (docs/reference/disk-formats.md), encrypted if there is a key:
//
//   manifests/ID             the documents of one backup; written last
//   manifests/ID.partial     marks a backup that is running or was interrupted
//   objects/NODE/FILE.TAG    one file of a checkpoint
//
// TAG follows from the file's content, so backups that contain the same file share its object.
// Objects with other names are somebody else's, and are ignored. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/store/encryption.h"
#include "tools/backup/store/object_store.h"

namespace eddy::tools {

inline constexpr const char* kManifestsFolder = "manifests/";
inline constexpr const char* kObjectsFolder = "objects/";
inline constexpr uint64_t kRepositoryFormat = 1;

using ObjectIndex = std::map<std::string, StoredObject>;  // by name

class Repository {
 public:
  Repository(std::unique_ptr<ObjectStore> store, std::optional<BackupKey> key)
      : store_(std::move(store)), key_(std::move(key)) {}

  ObjectStore& store() { return *store_; }
  const ObjectStore& store() const { return *store_; }

  // Manifests and the marks of interrupted backups, oldest first.
  [[nodiscard]] Result<std::vector<StoredObject>> ListManifests();
  // kInvalidArgument if the object is encrypted and there is no key, or the reverse; kDenied for
  // another key; kWrongCluster for a newer format; kConflict if it is archived; kCorruption.
  // The outer error is the store's.
  [[nodiscard]] Result<Result<BackupDocuments>> ReadDocuments(const StoredObject& object);
  [[nodiscard]] Status WriteDocuments(const std::string& name, const BackupDocuments& documents);

  [[nodiscard]] Result<ObjectIndex> ListFiles();
  std::string NameOf(const std::string& node, const BackupFile& file) const;
  // Whether the file's object is there with the right size.
  bool Has(const ObjectIndex& index, const std::string& node, const BackupFile& file) const;
  // Reads a byte of the object if its listing does not tell.
  [[nodiscard]] Result<bool> IsArchived(const StoredObject& object);
  [[nodiscard]] Result<std::unique_ptr<ObjectWriter>> WriteFile(const std::string& node,
                                                                const BackupFile& file);
  // Passes the file to `take` piece by piece. kCorruption if the pieces were not all of the file.
  // Requires Has.
  [[nodiscard]] Status ReadFile(const std::string& node, const BackupFile& file,
                                const std::function<Status(std::string_view)>& take);

 private:
  uint64_t StoredBytes(uint64_t bytes) const { return key_ ? EncryptedBytes(bytes) : bytes; }
  [[nodiscard]] Result<std::unique_ptr<ObjectWriter>> Write(const std::string& name,
                                                            uint64_t bytes);
  [[nodiscard]] Status ReadStored(const std::string& name, uint64_t bytes,
                                  const std::function<Status(std::string_view)>& take);
  [[nodiscard]] Result<BackupDocuments> DecodeDocuments(const std::string& name,
                                                        std::string stored) const;

  const std::unique_ptr<ObjectStore> store_;
  const std::optional<BackupKey> key_;
};

}  // namespace eddy::tools
