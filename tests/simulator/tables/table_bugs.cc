#include "tests/simulator/tables/table_bugs.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/ordered_bucket.h"
#include "base/text/words.h"
#include "model/tables/attempt.h"
#include "model/types/key_steps.h"
#include "model/types/reply.h"
#include "node/features/listing/item_list.h"
#include "server/api/dynamodb/tables/item_requests.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/tables/table_items.h"

namespace eddy::sim {

namespace {

using ListedState = node::ItemList::State;

std::optional<tables::ItemCommand> ItemCommandIn(std::string_view packed) {
  const auto words = UnpackWords(packed);
  if (!words || !words->front().starts_with(tables::kItemCommand)) return std::nullopt;
  std::optional<tables::ItemCommand> command = tables::ItemCommand::DecodeBody(words->back());
  command->header = tables::HeaderIn(packed);
  return command;
}

// Of a list, as node::ItemList has it.
std::string WithoutRows(std::string_view encoded, ListedState state) {
  node::ItemList list = node::ItemList::Decode(encoded);
  std::string kept(1, list.is_last ? 1 : 0);
  for (const node::ItemList::Row& row : list.rows) {
    // A list that is not the last must have a row to go on from.
    if (row.state == state && (list.is_last || &row != &list.rows.back())) continue;
    AppendU8(&kept, static_cast<uint8_t>(row.state));
    AppendBytes(&kept, row.record_key);
    AppendBytes(&kept, row.value);
  }
  return kept;
}

wire::ClientRequest RemovalOfEntry(wire::ClientRequest write) {
  std::string& encoded = std::get<wire::RestoreAction>(write.action).record;
  lattice::Record record = storage::DecodeRecord(encoded).value();
  record.Delete(lattice::CausalContext(record.context()));
  encoded = storage::EncodeRecord(record);
  return write;
}

void OnlyCheck(types::KeyStep* step) {
  tables::ItemCommand command = tables::ItemCommand::DecodeBody(step->words.back()).value();
  command.write.kind = tables::ItemWrite::Kind::kCheck;
  step->words = server::WordsOf(command);
}

void IgnoreReply(wire::ClientReply&& /*reply*/) {}

// `*flag` is set while the reply is taken.
void FlagReply(bool* flag, TableBugs::Done* done) {
  *done = [flag, told = std::move(*done)](wire::ClientReply&& reply) mutable {
    const bool before = std::exchange(*flag, true);
    told(std::move(reply));
    *flag = before;
  };
}

}  // namespace

bool TableBugs::PlantInRequest(wire::ClientRequest* request, Done* done) {
  if (!IsOfTables(bug_) || !IsOrderedBucket(request->bucket)) return true;
  if (std::holds_alternative<wire::ListAction>(request->action)) return PlantInList(*request, done);
  if (std::holds_alternative<wire::GetAction>(request->action)) return PlantInGet(*request, done);
  auto* const edit = std::get_if<wire::EditAction>(&request->action);
  if (edit == nullptr) return PlantInEntry(request, done);
  std::optional<tables::ItemCommand> command = ItemCommandIn(edit->words);
  if (!command) {
    if (bug_ == PlantedBug::kArchiveUnwritten && request->key.contains("receipts/")) {
      (*done)({});
      return false;
    }
    PlantInTransaction(edit, done);
    return PlantInToken(request, done);
  }
  if (!PlantInCommand(&*command, done)) return false;
  *request = server::EditRequest(request->bucket, request->key, server::WordsOf(*command));
  return true;
}

void TableBugs::Tick() {
  for (wire::ClientRequest& entry : std::exchange(late_entries_, {})) {
    submit_(std::move(entry), IgnoreReply);
  }
}

bool TableBugs::PlantInList(const wire::ClientRequest& request, Done* done) {
  if (uncertain_list_) {
    (*done)(*std::exchange(uncertain_list_, {}));
    return false;
  }
  if (IsIndexBucket(request.bucket)) {
    FlagReply(&answers_index_list_, done);
    if (bug_ == PlantedBug::kIndexDropsMovedItem) NoteListedEntries(done);
    return true;
  }
  // Only a backfill asks for this many.
  const bool is_backfill = std::get<wire::ListAction>(request.action).limit == 128;
  *done = [this, is_backfill, told = std::move(*done)](wire::ClientReply&& reply) mutable {
    if (reply.error) return told(std::move(reply));
    if (bug_ == PlantedBug::kBackfillSkipsUncertain && is_backfill) {
      reply.result = WithoutRows(reply.result, ListedState::kUncertain);
    }
    if (bug_ == PlantedBug::kBackfillSkipsDeleted && is_backfill) {
      reply.result = WithoutRows(reply.result, ListedState::kDeleted);
    }
    if (bug_ == PlantedBug::kPageListsOnce && !is_backfill &&
        WithoutRows(reply.result, ListedState::kUncertain) != reply.result) {
      uncertain_list_ = reply;
    }
    told(std::move(reply));
    uncertain_list_.reset();
  };
  return true;
}

void TableBugs::NoteListedEntries(Done* done) {
  *done = [this, told = std::move(*done)](wire::ClientReply&& reply) mutable {
    constexpr size_t kEmptySortKeyBytes = 2;
    const node::ItemList list = node::ItemList::Decode(reply.result);
    for (const node::ItemList::Row& row : list.rows) {
      const auto entry = tables::EntryKey::Decode(row.key());
      if (!entry || row.state == ListedState::kDeleted) continue;
      const std::string_view key = entry->index_key;
      if (key.size() == PartitionPrefixOf(key).size() + kEmptySortKeyBytes) continue;
      listed_keys_.try_emplace(std::string(entry->item_key), key);
    }
    told(std::move(reply));
    listed_keys_.clear();
  };
}

void TableBugs::DropIfMoved(const wire::ClientRequest& get, Done* done) const {
  const auto found = listed_keys_.find(get.key);
  if (found == listed_keys_.end()) return;
  *done = [listed = found->second, told = std::move(*done)](wire::ClientReply&& reply) mutable {
    const auto key = tables::KeyOf(DefinitionOfIndex(1).keys, server::StoredItemIn(reply).item());
    if (key && *key != listed && key->starts_with(PartitionPrefixOf(listed)))
      reply.siblings.clear();
    told(std::move(reply));
  };
}

bool TableBugs::PlantInGet(const wire::ClientRequest& request, Done* done) {
  DropIfMoved(request, done);
  if (bug_ != PlantedBug::kIndexKeepsCopies || !answers_index_list_) return true;
  std::string name = request.bucket + request.key;
  if (auto copy = copies_.extract(name)) {
    (*done)(std::move(copy.mapped()));
    return false;
  }
  *done = [this, name = std::move(name),
           told = std::move(*done)](wire::ClientReply&& reply) mutable {
    if (!reply.siblings.empty()) copies_[name] = reply;
    told(std::move(reply));
  };
  return true;
}

bool TableBugs::PlantInEntry(wire::ClientRequest* request, Done* done) {
  const bool removes =
      storage::SiblingsIn(std::get<wire::RestoreAction>(request->action).record) == 0;
  if (bug_ == PlantedBug::kEntryRemovedEarly && !removes) {
    const tables::EntryKey key = tables::EntryKey::Decode(request->key).value();
    const auto [last, is_first] =
        last_entries_.try_emplace(request->bucket + std::string(key.item_key), *request);
    if (!is_first && last->second.key != request->key) {
      submit_(RemovalOfEntry(std::exchange(last->second, *request)), IgnoreReply);
    }
  }
  if (bug_ == PlantedBug::kEntryAfterItem && !removes) {
    late_entries_.push_back(std::move(*request));
  } else if (removes ? bug_ != PlantedBug::kStaleEntriesKept
                     : bug_ != PlantedBug::kLockWithoutEntry || !answers_transaction_) {
    return true;
  }
  (*done)({});
  return false;
}

void TableBugs::PlantInTransaction(wire::EditAction* edit, Done* done) {
  Result<std::vector<types::KeyStep>> steps = types::UnpackSteps(edit->words);
  if (!steps || steps->front().words.front() == "GET") return;
  FlagReply(&answers_transaction_, done);
  types::KeyStep& last = steps->back();
  if (bug_ == PlantedBug::kTokenForgotten && last.words.front() == tables::kTokenCommand) {
    last.key = server::SystemKeyOf(last.key + last.words.back() + std::to_string(++tokens_));
  }
  if (bug_ == PlantedBug::kTransactionTorn) OnlyCheck(&(*steps)[1]);
  edit->words = types::PackSteps(*steps);
}

bool TableBugs::PlantInToken(wire::ClientRequest* request, Done* done) {
  if (bug_ != PlantedBug::kTokenOutsideTransaction) return true;
  auto steps = types::UnpackSteps(std::get<wire::EditAction>(request->action).words);
  if (!steps || steps->back().words.front() != tables::kTokenCommand) return true;
  const types::KeyStep token = steps->back();
  steps->pop_back();
  if (steps->back().words.front() == tables::kTokenCommand) return true;  // of a group
  auto run = [this, steps = *std::move(steps),
              told = std::move(*done)](wire::ClientReply&& used) mutable {
    if (used.error) return told(std::move(used));
    if (types::ReplyReader(used.result).Next()->text != "OK") {
      for (types::KeyStep& step : steps) OnlyCheck(&step);
    }
    submit_(server::StepsRequest(steps),
            [of_token = std::move(used.result),
             told = std::move(told)](wire::ClientReply&& reply) mutable {
              if (auto words = UnpackWords(reply.result); words && !reply.error) {
                words->push_back(of_token);
                reply.result = PackWords(*words);
              }
              told(std::move(reply));
            });
  };
  submit_(server::EditRequest(token.bucket, token.key, token.words), std::move(run));
  return false;
}

bool TableBugs::PlantInCommand(tables::ItemCommand* command, Done* done) {
  using Kind = tables::ItemCommand::Kind;
  std::optional<tables::Expression>& condition = command->write.condition;
  const bool expires =
      condition && tables::TouchedAttributes(*condition).front().name == kExpiryAttribute;
  if (bug_ == PlantedBug::kExpiryNever && expires) {
    (*done)({.error = Error{Code::kBusy, "nothing done"}});
    return false;
  }
  if (bug_ == PlantedBug::kExpiryUnconditional && expires) condition.reset();
  if (bug_ == PlantedBug::kRetryRunsAgain) command->header.invocation = {};
  if (bug_ == PlantedBug::kRefusalUnrecorded) command->header.attempt = 1;
  if (bug_ == PlantedBug::kRepeatedIdIsRetry) command->header.attempt = tables::kUnnumberedRetry;
  if (bug_ == PlantedBug::kOldDefinitionAccepted) command->header.known_id = UINT64_MAX;
  if (bug_ == PlantedBug::kInheritEventual) command->is_global = false;
  if (bug_ == PlantedBug::kCleanByRead && command->kind == Kind::kFence &&
      !command->entries.empty()) {
    command->kind = Kind::kVote;
  }
  return true;
}

void TableBugs::PlantInPage(
    const storage::StoreVerb& scan, storage::StoreResult* page,
    const std::function<std::string(const std::string& key)>& record_of) const {
  const auto& verb = std::get<storage::ScanVerb>(scan.action);
  if (!IsOfTables(bug_) || !verb.is_strict || IsIndexBucket(verb.bucket)) return;
  for (storage::ScannedRow& row : page->rows) {
    const std::string stored = record_of(row.key);
    Result<storage::Voted> voted = storage::DecodeVoted(stored);
    if (!storage::IsVoted(stored) || !voted) continue;
    if (bug_ == PlantedBug::kPageHidesTombstones && &row != &page->rows.back() &&
        (voted->record.empty() || storage::SiblingsIn(voted->record) == 0)) {
      row.key.clear();
    }
    if (bug_ == PlantedBug::kPageIgnoresLock) voted->holder = voted->held = {};
    if (bug_ == PlantedBug::kPageTrustsUnsettled) voted->promised = voted->accepted.round;
    std::string shown = storage::EncodeVoted(*voted);
    row.digest = storage::RecordDigest(shown);
    if (!verb.digests_only) row.record = std::move(shown);
  }
  std::erase_if(page->rows, [](const storage::ScannedRow& row) { return row.key.empty(); });
}

void TableBugs::PlantInSend(const wire::PeerMessage& message) {
  const auto* const asked = std::get_if<wire::SegmentRequest>(&message);
  if (bug_ == PlantedBug::kPageLongest && asked != nullptr && !asked->end.empty() &&
      !asked->records) {
    digest_lists_.insert(asked->op);
  }
}

void TableBugs::PlantInMessage(wire::PeerMessage* message) {
  auto* const reply = std::get_if<wire::SegmentReply>(message);
  if (reply == nullptr || !digest_lists_.contains(reply->op)) return;
  if (!reply->rows.empty() && reply->rows.front().record.empty()) reply->next.clear();
}

}  // namespace eddy::sim
