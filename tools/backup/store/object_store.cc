#include "tools/backup/store/object_store.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "base/check.h"
#include "tools/backup/store/encryption.h"
#include "tools/backup/store/transfer_pool.h"

namespace eddy::tools {

namespace {

// S3 wants parts of at least 5 MiB, and at most 10,000 of them. Each has whole segments.
uint64_t PartBytesFor(uint64_t object_bytes) {
  constexpr uint64_t kPartBytesMin = uint64_t{8} << 20;
  constexpr uint64_t kPartsMax = 10'000;
  return std::max(kPartBytesMin, (object_bytes / kPartsMax / kSegmentBytes + 1) * kSegmentBytes);
}

// What the parts of one object share. Any thread.
class PartSender {
 public:
  PartSender(std::unique_ptr<ObjectUpload> upload, size_t parts, std::optional<Encryptor> encryptor)
      : upload_(std::move(upload)),
        parts_(parts),
        encryptor_(std::move(encryptor)),
        unsent_(parts) {}

  // The call that stores the last missing part commits the object.
  Status Send(size_t index, uint64_t offset, std::string bytes) {
    if (encryptor_) {
      bytes = encryptor_->Seal(offset, bytes, index + 1 == parts_);
      offset = EncryptedOffset(offset);
    }
    const Status sent = upload_->PutPart(index, offset, bytes);
    return sent && --unsent_ == 0 ? upload_->Commit() : sent;
  }

 private:
  const std::unique_ptr<ObjectUpload> upload_;
  const size_t parts_;
  const std::optional<Encryptor> encryptor_;
  std::atomic<size_t> unsent_;
};

// Holds the last part back until Commit, so that an abandoned object never appears.
class PartWriter final : public ObjectWriter {
 public:
  PartWriter(std::shared_ptr<PartSender> sender, uint64_t bytes, TransferPool* pool)
      : sender_(std::move(sender)), bytes_(bytes), part_bytes_(PartBytesFor(bytes)), pool_(pool) {}

  Status Append(std::string_view bytes) override {
    CHECK(offset_ + part_.size() + bytes.size() <= bytes_);
    while (!bytes.empty()) {
      if (part_.size() == part_bytes_) {
        if (Status sent = SendPart(); !sent) return sent;
      }
      if (part_.empty()) part_.reserve(std::min(bytes_ - offset_, part_bytes_));
      const std::string_view fitting = bytes.substr(0, part_bytes_ - part_.size());
      part_ += fitting;
      bytes.remove_prefix(fitting.size());
    }
    return {};
  }

  Status Commit() override {
    CHECK(offset_ + part_.size() == bytes_);
    return SendPart();
  }

 private:
  Status SendPart() {
    const uint64_t offset = std::exchange(offset_, offset_ + part_.size());
    auto send = [sender = sender_, index = offset / part_bytes_, offset,
                 part = std::exchange(part_, {})]() mutable {
      return sender->Send(index, offset, std::move(part));
    };
    return pool_ == nullptr ? send() : pool_->Start(std::move(send));
  }

  const std::shared_ptr<PartSender> sender_;
  const uint64_t bytes_;
  const uint64_t part_bytes_;
  TransferPool* const pool_;
  uint64_t offset_ = 0;  // of part_
  std::string part_;
};

}  // namespace

Result<std::unique_ptr<ObjectWriter>> ObjectStore::Write(const std::string& name, uint64_t bytes,
                                                         const ObjectWriteOptions& options) {
  const size_t parts = bytes == 0 ? 1 : (bytes - 1) / PartBytesFor(bytes) + 1;
  auto upload = BeginUpload(name, parts);
  if (!upload) return std::unexpected(upload.error());
  std::optional<Encryptor> encryptor;
  if (options.key != nullptr) encryptor.emplace(*options.key, name);
  return std::make_unique<PartWriter>(
      std::make_shared<PartSender>(std::move(*upload), parts, std::move(encryptor)), bytes,
      options.pool);
}

}  // namespace eddy::tools
