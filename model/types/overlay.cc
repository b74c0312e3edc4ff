#include "model/types/overlay.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/text/words.h"
#include "model/types/reply.h"

namespace eddy::types {

namespace {

constexpr std::array<std::string_view, 1> kTypeOfKey = {"TYPE"};
// The view of a key takes two kilobytes, and a program with so many keys uses most of them once.
constexpr size_t kKeptViewsMax = 1024;

size_t BytesIn(const lattice::Record& record) {
  size_t bytes = 0;
  for (const lattice::Sibling& sibling : record.siblings())
    bytes += sibling.value.size() + sibling.field.size();
  return bytes;
}

}  // namespace

Overlay::Overlay(Records records, const EditTerms& terms, uint64_t random)
    : records_(std::move(records)), terms_(terms), random_(random) {
  terms_.MakeProvisional(random_.NextId<ActorId>());
  seed_ = terms_.author.actor.low;
}

Overlay::Used& Overlay::Use(std::string_view key) {
  const auto used = used_.lower_bound(key);
  if (used != used_.end() && used->first == key) return used->second;
  auto record = records_.lower_bound(key);
  if (record == records_.end() || record->first != key) {
    lacking_.emplace_back(key);
    record = records_.emplace_hint(record, key, guess_ ? guess_(key) : lattice::Record());
    if (has_flushed_) record->second = {};
  }
  return used_.try_emplace(used, record->first, &record->second, terms_)->second;
}

void Overlay::PrepareLoad(std::string_view key, size_t words) {
  const auto record = records_.find(key);
  const auto used = used_.find(key);
  if (!lacking_.empty() || record == records_.end()) return;
  if (used != used_.end() && used->second.dots_before) return;
  ChunkedKey* const large = enlarge_(key, words);
  if (large == nullptr) return;
  Add(std::string(key), large);
  if (used != used_.end()) used_.erase(used);
  records_.erase(record);
}

std::string Overlay::Run(std::string_view key, std::string_view packed_words) {
  const auto words = UnpackWords(packed_words);
  CHECK(words.has_value());
  return Run(key, packed_words, *words);
}

std::string Overlay::Run(std::string_view key, std::string_view packed_words,
                         std::span<const std::string_view> words) {
  if (!refusal_.empty()) return ErrorReply(refusal_);
  const Manner manner = MannerOf(words);
  grows_ |= manner == Manner::kGrows;
  if (enlarge_ && words.front() == "EDDY.LOAD") PrepareLoad(key, words.size());
  const auto large = large_.find(key);
  const bool is_large = large != large_.end();
  if (is_large && manner == Manner::kGrows) added_bytes_ += std::ssize(packed_words);
  std::string reply = is_large ? RunOnLarge(key, large->second, words)
                               : RunOnSmall(key, words, packed_words, manner);
  if (std::cmp_greater(added_bytes_, added_bytes_max_) || edits_bytes_ > added_bytes_max_) {
    TakeBack();
    refusal_ = fmt::format(
        "ERR nothing written: a transaction or script adds at most {} MiB; write less at a time",
        added_bytes_max_ >> 20);
    reply = ErrorReply(refusal_);
  }
  return reply;
}

std::string Overlay::RunOnLarge(std::string_view key, ChunkedKey* large,
                                std::span<const std::string_view> words) {
  const uint64_t random = random_.Next();
  auto reply = large->Run(words, random);
  while (!reply && guess_chunks_ && guess_chunks_(key)) reply = large->Run(words, random);
  return reply ? *std::move(reply) : Look(kTypeOfKey, lattice::Record(), terms_.now, 0);
}

std::string Overlay::RunOnSmall(std::string_view key, std::span<const std::string_view> words,
                                std::string_view packed_words, Manner manner) {
  const size_t lacking_before = lacking_.size();
  Used& used = Use(key);
  if (manner != Manner::kLooks && !used.dots_before) {
    std::vector<lattice::Dot>& dots = used.dots_before.emplace();
    dots.reserve(used.record.siblings().size());
    for (const lattice::Sibling& sibling : used.record.siblings()) dots.push_back(sibling.dot);
    used.bytes = BytesIn(used.record);
  }
  const uint64_t random = random_.Next();
  std::string reply = used.series.Run(words, random);
  if (lacking_.size() > std::max(lacking_before, kKeptViewsMax)) used.series.Finish();
  if (review_) reply = review_(key, packed_words, std::move(reply));
  if (manner == Manner::kLooks) return reply;

  used.has_held |= !used.series.is_finished() || !used.record.siblings().empty();
  // Commands that share a view add only what their words hold.
  const size_t bytes =
      used.series.is_finished() ? BytesIn(used.record) : used.bytes + packed_words.size();
  added_bytes_ += static_cast<int64_t>(bytes - std::exchange(used.bytes, bytes));
  if (!keeps_edits_) return reply;
  const auto answer = ReplyReader(reply).Next();
  if (!answer || answer->kind != ReplyKind::kError) {
    edits_.push_back({std::string(key), std::string(packed_words), random});
    edits_bytes_ += packed_words.size();
  }
  return reply;
}

bool Overlay::Flush() {
  if (!may_flush_) return false;
  const std::string del = PackWords(std::array<std::string_view, 1>{"DEL"});
  for (const std::string& key : Names()) Run(key, del);
  has_flushed_ = true;
  return true;
}

bool Overlay::HasCreated(std::string_view key) const {
  const auto found = used_.find(key);
  if (found == used_.end()) return false;
  const Used& used = found->second;
  return used.has_held && used.dots_before && used.dots_before->empty();
}

std::vector<std::string> Overlay::Names() const {
  std::vector<std::string> names;
  for (const auto& [key, record] : records_) names.push_back(key);
  for (const auto& [key, large] : large_) names.push_back(key);
  return names;
}

std::vector<std::pair<std::string_view, ChunkEdit>> Overlay::Changes() {
  std::vector<std::pair<std::string_view, ChunkEdit>> changes;
  if (taken_back_) return changes;
  changes.reserve(used_.size());
  for (auto& [key, used] : used_) {
    if (!used.dots_before) continue;
    used.series.Finish();
    ChunkEdit edit = EditBetween(*used.dots_before, used.record, terms_.author.actor);
    edit.expiry_changes = used.series.expiry_changes();
    edit.spends_dot = terms_.marks_removals && edit.empty() && HasCreated(key);
    if (!edit.empty()) changes.emplace_back(key, std::move(edit));
  }
  return changes;
}

std::vector<std::string> Overlay::Outgrown(const ChunkLimits& limits) {
  return taken_back_ ? std::vector<std::string>() : GrownBeyond(limits);
}

std::vector<std::string> Overlay::GrownBeyond(const ChunkLimits& limits) {
  std::vector<std::string> keys;
  for (auto& [key, used] : used_) used.series.Finish();
  if (limits.elements == 0) return keys;
  for (const auto& [key, used] : used_) {
    const auto& siblings = used.record.siblings();
    const bool is_large = used.dots_before && siblings.size() > limits.elements &&
                          std::ranges::count_if(siblings, IsElement) > limits.elements;
    if (is_large) keys.emplace_back(key);
  }
  return keys;
}

std::string PackEdits(const std::vector<const Overlay::Edit*>& edits) {
  std::vector<std::string> draws;
  draws.reserve(edits.size());
  std::vector<std::string_view> words;
  words.reserve(1 + 2 * edits.size());
  words.push_back(kSeveral);
  for (const Overlay::Edit* edit : edits) {
    words.push_back(draws.emplace_back(std::to_string(static_cast<int64_t>(edit->random))));
    words.push_back(edit->words);
  }
  return PackWords(words);
}

}  // namespace eddy::types
