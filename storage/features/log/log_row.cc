#include "storage/features/log/log_row.h"

#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "storage/features/transaction_buckets.h"
#include "storage/features/voted/outcomes.h"
#include "storage/features/voted/voted.h"
#include "storage/identity.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

// The ballot orders the values of the row, so they can all have the same dot.
constexpr lattice::Dot kLogValueDot{.actor = {.high = 0x6c6f670000000000, .low = 0}, .counter = 1};
// With the byte that follows every key that is no chunk.
constexpr std::string_view kLogKeyEnd("}log\0", 5);
constexpr char kLogSectionsMark = '\0';

// A row ends with the length and the bytes of its only value, so those can be written in place.
std::string EncodeUpToLogValue(const lattice::Ballot& ballot) {
  lattice::CausalContext context;
  context.Add({kLogValueDot.actor, 0, kLogValueDot.counter});
  std::vector<lattice::Sibling> one(1, {.dot = kLogValueDot});
  std::string record =
      EncodeRecord(*lattice::Record::FromParts(std::move(context), std::move(one)));
  record.pop_back();
  return EncodeVoted({.accepted = ballot, .promised = ballot.round, .record = record});
}

void AppendLogSections(std::string* value, const LogRow& row) {
  if (row.time == WallTime() && row.messages.empty() && row.clearings.empty() &&
      row.pages.count == 0) {
    return;
  }
  std::string sections;
  AppendOutcomeTime(&sections, row.time);
  AppendBytes(&sections, row.messages);
  AppendBytes(&sections, row.clearings);
  if (row.pages.count > 0) {
    AppendVarint(&sections, row.pages.count);
    AppendVarint(&sections, row.pages.version_sum);
    AppendVarint(&sections, row.pages.messages);
  }
  value->push_back(kLogSectionsMark);
  AppendBytes(value, sections);
}

// False: they are malformed.
bool ReadLogSections(ByteReader* value, LogRow* row) {
  if (!value->rest().starts_with(kLogSectionsMark)) return true;
  value->U8();
  ByteReader sections(value->Bytes());
  row->time = ReadOutcomeTime(&sections);
  row->messages = sections.Bytes();
  row->clearings = sections.Bytes();
  if (!sections.AtEnd()) {
    row->pages = {.count = sections.Varint(),
                  .version_sum = sections.Varint(),
                  .messages = sections.Varint()};
  }
  return sections.ok() && row->pages.count <= LogRow::Pages::kCountMax;
}

}  // namespace

std::pair<std::string, std::string> NameOfLog(std::string_view database) {
  return {std::string(kTransactionsBucket) + TransactionSuffixOf(database),
          fmt::format("{{{}}}log", database)};
}

bool IsLogKey(std::string_view encoded) {
  return encoded.ends_with(kLogKeyEnd) && HoldsTransactions(BucketIn(encoded));
}

std::string EncodeLogRow(const LogRow& row) {
  std::string head;
  AppendVarint(&head, row.lock_number);
  AppendBytes(&head, row.outcomes);
  AppendLogSections(&head, row);
  size_t value_bytes = head.size();
  for (const auto& [key, record] : row.changes) {
    value_bytes +=
        VarintBytes(key.size()) + key.size() + VarintBytes(record.size()) + record.size();
  }
  std::string encoded = EncodeUpToLogValue(row.ballot);
  encoded.reserve(encoded.size() + kVarintBytesMax + value_bytes);
  AppendVarint(&encoded, value_bytes);
  encoded += head;
  AppendAtMost(&encoded, value_bytes - head.size(), [&](ByteWriter* writer) {
    for (const auto& [key, record] : row.changes) {
      writer->Bytes(key);
      writer->Bytes(record);
    }
  });
  return encoded;
}

Result<LogRow> DecodeLogRow(std::string_view encoded) {
  const Result<Voted> voted = DecodeVoted(encoded);
  if (!voted) return std::unexpected(voted.error());
  LogRow row{.ballot = voted->accepted};
  if (voted->record.empty()) return row;
  const std::optional<std::string_view> value = OnlyValueIn(voted->record);
  ByteReader reader(value.value_or(""));
  row.lock_number = reader.Varint();
  row.outcomes = reader.Bytes();
  bool is_sound = ReadLogSections(&reader, &row);
  while (reader.ok() && !reader.AtEnd()) {
    const std::string_view key = reader.Bytes();
    row.changes.push_back({key, reader.Bytes()});
    is_sound = is_sound && DecodeKey(key).has_value();
  }
  if (!reader.ok() || !is_sound)
    return Fail(Code::kCorruption, "malformed row of a replicated log");
  return row;
}

std::string_view ClearingsOfLogRow(std::string_view encoded) {
  const Result<Voted> voted = DecodeVoted(encoded);
  if (!voted || voted->record.empty()) return {};
  ByteReader reader(OnlyValueIn(voted->record).value_or(""));
  reader.Varint();
  reader.Bytes();
  LogRow row;
  return ReadLogSections(&reader, &row) ? row.clearings : std::string_view();
}

Result<std::map<std::string, std::string, std::less<>>> JoinChanges(const LogRow& row) {
  std::map<std::string, std::string, std::less<>> joined;
  for (const auto& [key, record] : row.changes) {
    std::string& earlier = joined[std::string(key)];
    Result<lattice::Record> both = DecodeRecord(earlier);
    const Result<lattice::Record> change = DecodeRecord(record);
    if (!change) return std::unexpected(change.error());
    if (!both) return std::unexpected(both.error());
    both->Join(*change);
    earlier = EncodeRecord(*both);
  }
  return joined;
}

}  // namespace eddy::storage
