// Named objects that are written once and appear whole or not at all: a bucket of an S3 server, or
// a directory that is used in the same way. Names are relative paths such as "objects/n1/CURRENT".
// Any thread.
//
// Errors: kUnavailable when the store does not answer or the user has interrupted the call; kDenied
// when it refuses the credentials; kInvalidArgument when the bucket does not exist; kIo when the
// store is full or fails otherwise.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"

namespace eddy::tools {

class BackupKey;
class TransferPool;

struct StoredObject {
  // An archived object can be read only for some days after an operator has asked for it.
  enum class Tier : uint8_t { kReadable, kArchived, kUnknown };

  std::string name;
  uint64_t bytes = 0;
  WallTime modified = {};  // by the store's clock
  Tier tier = Tier::kReadable;
};

// An object that is being written. Destroying it before Commit discards what was appended.
// One thread.
class ObjectWriter {
 public:
  virtual ~ObjectWriter() = default;
  [[nodiscard]] virtual Status Append(std::string_view bytes) = 0;
  // Durable on return. Replaces an object of the same name.
  [[nodiscard]] virtual Status Commit() = 0;
};

struct ObjectWriteOptions {
  const BackupKey* key = nullptr;  // null: the object is not encrypted
  // If not null, its threads encrypt and send the parts. The object is then durable only once the
  // pool's Wait has succeeded, and the writer returns the errors of all the pool's tasks.
  TransferPool* pool = nullptr;
};

// The parts of one object, in any order and from any thread. Destroying it before Commit discards
// them, except that an object of one part may appear with that part.
class ObjectUpload {
 public:
  virtual ~ObjectUpload() = default;
  [[nodiscard]] virtual Status PutPart(size_t index, uint64_t offset, std::string_view bytes) = 0;
  // Requires all parts.
  [[nodiscard]] virtual Status Commit() = 0;
};

struct RetentionRenewal {
  bool needs_upload = false;  // only writing the object again can protect it
  std::string warning = {};
  // How long the renewal, or that upload, serves later backups too.
  std::chrono::seconds lasts = {};
};

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // The object's URL or path, for messages.
  virtual std::string PathOf(const std::string& name) const = 0;
  // Whether reading an object back costs no more than a disk read.
  virtual bool local() const = 0;

  // Every object below `folder`, which ends with a slash, sorted by name.
  [[nodiscard]] virtual Result<std::vector<StoredObject>> List(const std::string& folder) = 0;
  // The names of the first objects in the store, for a hint in a message. Empty after any error.
  virtual std::vector<std::string> FirstNames() { return {}; }
  // Exactly `bytes` bytes, at least one. kCorruption when the object is missing or shorter;
  // kConflict when it is archived.
  [[nodiscard]] virtual Result<std::string> Read(const std::string& name, uint64_t offset,
                                                 size_t bytes) = 0;
  // `bytes` is exactly how many will be appended. The writer holds one part of 8 MiB in memory.
  [[nodiscard]] Result<std::unique_ptr<ObjectWriter>> Write(const std::string& name, uint64_t bytes,
                                                            const ObjectWriteOptions& options = {});
  // Protects an object from deletion for as long as one that is written now, if the store does
  // that at all. Requires that this store has written some object before.
  [[nodiscard]] virtual Result<RetentionRenewal> RenewRetention(const std::string& /*name*/) {
    return RetentionRenewal();
  }
  // What the operator should know about the objects that were written; usually empty.
  virtual std::string warning() const { return {}; }
  // Succeeds if the object is already missing.
  [[nodiscard]] virtual Status Remove(const std::string& name) = 0;
  // For cleaning up after a failure: one quick attempt, even if the user has interrupted.
  virtual void TryRemove(const std::string& name) = 0;
  // Frees the space that killed writers have left below `folder`. Requires that none is running.
  [[nodiscard]] virtual Status RemoveUnfinished(const std::string& folder) = 0;

 private:
  [[nodiscard]] virtual Result<std::unique_ptr<ObjectUpload>> BeginUpload(const std::string& name,
                                                                          size_t parts) = 0;
};

}  // namespace eddy::tools
