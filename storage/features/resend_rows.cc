#include "storage/features/resend_rows.h"

#include <string_view>

#include "base/bytes.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

constexpr std::string_view kJournalRows = "journal/";
constexpr std::string_view kJournalRowsEnd = "journal0";  // '0' follows '/'
constexpr std::string_view kRevokedRows = "revoked/";
constexpr std::string_view kRevokedRowsEnd = "revoked0";
constexpr std::string_view kSingleCopyRows = "single/";
constexpr std::string_view kSingleCopyRowsEnd = "single0";

}  // namespace

Result<ResendRows> ReadResendRows(Engine* engine) {
  ResendRows rows;
  const auto read_page = [&](std::string_view row, std::string_view stored) {
    rows.journal_rows.emplace_back(row);
    std::string value(stored);
    if (!UnsealRow(row, &value)) return true;
    ByteReader reader(value);
    rows.journal_lives.insert(reader.U64());
    while (reader.ok() && !reader.AtEnd()) {
      if (const std::string_view key = reader.Bytes(); DecodeKey(key))
        rows.journal_keys.emplace(key);
    }
    return true;
  };
  const auto read_revoked = [&](std::string_view row, std::string_view stored) {
    std::string value(stored);
    const auto node = NodeId::FromHex(row.substr(kRevokedRows.size()));
    if (node && UnsealRow(row, &value)) rows.revoked[*node] = ByteReader(value).U64();
    return true;
  };
  const auto read_bucket = [&](std::string_view row, std::string_view /*stored*/) {
    rows.single_copy_buckets.emplace_back(row.substr(kSingleCopyRows.size()));
    return true;
  };
  Status scanned = engine->Scan(Space::kMeta, kJournalRows, kJournalRowsEnd, read_page);
  if (scanned) scanned = engine->Scan(Space::kMeta, kRevokedRows, kRevokedRowsEnd, read_revoked);
  if (scanned) {
    scanned = engine->Scan(Space::kMeta, kSingleCopyRows, kSingleCopyRowsEnd, read_bucket);
  }
  if (!scanned) return std::unexpected(scanned.error());
  return rows;
}

std::string JournalRowKey(uint32_t page) {
  return std::string(kJournalRows) + std::to_string(page);
}

std::string SingleCopyRowKey(std::string_view bucket) {
  return std::string(kSingleCopyRows).append(bucket);
}

std::string RevokedRowKey(NodeId node) { return std::string(kRevokedRows) + node.ToHex(); }

std::string RevokedRowValue(NodeId node, uint64_t life) {
  std::string value;
  AppendU64(&value, life);
  SealRow(RevokedRowKey(node), &value);
  return value;
}

}  // namespace eddy::storage
