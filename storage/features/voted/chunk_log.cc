#include "storage/features/voted/chunk_log.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/limits.h"
#include "model/types/chunks/chunked_fields.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

struct VotedChunkFields {
  std::string_view version;
  bool has_log = false;
};

VotedChunkFields VotedChunkFieldsOf(std::string_view encoded) {
  VotedChunkFields fields;
  const Result<Voted> voted = DecodeVoted(encoded);
  if (!voted || !HasChunks(voted->record)) return fields;
  const Result<lattice::Excerpt> root = DecodeExcerpt(voted->record);
  if (!root) return fields;
  root->Skim([&](const lattice::SiblingView& sibling) {
    fields.has_log |= sibling.field == kChunkLogField;
    if (sibling.field == types::kBookField && sibling.value.size() >= kChunksVersionBytes) {
      fields.version = sibling.value.substr(0, kChunksVersionBytes);
    }
  });
  return fields;
}

bool HoldsDot(const lattice::Record& record, const lattice::Dot& dot) {
  return std::ranges::binary_search(record.siblings(), dot, {}, &lattice::Sibling::dot);
}

// The dots that `after` has seen and `before` has not, and those that it has removed.
lattice::CausalContext ChangedDots(const lattice::Record& before, const lattice::Record& after) {
  lattice::CausalContext dots;
  for (const lattice::Interval& interval : after.context().intervals()) {
    const uint64_t seen = before.context().LastOf(interval.actor).last;
    if (interval.last <= seen) continue;
    dots.Add({interval.actor, std::max(interval.after, seen), interval.last});
  }
  for (const lattice::Sibling& sibling : before.siblings()) {
    const lattice::Dot& dot = sibling.dot;
    if (!HoldsDot(after, dot)) dots.Add({dot.actor, dot.counter - 1, dot.counter});
  }
  return dots;
}

}  // namespace

Result<ChunkLog> ChunkLog::TakeFrom(lattice::Record* root) {
  ChunkLog log;
  const auto& siblings = root->siblings();
  const auto sibling = std::ranges::find(siblings, kChunkLogField, &lattice::Sibling::field);
  if (sibling == siblings.end()) return log;
  log.dot_ = sibling->dot;
  for (ByteReader reader(sibling->value); !reader.AtEnd();) {
    const std::string_view chunk = reader.Bytes();
    const std::string_view record = reader.Bytes();
    if (!reader.ok() || chunk.empty() || chunk.size() > kChunkNameBytesMax) {
      return Fail(Code::kCorruption, "malformed log of chunk changes");
    }
    log.Set(std::string(chunk), std::string(record));
  }
  root->Edit({}, std::array{static_cast<size_t>(sibling - siblings.begin())}, {});
  return log;
}

std::string ChunkLog::Encode() const {
  std::string encoded;
  for (const auto& [chunk, record] : entries_) {
    AppendBytes(&encoded, chunk);
    AppendBytes(&encoded, record);
  }
  return encoded;
}

Result<std::string> ChunkLog::Apply(std::string_view chunk, std::string stored) const {
  const auto entry = entries_.find(chunk);
  if (entry == entries_.end()) return stored;
  Result<lattice::Record> record = DecodeRecord(stored);
  const Result<lattice::Record> change = DecodeRecord(entry->second);
  if (!record) return std::unexpected(record.error());
  if (!change) return std::unexpected(change.error());
  record->Join(*change);
  return EncodeRecord(*record);
}

void ChunkLog::Add(const std::string& chunk, lattice::Record change) {
  change.Join(EntryOf(chunk));
  Set(chunk, EncodeRecord(change));
}

void ChunkLog::AddDifference(const std::string& chunk, const lattice::Record& before,
                             const lattice::Record& after) {
  lattice::CausalContext dots = ChangedDots(before, after);
  std::vector<lattice::Sibling> added;
  for (const lattice::Sibling& sibling : after.siblings()) {
    if (dots.Covers(sibling.dot)) added.push_back(sibling);
  }
  lattice::Record change = *lattice::Record::FromParts(std::move(dots), std::move(added));
  change.Join(EntryOf(chunk));
  // Scattered removals would make a context that cannot be decoded. The whole chunk has few gaps.
  if (change.context().intervals().size() > lattice::CausalContext::kIntervalsMax / 4) {
    change.Join(after);
  }
  Set(chunk, EncodeRecord(change));
}

lattice::Record ChunkLog::EntryOf(std::string_view chunk) const {
  const auto entry = entries_.find(chunk);
  if (entry == entries_.end()) return {};
  return DecodeRecord(entry->second).value_or(lattice::Record());
}

void ChunkLog::Set(const std::string& chunk, std::string encoded) {
  const auto [entry, is_new] = entries_.try_emplace(chunk);
  bytes_ += encoded.size() + (is_new ? chunk.size() : 0);
  bytes_ -= entry->second.size();
  entry->second = std::move(encoded);
}

std::string_view ChunksVersionIn(std::string_view encoded) {
  return VotedChunkFieldsOf(encoded).version;
}

bool HasVotedChunks(std::string_view encoded) {
  const VotedChunkFields fields = VotedChunkFieldsOf(encoded);
  return fields.has_log || !fields.version.empty();
}

bool HasUnseenElements(std::string_view after, std::string_view before) {
  Result<lattice::Record> root = DecodeRecord(after);
  Result<lattice::Record> seen = DecodeRecord(before);
  if (!root || !seen) return true;
  const Result<ChunkLog> theirs = ChunkLog::TakeFrom(&*root);
  const Result<ChunkLog> ours = ChunkLog::TakeFrom(&*seen);
  if (!theirs || !ours) return true;
  const auto is_seen = [&](const lattice::Sibling& sibling) {
    return types::IsOfBook(sibling) || seen->context().Covers(sibling.dot);
  };
  if (!std::ranges::all_of(root->siblings(), is_seen)) return true;
  return !std::ranges::all_of(theirs->entries(), [&](const auto& entry) {
    const Result<lattice::Record> change = DecodeOutline(entry.second);
    const auto known = DecodeOutline(ours->Apply(entry.first, {}).value_or(""));
    return change && known &&
           std::ranges::all_of(change->siblings(), [&](const lattice::Sibling& sibling) {
             return is_seen(sibling) || known->context().Covers(sibling.dot);
           });
  });
}

}  // namespace eddy::storage
