#include "storage/pending_results.h"

#include <utility>

#include "base/prefetch.h"
#include "storage/records/key.h"

namespace eddy::storage {

PendingResults::Waiting& PendingResults::Add(uint64_t id, Durability durability) {
  Waiting& waiting = staged_.emplace_back();
  Prefetch(&waiting + 1, sizeof(Waiting));
  waiting.id = id;
  waiting.durability = durability;
  return waiting;
}

PendingResults::Waiting& PendingResults::AddWrite(const StoreVerb& verb) {
  Waiting& waiting = Add(verb.id, verb.durability);
  if (verb.hint_owner) {
    waiting.hint_owner = verb.hint_owner;
    waiting.hint_range = TokenRangeOf(TokenOfKey(verb.key));
  }
  if (verb.durability == Durability::kSync) {
    const uint64_t token = HashOfKey(verb.key);
    ++unsynced_tokens_[token];
    waiting.token = token;
  }
  return waiting;
}

uint64_t PendingResults::Commit(const Status& status, std::vector<StoreResult>* results) {
  bool counted = false;
  for (Waiting& waiting : staged_) {
    if (!status.has_value() || waiting.durability != Durability::kSync) {
      if (waiting.token.has_value()) Release(*waiting.token);
      Finish(&waiting, status, results);
      continue;
    }
    if (!counted) ++commits_;
    counted = true;
    waiting.commit = commits_;
    unsynced_.push_back(std::move(waiting));
  }
  staged_.clear();
  return commits_;
}

void PendingResults::Synced(uint64_t commit, const Status& status,
                            std::vector<StoreResult>* results) {
  if (status.has_value()) {
    for (const uint64_t token : sync_failed_tokens_) Release(token);
    sync_failed_tokens_.clear();
  }
  while (!unsynced_.empty() && unsynced_.front().commit <= commit) {
    Waiting& waiting = unsynced_.front();
    if (waiting.token.has_value()) {
      const bool kept_back =
          !status.has_value() && sync_failed_tokens_.insert(*waiting.token).second;
      if (!kept_back) Release(*waiting.token);
    }
    Finish(&waiting, status, results);
    unsynced_.pop_front();
  }
}

void PendingResults::Finish(Waiting* waiting, const Status& status,
                            std::vector<StoreResult>* results) {
  StoreResult& result = results->emplace_back();
  Prefetch(&result + 1, sizeof(StoreResult));
  result.id = waiting->id;
  result.stage = Stage::kDurable;
  if (waiting->read.has_value()) {
    result.stage = Stage::kApplied;
    result.record = *std::move(waiting->read);
  }
  if (waiting->hint_owner) {
    result.hint_owner = waiting->hint_owner;
    result.hint_range = waiting->hint_range;
  }
  result.damage = waiting->damage;
  result.chunk_changed = waiting->chunk_changed.has_value();
  if (result.chunk_changed) result.reply = *std::move(waiting->chunk_changed);
  if (waiting->left.has_value()) result.record = *std::move(waiting->left);
  if (!status.has_value()) result.record = std::unexpected(status.error());
}

void PendingResults::Release(uint64_t token) {
  if (--unsynced_tokens_[token] == 0) unsynced_tokens_.Erase(token);
}

}  // namespace eddy::storage
