#include "node/features/log/listings.h"

#include <algorithm>
#include <chrono>
#include <numeric>

#include "base/bytes.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/elements.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

constexpr Duration kListingTimeMax = std::chrono::minutes(10);
constexpr size_t kOpenListingsMax = 4096;
// Beyond this the oldest listings end, and have to begin again. A long walk stays below it by
// taking a new listing for each slice.
constexpr size_t kNotedBytesMax = size_t{16} << 20;
constexpr size_t kBytesAroundNotedKey = 80;

bool HoldsListedKey(std::string_view record, WallTime now) {
  const auto root = storage::DecodeRecord(record);
  return root && (types::Elements(*root, now).type() != types::Type::kNone ||
                  types::ChunkedKey::ShowsChunks(*root, now));
}

}  // namespace

void KeyChanges::Correct(const std::function<bool(std::string_view key)>& is_wanted,
                         std::vector<std::string>* found) const {
  std::erase_if(*found, [&](const std::string& key) { return is_flushed || keys.contains(key); });
  for (const auto& [key, exists] : keys) {
    if (exists && is_wanted(key)) found->push_back(key);
  }
}

std::string ListingReply::Encode() const {
  std::string encoded;
  AppendVarint(&encoded, flush_generation);
  AppendVarint(&encoded, listing);
  AppendVarint(&encoded, complete_replica.high);
  AppendVarint(&encoded, complete_replica.low);
  AppendU8(&encoded, may_lose_log ? 1 : 0);
  if (!changes) return encoded;
  AppendU8(&encoded, changes->is_flushed ? 1 : 0);
  for (const auto& [key, exists] : changes->keys) {
    AppendBytes(&encoded, key);
    AppendU8(&encoded, exists ? 1 : 0);
  }
  return encoded;
}

ListingReply ListingReply::Decode(std::string_view encoded) {
  ByteReader reader(encoded);
  ListingReply reply;
  reply.flush_generation = reader.Varint();
  reply.listing = reader.Varint();
  reply.complete_replica.high = reader.Varint();
  reply.complete_replica.low = reader.Varint();
  reply.may_lose_log = reader.U8() != 0;
  if (reader.AtEnd()) return reply;
  reply.changes = KeyChanges{.is_flushed = reader.U8() != 0};
  while (reader.ok() && !reader.AtEnd()) {
    const std::string_view key = reader.Bytes();
    reply.changes->keys.emplace(key, reader.U8() != 0);
  }
  if (!reader.ok()) return {};
  return reply;
}

void Listings::Begin(uint64_t id, MonotonicTime now) {
  if (open_.size() == kOpenListingsMax) open_.erase(open_.begin());
  open_[id] = {.since = changes_made_, .expires_at = now + kListingTimeMax};
}

std::optional<KeyChanges> Listings::ChangesOf(uint64_t id) const {
  const auto listing = open_.find(id);
  if (listing == open_.end()) return std::nullopt;
  KeyChanges changes{.is_flushed = listing->second.is_flushed};
  for (const auto& [key, change] : changes_) {
    if (change.number > listing->second.since) changes.keys.emplace(key, change.exists);
  }
  return changes;
}

void Listings::End(uint64_t id) {
  if (open_.erase(id) > 0) ForgetOldChanges();
}

void Listings::Expire(MonotonicTime now) {
  const auto has_expired = [&](const auto& each) { return each.second.expires_at <= now; };
  if (std::erase_if(open_, has_expired) > 0) ForgetOldChanges();
}

void Listings::EndOlderHalf() {
  uint64_t oldest = changes_made_;
  for (const auto& [id, listing] : open_) oldest = std::min(oldest, listing.since);
  const uint64_t middle = std::midpoint(oldest, changes_made_);
  std::erase_if(open_, [&](const auto& each) { return each.second.since <= middle; });
  ForgetOldChanges();
}

void Listings::ForgetOldChanges() {
  uint64_t since = changes_made_;
  for (const auto& [id, listing] : open_) since = std::min(since, listing.since);
  std::erase_if(changes_, [&](const auto& each) {
    if (each.second.number > since) return false;
    bytes_ -= each.first.size() + kBytesAroundNotedKey;
    return true;
  });
}

void Listings::NoteChange(std::string_view key, std::string_view before, std::string_view after,
                          WallTime now) {
  const auto name = storage::DecodeKey(key);
  if (!name || name->IsChunk()) return;
  const bool exists = HoldsListedKey(after, now);
  // A walk finds a key that exists throughout, so overwrites need no memory.
  if (exists && HoldsListedKey(before, now)) return;
  while (bytes_ > kNotedBytesMax) EndOlderHalf();
  if (open_.empty()) return;
  const Change change{.number = ++changes_made_, .exists = exists};
  if (changes_.insert_or_assign(std::string(name->key), change).second) {
    bytes_ += name->key.size() + kBytesAroundNotedKey;
  }
}

void Listings::NoteFlush() {
  changes_.clear();
  bytes_ = 0;
  for (auto& [id, listing] : open_) listing.is_flushed = true;
}

}  // namespace eddy::node
