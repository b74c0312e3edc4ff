#include "node/features/leaders/batch_journal.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "node/operation.h"
#include "storage/features/resend_rows.h"
#include "storage/identity.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

storage::StoreVerb RemovalOfJournalRow(std::string row) {
  return {.id = kNobodyWaits,
          .key = std::move(row),
          .durability = storage::Durability::kOs,
          .action = storage::PutMetaVerb{}};
}

BatchJournal::BatchJournal(uint64_t life, std::span<const std::string> single_copy_buckets)
    : life_(life) {
  for (const std::string& bucket : single_copy_buckets) single_copies_[bucket] = std::nullopt;
}

void BatchJournal::NoteSingleCopy(std::string_view bucket, MonotonicTime now, Effects* effects) {
  if (const auto known = single_copies_.find(bucket); known != single_copies_.end()) {
    known->second = now;
    return;
  }
  single_copies_.emplace(bucket, now);
  std::string row = storage::SingleCopyRowKey(bucket);
  storage::PutMetaVerb put{.value = {}};
  storage::SealRow(row, &put.value);
  effects->verbs.push_back({.id = kNobodyWaits,
                            .key = std::move(row),
                            .durability = storage::Durability::kOs,
                            .action = std::move(put)});
}

uint32_t BatchJournal::Open(Effects* effects) {
  if (!current_) {
    if (unused_.empty()) {
      unused_.push_back(static_cast<uint32_t>(pages_.size()));
      pages_.emplace_back();
    }
    current_ = unused_.back();
    unused_.pop_back();
    // The page itself counts as a write until it is complete.
    pages_[*current_] = {.writes = 1, .on_disk = true, .serial = pages_opened_++};
    constexpr size_t kUsualBytes = 512;
    storage::PutMetaVerb row{.value = {}};
    row.value.reserve(kUsualBytes);
    AppendU64(&row.value, life_);
    verb_ = effects->verbs.size();
    // It needs no sync of its own, because the log keeps a prefix.
    effects->verbs.push_back({.id = kNobodyWaits,
                              .key = storage::JournalRowKey(*current_),
                              .durability = storage::Durability::kOs,
                              .action = std::move(row)});
  }
  ++pages_[*current_].writes;
  return *current_;
}

void BatchJournal::Add(std::string_view key, Effects* effects) const {
  AppendBytes(&std::get<storage::PutMetaVerb>(effects->verbs[verb_].action).value, key);
}

void BatchJournal::Close(uint32_t page) {
  if (--pages_[page].writes == 0) unused_.push_back(page);
}

uint64_t BatchJournal::FirstOpenPage() const {
  uint64_t first = pages_opened_;
  for (uint32_t page = 0; page < pages_.size(); ++page) {
    if (pages_[page].writes > stranded_pages_.count(page)) {
      first = std::min(first, pages_[page].serial);
    }
  }
  return first;
}

void BatchJournal::Strand(uint32_t page, const std::string& key) {
  ++strandings_;
  stranded_.insert(key);
  if (stranded_pages_.insert(page).second) ++pages_[page].writes;
}

void BatchJournal::Unstrand(const std::string& key) {
  if (stranded_.erase(key) > 0 && stranded_.empty()) ReleaseStranded();
}

void BatchJournal::ReleaseStranded() {
  stranded_.clear();
  for (const uint32_t page : std::exchange(stranded_pages_, {})) Close(page);
}

void BatchJournal::EndTurn(Effects* effects) {
  if (!current_) return;
  storage::StoreVerb& verb = effects->verbs[verb_];
  storage::SealRow(verb.key, &std::get<storage::PutMetaVerb>(verb.action).value);
  Close(*std::exchange(current_, std::nullopt));
}

void BatchJournal::Tick(MonotonicTime now, bool stopping, bool has_hints, Effects* effects) {
  if (now < sweep_at_ && !stopping) return;
  sweep_at_ = now + std::chrono::seconds(1);
  for (const uint32_t page : unused_) {
    if (!std::exchange(pages_[page].on_disk, false)) continue;
    effects->verbs.push_back(RemovalOfJournalRow(storage::JournalRowKey(page)));
  }
  // A write that a crash has kept from the other replicas reaches them by anti-entropy.
  constexpr Duration kReplicatedWithin = std::chrono::hours(1);
  for (auto& [bucket, written_at] : single_copies_) {
    if (!written_at || has_hints) written_at = now;
  }
  std::erase_if(single_copies_, [&](const auto& each) {
    if (now < *each.second + kReplicatedWithin) return false;
    effects->verbs.push_back(RemovalOfJournalRow(storage::SingleCopyRowKey(each.first)));
    return true;
  });
}

}  // namespace eddy::node
