#include "server/admin/admin_buckets.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "model/types/elements.h"
#include "node/routing/bucket.h"
#include "ring/partition.h"
#include "server/admin/admin_looks.h"
#include "storage/features/log/log_row.h"
#include "storage/features/transaction_buckets.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/hints/hint_key.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/context_token.h"

namespace eddy::server {

namespace {

constexpr size_t kSlotRangesMax = 1024;

using NamedBuckets = std::set<std::string, std::less<>>;  // empty: all

// Items count for the parent of their table.
bool IsCountedIn(const NamedBuckets& buckets, std::string_view bucket) {
  const auto table = OrderedBucket::Parse(bucket);
  if (table && table->kind != OrderedBucket::Kind::kItems) return false;
  return buckets.empty() || buckets.contains(table ? ListedParent(table->parent) : bucket);
}

// A large collection is stored as the key's own record followed by chunks, and a page can end
// between them. The cursor therefore carries what is known about the key so far.
enum class CountedKey : char { kNotYet = 'n', kCounted = 'c', kExpired = 'e' };

struct BucketsCursor {
  CountedKey key = CountedKey::kNotYet;
  std::string row;
};

Result<BucketsCursor> ReadBucketsCursor(const nlohmann::ordered_json& arguments) {
  const auto given = arguments.find("cursor");
  if (given == arguments.end()) return BucketsCursor{};
  const auto bytes = given->is_string() ? DecodeBase64(given->get<std::string>(), Base64::kStandard)
                                        : std::nullopt;
  if (!bytes || bytes->find_first_of("nce") != 0) {
    return Fail(Code::kInvalidArgument, "cursor must be the cursor of the previous page");
  }
  return BucketsCursor{.key = static_cast<CountedKey>(bytes->front()), .row = bytes->substr(1)};
}

Result<std::vector<ring::TokenRange>> ReadSlotRanges(const nlohmann::ordered_json& arguments) {
  const auto given = arguments.find("slots");
  if (given == arguments.end()) return std::vector{ring::TokensOf({0}, 0)};
  const auto invalid = [] {
    return Fail(Code::kInvalidArgument,
                fmt::format("slots must be at most {} ascending, disjoint ranges [first, last] of "
                            "hash slots from 0 to {}",
                            kSlotRangesMax, ring::kSlots - 1));
  };
  if (!given->is_array() || given->size() > kSlotRangesMax) return invalid();
  const auto is_slot = [](const nlohmann::ordered_json& slot) {
    return slot.is_number_unsigned() && slot.get<uint64_t>() < ring::kSlots;
  };
  const auto tokens_of = [](const nlohmann::ordered_json& slot) {
    return ring::TokensOf({slot.get<uint32_t>()}, ring::kSlotBits);
  };
  std::vector<ring::TokenRange> ranges;
  for (const auto& pair : *given) {
    if (!pair.is_array() || pair.size() != 2 || !is_slot(pair[0]) || !is_slot(pair[1])) {
      return invalid();
    }
    const ring::TokenRange range{tokens_of(pair[0]).first, tokens_of(pair[1]).last};
    if (range.last < range.first || (!ranges.empty() && range.first <= ranges.back().last)) {
      return invalid();
    }
    ranges.push_back(range);
  }
  return ranges;
}

// Adds up the rows of one page, which it must be given in storage order.
class BucketCounter {
 public:
  BucketCounter(WallTime now, NamedBuckets buckets, const BucketsCursor& start)
      : now_(now), buckets_(std::move(buckets)), state_(start.key) {
    if (storage::DecodeKey(start.row)) key_ = storage::KeyWithoutChunk(start.row);
  }

  bool full() const { return next_row_.has_value(); }

  // Returns false, without counting the row, if the page is full.
  bool Add(std::string_view place, std::string_view row) {
    const auto key = storage::DecodeKey(place);
    if (key && !(key->IsChunk() && storage::IsChunkOf(place, key_))) {
      key_ = storage::KeyWithoutChunk(place);
      state_ = CountedKey::kNotYet;
    }
    if (records_ == kLookRecordsMax || bytes_ >= kLookBytesMax) {
      next_row_ = place;
      return false;
    }
    ++records_;
    bytes_ += place.size() + row.size();
    if (!key || !IsCountedIn(buckets_, key->bucket)) return true;
    const auto table = OrderedBucket::Parse(key->bucket);
    const bool is_item = table && table->id != OrderedBucket::kSystemId;
    if (!is_item && !node::BucketTable::IsOfClients(key->bucket)) return true;
    std::string encoded(row);
    if (!storage::UnsealRecord(place, &encoded)) return true;
    const auto record = storage::DecodeRecord(encoded);
    if (!record) return true;
    if (is_item) {
      CountItem(ListedParent(table->parent), *record);
    } else {
      Count(*key, *record, place.size() + encoded.size());
    }
    return true;
  }

