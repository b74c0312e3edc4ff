#include "storage/features/revoked_rows.h"

#include <string_view>

#include "base/bytes.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

constexpr std::string_view kRevokedRows = "revoked/";
constexpr std::string_view kRevokedRowsEnd = "revoked0";  // '0' follows '/'

}  // namespace

Result<std::map<NodeId, uint64_t>> ReadRevokedRows(Engine* engine) {
  std::map<NodeId, uint64_t> lives;
  const auto read = [&](std::string_view row, std::string_view stored) {
    std::string value(stored);
    const auto node = NodeId::FromHex(row.substr(kRevokedRows.size()));
    if (node && UnsealRow(row, &value)) lives[*node] = ByteReader(value).U64();
    return true;
  };
  const Status scanned = engine->Scan(Space::kMeta, kRevokedRows, kRevokedRowsEnd, read);
  if (!scanned) return std::unexpected(scanned.error());
  return lives;
}

std::string RevokedRowKey(NodeId node) { return std::string(kRevokedRows) + node.ToHex(); }

std::string RevokedRowValue(NodeId node, uint64_t life) {
  std::string value;
  AppendU64(&value, life);
  SealRow(RevokedRowKey(node), &value);
  return value;
}

}  // namespace eddy::storage
