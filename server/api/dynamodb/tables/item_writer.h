// Writes items, alone or in transactions, and keeps their indexes exact. Loop thread only.
//
// The errors of both calls are those of the node, and: kConflict if the table has been deleted;
// kBusy with nothing written; kUnknownOutcome if the write may have been done.
//
// An item is a key in a hidden bucket, so Paxos, transactions, repair, regions and backups carry it
// unchanged. Its token depends only on the partition key, and its rows sort by the sort key. Tables
// are linearizable by default, because DynamoDB's conditions always hold.
//
// An index entry and its item lie on different replicas, and a transaction for each write would be
// slow. So an entry is only a pointer that may be stale: a key without a value, made of the index
// key, the item's key, and a random stamp that the item stores too. A query lists entries, reads
// their items, and places each by its present index key. A stale entry is therefore invisible, and
// an index is complete if every entry reaches a majority before its item.
//
// A query must not miss an item whose index key changes meanwhile. So it also follows a tombstone
// on which the replicas disagree, and lists its earlier rows again if new tombstones appear.
//
// The leader of an item must never wait for another partition. A write that keeps its index keys
// inherits their stamps, and costs nothing more. Otherwise the receiving node first writes the
// entries, which are valid for one epoch of the item (model/tables/item_command.h). The same rule
// serves transactions. Writes whose index key depends on the old value, such as a score, may have
// to prepare again, so they take turns.
//
// A global table has no votes. Each write takes new stamps, and removes the entries of the siblings
// that it replaces. Entries of failed writes stay, invisible, until a rebuild.
//
// Other designs for indexes:
//   - If each store indexed its own rows, every query would ask most members.
//   - Copies that are updated afterwards lag, and need their own repair.
//   - Copies that are written in a transaction take four rounds, and rule out global tables.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "base/status.h"
#include "model/tables/item_command.h"
#include "model/tables/item_write.h"
#include "model/types/key_steps.h"
#include "server/api/dynamodb/tables/catalogue.h"
#include "server/api/dynamodb/tables/index_entries.h"
#include "server/api/dynamodb/tables/invocation.h"
#include "server/api/dynamodb/tables/transaction_group.h"
#include "server/api/dynamodb/tables/turnstiles.h"

namespace eddy::server {

// Requires that `write.item` has the attributes of the table's key.
struct TableWrite {
  TableRef table;
  tables::ItemWrite write;
};

struct IdempotencyToken {
  std::string name;  // empty: there is none
  Digest request;    // of all else that the request says
};

struct TransactionResult {
  enum class Outcome : uint8_t {
    kCommitted,
    kCommittedBefore,  // by the same token; there are no results
    kCanceled,         // some result is not kDone
    kTokenMismatch,    // the token was used for another request
  };
  Outcome outcome = Outcome::kCommitted;
  std::vector<tables::ItemResult> results = {};  // one for each write
  bool reuses_invocation = false;                // of an earlier transaction, which has committed
};

class ItemWriter {
 public:
  ItemWriter(TableContext* context, Catalogue* catalogue, IndexEntries* entries)
      : context_(*context), catalogue_(*catalogue), entries_(*entries) {}

  Task<Result<tables::ItemResult>> Write(TableWrite write, Invocation invocation);
  // Requires distinct items. kInvalidArgument unless the tables are linearizable and in the same
  // regions.
  Task<Result<TransactionResult>> Transact(std::vector<TableWrite> writes, IdempotencyToken token,
                                           Invocation invocation);
  // Deletes the item if its TTL attribute still has the value that it has in `item`.
  Task<Result<tables::ItemResult>> Expire(TableRef table, std::string item);
  // For this run of a restore. `replaced_hash`: as in tables::ItemCommand.
  Task<Result<tables::ItemResult>> Restore(TableWrite write, std::optional<uint64_t> replaced_hash,
                                           uint64_t run);

 private:
  using Part = ItemPart;

  // Derives its key, and gives its command the table's definition.
  [[nodiscard]] Status Complete(Part* part) const;
  Task<Result<tables::ItemResult>> WritePart(Part part);
  // The part that is most likely to be contended. All nodes take turns at its leader.
  static size_t AnchorOf(const std::vector<Part>& parts);
  // Requires the turns of `first`. Has no members if no other transaction waits for them.
  TransactionGroup GatherGroup(const std::shared_ptr<TableTransaction>& first);
  // Sets the `group_result` of the members, except for those that have to run alone. True: some
  // have committed.
  Task<bool> CommitGroup(TransactionGroup group);
  Task<Status> PrepareGroup(TransactionGroup* group);
  // Requires that the group has written nothing of it.
  void ReleaseFromGroup(TableTransaction* transaction);
  // nullopt: it has to be sent again.
  Task<Result<std::optional<TransactionResult>>> TryTransaction(
      std::vector<Part>* parts, std::optional<types::KeyStep> token);
  Task<Result<TransactionResult>> Cancel(types::KeyStep token, TransactionResult canceled);
  // Writes the entries that the reply asks for, in place of those that were prepared.
  Task<Status> Prepare(Part* part, tables::ItemReply reply);
  Task<Status> PrepareParts(std::vector<Part>* parts, std::vector<tables::ItemReply> replies);
  // Removes the entries that no item names after this reply, or after a refusal.
  void Tidy(Part* part, const tables::ItemReply& reply);
  // Continues with newer definitions if the error calls for them, and otherwise returns it.
  Task<Status> Recover(std::span<Part> parts, Error error, MonotonicTime until);

  TableContext& context_;
  Catalogue& catalogue_;
  IndexEntries& entries_;
  // By item, transactions and the writes whose entries depend on its value. Side by side, all but
  // one would have to begin again.
  Turnstiles contended_{&context_};
};

}  // namespace eddy::server
