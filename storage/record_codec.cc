#include "storage/record_codec.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "storage/voted.h"
#include "types/chunks.h"

namespace eddy::storage {

namespace {

using lattice::CausalContext;
using lattice::Dot;
using lattice::Interval;
using lattice::Mark;
using lattice::Record;
using lattice::Sibling;

constexpr uint8_t kPlainFormat = 1;
constexpr uint8_t kFieldsFormat = 2;
constexpr uint8_t kChunksFormat = 5;
constexpr size_t kRememberedSinceBytes = sizeof(uint64_t);
constexpr size_t kChecksumBytes = sizeof(uint64_t);
// Index, counter, timestamp, expiry and the length of an empty value.
constexpr size_t kSiblingBytesMin = 1 + 1 + 8 + 1 + 1;
// Without its value and field. The index and two lengths are below 2^35.
constexpr size_t kSiblingBytesMax = 3 * 5 + 3 * kVarintBytesMax + sizeof(Timestamp);
// So that encoding allocates once.
constexpr size_t kIntervalBytesUsual = 32;

uint64_t ExpiryToVarint(WallTime expires_at) {
  if (expires_at == Sibling::kNever) return 0;
  const WallTime::rep ms = expires_at.time_since_epoch().count();
  CHECK(ms >= 0);
  return static_cast<uint64_t>(ms) + 1;
}

bool ExpiryFromVarint(uint64_t varint, WallTime* expires_at) {
  // kNever has the short form only.
  if (varint > static_cast<uint64_t>(Sibling::kNever.time_since_epoch().count())) return false;
  *expires_at = varint == 0 ? Sibling::kNever
                            : WallTime(WallTime::duration(static_cast<WallTime::rep>(varint - 1)));
  return true;
}

std::unexpected<Error> Malformed() { return Fail(Code::kCorruption, "malformed record"); }

// `is_plain`: without fields, numbers and marks.
uint8_t FormatFor(const CausalContext& context, bool is_plain) {
  if (types::ChunkLevels(context) > 0) return kChunksFormat;
  return is_plain ? kPlainFormat : kFieldsFormat;
}

uint8_t FormatOf(const Record& record) {
  const bool is_plain =
      record.marks().empty() && std::ranges::all_of(record.siblings(), [](const Sibling& sibling) {
        return sibling.field.empty() && sibling.chain == 0;
      });
  return FormatFor(record.context(), is_plain);
}

void AppendMarks(std::string* out, const std::vector<Mark>& marks) {
  AppendVarint(out, marks.size());
  for (const Mark& mark : marks) {
    AppendBytes(out, mark.field);
    AppendBigEndian64(out, mark.seen.actor.high);
    AppendBigEndian64(out, mark.seen.actor.low);
    AppendVarint(out, mark.seen.counter);
    AppendVarint(out, mark.chain);
    AppendBytes(out, mark.total);
  }
}

std::vector<Mark> ReadMarks(ByteReader* reader) {
  std::vector<Mark> marks;
  for (uint64_t left = reader->Varint(); left > 0 && reader->ok(); --left) {
    Mark& mark = marks.emplace_back();
    mark.field = reader->Bytes();
    mark.seen.actor.high = reader->BigEndian64();
    mark.seen.actor.low = reader->BigEndian64();
    mark.seen.counter = reader->Varint();
    mark.chain = reader->Varint();
    mark.total = reader->Bytes();
  }
  return marks;
}

void WriteSiblings(const Record& record, uint8_t format, ByteWriter* out) {
  // A copy stays in a register, though bytes may alias anything.
  ByteWriter writer = *out;
  // Siblings are in the order of their actors, and so is the context.
  auto interval = record.context().intervals().begin();
  uint64_t actor_index = 0;
  for (const Sibling& sibling : record.siblings()) {
    for (; interval->actor != sibling.dot.actor; ++interval) {
      actor_index += std::next(interval)->actor != interval->actor;
    }
    writer.Varint(actor_index);
    writer.Varint(sibling.dot.counter);
    writer.U64(sibling.timestamp.value);
    writer.Varint(ExpiryToVarint(sibling.expires_at));
    writer.Bytes(sibling.value);
    if (format == kPlainFormat) continue;
    writer.Bytes(sibling.field);
    writer.Varint(sibling.chain);
  }
  *out = writer;
}

}  // namespace

std::string EncodeRecord(const Record& record) {
  std::string encoded;
  if (record.empty()) return encoded;
  size_t bytes_max = 0;
  for (const Sibling& sibling : record.siblings()) {
    bytes_max += kSiblingBytesMax + sibling.value.size() + sibling.field.size();
  }
  encoded.reserve(record.context().intervals().size() * kIntervalBytesUsual + bytes_max +
                  kRecordSealBytes);

  const uint8_t format = FormatOf(record);
  AppendU8(&encoded, format);
  record.context().AppendTo(&encoded);
  AppendVarint(&encoded, record.siblings().size());
  AppendAtMost(&encoded, bytes_max,
               [&](ByteWriter* writer) { WriteSiblings(record, format, writer); });
  if (format != kPlainFormat) AppendMarks(&encoded, record.marks());
  return encoded;
}

bool HasFields(std::string_view encoded) {
  if (IsVoted(encoded)) {
    const auto voted = DecodeVoted(encoded);
    return voted.has_value() && HasFields(voted->record);
  }
  return !encoded.empty() && static_cast<uint8_t>(encoded.front()) != kPlainFormat;
}

size_t SiblingsIn(std::string_view encoded) {
  if (encoded.empty()) return 0;
  ByteReader reader(encoded.substr(1));
  return CausalContext::ReadFrom(&reader) ? reader.Varint() : 0;
}

bool HasChunks(std::string_view encoded) {
  return !encoded.empty() && static_cast<uint8_t>(encoded.front()) == kChunksFormat;
}

uint32_t FormatNeeded(std::string_view encoded) {
  if (IsVoted(encoded)) {
    const auto format = static_cast<uint8_t>(encoded.front());
    if (format == kOutcomesFormat) return 7;
    return format == kHeldFormat ? 6 : 4;
  }
  if (HasChunks(encoded)) return 5;
  return HasFields(encoded) ? 3 : 1;
}

namespace {

// A sibling where it lies in its record.
struct SiblingBytes {
  Dot dot;
  std::string_view content;  // all but the dot
  Timestamp timestamp;
  WallTime expires_at;
  std::string_view value;
  std::string_view field;
  uint64_t chain = 0;
};

// What precedes the siblings.
struct RecordHead {
  uint8_t format = 0;
  CausalContext context;
  uint64_t siblings = 0;
};

Result<RecordHead> ReadRecordHead(ByteReader* reader) {
  const uint8_t format = reader->U8();
  if (format != kPlainFormat && format != kFieldsFormat && format != kChunksFormat) {
    return Malformed();
  }
  Result<CausalContext> context = CausalContext::ReadFrom(reader);
  if (!context.has_value()) return std::unexpected(context.error());
  if (context->empty()) return Malformed();
  const uint64_t siblings = reader->Varint();
  if (siblings > reader->rest().size() / kSiblingBytesMin) return Malformed();
  return RecordHead{.format = format, .context = *std::move(context), .siblings = siblings};
}

// `take(SiblingBytes)` for each. False: they are malformed. Left to itself, g++ makes a call of
// each small read.
template <class Take>
[[gnu::flatten]] bool ReadSiblings(const RecordHead& head, ByteReader* reader, Take take) {
  // Siblings are in the order of their actors, and so is the context.
  const auto intervals = head.context.intervals();
  auto interval = intervals.begin();
  uint64_t actor_index = 0;
  for (uint64_t i = 0; i < head.siblings; ++i) {
    const uint64_t wanted_index = reader->Varint();
    if (wanted_index < actor_index) return false;
    while (actor_index < wanted_index) {
      const auto next = std::next(interval);
      if (next == intervals.end()) return false;
      actor_index += next->actor != interval->actor;
      interval = next;
    }
    SiblingBytes sibling;
    sibling.dot = {interval->actor, reader->Varint()};
    const std::string_view rest = reader->rest();
    sibling.timestamp.value = reader->U64();
    if (!ExpiryFromVarint(reader->Varint(), &sibling.expires_at)) return false;
    sibling.value = reader->Bytes();
    if (head.format != kPlainFormat) {
      sibling.field = reader->Bytes();
      sibling.chain = reader->Varint();
    }
    if (!reader->ok()) return false;
    sibling.content = rest.substr(0, rest.size() - reader->rest().size());
    take(sibling);
  }
  return true;
}

enum class Values : uint8_t { kCopied, kLeftOut };

Result<Record> Decode(std::string_view encoded, Values values) {
  if (encoded.empty()) return Record();
  if (IsVoted(encoded)) {
    const Result<Voted> voted = DecodeVoted(encoded);
    if (!voted.has_value()) return std::unexpected(voted.error());
    return Decode(voted->record, values);
  }
  ByteReader reader(encoded);
  Result<RecordHead> head = ReadRecordHead(&reader);
  if (!head.has_value()) return std::unexpected(head.error());
  std::vector<Sibling> siblings;
  // An edit mostly adds one, which must not move all others.
  siblings.reserve(head->siblings + (head->format == kPlainFormat ? 0 : 1));
  const bool sound = ReadSiblings(*head, &reader, [&](const SiblingBytes& bytes) {
    Sibling& sibling = siblings.emplace_back();
    sibling.dot = bytes.dot;
    sibling.timestamp = bytes.timestamp;
    sibling.expires_at = bytes.expires_at;
    if (!bytes.field.empty()) sibling.field.append(bytes.field);
    sibling.chain = bytes.chain;
    const bool copies = values == Values::kCopied || bytes.chain != 0;
    if (copies && !bytes.value.empty()) sibling.value.append(bytes.value);
  });
  if (!sound) return Malformed();
  const uint8_t format = head->format;
  std::optional<Record> record;
  if (format == kPlainFormat) {
    record = Record::FromParts(std::move(head->context), std::move(siblings));
  } else {
    std::vector<Mark> marks = ReadMarks(&reader);
    record = Record::FromParts(std::move(head->context), std::move(siblings), std::move(marks));
  }
  // A record has one form only.
  if (record && FormatOf(*record) != format) return Malformed();
  if (!reader.AtEnd() || !record.has_value()) return Malformed();
  return *std::move(record);
}

}  // namespace

Result<BorrowedRecord> BorrowRecord(std::string_view encoded) {
  ByteReader reader(encoded);
  Result<RecordHead> head = ReadRecordHead(&reader);
  if (!head.has_value()) return std::unexpected(head.error());
  BorrowedRecord record;
  record.siblings.reserve(head->siblings);
  lattice::DotWalk walk(head->context);
  bool in_order = true;
  bool is_plain = true;
  const bool sound = ReadSiblings(*head, &reader, [&](const SiblingBytes& bytes) {
    in_order = in_order && walk.Reach(bytes.dot) && bytes.chain <= bytes.dot.counter;
    is_plain = is_plain && bytes.field.empty() && bytes.chain == 0;
    record.siblings.push_back({.dot = bytes.dot, .content = bytes.content});
  });
  if (!sound || !in_order) return Malformed();
  if (head->format != kPlainFormat) record.marks = ReadMarks(&reader);
  const bool marks_sound =
      record.marks.empty() || Record::FromParts(head->context, {}, record.marks).has_value();
  const uint8_t format = FormatFor(head->context, is_plain && record.marks.empty());
  if (!reader.AtEnd() || !marks_sound || format != head->format) return Malformed();
  record.context = std::move(head->context);
  return record;
}

bool BorrowedRecord::Includes(const BorrowedRecord& other) const {
  if (!context.Covers(other.context)) return false;
  if (!other.marks.empty() && marks != other.marks) return false;
  auto theirs = other.siblings.begin();
  return std::ranges::all_of(siblings, [&](const BorrowedSibling& mine) {
    while (theirs != other.siblings.end() && theirs->dot < mine.dot) ++theirs;
    if (theirs == other.siblings.end() || mine.dot < theirs->dot) {
      return !other.context.Covers(mine.dot);
    }
    return mine.content == theirs->content;
  });
}

Result<Record> DecodeRecord(std::string_view encoded) { return Decode(encoded, Values::kCopied); }

Result<Record> DecodeOutline(std::string_view encoded) { return Decode(encoded, Values::kLeftOut); }

void SealRow(std::string_view key, std::string* row) { AppendU64(row, Hash64(*row, Hash64(key))); }

Status UnsealRow(std::string_view key, std::string* row) {
  const std::string_view all = *row;
  if (all.size() < kChecksumBytes) return Fail(Code::kCorruption, "a stored row is cut short");
  const std::string_view body = all.substr(0, all.size() - kChecksumBytes);
  if (ByteReader(all.substr(body.size())).U64() != Hash64(body, Hash64(key))) {
    return Fail(Code::kCorruption, "a stored row fails its checksum");
  }
  row->resize(body.size());
  return {};
}

static_assert(kRecordSealBytes == kRememberedSinceBytes + kChecksumBytes);

void SealRecord(std::string_view key, uint64_t remembered_since, std::string* encoded) {
  AppendU64(encoded, remembered_since);
  SealRow(key, encoded);
}

Result<uint64_t> UnsealRecord(std::string_view key, std::string* stored) {
  if (Status sealed = UnsealRow(key, stored); !sealed.has_value()) {
    return std::unexpected(sealed.error());
  }
  if (stored->size() < kRememberedSinceBytes) return Malformed();
  const size_t record_bytes = stored->size() - kRememberedSinceBytes;
  const uint64_t remembered_since =
      ByteReader(std::string_view(*stored).substr(record_bytes)).U64();
  stored->resize(record_bytes);
  return remembered_since;
}

}  // namespace eddy::storage
