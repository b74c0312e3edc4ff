#include "node/features/listing/key_list.h"

#include <algorithm>
#include <utility>

#include "model/types/elements.h"
#include "model/types/reply.h"
#include "ring/partition.h"
#include "ring/token.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

// A cursor is 0 at the beginning, and else the upper 52 bits of a token, plus one: numbers that
// every client library can hold. Keys that share those bits come in one page.
constexpr unsigned kBitsBelow = 12;

uint64_t TokenAt(uint64_t cursor) { return cursor == 0 ? 0 : (cursor - 1) << kBitsBelow; }

// The least record key with this token.
std::string LeastKeyOf(uint64_t token) {
  constexpr std::string_view kLeast("\0", 1);
  return storage::EncodeKey({token, kLeast, kLeast});
}

// Empty where only a read can tell.
std::string_view ListedTypeOf(const RangePage::Row& row, WallTime now) {
  if (!row.is_agreed || !row.record) return {};
  if (storage::IsVoted(*row.record) || storage::HasChunks(*row.record)) return {};
  const auto decoded = storage::DecodeRecord(*row.record);
  const types::Type type = decoded ? types::Elements(*decoded, now).type() : types::Type::kNone;
  return type == types::Type::kNone ? std::string_view() : types::NameOf(type);
}

bool IsKnownToBeDeleted(const RangePage::Row& row, uint64_t generation) {
  return row.is_agreed && row.record && !storage::IsVoted(*row.record) &&
         (storage::SiblingsIn(*row.record) == 0 ||
          (generation != 0 && storage::GenerationOf(*row.record) < generation));
}

// Replicas list one row more than the client wants, which tells the next cursor.
size_t KeysWantedIn(const RangePage::Range& range) { return range.rows_max - 1; }

}  // namespace

uint64_t ListCursorAt(uint64_t token) { return (token >> kBitsBelow) + 1; }

RangePage::Range RangeOfKeys(std::string_view bucket, const wire::ListAction& action,
                             unsigned partition_bits) {
  const bool resumes = !action.resume.empty();
  const uint64_t token =
      resumes ? ring::TokenOf(bucket, action.resume).value : TokenAt(action.cursor);
  const ring::PartitionId partition = ring::PartitionOf({token}, partition_bits);
  return {.kind = action.types ? RangePage::Kind::kTypedKeys : RangePage::Kind::kKeys,
          .from = resumes              ? storage::EncodeKey({token, bucket, action.resume})
                  : action.cursor == 0 ? storage::FirstKeyOf(0)
                                       : LeastKeyOf(token),
          .end = storage::FirstKeyAfter(ring::TokensOf(partition, partition_bits).last.value),
          .rows_max = std::min<uint32_t>(action.limit + 1, wire::kSegmentRowsMax),
          .generation = action.generation,
          .log_time = action.log_time,
          .prefix = action.prefix,
          .all_records = action.all_records};
}

std::optional<std::string> KeyBehindCrowdingChunks(const RangePage::Range& range,
                                                   RangePage::Listing* listing) {
  std::erase_if(listing->rows, [](const RangePage::Row& row) {
    const auto key = storage::DecodeKey(row.key);
    return !key || key->IsChunk();
  });
  const auto next = storage::DecodeKey(listing->horizon);
  if (listing->rows.size() > KeysWantedIn(range) || !next || !next->IsChunk()) return std::nullopt;
  return storage::KeyBehindChunks(storage::KeyWithoutChunk(listing->horizon));
}

std::string KeyListOf(std::string_view bucket, const RangePage::Range& range,
                      RangePage::Listing listing, WallTime now) {
  std::vector<RangePage::Row>& rows = listing.rows;
  if (rows.size() > KeysWantedIn(range)) {
    listing.horizon = rows[KeysWantedIn(range)].key;
    rows.resize(KeysWantedIn(range));
  }
  const std::string& end = listing.horizon.empty() ? range.end : listing.horizon;
  const uint64_t next = end.empty() ? 0 : ListCursorAt(storage::TokenOfKey(end));
  const auto first_left = storage::DecodeKey(listing.horizon);
  const bool resumes = range.all_records && first_left && first_left->bucket == bucket &&
                       (storage::IsOrderedKey(end) || storage::IsRowRecord(end));
  std::erase_if(rows, [&](const RangePage::Row& row) {
    // Keys that share the next cursor come with the others of their kind.
    return (next != 0 && !resumes && ListCursorAt(storage::TokenOfKey(row.key)) >= next) ||
           IsKnownToBeDeleted(row, range.generation);
  });
  std::string keys;
  size_t values = 1;
  types::ReplyWriter writer(&keys);
  for (const RangePage::Row& row : rows) {
    const std::string_view type =
        ListedTypeOf(row, range.log_time == WallTime() ? now : range.log_time);
    writer.Bulk(storage::DecodeKey(row.key)->key);
    if (!type.empty()) writer.Status(type);
    values += type.empty() ? 1U : 2U;
  }
  if (resumes) writer.Error(first_left->key);
  std::string result;
  types::ReplyWriter(&result).Array(values + (resumes ? 1 : 0));
  types::ReplyWriter(&result).Integer(static_cast<int64_t>(next));
  return result.append(keys);
}

}  // namespace eddy::node
