#include "model/types/chunks/chunk_summary.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/hash_index.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunks.h"
#include "model/types/structures/confirmed_increments.h"
#include "model/types/structures/number.h"

namespace eddy::types {

namespace {

// Sixteen for each element of a full first level.
constexpr size_t kDuplicateFilterBits = size_t{1} << 20;

void AppendPendingCounts(std::string* out, const PendingCounts& pending) {
  AppendVarint(out, pending.groups().size());
  for (const auto& [group, consumers] : pending.groups()) {
    AppendBytes(out, group);
    AppendVarint(out, consumers.size());
    for (const auto& [consumer, count] : consumers) {
      AppendBytes(out, consumer);
      AppendVarint(out, count);
    }
  }
}

PendingCounts ReadPendingCounts(ByteReader* reader) {
  PendingCounts pending;
  for (uint64_t groups = reader->Varint(); groups > 0 && reader->ok(); --groups) {
    const std::string_view group = reader->Bytes();
    for (uint64_t consumers = reader->Varint(); consumers > 0 && reader->ok(); --consumers) {
      const std::string_view consumer = reader->Bytes();
      if (const uint64_t count = reader->Varint(); count > 0) pending.Add(group, consumer, count);
    }
  }
  return pending;
}

// Writers take the place of the fingerprints, so that version 0.6 can still read such a summary.
bool SummaryEndsWithWriters(const TypeCounts& counts) {
  return counts[Type::kHash] + counts[Type::kSet] + counts[Type::kSortedSet] == 0 &&
         counts[Type::kStream] > 0;
}

[[gnu::flatten]] bool FingerprintsDiffer(std::span<const uint32_t> fingerprints) {
  HashIndex earlier;
  earlier.Reserve(fingerprints.size());
  for (size_t i = 0; i < fingerprints.size(); ++i) {
    if (earlier.HasHash(fingerprints[i])) return false;
    earlier.Add(fingerprints[i], i);
  }
  return true;
}

using Views = std::span<const lattice::SiblingView* const>;

// As Elements shows it, without decoding the record. `member`: its siblings, in the order of dots.
double ScoreOfMember(Views member, std::span<const lattice::Mark> marks) {
  const lattice::SiblingView* base = nullptr;
  Amount sum;
  std::vector<ConfirmedIncrement> confirmed;
  for (const lattice::SiblingView* sibling : member) {
    if (sibling->chain == 0) {
      if (base == nullptr || sibling->timestamp >= base->timestamp) base = sibling;
      continue;
    }
    if (IsConfirmedIncrement(sibling->field, sibling->value)) {
      confirmed.push_back(ConfirmedIncrement::Decode(sibling->value));
      continue;
    }
    Amount total = DecodeAmount(sibling->value);
    const auto field_of = [](const lattice::Mark& mark) { return std::string_view(mark.field); };
    for (const lattice::Mark& mark :
         std::ranges::equal_range(marks, sibling->field, {}, field_of)) {
      if (mark.chain == sibling->chain && mark.seen.actor == sibling->dot.actor) {
        total -= DecodeAmount(mark.total);
      }
    }
    sum += total;
  }
  if (!confirmed.empty()) sum += SumOfConfirmed(std::move(confirmed));
  return ScoreAfter(base == nullptr ? std::string_view() : base->value, sum);
}

ScoreBounds ScoreBoundsOf(std::span<const lattice::SiblingView> siblings,
                          std::span<const lattice::Mark> marks, size_t distinct_members) {
  std::vector<const lattice::SiblingView*> members;
  members.reserve(siblings.size());
  for (const lattice::SiblingView& sibling : siblings) {
    if (CollectionOf(sibling.field) == Type::kSortedSet) members.push_back(&sibling);
  }
  const bool are_distinct = members.size() == distinct_members;
  if (!are_distinct) {
    std::ranges::sort(members, {}, [](const auto* one) { return std::pair(one->field, one); });
  }
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  ScoreBounds bounds{kInfinity, -kInfinity};
  for (auto begin = members.begin(), end = begin; begin != members.end(); begin = end) {
    ++end;
    while (!are_distinct && end != members.end() && (*end)->field == (*begin)->field) ++end;
    const double score = ScoreOfMember({begin, end}, marks);
    bounds = {std::min(bounds.lowest, score), std::max(bounds.highest, score)};
  }
  return bounds;
}

}  // namespace

uint32_t FingerprintOf(std::string_view field) { return static_cast<uint32_t>(Hash64(field)); }

ChunkSummary SummaryOf(std::span<const lattice::SiblingView> siblings,
                       std::span<const lattice::Mark> marks) {
  ChunkSummary summary{};
  for (const lattice::SiblingView& sibling : siblings) {
    const Type type = CollectionOf(sibling.field);
    if (type == Type::kNone || type == Type::kList) continue;
    if (summary.fingerprints.empty()) summary.fingerprints.reserve(siblings.size());
    summary.fingerprints.push_back(FingerprintOf(sibling.field));
  }
  summary.contents =
      ContentsOfViews(siblings, WallTime::min(), FingerprintsDiffer(summary.fingerprints));
  if (const size_t members = summary.contents.counts[Type::kSortedSet]; members > 0) {
    summary.scores = ScoreBoundsOf(siblings, marks, members);
  }
  return summary;
}

ChunkSummary SummaryOfRecord(const lattice::Record& record) {
  std::vector<lattice::SiblingView> views;
  views.reserve(record.siblings().size());
  for (const lattice::Sibling& one : record.siblings()) {
    views.push_back({one.dot, one.timestamp, one.expires_at, one.value, one.field, one.chain});
  }
  return SummaryOf(views, record.marks());
}

std::string EncodeSummary(const ChunkSummary& summary) {
  const Contents& contents = summary.contents;
  constexpr size_t kHeadBytesUsual = 80;
  const size_t fingerprint_bytes = summary.fingerprints.size() * sizeof(uint32_t);
  std::string encoded(1, kSummaryFormat);
  encoded.reserve(kHeadBytesUsual + fingerprint_bytes);
  for (const size_t count : contents.counts.counts) AppendVarint(&encoded, count);
  AppendVarint(&encoded, contents.siblings);
  AppendVarint(&encoded, contents.bytes);
  AppendU64(&encoded, contents.state);
  AppendU64(&encoded, contents.written_at.value);
  AppendU64(&encoded, static_cast<uint64_t>(contents.until.time_since_epoch().count()));
  AppendVarint(&encoded, contents.last_entry.ms);
  AppendVarint(&encoded, contents.last_entry.sequence);
  AppendU64(&encoded, std::bit_cast<uint64_t>(summary.scores.lowest));
  AppendU64(&encoded, std::bit_cast<uint64_t>(summary.scores.highest));
  AppendPendingCounts(&encoded, contents.pending);
  if (SummaryEndsWithWriters(contents.counts)) {
    for (const WriterSums::Sum& sum : contents.writers.all()) {
      AppendU64(&encoded, sum.writer);
      AppendU64(&encoded, sum.entries);
      AppendU64(&encoded, sum.digest);
    }
    return encoded;
  }
  static_assert(std::endian::native == std::endian::little);
  encoded.append(reinterpret_cast<const char*>(summary.fingerprints.data()), fingerprint_bytes);
  return encoded;
}

std::optional<ChunkSummary> DecodeSummary(std::string_view encoded) {
  if (!IsSummary(encoded)) return std::nullopt;
  ByteReader reader(encoded.substr(1));
  ChunkSummary summary;
  Contents& contents = summary.contents;
  for (size_t& count : contents.counts.counts) count = reader.Varint();
  contents.siblings = reader.Varint();
  contents.bytes = reader.Varint();
  contents.state = reader.U64();
  contents.written_at.value = reader.U64();
  contents.until = WallTime(WallTime::duration(static_cast<WallTime::rep>(reader.U64())));
  contents.last_entry = {.ms = reader.Varint(), .sequence = reader.Varint()};
  summary.scores = {std::bit_cast<double>(reader.U64()), std::bit_cast<double>(reader.U64())};
  contents.pending = ReadPendingCounts(&reader);
  while (SummaryEndsWithWriters(contents.counts) && reader.ok() && !reader.AtEnd()) {
    contents.writers.Add({.writer = reader.U64(), .entries = reader.U64(), .digest = reader.U64()});
  }
  summary.fingerprints.resize(reader.rest().size() / sizeof(uint32_t));
  for (uint32_t& fingerprint : summary.fingerprints) fingerprint = reader.U32();
  if (!reader.AtEnd()) return std::nullopt;
  return summary;
}

DuplicateFinder::DuplicateFinder(const lattice::Record& root)
    : branches_(kChunkBranches), filter_(kDuplicateFilterBits) {
  for (const lattice::Sibling& sibling : root.siblings()) {
    if (HasName(sibling)) Note(BranchOf(ChunkOf(NameIn(sibling), 1)), FingerprintOf(sibling.field));
  }
}

void DuplicateFinder::Note(uint32_t branch, uint32_t fingerprint) {
  branches_[branch].push_back(fingerprint);
  filter_[fingerprint % kDuplicateFilterBits] = true;
}

std::vector<uint32_t> DuplicateFinder::Add(std::string_view chunk,
                                           std::span<const uint32_t> fingerprints) {
  const uint32_t branch = BranchOf(chunk);
  std::vector<uint32_t> known;
  for (const uint32_t fingerprint : fingerprints) {
    if (filter_[fingerprint % kDuplicateFilterBits] &&
        std::ranges::count(branches_[branch], fingerprint) > 0) {
      known.push_back(fingerprint);
    }
  }
  if (static_cast<uint8_t>(chunk.front()) < kChunkLevelsMax) {
    for (const uint32_t fingerprint : fingerprints) Note(branch, fingerprint);
  }
  return known;
}

}  // namespace eddy::types
