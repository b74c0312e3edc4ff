// A request that a program is making, and the first thing that was wrong with it.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "base/status.h"
#include "eddy/eddy.h"
#include "wire/client_message.h"
#include "wire/session_token.h"

struct eddy_request {
  eddy::wire::ClientRequest request;
  // Of a put; it begins when the request is sent.
  std::optional<std::chrono::milliseconds> ttl = {};
  eddy::lattice::Metadata::Fields metadata = {};  // of a put, until the request is sent
  // Of a command: its name, and its words packed (base/text/words.h). Whether it looks at the key
  // or changes it is for the nodes to know, who may be newer than this library.
  std::string command = {};
  std::string words = {};
  bool may_repeat = false;
  bool deletes_all_rows = false;
  // Of a write: which version the key must have; empty: none.
  std::optional<std::string> version = {};
  std::optional<eddy::wire::SessionToken> session = {};
  std::optional<eddy::Error> wrong = {};
};

namespace eddy::library {

inline std::string_view View(eddy_text text) { return {text.data, text.size}; }
inline std::string Copy(eddy_text text) { return std::string(View(text)); }

// The write of a request with a version, as one that is done only if the key has that.
wire::EditAction ConditionalAction(const eddy_request& request);

}  // namespace eddy::library
