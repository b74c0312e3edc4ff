#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "tests/simulator/tables/table_clients.h"

namespace eddy::sim {

namespace {

using TransactionOutcome = server::TransactionResult::Outcome;

server::Task<Result<server::TransactionResult>> AsTransaction(
    server::Task<Result<tables::ItemResult>> write) {
  Result<tables::ItemResult> result = co_await write;
  if (!result) co_return std::unexpected(result.error());
  server::TransactionResult transaction;
  if (result->outcome != tables::ItemResult::Outcome::kDone) {
    transaction.outcome = TransactionOutcome::kCanceled;
  }
  transaction.results.push_back(*std::move(result));
  co_return transaction;
}

}  // namespace

// Clients meet at an item that changes every second.
size_t TableClients::DrawItem() {
  const auto hot = static_cast<size_t>(now().time_since_epoch() / std::chrono::seconds(1));
  return (random_.Chance(1, 3) ? hot : random_.Below(kPlainItems)) % kPlainItems;
}

ItemOperation TableClients::DrawWrite(size_t item) {
  using enum ItemOperation::Kind;
  using enum ItemState::Life;
  static constexpr std::array kKinds = {kPut, kPut, kUpdate, kUpdate, kUpdate, kUpdate, kDelete};
  static constexpr std::array kLives = {kEndless, kRenewed, kExpired, kExpired, kAncient};
  const bool is_account = item >= kPlainItems;
  ItemOperation write{.kind = is_account ? kUpdate : kKinds[random_.Below(kKinds.size())],
                      .number = ++numbers_,
                      .began = now(),
                      .rule = "once"};
  if (random_.Chance(1, 4)) write.only_after = random_.Chance(1, 4) ? 0 : items_[item].last_seen;
  if (write.kind == kDelete) return write;
  for (std::optional<uint8_t>& key : write.index_keys) {
    if (random_.Chance(1, 2)) key = static_cast<uint8_t>(random_.Below(kIndexKeys + 1));
  }
  if (!is_account && random_.Chance(1, 3)) write.life = kLives[random_.Below(kLives.size())];
  return write;
}

bool TableClients::MayWrite(size_t item) {
  // For the sake of the search for an order.
  constexpr size_t kUndecidedMax = 7;
  // An item is sure to remember only its last 16 invocations.
  constexpr size_t kOvertakingMax = 16 - kUndecidedMax;
  Item& known = items_[item];
  std::erase_if(known.open_writes,
                [&](const auto& open) { return !running_.contains(open.first); });
  return known.unknown_writes + known.open_writes.size() < kUndecidedMax &&
         (known.open_writes.empty() ||
          known.writes < known.open_writes.begin()->second + kOvertakingMax);
}

server::Task<bool> TableClients::WriteItem() {
  const size_t item = DrawItem();
  return Watch(item, Write({{item, DrawWrite(item)}}));
}

server::Task<bool> TableClients::Transact() {
  std::vector<Part> parts;
  const size_t item = DrawItem();
  parts.push_back({item, DrawWrite(item)});
  if (random_.Chance(1, 2)) {
    const size_t other = (item + random_.Between(1, kPlainItems - 1)) % kPlainItems;
    parts.push_back({other, DrawWrite(other)});
    if (parts.back().operation.only_after)
      parts.back().operation.kind = ItemOperation::Kind::kCheck;
    return Watch(other, Write(std::move(parts)));
  }
  if (random_.Chance(1, 2)) parts.clear();
  const uint64_t payer = random_.Below(kAccounts);
  const auto amount = static_cast<int64_t>(random_.Between(1, 1'000));
  for (const uint64_t side : {0U, 1U}) {
    const size_t account = kPlainItems + (payer + side) % kAccounts;
    parts.push_back({account, DrawWrite(account), side == 0 ? -amount : amount});
  }
  return Write(std::move(parts));
}

server::Future<Result<server::TransactionResult>> TableClients::Attempt(
    const std::vector<Part>& parts, server::Invocation invocation, server::IdempotencyToken token) {
  const uint64_t number = parts.front().operation.number;
  setting_.world->trace.Tell(now(), "#{} begins, attempt {}", number, invocation.attempt);
  const auto request = [parts, invocation, token = std::move(token)](
                           server::TableService* service, const server::TableRef& table) {
    std::vector<server::TableWrite> writes;
    writes.reserve(parts.size());
    for (const Part& part : parts) {
      writes.push_back({table, WriteOf(part.item, part.operation, part.amount)});
    }
    server::ItemWriter& writer = service->writer();
    return writes.size() > 1 ? writer.Transact(std::move(writes), token, invocation)
                             : AsTransaction(writer.Write(writes.front(), invocation));
  };
  return calls_.Call<server::TransactionResult>(
      kItemsTable, request, [this, attempt = running_.insert(number)] { running_.erase(attempt); });
}

server::Task<bool> TableClients::Write(std::vector<Part> parts) {
  for (const Part& part : parts) {
    if (!MayWrite(part.item)) co_return false;
  }
  const auto own = running_.insert(parts.front().operation.number);
  for (const Part& part : parts) {
    Item& item = items_[part.item];
    item.open_writes.emplace(*own, item.writes++);
  }
  const Task<bool> attempts = Retry(std::move(parts));
  const bool is_answered = co_await attempts;
  running_.erase(own);
  co_return is_answered;
}

server::Task<bool> TableClients::Retry(std::vector<Part> parts) {
  constexpr uint32_t kAttemptsMax = 6;
  const uint64_t number = parts.front().operation.number;
  server::Invocation invocation;
  if (random_.Chance(4, 5)) invocation.id = {.client = number, .sequence = random_.Next()};
  server::IdempotencyToken token;
  if (parts.size() > 1 && random_.Chance(1, 2)) token = {std::to_string(number), {number, 0}};
  const bool is_named = !invocation.id.IsNone();

  // Ids can repeat. Such a write has one attempt, because after a lost first attempt nobody could
  // tell its retry from one of the earlier write.
  RequestId& spent = items_[parts.front().item].spent_invocation;
  const bool repeats_id = number % 4 == 0 && !spent.IsNone();
  if (repeats_id) invocation.id = std::exchange(spent, {});

  bool may_be_done = false;
  for (; invocation.attempt <= (repeats_id ? 1 : kAttemptsMax); ++invocation.attempt) {
    const auto sent = Attempt(parts, invocation, token);
    const Result<server::TransactionResult> result = co_await sent;
    // A token alone does not keep an earlier attempt from committing after a cancellation.
    if (result && (is_named || !may_be_done || result->outcome != TransactionOutcome::kCanceled)) {
      if (may_be_done) ++counters_["table_writes_repeated"];
      if (invocation.attempt == 1) spent = invocation.id;
      NoteResult(std::move(parts), *result);
      co_return true;
    }
    if (result) break;
    setting_.world->trace.Tell(now(), "#{} fails: {}", number, result.error().text);
    may_be_done |= result.error().code == Code::kUnknownOutcome;
    if (may_be_done && !is_named && token.name.empty()) break;
    const auto pause =
        calls_.Sleep(Duration(random_.Below(uint64_t{10'000} << invocation.attempt)));
    co_await pause;
  }
  if (!may_be_done) co_return false;
  ++counters_["table_writes_unknown"];
  for (Part& part : parts) {
    if (!part.operation.Changes()) continue;
    part.operation.outcome = ItemOperation::Outcome::kUnknown;
    ++items_[part.item].unknown_writes;
    Note(part.item, std::move(part.operation));
  }
  co_return false;
}

void TableClients::NoteResult(std::vector<Part> parts, const server::TransactionResult& result) {
  using Outcome = tables::ItemResult::Outcome;
  if (result.outcome == TransactionOutcome::kTokenMismatch) return Fail("once: a token mismatches");
  const bool is_canceled = result.outcome == TransactionOutcome::kCanceled;
  ++counters_[is_canceled        ? "table_conditions_failed"
              : parts.size() > 1 ? "table_transactions_done"
                                 : "table_writes_done"];
  for (size_t place = 0; place < parts.size(); ++place) {
    ItemOperation& operation = parts[place].operation;
    operation.ended = now();
    if (!result.results.empty()) {
      const tables::ItemResult& own = result.results[place];
      if (own.outcome == Outcome::kInvalid) return Fail("a valid write is refused: " + own.message);
      if (is_canceled && own.outcome == Outcome::kDone) continue;
      if (is_canceled) operation.outcome = ItemOperation::Outcome::kConditionFailed;
      if (is_canceled || operation.Changes())
        operation.found = StateOf(tables::Value(own.attributes));
    }
    Note(parts[place].item, std::move(operation));
  }
}

server::Future<Result<tables::ItemResult>> TableClients::WriteOnce(std::string_view table,
                                                                   tables::ItemWrite write) {
  return calls_.Call<tables::ItemResult>(
      table, [write = std::move(write)](server::TableService* service, const auto& known) {
        return service->writer().Write({known, write}, {});
      });
}

server::Task<bool> TableClients::WriteGlobalItem() {
  // Through several nodes at once, so that the item gets siblings where they do not agree on one
  // leader.
  const size_t item = DrawItem();
  std::vector<server::Future<Result<tables::ItemResult>>> writes;
  for (uint64_t left = random_.Between(1, 2); left > 0; --left) {
    ItemOperation write = DrawWrite(item);
    write.only_after.reset();
    writes.push_back(WriteOnce(kGlobalTable, WriteOf(item, write)));
  }
  for (const auto& write : writes) {
    const Result<tables::ItemResult> result = co_await write;
    if (result) ++counters_["table_global_writes_done"];
  }
  co_return true;
}

server::Task<bool> TableClients::Append() {
  is_appending_ = true;
  const Task<bool> follower = FollowLog();
  for (int left = 6; left > 0; --left) {
    const auto sent = WriteOnce(kLogTable, {.item = KeyAttributesAt(0, appended_)});
    const Result<tables::ItemResult> result = co_await sent;
    if (result) ++appended_;
  }
  is_appending_ = false;
  co_return co_await follower;
}

}  // namespace eddy::sim
