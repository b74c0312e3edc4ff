// client::Transaction for programs, by way of their client's thread.
#include "client/transaction.h"

#include <memory>
#include <utility>

#include "client/library/client.h"

using eddy::library::Copy;
using eddy::library::NewReply;

struct eddy_transaction {
  eddy::client::Transaction steps;
  // Who overlooks that a read has failed takes the key for absent.
  eddy::Status may_commit = {};
};

eddy_transaction* eddy_transaction_new(eddy_client* client) {
  return new eddy_transaction{
      eddy::client::Transaction([client](eddy::wire::ClientRequest request) {
        auto made = std::make_unique<eddy_request>(eddy_request{.request = std::move(request)});
        return std::move(client->OfThisProcess().Execute(std::move(made))->reply);
      })};
}

void eddy_transaction_free(eddy_transaction* transaction) { delete transaction; }

eddy_reply* eddy_transaction_get(eddy_transaction* transaction, eddy_text bucket, eddy_text key) {
  const auto value = transaction->steps.Read(Copy(bucket), Copy(key));
  if (value) return *value ? eddy::library::NewReplyOf({**value}) : NewReply({});
  transaction->may_commit = std::unexpected(value.error());
  return NewReply(transaction->may_commit);
}

void eddy_transaction_put(eddy_transaction* transaction, eddy_text bucket, eddy_text key,
                          eddy_text value) {
  transaction->steps.Write(Copy(bucket), Copy(key), Copy(value));
}

void eddy_transaction_delete(eddy_transaction* transaction, eddy_text bucket, eddy_text key) {
  transaction->steps.Delete(Copy(bucket), Copy(key));
}

eddy_reply* eddy_transaction_commit(eddy_transaction* transaction) {
  if (!transaction->may_commit) return NewReply(transaction->may_commit);
  transaction->may_commit =
      eddy::Fail(eddy::Code::kInvalidArgument, "the transaction is over: begin another one");
  return NewReply(transaction->steps.Commit());
}
