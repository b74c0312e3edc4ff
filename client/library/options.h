// What a program has set of its client, and the first thing that was wrong with that.
#pragma once

#include <optional>
#include <string_view>

#include "base/status.h"
#include "client/client.h"
#include "eddy/eddy.h"
#include "wire/tls/context.h"

struct eddy_options {
  eddy::client::ClientOptions client;
  bool tls = false;
  eddy::tls::Files tls_files;
  size_t in_flight_max = 1024;
  std::optional<eddy::Error> wrong;
};

namespace eddy::library {

// HOST or HOST:PORT, with commas between.
[[nodiscard]] Status SetNodes(std::string_view nodes, eddy_options* options);

}  // namespace eddy::library