  nlohmann::ordered_json Page() const {
    auto buckets = nlohmann::ordered_json::array();
    for (const auto& [name, usage] : usage_) {
      buckets.push_back({{"bucket_base64", EncodeBase64(name, Base64::kStandard)},
                         {"keys", usage.keys},
                         {"bytes", usage.bytes},
                         {"stored_bytes", usage.stored_bytes},
                         {"keys_with_siblings", usage.keys_with_siblings}});
    }
    nlohmann::ordered_json page = {{"records", records_}, {"buckets", std::move(buckets)}};
    for (const auto& [parent, usage] : items_) {
      page["tables"].push_back({{"parent", parent}, {"items", usage.keys}, {"bytes", usage.bytes}});
    }
    if (next_row_) {
      page["cursor"] = EncodeBase64(static_cast<char>(state_) + *next_row_, Base64::kStandard);
    }
    return page;
  }

 private:
  struct Usage {
    uint64_t keys = 0;
    uint64_t bytes = 0;
    uint64_t stored_bytes = 0;  // as bytes_max counts them
    uint64_t keys_with_siblings = 0;
  };

  void Count(const storage::RecordKey& key, const lattice::Record& record, size_t stored_bytes) {
    const types::Elements elements(record, now_);
    const auto ends_key = [&](const lattice::Sibling& each) {
      return each.field == "e" &&
             each.ExpiredAt(now_);  // the key's expiry (model/types/elements.h)
    };
    if (!key.IsChunk() && elements.type() == types::Type::kNone &&
        std::ranges::any_of(record.siblings(), ends_key)) {
      state_ = CountedKey::kExpired;
    }
    if (state_ == CountedKey::kExpired || elements.type() == types::Type::kNone) return;
    Usage& usage = usage_[std::string(key.bucket)];
    if (std::exchange(state_, CountedKey::kCounted) == CountedKey::kNotYet) ++usage.keys;
    usage.stored_bytes += stored_bytes;
    size_t values = 0;
    for (const lattice::Sibling& sibling : record.siblings()) {
      const bool is_string = types::IsString(sibling);
      const WallTime until =
          is_string ? types::ExpiryOfString(record, &sibling) : sibling.expires_at;
      if (until <= now_ || types::IsNoteField(sibling.field)) continue;
      // The first byte of a field is its type tag; the element's name follows.
      usage.bytes += sibling.value.size() + (sibling.field.empty() ? 0 : sibling.field.size() - 1);
      if (is_string) ++values;
    }
    if (values > 1) ++usage.keys_with_siblings;
  }

  void CountItem(std::string_view parent, const lattice::Record& record) {
    const lattice::Sibling* const item = record.LastWriter(now_);
    if (item == nullptr) return;
    Usage& usage = items_[std::string(parent)];
    ++usage.keys;
    usage.bytes += item->value.size();
  }

