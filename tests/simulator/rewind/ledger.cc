#include "tests/simulator/rewind/ledger.h"

#include <set>
#include <string_view>

#include <fmt/core.h>

#include "model/types/command.h"
#include "model/types/contents.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "tests/simulator/redis/redis_protocol.h"
#include "tests/simulator/rewind/rewind_plan.h"

namespace eddy::sim {

namespace {

bool ClearsLedger(size_t number) { return number % 8 == 7; }

std::vector<std::string> LedgerMembersOf(size_t number) {
  return {fmt::format("a{}", number), fmt::format("b{}", number)};
}

std::string LedgerKey(std::string_view name) {
  const std::string bucket = node::BucketTable::RedisBucket(kLedgerDatabase);
  return storage::EncodeKey({ring::TokenOf(bucket, name).value, bucket, name});
}

std::vector<size_t> LedgerJournalIn(const RestoredRecords& records) {
  const auto journal = records.find(LedgerKey("journal"));
  if (journal == records.end()) return {};
  const std::vector<std::string_view> get = {"GET"};
  const std::string reply = types::Look(get, journal->second, WallTime(), 0);
  std::vector<size_t> numbers;
  std::string text(types::ReplyReader(reply).Next()->text);
  for (; !text.empty(); text.erase(0, text.find(',') + 1)) numbers.push_back(std::stoul(text));
  return numbers;
}

std::set<std::string> LedgerMembersIn(const RestoredRecords& records) {
  const std::string root = LedgerKey("members");
  std::set<std::string> members;
  for (const auto& [key, record] : records) {
    if (storage::KeyWithoutChunk(key) != root) continue;
    for (const lattice::Sibling& sibling : record.siblings()) {
      if (types::IsElement(sibling)) members.insert(std::string(sibling.field.substr(1)));
    }
  }
  return members;
}

}  // namespace

wire::ClientRequest Ledger::Begin(uint64_t tick) {
  const size_t number = entries_.size();
  entries_.push_back({.begun = tick});
  const RedisCommand append = {"APPEND", "journal", fmt::format("{},", number)};
  RedisCommand change = {ClearsLedger(number) ? "DEL" : "SADD", "members"};
  if (!ClearsLedger(number)) {
    for (const std::string& member : LedgerMembersOf(number)) change.push_back(member);
  }
  const std::vector<std::string> names = {"journal", "members"};
  wire::ClientRequest request;
  request.id = {kFirstTicket, number + 1};
  request.bucket = node::BucketTable::RedisBucket(kLedgerDatabase);
  request.key = names.front();
  request.action = ExecAction({append, change}, names, kLedgerDatabase);
  return request;
}

std::string Ledger::Check(const RestoredRecords& records, uint64_t tick) const {
  std::set<uint64_t> listed;
  std::set<std::string> members;
  for (const size_t number : LedgerJournalIn(records)) {
    if (entries_.at(number).begun > tick) return fmt::format("no-future: entry {}", number);
    if (!listed.insert(number).second) return fmt::format("whole: entry {} counts twice", number);
    for (const std::string& member : LedgerMembersOf(number)) members.insert(member);
    if (ClearsLedger(number)) members.clear();
  }
  for (size_t number = 0; number < entries_.size(); ++number) {
    if (entries_[number].acknowledged > tick || listed.contains(number)) continue;
    return fmt::format("kept: the journal lacks entry {}", number);
  }
  const std::set<std::string> found = LedgerMembersIn(records);
  if (found == members) return {};
  return fmt::format("whole: the set has {} members, which are not the journal's {}", found.size(),
                     members.size());
}

}  // namespace eddy::sim
