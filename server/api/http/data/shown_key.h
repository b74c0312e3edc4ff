// What a read has found, as members of a JSON object: the same for one key, a batch, a page and a
// change feed. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "base/time.h"
#include "model/types/collection.h"
#include "server/api/http/data/frames.h"
#include "server/api/http/http_json.h"
#include "wire/client_message.h"

namespace eddy::server {

struct ShownForm {
  bool all = false;  // equal siblings too
  bool with_values = true;
  bool has_frames = false;
};

// Writes "context", "version" if the key exists, and "siblings". Requires a read that has asked for
// the record. A collection is one sibling with a "type", whose "value" is JSON.
void WriteShownKey(const wire::ClientReply& reply, const ShownForm& form, WallTime now,
                   ReplyDocument* document, JsonWriter* json);

// The ETag's text; empty: there is no key.
std::string ShownVersionOf(const wire::ClientReply& reply, WallTime now);
size_t ShownBytesOf(const wire::ClientReply& reply);

bool ShowsCollection(const wire::ClientReply& reply);
// nullopt: it has expired since the node has answered.
std::optional<types::Collection> ShownCollection(const wire::ClientReply& reply, WallTime now);

}  // namespace eddy::server
