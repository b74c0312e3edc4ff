#include "tools/backup/export/shown_values.h"

#include <algorithm>
#include <string>
#include <utility>

#include "model/types/collection.h"
#include "storage/records/record_codec.h"

namespace eddy::tools {

namespace {

using types::Elements;
using types::Type;

}  // namespace

bool ShowsCollection(const wire::ClientReply& reply) {
  return !reply.result.empty() && reply.siblings.size() == 1 &&
         reply.siblings.front().left_out_bytes.has_value();
}

Result<std::vector<Entry::Value>> ShownValues(const wire::ClientReply& reply, WallTime now) {
  std::vector<Entry::Value> values;
  if (ShowsCollection(reply)) {
    const auto record = storage::DecodeRecord(reply.result);
    if (!record) return std::unexpected(record.error());
    const Elements key(*record, now);
    if (key.type() == Type::kNone) return values;
    Entry::Value& value = values.emplace_back();
    value.expires_at = key.expires_at();
    value.written_at = reply.siblings.front().timestamp.wall();
    if (key.type() == Type::kString) {
      value.bytes = key.text();
      value.metadata = key.metadata();
    } else {
      value.collection = types::CollectionOf(key);
    }
    return values;
  }
  for (const wire::ShownSibling& sibling : reply.siblings) {
    values.push_back({.bytes = sibling.value,
                      .expires_at = sibling.expires_at,
                      .written_at = sibling.timestamp.wall(),
                      .metadata = sibling.metadata});
  }
  return values;
}

std::vector<lattice::Sibling> SettledSiblings(const lattice::Record& record, WallTime now) {
  const Elements key(record, now);
  if (key.type() == Type::kNone) return {};
  const Timestamp written_at =
      std::ranges::max_element(record.siblings(), {}, &lattice::Sibling::timestamp)->timestamp;
  if (key.type() != Type::kString) {
    return types::SiblingsOf(types::CollectionOf(key), key.expires_at(), written_at);
  }
  return {{.dot = {},
           .timestamp = written_at,
           .expires_at = key.expires_at(),
           .value = std::string(key.text()),
           .metadata = key.metadata()}};
}

}  // namespace eddy::tools
