// Named objects that are written once and appear whole or not at all: a bucket of an S3 server, or
// a directory that is used in the same way. Names are relative paths such as "objects/n1/CURRENT".
// One thread.
//
// Errors: kUnavailable when the store does not answer or the user has interrupted the call; kDenied
// when it refuses the credentials; kInvalidArgument when the bucket does not exist; kIo when the
// store is full or fails otherwise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"

namespace eddy::tools {

struct StoredObject {
  // An archived object can be read only for some days after an operator has asked for it.
  enum class Tier : uint8_t { kReadable, kArchived, kUnknown };

  std::string name;
  uint64_t bytes = 0;
  WallTime modified = {};  // by the store's clock
  Tier tier = Tier::kReadable;
};

// An object that is being written. Destroying it before Commit discards what was appended.
class ObjectWriter {
 public:
  virtual ~ObjectWriter() = default;
  [[nodiscard]] virtual Status Append(std::string_view bytes) = 0;
  // Durable on return. Replaces an object of the same name.
  [[nodiscard]] virtual Status Commit() = 0;
};

struct RetentionRenewal {
  bool needs_upload = false;  // only writing the object again can protect it
  std::string warning = {};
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
  // Exactly `bytes` bytes, at least one. kCorruption when the object is missing or shorter;
  // kConflict when it is archived.
  [[nodiscard]] virtual Result<std::string> Read(const std::string& name, uint64_t offset,
                                                 size_t bytes) = 0;
  // `bytes` is the size that the object will have.
  [[nodiscard]] virtual Result<std::unique_ptr<ObjectWriter>> Write(const std::string& name,
                                                                    uint64_t bytes) = 0;
  // Protects an object from deletion for as long as one that is written now, if the store does
  // that at all. Requires that this store has written some object before.
  [[nodiscard]] virtual Result<RetentionRenewal> RenewRetention(const std::string& /*name*/) {
    return RetentionRenewal();
  }
  // Succeeds if the object is already missing.
  [[nodiscard]] virtual Status Remove(const std::string& name) = 0;
  // For cleaning up after a failure: one quick attempt, even if the user has interrupted.
  virtual void TryRemove(const std::string& name) = 0;
  // Frees the space that killed writers have left below `folder`. Requires that none is running.
  [[nodiscard]] virtual Status RemoveUnfinished(const std::string& folder) = 0;
};

}  // namespace eddy::tools
