#include "server/api/dynamodb/tables/item_writer.h"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>
#include <utility>

#include "base/bytes.h"
#include "base/text/words.h"
#include "model/tables/attempt.h"
#include "model/types/reply.h"
#include "server/api/dynamodb/tables/item_requests.h"
#include "server/api/dynamodb/tables/receipt_archive.h"

namespace eddy::server {

namespace {

using GroupMember = TransactionGroup::Member;
using Outcome = TransactionResult::Outcome;

// For all rounds of a write together.
constexpr int kDeadlinesOfRounds = 4;

std::unexpected<Error> KeptChanging() {
  return Fail(Code::kBusy, "nothing written: other clients kept changing the item; try again",
              Reason::kContended);
}

bool IsBacklogged(const tables::ItemResult& result) {
  return result.outcome == tables::ItemResult::Outcome::kBacklogged;
}

std::unexpected<Error> StreamIsBehind() {
  return Fail(Code::kBusy,
              "nothing written: the item changes faster than its stream takes the records; try "
              "again, and see the stream's delay in 'eddyctl status'",
              Reason::kContended);
}

bool MayBeWritten(const Error& error) {
  return error.code != Code::kBusy && error.code != Code::kUnavailable &&
         error.code != Code::kTimeout && error.code != Code::kInvalidArgument &&
         error.code != Code::kTooLarge;
}

std::string BytesOfPair(uint64_t first, uint64_t second) {
  std::string bytes;
  AppendU64(&bytes, first);
  AppendU64(&bytes, second);
  return bytes;
}

std::optional<types::KeyStep> TokenStep(const insight::Table& table, const IdempotencyToken& token,
                                        const Invocation& invocation) {
  if (token.name.empty() && invocation.id.IsNone()) return std::nullopt;
  const std::string id = BytesOfPair(invocation.id.client, invocation.id.sequence);
  return types::KeyStep{
      .bucket = table.SystemBucket(),
      .key = SystemKeyOf(token.name.empty() ? "invocation/" + id : "token/" + token.name),
      .words = {std::string(tables::kTokenCommand), "use",
                BytesOfPair(token.request.high, token.request.low), id,
                std::to_string(invocation.attempt)}};
}

std::string_view TextOfToken(std::string_view reply) {
  return types::ReplyReader(reply).Next().value_or(types::ReplyValue()).text;
}

// What the reply of a token's step means for its transaction; nullopt: nothing.
Result<std::optional<TransactionResult>> ResultOfToken(std::string_view reply) {
  const std::string_view text = TextOfToken(reply);
  if (text == "same") return TransactionResult{Outcome::kCommittedBefore};
  if (text == "other") return TransactionResult{Outcome::kTokenMismatch};
  if (text == "OK" || text == "reused") return std::nullopt;
  return Fail(Code::kUnknownOutcome, tables::kOvertakenAttempt);
}

// Ends with the first error, and cancels the rest so that none changes its part afterwards.
Task<Status> AwaitPreparations(std::vector<Task<Status>> preparations) {
  const std::vector<Task<Status>> running = std::move(preparations);
  for (const Task<Status>& preparation : running) {
    const Status prepared = co_await preparation;
    if (!prepared) co_return prepared;
  }
  co_return Status();
}

// A member that has waited for another item before can be older than the first.
bool IsAnyLate(const std::vector<GroupMember>& members, MonotonicTime now) {
  return std::ranges::any_of(
      members, [now](const GroupMember& member) { return now >= member.transaction->until; });
}

Result<TransactionResult> TakeGroupResult(TableTransaction* transaction) {
  Result<std::vector<tables::ItemResult>>& results = *transaction->group_result;
  if (!results) return std::unexpected(results.error());
  return TransactionResult{.results = std::move(*results)};
}

}  // namespace

Task<Result<tables::ItemResult>> ItemWriter::Write(TableWrite write, Invocation invocation) {
  Part part{.table = std::move(write.table), .command = {.write = std::move(write.write)}};
  const bool is_repeated = invocation.attempt > 1;
  // Only a first attempt is dated back, so that a client that still waits succeeds with its next.
  part.command.header = {.invocation = invocation.id,
                         .attempt = invocation.attempt > tables::kAttemptMax
                                        ? tables::kUnnumberedRetry
                                        : static_cast<uint8_t>(invocation.attempt),
                         .sent_at = is_repeated ? context_.now().wall : context_.EarliestArrival()};
  if (is_repeated && !catalogue_.IsLinearizable(*part.table)) {
    ++context_.counters().unrecognized_retries;
  }
  return WritePart(std::move(part));
}

Task<Result<tables::ItemResult>> ItemWriter::Expire(TableRef table, std::string item) {
  using tables::Expression;
  const tables::Value expiry = tables::Value(item).Find(table->ttl_attribute);
  tables::ItemWrite write{
      .kind = tables::ItemWrite::Kind::kDelete,
      .condition = Expression::Of(
          tables::Operator::kEqual,
          {Expression::OfAttribute(table->ttl_attribute), Expression::OfValue(expiry)})};
  item = tables::AttributesOf(table->keys,
                              tables::KeyOf(table->keys, tables::Value(item)).value_or(""));
  write.item = std::move(item);
  return WritePart({.table = std::move(table),
                    .command = {.write = std::move(write), .is_expiry = true},
                    .scope = kBackgroundScope});
}

Task<Result<tables::ItemResult>> ItemWriter::Restore(TableWrite write,
                                                     std::optional<uint64_t> replaced_hash,
                                                     uint64_t run) {
  return WritePart({.table = std::move(write.table),
                    .command = {.write = std::move(write.write),
                                .is_restore = true,
                                .replaced_hash = replaced_hash},
                    .scope = {.restore_run = run}});
}

Status ItemWriter::Complete(Part* part) const {
  std::optional<std::string> key =
      tables::KeyOf(part->table->keys, tables::Value(part->command.write.item));
  if (!key)
    return Fail(Code::kInvalidArgument, "The provided key element does not match the schema");
  part->key = *std::move(key);
  part->scope.arrival = context_.now().monotonic;
  UseDefinition(*part->table, catalogue_.IsLinearizable(*part->table), &part->command);
  return {};
}

Task<Result<tables::ItemResult>> ItemWriter::WritePart(Part part) {
  if (Status ok = Complete(&part); !ok) co_return std::unexpected(ok.error());
  const MonotonicTime until = context_.now().monotonic + kDeadlinesOfRounds * context_.deadline();
  const uint64_t stalls = context_.Stalls();
  std::optional<Turnstiles::Turn> turn;
  for (;;) {
    if (Status ok = context_.CheckNoStallSince(stalls); !ok) {
      Tidy(&part, {});
      co_return std::unexpected(ok.error());
    }
    const auto sent = context_.Submit(
        EditRequest(part.table->Bucket(), part.key, WordsOf(part.command)), part.scope);
    const wire::ClientReply answer = co_await sent;
    Result<tables::ItemReply> reply = ItemReplyIn(answer);
    if (!reply) {
      const Task<Status> recovery = Recover(std::span(&part, 1), reply.error(), until);
      const Status recovered = co_await recovery;
      if (!recovered) co_return std::unexpected(recovered.error());
      continue;
    }
    const bool must_archive = !reply->to_archive.empty();
    if (reply->archive != 0 && !must_archive) {
      const auto replayed = ReplayFromArchive(&context_, &part, reply->archive);
      co_return co_await replayed;
    }
    const bool has_lost_race = !part.command.entries.empty();
    if (!must_archive) {
      Tidy(&part, *reply);
      if (IsBacklogged(reply->result)) co_return StreamIsBehind();
      if (reply->needed.empty()) co_return std::move(reply->result);
    }
    const std::string name = part.table->Bucket() + part.key;
    if (!turn && (must_archive || has_lost_race || contended_.IsTaken(name))) {
      const bool waits = contended_.IsTaken(name);
      if (waits) std::string().swap(reply->to_archive);  // it is large, and will be outdated
      const Future<Turnstiles::Turn> entered = contended_.Enter(name);
      turn.emplace(co_await entered);
      if (waits && context_.now().monotonic < until) continue;
    }
    if (context_.now().monotonic >= until) {
      Tidy(&part, {});
      co_return KeptChanging();
    }
    if (must_archive) {
      const Task<uint64_t> stored = StoreReceiptArchive(&context_, &part, *std::move(reply));
      const uint64_t archive = co_await stored;
      part.command.header.archive = archive;
      continue;
    }
    const Task<Status> preparation = Prepare(&part, *std::move(reply));
    const Status prepared = co_await preparation;
    if (prepared) continue;
    const Task<Status> recovery = Recover(std::span(&part, 1), prepared.error(), until);
    const Status recovered = co_await recovery;
    if (!recovered) co_return std::unexpected(recovered.error());
  }
}

Task<Status> ItemWriter::Prepare(Part* part, tables::ItemReply reply) {
  tables::ItemCommand& command = part->command;
  command.epoch = reply.epoch;
  if (command.epoch == 0 && !command.is_global) {
    tables::ItemCommand fence{.kind = tables::ItemCommand::Kind::kFence};
    UseDefinition(*part->table, true, &fence);
    const auto sent =
        context_.Submit(EditRequest(part->table->Bucket(), part->key, WordsOf(fence)), part->scope);
    const wire::ClientReply answer = co_await sent;
    const Result<tables::ItemReply> fenced = ItemReplyIn(answer);
    if (!fenced) {
      Error error = fenced.error();
      if (MayBeWritten(error)) error = {Code::kUnavailable, "nothing written: try again"};
      co_return std::unexpected(std::move(error));
    }
    command.epoch = fenced->epoch;
  }
  command.entries = std::move(reply.needed);
  for (tables::Entry& entry : command.entries) {
    entry.stamp = {.made_at = context_.now().wall, .random = context_.random().Next()};
  }
  const Task<Status> written = entries_.Write(part->table, part->key, command.entries, part->scope);
  co_return co_await written;
}

void ItemWriter::Tidy(Part* part, const tables::ItemReply& reply) {
  std::vector<tables::Entry> unused = std::exchange(part->command.entries, {});
  std::erase_if(unused, [&](const tables::Entry& entry) {
    return std::ranges::count(reply.named, entry) > 0;
  });
  entries_.Remove(*part->table, part->key, unused);
  entries_.Remove(*part->table, part->key, reply.obsolete);
}

Task<Status> ItemWriter::Recover(std::span<Part> parts, Error error, MonotonicTime until) {
  if (MayBeWritten(error)) co_return Fail(Code::kUnknownOutcome, std::move(error.text));
  for (Part& part : parts) Tidy(&part, {});
  if (error.reason != Reason::kTableChanged) co_return std::unexpected(std::move(error));
  if (context_.now().monotonic >= until) co_return Fail(Code::kUnavailable, std::move(error.text));
  std::vector<Task<Result<TableRef>>> refreshed;
  for (const Part& part : parts) refreshed.push_back(catalogue_.Refresh(part.table));
  for (size_t place = 0; place < parts.size(); ++place) {
    const Task<Result<TableRef>>& awaited = refreshed[place];
    const Result<TableRef> table = co_await awaited;
    if (!table) co_return std::unexpected(table.error());
    parts[place].table = *table;
    UseDefinition(**table, !parts[place].command.is_global, &parts[place].command);
  }
  co_return Status();
}

Task<Result<TransactionResult>> ItemWriter::Transact(std::vector<TableWrite> writes,
                                                     IdempotencyToken token,
                                                     Invocation invocation) {
  const auto transaction = std::make_shared<TableTransaction>();
  std::vector<Part>& parts = transaction->parts;
  for (TableWrite& write : writes) {
    Part& part = parts.emplace_back(Part{.table = std::move(write.table)});
    part.command.write = std::move(write.write);
    Status ok = catalogue_.CheckTransaction(*parts.front().table, *part.table);
    if (ok) ok = Complete(&part);
    if (!ok) co_return std::unexpected(ok.error());
  }
  if (parts.empty()) co_return TransactionResult();
  const std::optional<types::KeyStep> step = TokenStep(*parts.front().table, token, invocation);
  const MonotonicTime until = context_.now().monotonic + kDeadlinesOfRounds * context_.deadline();
  const uint64_t stalls = context_.Stalls();
  transaction->token = step;
  transaction->until = until;
  transaction->stalls = stalls;
  // All transactions take their turns in one order, so no two wait for each other.
  std::map<std::string, Part*> by_name;
  for (Part& part : parts) by_name.emplace(part.table->Bucket() + part.key, &part);
  std::vector<Turnstiles::Turn> turns;
  for (const auto& named : by_name) {
    const std::string& name = named.first;
    named.second->has_waited = contended_.IsTaken(name);
    const Future<Turnstiles::Turn> entered = contended_.Enter(name, transaction);
    turns.push_back(co_await entered);
    if (transaction->group_result.has_value()) co_return TakeGroupResult(transaction.get());
    if (context_.now().monotonic >= until) {
      co_return Fail(Code::kBusy, "nothing written: too many writes wait for an item; try again");
    }
  }
  const Task<bool> together = CommitGroup(GatherGroup(transaction));
  co_await together;
  if (transaction->group_result.has_value()) co_return TakeGroupResult(transaction.get());
  if (context_.now().monotonic >= until) co_return KeptChanging();
  for (;;) {
    if (Status ok = context_.CheckNoStallSince(stalls); !ok) {
      for (Part& part : parts) Tidy(&part, {});
      co_return std::unexpected(ok.error());
    }
    const auto attempt = TryTransaction(&parts, step);
    Result<std::optional<TransactionResult>> result = co_await attempt;
    if (result && !*result && context_.now().monotonic >= until) result = KeptChanging();
    if (!result) {
      const Task<Status> recovery = Recover(parts, result.error(), until);
      const Status recovered = co_await recovery;
      if (!recovered) co_return std::unexpected(recovered.error());
    } else if (*result) {
      const bool must_record =
          (invocation.attempt > 1 && !invocation.id.IsNone()) || (*result)->reuses_invocation;
      if ((*result)->outcome != Outcome::kCanceled || !must_record) co_return **result;
      const auto canceled = Cancel(*step, **std::move(result));
      co_return co_await canceled;
    }
  }
}

TransactionGroup ItemWriter::GatherGroup(const std::shared_ptr<TableTransaction>& first) {
  TransactionGroup group;
  for (const Part& part : first->parts) {
    for (const auto& other : contended_.WaitingTransactions(part.table->Bucket() + part.key)) {
      if (other->has_joined_group || other->stalls != first->stalls) continue;
      if (context_.now().monotonic >= other->until) continue;
      if (group.members().empty() && !group.Admit(first)) return group;
      if (!group.Admit(other)) return group;
    }
  }
  return group;
}

Task<bool> ItemWriter::CommitGroup(TransactionGroup group) {
  // To find the refused members, to ask for entries, to ask again after a race, and to commit.
  constexpr int kGroupRoundsMax = 4;
  std::vector<GroupMember>& members = group.members();
  // This stays their answer if the reply is lost, or if this task is canceled.
  for (const GroupMember& member : members) {
    member.transaction->group_result.emplace(Fail(
        Code::kUnknownOutcome, "the transaction may have committed; repeat it with its token"));
  }
  for (int rounds = 0; rounds < kGroupRoundsMax && members.size() > 1; ++rounds) {
    const TableTransaction& first = *members.front().transaction;
    if (context_.Stalls() != first.stalls || IsAnyLate(members, context_.now().monotonic)) break;
    const auto sent = context_.Submit(StepsRequest(group.Steps(), AnchorOf(first.parts)),
                                      first.parts.front().scope);
    const wire::ClientReply answer = co_await sent;
    if (answer.error && MayBeWritten(*answer.error)) co_return false;
    if (answer.error) break;
    const Result<bool> is_committed = group.TakeReply(answer.result);
    if (!is_committed.has_value()) co_return false;
    if (*is_committed) {
      for (GroupMember& member : members) {
        std::vector<tables::ItemResult> results;
        for (size_t place = 0; place < member.replies.size(); ++place) {
          Tidy(&member.transaction->parts[place], member.replies[place]);
          results.push_back(std::move(member.replies[place].result));
        }
        member.transaction->group_result.emplace(std::move(results));
      }
      context_.counters().grouped_transactions += members.size();
      co_return true;
    }
    const Task<Status> preparation = PrepareGroup(&group);
    const Status prepared = co_await preparation;
    if (!prepared) break;
  }
  for (const GroupMember& member : members) ReleaseFromGroup(member.transaction.get());
  co_return false;
}

Task<Status> ItemWriter::PrepareGroup(TransactionGroup* group) {
  for (const GroupMember& member : group->members()) {
    if (member.is_refused) ReleaseFromGroup(member.transaction.get());
  }
  // Without the refused members, the others may need different entries.
  if (std::erase_if(group->members(), std::mem_fn(&GroupMember::is_refused)) > 0)
    co_return Status();
  std::vector<Task<Status>> preparations;
  for (GroupMember& member : group->members()) {
    preparations.push_back(PrepareParts(&member.transaction->parts, std::move(member.replies)));
  }
  const Task<Status> all = AwaitPreparations(std::move(preparations));
  co_return co_await all;
}

Task<Status> ItemWriter::PrepareParts(std::vector<Part>* parts,
                                      std::vector<tables::ItemReply> replies) {
  std::vector<Task<Status>> preparations;
  for (size_t place = 0; place < parts->size(); ++place) {
    if (replies[place].needed.empty()) continue;
    Tidy(&(*parts)[place], {});
    preparations.push_back(Prepare(&(*parts)[place], std::move(replies[place])));
  }
  return AwaitPreparations(std::move(preparations));
}

void ItemWriter::ReleaseFromGroup(TableTransaction* transaction) {
  for (Part& part : transaction->parts) Tidy(&part, {});
  transaction->group_result.reset();
}

size_t ItemWriter::AnchorOf(const std::vector<Part>& parts) {
  using Kind = tables::ItemWrite::Kind;
  // The names break ties, so that all nodes choose alike.
  const auto rank = [](const Part& part) {
    const Kind kind = part.command.write.kind;
    return std::make_tuple(kind == Kind::kCheck, !part.has_waited, kind != Kind::kUpdate,
                           part.table->Bucket() + part.key);
  };
  return static_cast<size_t>(std::ranges::min_element(parts, {}, rank) - parts.begin());
}

Task<Result<std::optional<TransactionResult>>> ItemWriter::TryTransaction(
    std::vector<Part>* parts, std::optional<types::KeyStep> token) {
  std::vector<types::KeyStep> steps;
  for (const Part& part : *parts) {
    steps.push_back({part.table->Bucket(), part.key, WordsOf(part.command)});
  }
  if (token) steps.push_back(*token);
  const auto sent = context_.Submit(StepsRequest(steps, AnchorOf(*parts)), parts->front().scope);
  const wire::ClientReply answer = co_await sent;
  if (answer.error) co_return std::unexpected(*answer.error);
  const auto words = UnpackWords(answer.result);
  if (!words || words->size() != steps.size() + 1) {
    co_return Fail(Code::kUnknownOutcome, "the transaction's reply is malformed");
  }
  const bool is_committed = words->front() == "done";
  TransactionResult result;
  std::vector<tables::ItemReply> replies;
  for (size_t place = 0; place < parts->size(); ++place) {
    Result<tables::ItemReply> reply = ItemReplyIn((*words)[place + 1]);
    if (!reply) co_return std::unexpected(reply.error());
    if (reply->result.outcome != tables::ItemResult::Outcome::kDone) {
      result.outcome = Outcome::kCanceled;
    }
    result.results.push_back(std::move(reply->result));
    replies.push_back(*std::move(reply));
  }
  Result<std::optional<TransactionResult>> by_token = std::nullopt;
  if (token) by_token = ResultOfToken(words->back());
  result.reuses_invocation = token && TextOfToken(words->back()) == "reused";
  const bool has_ended = !by_token || *by_token || result.outcome == Outcome::kCanceled;
  if (is_committed || has_ended) {
    for (size_t place = 0; place < parts->size(); ++place) {
      Tidy(&(*parts)[place], is_committed ? replies[place] : tables::ItemReply());
    }
    if (!by_token || *by_token) co_return by_token;
    if (std::ranges::any_of(result.results, IsBacklogged)) co_return StreamIsBehind();
    co_return result;
  }
  const Task<Status> preparation = PrepareParts(parts, std::move(replies));
  const Status prepared = co_await preparation;
  if (!prepared) co_return std::unexpected(prepared.error());
  co_return std::nullopt;
}

// The client is about to hear that nothing was written, so no earlier attempt may commit later,
// and no later attempt may find the commit of another transaction.
Task<Result<TransactionResult>> ItemWriter::Cancel(types::KeyStep token,
                                                   TransactionResult canceled) {
  token.words[1] = "cancel";
  const auto sent = context_.Submit(EditRequest(token.bucket, token.key, token.words));
  const wire::ClientReply answer = co_await sent;
  if (answer.error) co_return Fail(Code::kUnknownOutcome, answer.error->text);
  const Result<std::optional<TransactionResult>> by_token = ResultOfToken(answer.result);
  if (!by_token) co_return std::unexpected(by_token.error());
  co_return by_token->value_or(std::move(canceled));
}

}  // namespace eddy::server
