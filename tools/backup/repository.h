// The objects of a backup repository (docs/reference/disk-formats.md), encrypted if there is a key:
//
//   manifests/ID             the documents of one backup; written last
//   manifests/ID.partial     marks a backup that is running or was interrupted
//   objects/NODE/FILE.TAG    one file of a checkpoint
//
// TAG follows from the file's content, so backups that contain the same file share its object.
// Objects with other names are somebody else's, and are ignored. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/place_memory.h"
#include "tools/backup/store/encryption.h"
#include "tools/backup/store/object_store.h"

namespace eddy::tools {

inline constexpr const char* kManifestsFolder = "manifests/";
inline constexpr const char* kObjectsFolder = "objects/";
inline constexpr uint64_t kRepositoryFormat = 1;
inline constexpr uint64_t kObjectReadBytes = uint64_t{8} << 20;  // at most, in one request

class Repository {
 public:
  Repository(std::unique_ptr<ObjectStore> store, std::optional<BackupKey> key)
      : store_(std::move(store)), key_(std::move(key)) {}

  ObjectStore& store() { return *store_; }
  const ObjectStore& store() const { return *store_; }

  const std::optional<BackupKey>& key() const { return key_; }

  // Manifests and the marks of interrupted backups, oldest first.
  [[nodiscard]] Result<std::vector<StoredObject>> ListManifests();
  // kInvalidArgument if the object is encrypted and there is no key, or the reverse; kDenied for
  // another key; kWrongCluster for a newer format; kConflict if it is archived; kIo or kUnavailable
  // if the store does not send it; kCorruption only if it has arrived whole. The outer error is the
  // store's.
  [[nodiscard]] Result<Result<BackupDocuments>> ReadDocuments(const StoredObject& object);
  [[nodiscard]] Status WriteDocuments(const std::string& name, const BackupDocuments& documents);

  // Whether a read has failed because of its object, such as one under a disabled KMS key, while
  // the store itself works. May ask the store.
  bool IsFaultOfObject(const Error& error);

  [[nodiscard]] Result<ObjectIndex> ListFiles();
  std::string NameOf(const std::string& node, const BackupFile& file) const;
  // Whether the file's object is there with the right size.
  bool Has(const ObjectIndex& index, const std::string& node, const BackupFile& file) const;
  // `pool` as in ObjectWriteOptions.
  [[nodiscard]] Result<std::unique_ptr<ObjectWriter>> WriteFile(const std::string& node,
                                                                const BackupFile& file,
                                                                TransferPool* pool);
  // Whether the file can be read, and has its checksum. Requires Has.
  bool IsSound(const std::string& node, const BackupFile& file);

 private:
  uint64_t StoredBytes(uint64_t bytes) const { return key_ ? EncryptedBytes(bytes) : bytes; }
  [[nodiscard]] Result<BackupDocuments> DecodeDocuments(const std::string& name,
                                                        std::string stored) const;

  const std::unique_ptr<ObjectStore> store_;
  const std::optional<BackupKey> key_;
  std::atomic<int> unavailable_reads_ = 0;
};

// Reads one file of a repository, in any order and on any thread. Requires Repository::Has.
class RepositoryFile {
 public:
  RepositoryFile(Repository* repository, const std::string& node, const BackupFile& file)
      : repository_(*repository), name_(repository->NameOf(node, file)), bytes_(file.bytes) {}

  // Whole segments, or up to the end of the file. kCorruption if they are missing or fail
  // authentication; the caller checks the file's checksum.
  [[nodiscard]] Result<std::string> Read(uint64_t offset, uint64_t bytes);

 private:
  // `start` is the start of the object, or empty if the caller has not read that.
  Result<Decryptor> OpenDecryptor(std::string_view start);

  Repository& repository_;
  const std::string name_;
  const uint64_t bytes_;
  std::mutex mutex_;
  std::optional<Decryptor> decryptor_;
};

}  // namespace eddy::tools
