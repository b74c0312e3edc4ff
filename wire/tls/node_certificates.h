// A node's TLS contexts, kept up to date with its certificate files. Files that fail a check in
// wire/tls/renewal.h never replace the ones in use. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <ctime>
#include <functional>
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

  using Digests = std::array<size_t, 3>;
  // What the files held at one time.
  struct Reading {
    Digests digests{};
    bool was_asked_for = false;
    bool is_news = false;
    std::optional<Error> refusal = {};
    std::optional<Context> clients = {};
    std::optional<Context> peers = {};
    std::vector<std::string> hosts_dropped = {};
  };
  // A function that reads and checks the files. It blocks, borrows nothing, and runs on any thread.
  // Unless `is_asked_for`, it skips files that were tried before and are not about to become valid.
  std::function<Reading()> Reader(std::time_t now, bool is_asked_for) const;
  // Takes the result of the last Reader. Logs each outcome once, and a refusal again if asked for.
  void Apply(Reading reading);

  // Status counters, by name.
  std::vector<std::pair<std::string_view, uint64_t>> Gauges() const;

 private:
  NodeCertificates(Options options, LogSink* log) : options_(std::move(options)), log_(log) {}
  static Digests ReadDigests(const Files& files);
  static void ReloadContexts(const Options& options, std::time_t now, Reading* reading);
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
