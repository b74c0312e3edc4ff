#include "tests/simulator/checkers/transaction_judge.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "model/types/command.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "ring/token.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/redis/redis_protocol.h"

namespace eddy::sim {

namespace {

std::string ListName(size_t index) { return fmt::format("t{}", index); }

std::string TextOf(std::string_view reply) {
  const auto value = types::ReplyReader(reply).Next();
  return value ? std::string(value->text) : std::string();
}

// Its arguments are its number, and the digits of the keys that it reads and of those that it
// writes. It returns each key's digit and the text that it has seen there. A network may repeat it:
// then it changes nothing more, and has seen itself.
constexpr const char* kAppendScript = R"(
local seen = {}
for digit in ARGV[2]:gmatch('.') do
  local text = redis.call('GET', 't' .. digit) or ''
  seen[#seen + 1] = digit .. text
  local is_repeated = (',' .. text):find(',' .. ARGV[1] .. ',', 1, true)
  if ARGV[3]:find(digit, 1, true) and not is_repeated then
    redis.call('APPEND', 't' .. digit, ARGV[1] .. ',')
  end
end
return seen)";

}  // namespace

TransactionJudge::TransactionJudge(const Plan& plan) : random_(plan.seed ^ 0x74786e73) {
  for (size_t i = 0; i < kKeys; ++i) {
    const std::string bucket(kRegisterBucket);
    keys_.push_back(
        storage::EncodeKey({ring::TokenOf(bucket, ListName(i)).value, bucket, ListName(i)}));
  }
}

bool TransactionJudge::Names(std::string_view key) const {
  return std::ranges::find(keys_, key) != keys_.end();
}

TransactionJudge::Order TransactionJudge::OrderIn(std::string_view text) {
  Order order;
  while (!text.empty()) {
    const size_t end = std::min(text.find(','), text.size() - 1);
    order.push_back(static_cast<uint64_t>(types::ParseInteger(text.substr(0, end)).value_or(0)));
    text.remove_prefix(end + 1);
  }
  return order;
}

TransactionJudge::Order TransactionJudge::OrderOfRecord(std::string_view encoded) {
  const std::vector<std::string_view> get = {"GET"};
  return OrderIn(TextOf(types::Look(get, *storage::DecodeRecord(encoded), WallTime(), 0)));
}

TransactionJudge::Ask TransactionJudge::Draw(VirtualTime now) {
  const uint64_t ticket = next_++;
  Ask ask{.ticket = ticket, .request = {}};
  ask.request.bucket = kRegisterBucket;
  ask.request.id = {kTickets, ticket - kTickets + 1};
  Transaction& transaction = asked_[ticket];
  transaction.asked_at = now;
  const auto any = [&] { return static_cast<char>('0' + random_.Below(kKeys)); };
  if (random_.Chance(1, 5)) {
    ask.request.id = {};
    transaction.reads = random_.Below(kKeys);
    ask.request.key = ListName(transaction.reads);
    ask.request.action = wire::GetAction{};
    return ask;
  }
  std::string reads(1, any());
  while (random_.Chance(2, 3)) reads += any();
  std::ranges::sort(reads);
  reads.erase(std::ranges::unique(reads).begin(), reads.end());
  for (const char digit : reads) {
    if (random_.Chance(1, 2)) transaction.writes += digit;
  }
  std::vector<std::string> names;
  for (const char digit : reads) names.push_back(ListName(static_cast<size_t>(digit - '0')));
  // Some keys are found out.
  if (random_.Chance(1, 4)) names.resize(1);
  ask.request.key = names.front();
  const std::string number = std::to_string(ticket - kTickets + 1);
  ask.request.action =
      ExecAction({{"EVAL", kAppendScript, "0", number, reads, transaction.writes}}, names);
  return ask;
}

std::vector<TransactionJudge::Ask> TransactionJudge::DrawLast(VirtualTime now, Holds of_minority) {
  of_minority_ = std::move(of_minority);
  has_drawn_last_ = true;
  has_failed_since_ = false;
  std::vector<Ask> asks;
  for (size_t key = 0; key < kKeys; ++key) {
    const uint64_t ticket = next_++;
    asked_[ticket] = {.writes = {}, .asked_at = now, .last = true, .reads = key};
    Ask ask{.ticket = ticket, .request = {}};
    ask.request.bucket = kRegisterBucket;
    ask.request.key = ListName(key);
    ask.request.deadline = std::chrono::seconds(10);
    ask.request.action = wire::GetAction{};
    asks.push_back(std::move(ask));
  }
  return asks;
}

std::string TransactionJudge::Answered(uint64_t ticket, const wire::ClientReply& reply,
                                       VirtualTime now) {
  const auto found = asked_.find(ticket);
  if (found == asked_.end()) return {};
  Transaction& transaction = found->second;
  if (reply.error) {
    if (transaction.last && reply.error->code == Code::kTimeout) {
      return fmt::format("faults have stopped, and a key of a transaction cannot be read: {}",
                         reply.error->text);
    }
    has_failed_since_ |= !transaction.writes.empty();
    transaction.refused = reply.error->code != Code::kUnknownOutcome;
    return {};
  }
  transaction.done = true;
  transaction.done_at = now;
  if (reply.result.empty()) {
    const bool is_there = !reply.siblings.empty();
    transaction.seen[transaction.reads] =
        is_there ? OrderIn(reply.siblings.front().value) : Order();
    return {};
  }
  std::string_view result = reply.result;
  const auto seen = TakeRedisValue(&result);
  if (!seen || seen->Texts().empty()) return "a transaction answers " + reply.result;
  for (const std::string& each : seen->Texts()) {
    const Order order = OrderIn(each.substr(1));
    if (std::ranges::find(order, ticket - kTickets + 1) != order.end()) {
      transaction.seen.clear();
      return {};
    }
    transaction.seen.emplace(static_cast<size_t>(each.front() - '0'), order);
  }
  return {};
}

std::string TransactionJudge::CheckKey(size_t key, const Order& order, bool kept) const {
  const char digit = static_cast<char>('0' + key);
  std::set<uint64_t> there;
  for (const uint64_t number : order) {
    const auto transaction = asked_.find(kTickets + number - 1);
    if (transaction == asked_.end() ||
        transaction->second.writes.find(digit) == std::string::npos) {
      return fmt::format("{} was changed by #{}, which was not to", ListName(key), number);
    }
    if (transaction->second.refused) {
      return fmt::format("{} was changed by #{}, which was refused", ListName(key), number);
    }
    if (!there.insert(number).second) {
      return fmt::format("{} was changed twice by #{}", ListName(key), number);
    }
  }
  for (const auto& [ticket, transaction] : asked_) {
    const uint64_t number = ticket - kTickets + 1;
    const bool writes = transaction.writes.find(digit) != std::string::npos;
    if (kept && transaction.done && writes && !there.contains(number)) {
      return fmt::format("{} has lost #{}, which was acknowledged", ListName(key), number);
    }
    const auto seen = transaction.seen.find(key);
    if (!kept || seen == transaction.seen.end()) continue;
    const Order& before = seen->second;
    if (before.size() > order.size() || !std::equal(before.begin(), before.end(), order.begin())) {
      return fmt::format("#{} has seen {} as it never was", number, ListName(key));
    }
  }
  return {};
}

std::string TransactionJudge::CheckOneOrder(const std::vector<Order>& orders) const {
  std::map<uint64_t, std::set<uint64_t>> after;  // by number: who comes after it
  for (const Order& order : orders) {
    for (const uint64_t number : order) after[number];
  }
  for (const auto& [ticket, transaction] : asked_) {
    if (transaction.done) after[ticket - kTickets + 1];
  }
  for (size_t key = 0; key < orders.size(); ++key) {
    const Order& order = orders[key];
    for (size_t i = 1; i < order.size(); ++i) after[order[i - 1]].insert(order[i]);
    for (const auto& [ticket, transaction] : asked_) {
      const uint64_t number = ticket - kTickets + 1;
      const auto seen = transaction.seen.find(key);
      if (seen == transaction.seen.end()) continue;
      const size_t count = seen->second.size();
      if (count > 0) after[order[count - 1]].insert(number);
      if (count < order.size() && order[count] != number) after[number].insert(order[count]);
    }
  }
  for (auto& [number, later] : after) {
    const Transaction& transaction = asked_.at(kTickets + number - 1);
    if (!transaction.done) continue;
    for (const auto& [other, unused] : after) {
      if (transaction.done_at < asked_.at(kTickets + other - 1).asked_at) later.insert(other);
    }
  }
  // Whoever has nobody after him is the last, and then the next one may be.
  while (!after.empty()) {
    const size_t before = after.size();
    std::erase_if(after, [&](const auto& each) {
      return std::ranges::none_of(each.second,
                                  [&](uint64_t later) { return after.contains(later); });
    });
    if (after.size() < before) continue;
    std::string numbers;
    for (const auto& [number, later] : after) numbers += fmt::format(" #{}", number);
    return "no order explains what transactions have seen:" + numbers.substr(0, 200);
  }
  return {};
}

std::string TransactionJudge::Check(const std::vector<std::string>& records, bool kept) const {
  std::vector<Order> orders;
  for (size_t key = 0; key < kKeys; ++key) {
    const auto voted = storage::DecodeVoted(records[key]);
    const auto record = storage::DecodeRecord(records[key]);
    if (!voted || !record) return "a record of a transaction is damaged";
    const bool was_read = std::ranges::any_of(asked_, [&](const auto& each) {
      return each.second.last && each.second.done && each.second.reads == key;
    });
    if (was_read && !voted->holder.empty() &&
        !of_minority_.contains({keys_[key], std::string(voted->holder)})) {
      return ListName(key) + " is held after it was read";
    }
    orders.push_back(OrderOfRecord(records[key]));
    std::string wrong = CheckKey(key, orders.back(), kept);
    if (!wrong.empty()) return wrong;
  }
  if (!kept) return {};
  const std::string wrong = CheckWhole(records);
  return wrong.empty() ? CheckOneOrder(orders) : wrong;
}

std::string TransactionJudge::CheckWhole(const std::vector<std::string>& records) const {
  std::vector<Order> orders;
  for (const std::string& record : records) orders.push_back(OrderOfRecord(record));
  for (const auto& [ticket, transaction] : asked_) {
    const auto changed = std::ranges::count_if(transaction.writes, [&](char digit) {
      const Order& order = orders[static_cast<size_t>(digit - '0')];
      return std::ranges::find(order, ticket - kTickets + 1) != order.end();
    });
    if (changed != 0 && static_cast<size_t>(changed) != transaction.writes.size()) {
      return fmt::format("a part of #{} is there, and not the rest", ticket - kTickets + 1);
    }
  }
  return {};
}

}  // namespace eddy::sim
