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

// How an object is cut. S3 wants at most 10,000 parts of at least 5 MiB, and some servers want one
// size for all but the last, which must not be larger.
struct PartSizes {
  PartSizes(uint64_t object_bytes, bool is_encrypted) {
    constexpr uint64_t kPartBytesMin = uint64_t{8} << 20;
    constexpr uint64_t kPartsMax = 9'999;  // the header of an encrypted object may add one
    plain = std::max(kPartBytesMin, (object_bytes / kPartsMax / kSegmentBytes + 1) * kSegmentBytes);
    stored = is_encrypted ? EncryptedBytes(plain) - kEncryptedHeaderBytes : plain;
    overlap = is_encrypted ? kSegmentBytes : 0;
    const uint64_t total = is_encrypted ? EncryptedBytes(object_bytes) : object_bytes;
    count = std::max<uint64_t>(1, (total + stored - 1) / stored);
  }

  uint64_t plain = 0;  // whole segments
  uint64_t stored = 0;
  // The header shifts all segments, so a part also needs the plaintext of the one before it.
  uint64_t overlap = 0;
  size_t count = 0;
};

// What the parts of one object share. Any thread.
class PartSender {
 public:
  PartSender(std::unique_ptr<ObjectUpload> upload, const PartSizes& sizes,
             std::optional<Encryptor> encryptor)
      : upload_(std::move(upload)),
        sizes_(sizes),
        encryptor_(std::move(encryptor)),
        unsent_(sizes.count) {}

  // Except in the first part, `bytes` begins with the overlap. The call that stores the last
  // missing part commits the object.
  Status Send(size_t index, std::string bytes, bool is_last) {
    const uint64_t begin = index == 0 ? 0 : index * sizes_.plain - sizes_.overlap;
    if (encryptor_) bytes = encryptor_->Seal(begin, bytes, is_last);
    std::string_view rest = bytes;
    if (encryptor_) rest.remove_prefix(index * sizes_.stored - EncryptedOffset(begin));
    for (const size_t end = is_last ? sizes_.count : index + 1; index < end; ++index) {
      const std::string_view part = rest.substr(0, sizes_.stored);
      rest.remove_prefix(part.size());
      if (Status sent = upload_->PutPart(index, index * sizes_.stored, part); !sent) return sent;
      if (--unsent_ == 0) return upload_->Commit();
    }
    return {};
  }

 private:
  const std::unique_ptr<ObjectUpload> upload_;
  const PartSizes sizes_;
  const std::optional<Encryptor> encryptor_;
  std::atomic<size_t> unsent_;
};

// Holds the last part back until Commit, so that an abandoned object never appears.
class PartWriter final : public ObjectWriter {
 public:
  PartWriter(std::shared_ptr<PartSender> sender, const PartSizes& sizes, uint64_t bytes,
             TransferPool* pool)
      : sender_(std::move(sender)), sizes_(sizes), left_(bytes), pool_(pool) {}

  Status Append(std::string_view bytes) override {
    CHECK(bytes.size() <= left_);
    while (!bytes.empty()) {
      if (room_ == 0) {
        if (Status sent = SendPart(/*is_last=*/false); !sent) return sent;
      }
      if (room_ == sizes_.plain) part_.reserve(part_.size() + std::min(left_, room_));
      const std::string_view fitting = bytes.substr(0, room_);
      part_ += fitting;
      room_ -= fitting.size();
      left_ -= fitting.size();
      bytes.remove_prefix(fitting.size());
    }
    return {};
  }

  Status Commit() override {
    CHECK(left_ == 0);
    return SendPart(/*is_last=*/true);
  }

 private:
  Status SendPart(bool is_last) {
    std::string next = is_last ? "" : part_.substr(part_.size() - sizes_.overlap);
    room_ = sizes_.plain;
    auto send = [sender = sender_, index = index_++, is_last,
                 part = std::exchange(part_, std::move(next))]() mutable {
      return sender->Send(index, std::move(part), is_last);
    };
    return pool_ == nullptr ? send() : pool_->Start(std::move(send));
  }

  const std::shared_ptr<PartSender> sender_;
  const PartSizes sizes_;
  uint64_t left_;  // of the object, to be appended
  TransferPool* const pool_;
  size_t index_ = 0;
  uint64_t room_ = sizes_.plain;  // in part_
  std::string part_;
};

}  // namespace

Result<std::unique_ptr<ObjectWriter>> ObjectStore::Write(const std::string& name, uint64_t bytes,
                                                         const ObjectWriteOptions& options) {
  const PartSizes sizes(bytes, options.key != nullptr);
  auto upload = BeginUpload(name, sizes.count);
  if (!upload) return std::unexpected(upload.error());
  std::optional<Encryptor> encryptor;
  if (options.key != nullptr) encryptor.emplace(*options.key, name);
  return std::make_unique<PartWriter>(
      std::make_shared<PartSender>(std::move(*upload), sizes, std::move(encryptor)), sizes, bytes,
      options.pool);
}

}  // namespace eddy::tools
