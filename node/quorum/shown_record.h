// What a read answers, given the record of a key without chunks.
#pragma once

#include <cstddef>
#include <string_view>

#include "model/record/record.h"
#include "model/types/elements.h"
#include "node/operation.h"

namespace eddy::node {

// Borrows everything.
struct RecordRead {
  const Coordination& coordination;
  const wire::GetAction& action;  // its words, if any, are a command that only reads
  std::string_view encoded;
  const lattice::Record& record;
  // Null, or `record` again. The reply then takes its values instead of copying them.
  lattice::Record* spent = nullptr;
};

// Sets the values, the context and the result of the reply, or its error.
void ShowRecord(OpContext& context, const RecordRead& read, wire::ClientReply* reply);

// Makes the reply of a read an outline (wire/outline.h), if its action allows that.
void OutlineReply(const wire::GetAction& action, WallTime now, wire::ClientReply* reply);

// Whether a read must be handed back (Node::LimitReads), because its reply or its chunks have so
// many bytes. A reply can be far larger than its record, as HRANDFIELD repeats elements.
bool IsOversizedRead(const Origin& origin, size_t bytes);

// For a client that wants a string.
Error HoldsAnotherType(types::Type type);
// For a read whose words are another kind of command.
Error CommandDoesNotOnlyRead();

}  // namespace eddy::node
