#include "server/api/http/data/shown_key.h"

#include <cstdint>

#include <nlohmann/json.hpp>

#include "model/types/elements.h"
#include "server/insight/keys/collection_json.h"
#include "server/insight/keys/key_version.h"
#include "server/insight/keys/metadata_json.h"
#include "storage/records/record_codec.h"
#include "wire/context_token.h"
#include "wire/equal_siblings.h"
#include "wire/outline.h"

namespace eddy::server {

namespace {

// Without `document`, it has no value.
void WriteSiblingMembers(const wire::ShownSibling& sibling, WallTime expires_at,
                         ReplyDocument* document, JsonWriter* json) {
  json->Name("dot").String(lattice::DotToText(sibling.dot));
  json->Name("written_ms").Integer(sibling.timestamp.wall().time_since_epoch().count());
  json->Name("bytes").Integer(
      sibling.left_out_bytes.value_or(static_cast<uint32_t>(sibling.value.size())));
  if (expires_at != lattice::Sibling::kNever) {
    json->Name("expires_at_ms").Integer(expires_at.time_since_epoch().count());
  }
  if (!sibling.metadata.empty()) {
    nlohmann::ordered_json metadata;
    insight::SetMetadata(sibling.metadata, &metadata);
    WriteJsonMembers(metadata, json);
  }
  if (document != nullptr && !sibling.left_out_bytes) document->WriteValue(sibling.value, json);
}

void WriteCollectionSibling(const wire::ClientReply& reply, WallTime now, JsonWriter* json) {
  const auto collection = ShownCollection(reply, now);
  if (!collection) return;
  const wire::ShownSibling& sibling = reply.siblings.front();
  WriteSiblingMembers(sibling, sibling.expires_at, nullptr, &json->BeginObject());
  json->Name("type").String(types::NameOf(collection->type));
  json->Name("value").Raw(JsonTextOf(insight::ToJson(*collection))).EndObject();
}

}  // namespace

void WriteShownKey(const wire::ClientReply& reply, const ShownForm& form, WallTime now,
                   ReplyDocument* document, JsonWriter* json) {
  json->Name("context").String(wire::ContextTokenToText(reply.context));
  if (const std::string version = ShownVersionOf(reply, now); !version.empty()) {
    json->Name("version").String(version);
  }
  const auto write = [&](const wire::ShownSibling& sibling, WallTime expires_at) {
    WriteSiblingMembers(sibling, expires_at, form.with_values ? document : nullptr,
                        &json->BeginObject());
    json->EndObject();
  };
  json->Name("siblings").BeginArray();
  if (form.with_values && ShowsCollection(reply)) {
    WriteCollectionSibling(reply, now, json);
  } else if (form.all || reply.siblings.size() == 1) {
    for (const wire::ShownSibling& sibling : reply.siblings) write(sibling, sibling.expires_at);
  } else {
    for (const wire::DistinctValue& value : wire::DistinctValues(reply.siblings)) {
      write(reply.siblings[value.index], value.expires_at);
    }
  }
  json->EndArray();
}

std::string ShownVersionOf(const wire::ClientReply& reply, WallTime now) {
  if (reply.is_outline) return wire::Outline::Decode(reply.result).version;
  const auto record =
      reply.result.empty() ? std::nullopt : std::optional(storage::DecodeRecord(reply.result));
  return insight::ShownVersion(reply, record && *record ? &**record : nullptr, now);
}

size_t ShownBytesOf(const wire::ClientReply& reply) {
  size_t bytes = reply.result.size();
  for (const wire::ShownSibling& sibling : reply.siblings) bytes += sibling.value.size();
  return bytes;
}

bool ShowsCollection(const wire::ClientReply& reply) {
  return !reply.result.empty() && !reply.siblings.empty() &&
         reply.siblings.front().left_out_bytes.has_value();
}

std::optional<types::Collection> ShownCollection(const wire::ClientReply& reply, WallTime now) {
  const auto record = storage::DecodeRecord(reply.result);
  if (!record) return std::nullopt;
  const types::Elements key(*record, reply.ReadTimeOr(now));
  if (key.type() == types::Type::kNone || key.type() == types::Type::kString) return std::nullopt;
  return types::CollectionOf(key);
}

}  // namespace eddy::server
