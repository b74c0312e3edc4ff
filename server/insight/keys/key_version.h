// The version of a key (model/types/version.h) that a reader was shown, for whoever makes a write
// depend on it. Pure.
#pragma once

#include <string>

#include "base/time.h"
#include "model/record/record.h"
#include "wire/client_message.h"

namespace eddy::insight {

// `parts`: the record that came as the reply's result; null: none did. Empty: there is no key, or
// the reply says too little, since it has left values out.
std::string ShownVersion(const wire::ClientReply& reply, const lattice::Record* parts,
                         WallTime now);

}  // namespace eddy::insight
