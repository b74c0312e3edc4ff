// Reads and writes of any keys of linearizable buckets, at one moment or not at all.
//
//   eddy::Reply done = eddy::Transact(client, [](eddy::Transaction& transfer) {
//     const eddy::Reply ann = transfer.Get("bank", "ann");
//     const eddy::Reply bob = transfer.Get("bank", "bob");
//     transfer.Put("bank", "ann", Less(ann.value()));
//     transfer.Put("bank", "bob", More(bob.value()));
//   });
//
// One thread at a time. The client outlives it.
#pragma once

#include <functional>
#include <string_view>

#include "eddy/client.h"

namespace eddy {

class Transaction {
 public:
  explicit Transaction(Client& client) : steps_(eddy_transaction_new(client.handle())) {}

  // One value or none. Reads fit together only if the commit succeeds.
  Reply Get(std::string_view bucket, std::string_view key) {
    return Reply(eddy_transaction_get(steps_.get(), ToText(bucket), ToText(key)));
  }
  void Put(std::string_view bucket, std::string_view key, std::string_view value) {
    eddy_transaction_put(steps_.get(), ToText(bucket), ToText(key), ToText(value));
  }
  void Delete(std::string_view bucket, std::string_view key) {
    eddy_transaction_delete(steps_.get(), ToText(bucket), ToText(key));
  }
  // Once. Writes nothing after a Get that has failed, and has its error. kConflict: a key has
  // changed since it was read. kUnknownOutcome: it may be committed, as a whole.
  [[nodiscard]] Reply Commit() { return Reply(eddy_transaction_commit(steps_.get())); }

 private:
  internal::Owned<eddy_transaction, eddy_transaction_free> steps_;
};

// Runs `steps` and commits them; anew after a conflict, so many times at most.
[[nodiscard]] inline Reply Transact(Client& client, const std::function<void(Transaction&)>& steps,
                                    int attempts_max = 64) {
  for (;;) {
    Transaction transaction(client);
    steps(transaction);
    Reply done = transaction.Commit();
    if (done.code() != ErrorCode::kConflict || --attempts_max <= 0) return done;
  }
}

}  // namespace eddy
