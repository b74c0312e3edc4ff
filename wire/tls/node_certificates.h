// A node's TLS contexts, kept up to date with its certificate files. Files that fail a check in
// wire/tls/renewal.h never replace the ones in use. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/status.h"
#include "wire/tls/context.h"
#include "wire/tls/renewal.h"

namespace eddy::tls {

class NodeCertificates {
 public:
  struct Options {
    Files files;
    NodeIdentity node;
    bool for_clients = false;  // this or node.for_peers must be set
  };

  // Fails if the files cannot be loaded. Other defects are only logged, because there is no better
  // certificate to fall back on. `log` is borrowed.
  static Result<std::unique_ptr<NodeCertificates>> Load(Options options, LogSink* log,
                                                        std::time_t now);

  // Null if TLS is off for them. The pointers stay valid across reloads.
  const Context* clients() const { return clients_.get(); }
  const Context* peers() const { return peers_.get(); }

  // Reloads the files if their contents changed or they were waiting to become valid. Logs each
  // outcome once.
  void Refresh(std::time_t now);
  // Reloads the files and logs the outcome, whether or not they changed.
  void Reload(std::time_t now);

  // Status counters, by name.
  std::vector<std::pair<std::string_view, uint64_t>> Gauges() const;

 private:
  using Digests = std::array<size_t, 3>;

  NodeCertificates(Options options, LogSink* log) : options_(std::move(options)), log_(log) {}
  Digests ReadDigests() const;
  void TryFiles(std::time_t now);
  Context& any() const { return peers_ ? *peers_ : *clients_; }

  const Options options_;
  LogSink* const log_;
  std::unique_ptr<Context> clients_;
  std::unique_ptr<Context> peers_;
  Digests tried_{};               // of the files at the last attempt
  Digests in_use_{};              // of the files that the contexts were loaded from
  std::optional<Error> refusal_;  // why the last attempt failed
};

}  // namespace eddy::tls