  const WallTime now_;
  const NamedBuckets buckets_;
  std::string key_;  // encoded; the key that state_ describes
  CountedKey state_;
  size_t records_ = 0;
  size_t bytes_ = 0;
  std::optional<std::string> next_row_;
  std::map<std::string, Usage> usage_;
  std::map<std::string, Usage> items_;  // of tables, by their parent bucket
};

Result<NamedBuckets> ReadBucketNames(const nlohmann::ordered_json& arguments) {
  NamedBuckets buckets;
  for (const auto& name : arguments.value("buckets_base64", nlohmann::ordered_json::array())) {
    auto bucket =
        name.is_string() ? DecodeBase64(name.get<std::string>(), Base64::kStandard) : std::nullopt;
    if (!bucket) return Fail(Code::kInvalidArgument, "buckets_base64 must be a list of names");
    buckets.insert(*std::move(bucket));
  }
  return buckets;
}

// A database must not lose its log while that has a clearing, which would delete newer keys if the
// log came back. So its row is listed like a stored key that no read shows.
std::optional<storage::RecordKey> KeyForOpenClearings(const storage::RecordKey& log,
                                                      std::string_view place, std::string row) {
  if (!storage::UnsealRecord(place, &row)) return std::nullopt;
  const auto decoded = storage::DecodeLogRow(row);
  if (!decoded || decoded->clearings.empty()) return std::nullopt;
  const std::string_view database = log.key.substr(1, log.key.find('}') - 1);
  return storage::RecordKey{log.token, database, log.key};
}

// As buckets.stored lists the key; nullopt: the row is a tombstone.
std::optional<nlohmann::ordered_json> StoredKeyOf(const storage::RecordKey& key,
                                                  std::string_view place, std::string row) {
  const bool is_sound = storage::UnsealRecord(place, &row).has_value();
  const auto record = storage::DecodeOutline(is_sound ? row : "");
  if (is_sound && record && record->siblings().empty() && storage::HolderIn(row).empty()) {
    return std::nullopt;
  }
  nlohmann::ordered_json stored = {{"bucket_base64", EncodeBase64(key.bucket, Base64::kStandard)},
                                   {"key_base64", EncodeBase64(key.key, Base64::kStandard)}};
  if (record && !key.IsChunk() && !storage::IsVoted(row)) {
    stored["context_base64"] = EncodeBase64(
        wire::EncodeContextToken(record->context(), key.bucket, key.key), Base64::kStandard);
  }
  return stored;
}

}  // namespace

AdminAnswer ListStoredKeysPage(storage::Engine* engine, const nlohmann::ordered_json& arguments) {
  constexpr size_t kKeysMax = 256;
  const auto buckets = ReadBucketNames(arguments);
  if (!buckets) return std::unexpected(buckets.error());
  // 'h' or 'd' for the space, and the next row. Hints come first, because they become records.
  const nlohmann::ordered_json given = arguments.value("cursor", nlohmann::ordered_json());
  std::optional<std::string> cursor = "h";
  if (!given.is_null()) {
    cursor = DecodeBase64(given.is_string() ? given.get<std::string>() : "", Base64::kStandard);
  }
  if (!cursor || cursor->find_first_of("hd") != 0) {
    return Fail(Code::kInvalidArgument, "cursor must be the cursor of the previous page");
  }
  const bool of_hints = cursor->front() == 'h';
  std::string next = of_hints ? "d" : "";
  auto keys = nlohmann::ordered_json::array();
  size_t records = 0;
  size_t bytes = 0;
  const auto add = [&](std::string_view place, std::string_view row) {
    if (records++ == kLookRecordsMax || bytes >= kLookBytesMax || keys.size() == kKeysMax) {
      next = cursor->front() + std::string(place);
      return false;
    }
    bytes += place.size() + row.size();
    const size_t owner_bytes = of_hints ? std::min(storage::kHintOwnerBytes, place.size()) : 0;
    auto key = storage::DecodeKey(place.substr(owner_bytes));
    if (key && !of_hints && storage::IsLogKey(place)) {
      *key = KeyForOpenClearings(*key, place, std::string(row)).value_or(*key);
    }
    if (!key || !node::BucketTable::IsOfClients(key->bucket)) return true;
    if (!buckets->empty() && !buckets->contains(key->bucket)) return true;
    if (auto stored = StoredKeyOf(*key, place, std::string(row))) {
      keys.push_back(*std::move(stored));
    }
    return true;
  };
  const storage::Space space = of_hints ? storage::Space::kHints : storage::Space::kData;
  if (Status scanned = engine->Scan(space, cursor->substr(1), {}, add); !scanned) {
    return std::unexpected(scanned.error());
  }
  nlohmann::ordered_json page = {{"keys", std::move(keys)}};
  if (!next.empty()) page["cursor"] = EncodeBase64(next, Base64::kStandard);
  return page;
}

std::vector<storage::TokenSpan> SpansOfNamedBuckets(const storage::Census& census,
                                                    const wire::AdminRequest& request) {
  const AdminAnswer arguments = AdminArgumentsOf(request);
  if (!arguments) return {{0, UINT64_MAX}};
  const auto buckets = ReadBucketNames(*arguments);
  if (!buckets || buckets->empty()) return {{0, UINT64_MAX}};
  if (request.call == "buckets.page") {
    const auto is_counted = [&](std::string_view bucket) { return IsCountedIn(*buckets, bucket); };
    return census.AllSpansWhere(is_counted, /*skips_tombstones=*/true);
  }
  // The row of a database's log lies in a bucket of transactions.
  const bool may_have_log = std::ranges::any_of(*buckets, storage::BucketDirectory::IsColocated);
  const auto matches = [&](std::string_view bucket) {
    return buckets->contains(bucket) || (may_have_log && storage::HoldsTransactions(bucket));
  };
  return census.AllSpansWhere(matches, /*skips_tombstones=*/true);
}

AdminAnswer CountBucketsPage(storage::Engine* engine, WallTime now,
                             const nlohmann::ordered_json& arguments) {
  const auto ranges = ReadSlotRanges(arguments);
  if (!ranges) return std::unexpected(ranges.error());
  const auto cursor = ReadBucketsCursor(arguments);
  if (!cursor) return std::unexpected(cursor.error());
  auto buckets = ReadBucketNames(arguments);
  if (!buckets) return std::unexpected(buckets.error());

  BucketCounter counter(now, *std::move(buckets), *cursor);
  const auto add = [&](std::string_view place, std::string_view row) {
    return counter.Add(place, row);
  };
  for (const ring::TokenRange& range : *ranges) {
    const std::string from = std::max(storage::FirstKeyOf(range.first.value), cursor->row);
    const std::string to = storage::FirstKeyAfter(range.last.value);
    if (!to.empty() && from >= to) continue;
    if (Status scanned = engine->Scan(storage::Space::kData, from, to, add); !scanned) {
      return std::unexpected(scanned.error());
    }
    if (counter.full()) break;
  }
  return counter.Page();
}

}  // namespace eddy::server
