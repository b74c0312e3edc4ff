// How the judges of a world with regions send their requests.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/words.h"
#include "tests/simulator/node/sim_node.h"

namespace eddy::sim {

class RegionClients {
 public:
  using Done = std::function<void(const wire::ClientReply& reply)>;

  virtual ~RegionClients() = default;

  // False: the node takes no requests. `done` is not called if the node fails first.
  virtual bool Ask(NodeIndex node, wire::ClientRequest request, Done done) = 0;
  virtual void Violated(std::string what) = 0;

  // Like a Redis client's, these have no request id, so nodes resend them.
  static wire::ClientRequest Edit(std::string_view bucket, std::string_view key,
                                  const std::vector<std::string_view>& words) {
    return {.bucket = std::string(bucket),
            .key = std::string(key),
            .action = wire::EditAction{.words = PackWords(words)}};
  }
  static wire::ClientRequest Get(std::string_view bucket, std::string_view key) {
    return {.bucket = std::string(bucket),
            .key = std::string(key),
            .action = wire::GetAction{.words = PackWords(std::vector<std::string_view>{"GET"})}};
  }
};

}  // namespace eddy::sim
