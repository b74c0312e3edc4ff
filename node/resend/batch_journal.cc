#include "node/resend/batch_journal.h"

#include <chrono>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "node/operation.h"
#include "storage/identity.h"
#include "storage/record_codec.h"
#include "storage/resend_rows.h"

namespace eddy::node {

storage::StoreVerb RemovalOfJournalRow(std::string row) {
  return {.id = kNobodyWaits,
          .key = std::move(row),
          .durability = storage::Durability::kOs,
          .action = storage::PutMetaVerb{}};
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
    pages_[*current_] = {.writes = 1, .on_disk = true};
    constexpr size_t kUsualBytes = 512;
    storage::PutMetaVerb row{.value = {}, .format = storage::kFormatOfResends};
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

void BatchJournal::Strand(uint32_t page, const std::string& key) {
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

void BatchJournal::Tick(MonotonicTime now, bool stopping, Effects* effects) {
  if (now < sweep_at_ && !stopping) return;
  sweep_at_ = now + std::chrono::seconds(1);
  for (const uint32_t page : unused_) {
    if (!std::exchange(pages_[page].on_disk, false)) continue;
    effects->verbs.push_back(RemovalOfJournalRow(storage::JournalRowKey(page)));
  }
}

}  // namespace eddy::node
