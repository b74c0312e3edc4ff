// The scripts of a scenario: programs (node/program.h) that read and write strings in one bucket.
// On several keys of a linearizable bucket, a node runs one as a transaction. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "node/program.h"
#include "wire/client_message.h"

namespace eddy::sim {

struct ScriptAccess {
  std::string key;
  std::optional<std::string> value;  // to write, not empty; nothing: the key is read
};

// To be sent as a request for the first key.
wire::EditAction PackScript(std::span<const ScriptAccess> accesses);

bool IsScript(std::string_view program);
// The reply is the values that were read, packed (base/words.h); an absent key adds none.
node::ProgramOutput RunScript(const node::ProgramInput& input);

}  // namespace eddy::sim
