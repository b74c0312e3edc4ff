#include "storage/rocks/wal/rocks_log_mend.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <rocksdb/write_batch.h>

#include "base/check.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/rocks/wal/rocks_crc.h"
#include "storage/rocks/wal/rocks_log_format.h"

namespace eddy::storage {

namespace {

// What is left of the block at this place.
size_t LeftInBlock(size_t at) { return kLogBlockBytes - at % kLogBlockBytes; }

// Whether the fragment is sound with another value of one of these bytes of its header.
bool MendHeader(std::string_view rest, char* fragment, size_t first, size_t end) {
  for (size_t byte = first; byte < end; ++byte) {
    const char stored = fragment[byte];
    for (int other = 0; other < 256; ++other) {
      fragment[byte] = static_cast<char>(other);
      if (SoundFragment(rest) > 0) return true;
    }
    fragment[byte] = stored;
  }
  return false;
}

// Puts right the one wrong byte of the fragment at the beginning of `rest`, which ends with its
// block and has `fragment` as its bytes; false: it is not only one.
bool MendFragment(std::string_view rest, char* fragment) {
  if (rest.size() < kLogHeaderBytes) return false;
  // Its length first: with a wrong one the others make no sense.
  if (MendHeader(rest, fragment, 4, kLogTypeAt)) return true;
  const size_t length = FragmentLength(rest);
  if (kLogHeaderBytes + length > rest.size()) return false;
  return MendByte(fragment + kLogTypeAt, 1 + length, fragment);
}

// Looks at the rows of a batch that was put right.
class Rows final : public rocksdb::WriteBatch::Handler {
 public:
  explicit Rows(std::set<TokenRange>* doubtful) : doubtful_(doubtful) {}

  rocksdb::Status PutCF(uint32_t /*family*/, const rocksdb::Slice& key,
                        const rocksdb::Slice& value) override {
    std::string row = value.ToString();
    if (!UnsealRow(key.ToStringView(), &row).has_value() && key.size() >= sizeof(uint64_t)) {
      doubtful_->insert(TokenRangeOf(TokenOfKey(key.ToStringView())));
    }
    return rocksdb::Status::OK();
  }
  // Without its base, the checksum of a patch cannot be verified.
  rocksdb::Status MergeCF(uint32_t family, const rocksdb::Slice& key,
                          const rocksdb::Slice& /*patch*/) override {
    return PutCF(family, key, {});
  }
  rocksdb::Status DeleteCF(uint32_t /*family*/, const rocksdb::Slice& /*key*/) override {
    return rocksdb::Status::OK();
  }
  void LogData(const rocksdb::Slice& /*blob*/) override {}

 private:
  std::set<TokenRange>* const doubtful_;
};

}  // namespace

std::optional<MendedBatches> MendBatches(std::string bytes, size_t in_block, bool ends_log) {
  MendedBatches mended;
  std::string payload;
  bool open = false;     // a batch whose last fragment is still to come
  bool doubted = false;  // something of it was put right
  // Padding may follow the last batch (storage/rocks/wal/rocks_log_padding.h).
  const size_t end = ends_log ? bytes.find_last_not_of('\0') + 1 : bytes.size();
  for (size_t at = 0; at < end;) {
    const size_t left = LeftInBlock(in_block + at);
    if (left < kLogHeaderBytes) {
      at += left;
      continue;
    }
    const std::string_view rest = std::string_view(bytes).substr(at, left);
    size_t fragment = SoundFragment(rest);
    if (fragment == 0) {
      if (!MendFragment(rest, bytes.data() + at)) return std::nullopt;
      fragment = SoundFragment(rest);
      doubted = true;
    }
    if (fragment == 0) return std::nullopt;
    const FragmentType type = FragmentTypeOf(rest);
    const bool begins = type == FragmentType::kWhole || type == FragmentType::kFirst;
    if (begins == open) return std::nullopt;
    payload.append(rest.substr(kLogHeaderBytes, fragment - kLogHeaderBytes));
    open = type == FragmentType::kFirst || type == FragmentType::kMiddle;
    at += fragment;
    if (open) continue;
    // Also where nothing had to be put right: it has to be a batch.
    Rows rows(&mended.doubtful);
    const rocksdb::WriteBatch batch(std::exchange(payload, {}));
    if (doubted && !batch.Iterate(&rows).ok()) return std::nullopt;
    doubted = false;
  }
  if (open) return std::nullopt;
  mended.bytes = std::move(bytes);
  return mended;
}

std::string MakeFiller(size_t bytes, size_t in_block, uint64_t sequence) {
  // How much payload each of its fragments has; where not even a header fits, zeros.
  std::vector<size_t> payloads;
  size_t payload_bytes = 0;
  for (size_t at = 0; at < bytes;) {
    const size_t part = std::min(LeftInBlock(in_block + at), bytes - at);
    if (part >= kLogHeaderBytes) {
      payloads.push_back(part - kLogHeaderBytes);
      payload_bytes += payloads.back();
    }
    at += part;
  }
  // No rows, and the rest one piece of data for the log alone: its length takes five bytes,
  // whatever it is.
  constexpr char kLogData = 3;
  constexpr size_t kLengthBytes = 5;
  CHECK(payload_bytes >= kBatchHeaderBytes + 1 + kLengthBytes);
  std::string payload;
  for (size_t i = 0; i < sizeof(sequence); ++i) {
    payload.push_back(static_cast<char>(sequence >> (8 * i)));
  }
  payload.append(kBatchHeaderBytes - sizeof(sequence), '\0');
  payload.push_back(kLogData);
  const size_t blob_bytes = payload_bytes - payload.size() - kLengthBytes;
  for (size_t i = 0; i < kLengthBytes; ++i) {
    const auto more = static_cast<uint8_t>(i + 1 < kLengthBytes ? 0x80 : 0);
    payload.push_back(static_cast<char>((blob_bytes >> (7 * i) & 0x7f) | more));
  }
  payload.append(blob_bytes, '\0');

  std::string filler;
  std::string_view rest = payload;
  for (size_t i = 0; i < payloads.size(); ++i) {
    const bool first = i == 0;
    const bool last = i + 1 == payloads.size();
    const FragmentType type = first && last ? FragmentType::kWhole
                              : first       ? FragmentType::kFirst
                              : last        ? FragmentType::kLast
                                            : FragmentType::kMiddle;
    filler += MakeFragment(type, rest.substr(0, payloads[i]));
    rest.remove_prefix(payloads[i]);
    const size_t left = LeftInBlock(in_block + filler.size());
    if (left < kLogHeaderBytes) filler.append(std::min(left, bytes - filler.size()), '\0');
  }
  filler.append(bytes - filler.size(), '\0');
  return filler;
}

}  // namespace eddy::storage
