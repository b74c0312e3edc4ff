// A store over an engine in memory, for tests that execute verb after verb, commit, sync and crash.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/limits.h"
#include "base/random.h"
#include "storage/hints/hint_key.h"
#include "storage/memory_engine.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/store.h"

namespace eddy::storage {

using lattice::CausalContext;
using lattice::Record;
using lattice::Sibling;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

inline constexpr ActorId kSelf{.high = 1, .low = 1};
inline constexpr ActorId kPeer{.high = 2, .low = 2};
inline const Error kBadDisk{Code::kIo, "bad disk"};

inline std::string KeyOf(const std::string& key, uint64_t token = 5) {
  return EncodeKey({.token = token, .bucket = "b", .key = key});
}
inline const std::string kKey = KeyOf("key");
inline constexpr uint64_t kElsewhere = uint64_t{1} << 60;  // a token far from that

// What a result says, briefly: "7 applied" or "7 durable", or its error.
inline std::string Brief(const StoreResult& result) {
  const std::string id = std::to_string(result.id);
  const std::string stage = result.stage == Stage::kApplied ? " applied" : " durable";
  return id + stage +
         (result.record.has_value() ? "" : " " + std::string(CodeName(result.record.error().code)));
}

inline std::vector<std::string> Brief(const std::vector<StoreResult>& results) {
  std::vector<std::string> all;
  for (const StoreResult& result : results) all.push_back(Brief(result));
  return all;
}

inline std::vector<std::string> ValuesOf(const StoreResult& result) {
  std::vector<std::string> values;
  const Result<Record> record = DecodeRecord(*result.record);
  for (const Sibling& sibling : record->siblings()) values.push_back(sibling.value);
  return values;
}

inline Record PeersRecord(uint64_t counter, const std::string& value) {
  Record record;
  record.Put({}, Sibling{.dot = {kPeer, counter}, .timestamp = {}, .value = value}, {});
  return record;
}

class StoreTest : public testing::Test {
 protected:
  PutVerb MakePut(const std::string& value, std::optional<CausalContext> seen = std::nullopt) {
    return PutVerb{std::move(seen),
                   Sibling{.dot = {kSelf, ++counter_}, .timestamp = {}, .value = value},
                   lattice::History{1}};
  }

  // Each returns what came at once.
  std::vector<StoreResult> Execute(uint64_t id, decltype(StoreVerb::action) action,
                                   Durability durability = Durability::kSync,
                                   const std::string& key = kKey) {
    std::vector<StoreResult> results;
    StoreVerb verb{id, key, durability, std::move(action)};
    EXPECT_TRUE(store_->Execute(&verb, Tier::kDisk, &results));
    return results;
  }
  std::vector<StoreResult> Commit() {
    std::vector<StoreResult> results;
    commit_ = store_->Commit(&results);
    return results;
  }
  std::vector<StoreResult> Synced(uint64_t commit, const Status& status = {}) {
    std::vector<StoreResult> results;
    store_->Synced(commit, status, &results);
    return results;
  }
  std::vector<StoreResult> Sync() { return Synced(commit_, engine_.Sync()); }
  void Settle() {
    Commit();
    Sync();
  }

  std::vector<std::string> Values(const std::string& key = kKey) {
    const std::vector<StoreResult> results = Execute(99, ReadVerb{}, Durability::kSync, key);
    EXPECT_EQ(results.size(), 1u);
    return ValuesOf(results.front());
  }

  void Crash(size_t kept = 0) {
    engine_.Crash(kept);
    store_.emplace(&engine_, Lease{kSelf, counter_, counter_ + 1000, 0});
  }

  MemoryEngine engine_;
  std::optional<Store> store_{std::in_place, &engine_, Lease{kSelf, 0, 1000, 0}};
  uint64_t counter_ = 0;
  uint64_t commit_ = 0;
};

}  // namespace eddy::storage
