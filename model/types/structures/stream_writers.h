// The writers of a stream whose replicas can diverge, which let a consumer group tell that entries
// have arrived behind its last id (model/types/structures/group_position.h). Plain values.
//
// A *writer* is one key leader for as long as it has lost none of its own writes
// (EditTerms::tenure). Its entries therefore form a chain with ascending ids, and each names the
// writer and the id before it. The stream keeps a digest of each writer's entries that were not
// removed. If the entries at hand have another digest, a chunk may still be on its way.
//
//   origin  = writer(u64) previous-id
//   writers = reused-until-id writer* [trimmed-until-id]
//   writer  = id(u64) tenure(u64) first-id last-id digest(u64)
//   any id  = ms(varint) sequence(varint)
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "model/types/structures/stream_id.h"

namespace eddy::types {

struct StreamWriter {
  uint64_t tenure = 0;
  StreamId first = {};
  StreamId last = kStreamIdMax;
  uint64_t digest = 0;  // the sum of DigestOfEntry
};

struct StreamWriters {
  std::map<uint64_t, StreamWriter> by_id;
  // XSETID has lowered the last id from here. Entries up to it get no origin, because Redis does
  // not deliver them to a group that has passed their ids.
  StreamId reused_until;
  // The greatest id that a trim has removed. It would have removed any earlier entry too.
  StreamId trimmed_until = {};

  // An unknown writer may have added any entry.
  StreamWriter Of(uint64_t writer) const;
  // Keeps the later state of each writer.
  void Join(const StreamWriters& other);

  // Appends nothing if there are none.
  void AppendTo(std::string* out) const;
  // Ignores a malformed end.
  static StreamWriters Decode(std::string_view encoded);
};

}  // namespace eddy::types
