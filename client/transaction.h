// A transaction on keys of linearizable buckets (docs/develop/transactions.md): what
// it reads and writes happens at one moment, or nothing of it. Nothing is held while it is
// prepared: it is refused when something that it has read has changed since, and then begins anew.
//
//   for (;;) {
//     client::Transaction transfer(&client);
//     const auto ann = transfer.Read("bank", "ann");
//     const auto bob = transfer.Read("bank", "bob");
//     if (!ann || !bob) return Complain(..);
//     transfer.Write("bank", "ann", Less(*ann));
//     transfer.Write("bank", "bob", More(*bob));
//     const Status done = transfer.Commit();
//     if (done || done.error().code != Code::kConflict) return done;
//   }
//
// One thread, that of its client.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "client/client.h"
#include "model/types/key_steps.h"

namespace eddy::client {

class Transaction {
 public:
  // As Client::Execute does it with `once`.
  using Execute = std::function<wire::ClientReply(wire::ClientRequest)>;
  explicit Transaction(Execute execute) : execute_(std::move(execute)) {}
  // Borrowed.
  explicit Transaction(Client* client)
      : execute_([client](wire::ClientRequest request) {
          return client->Execute(std::move(request), true);
        }) {}

  // A string, as it is now, or as this transaction has written it; nullopt: there is no such key.
  // Of several reads each shows its own moment, which Commit makes one.
  [[nodiscard]] Result<std::optional<std::string>> Read(const std::string& bucket,
                                                        const std::string& key);
  // At the commit.
  void Write(const std::string& bucket, const std::string& key, std::string value);
  void Delete(const std::string& bucket, const std::string& key);

  // kConflict: a key that was read has changed since, and nothing is written. kUnknownOutcome: it
  // may be committed, as a whole. kInvalidArgument where a bucket is not linearizable. Call it
  // once.
  [[nodiscard]] Status Commit();

 private:
  using Name = std::pair<std::string, std::string>;  // bucket and key

  const Execute execute_;
  std::map<Name, std::string> seen_;                    // versions; empty: there was none
  std::map<Name, std::optional<std::string>> written_;  // nullopt: deleted
};

}  // namespace eddy::client
