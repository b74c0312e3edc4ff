#include "model/types/structures/stream_writers.h"

#include <algorithm>
#include <tuple>

#include "base/bytes.h"

namespace eddy::types {

StreamWriter StreamWriters::Of(uint64_t writer) const {
  const auto found = by_id.find(writer);
  return found == by_id.end() ? StreamWriter() : found->second;
}

void StreamWriters::Join(const StreamWriters& other) {
  const auto rank = [](const StreamWriter& writer) {
    return std::tie(writer.last, writer.digest, writer.first, writer.tenure);
  };
  reused_until = std::max(reused_until, other.reused_until);
  trimmed_until = std::max(trimmed_until, other.trimmed_until);
  for (const auto& [id, theirs] : other.by_id) {
    StreamWriter& ours = by_id.try_emplace(id, theirs).first->second;
    if (rank(ours) < rank(theirs)) ours = theirs;
  }
}

void StreamWriters::AppendTo(std::string* out) const {
  if (by_id.empty() && reused_until.IsZero() && trimmed_until.IsZero()) return;
  AppendShortId(out, reused_until);
  for (const auto& [id, writer] : by_id) {
    AppendU64(out, id);
    AppendU64(out, writer.tenure);
    AppendShortId(out, writer.first);
    AppendShortId(out, writer.last);
    AppendU64(out, writer.digest);
  }
  if (!trimmed_until.IsZero()) AppendShortId(out, trimmed_until);
}

StreamWriters StreamWriters::Decode(std::string_view encoded) {
  ByteReader reader(encoded);
  StreamWriters writers{.by_id = {}, .reused_until = ReadShortId(&reader)};
  constexpr size_t kShortIdBytesMax = 20;  // and any writer takes more
  while (reader.ok() && reader.rest().size() > kShortIdBytesMax) {
    const uint64_t id = reader.U64();
    const StreamWriter writer{.tenure = reader.U64(),
                              .first = ReadShortId(&reader),
                              .last = ReadShortId(&reader),
                              .digest = reader.U64()};
    if (reader.ok() && id != 0) writers.by_id.emplace(id, writer);
  }
  const StreamId trimmed_until = ReadShortId(&reader);
  if (reader.ok()) writers.trimmed_until = trimmed_until;
  return writers;
}

}  // namespace eddy::types
