// Whatever a cluster held, and whenever it was exported or backed up: what comes back into an empty
// one reads the same, at that time and at any later one.
#include <array>
#include <chrono>
#include <sstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "model/types/command.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "tests/model/record/generators.h"
#include "tests/tools/fake_cluster.h"
#include "tools/backup/export/export.h"
#include "tools/backup/export/import.h"
#include "tools/backup/restore/restore.h"

namespace eddy::tools {
namespace {

using lattice::Record;
using std::chrono::milliseconds;

// Moments of the generators, in a time in which clusters run.
constexpr milliseconds kThen{1'700'000'000'000};
constexpr int kMomentsMax = 4;
const std::vector<std::string> kBuckets = {"siblings", "lww", "siblings-ttl", "lww-ttl"};

WallTime Moment(int64_t number) { return WallTime(kThen + milliseconds(number)); }

Record InOurTime(const Record& record) {
  std::vector<lattice::Sibling> siblings = record.siblings();
  for (lattice::Sibling& sibling : siblings) {
    sibling.timestamp = {(static_cast<uint64_t>(kThen.count()) << 16) + sibling.timestamp.value};
    if (sibling.expires_at != lattice::Sibling::kNever) sibling.expires_at += kThen;
    sibling.field.clear();
    sibling.chain = 0;
  }
  return *Record::FromParts(record.context(), std::move(siblings));
}

// A command on a key of that type, of which some are refused.
std::vector<std::string> ArbitraryCommand(types::Type type) {
  using enum types::Type;
  const std::string name = *rc::gen::element<std::string>("a", "b", "\xff", "");
  const std::string value = *rc::gen::element<std::string>("1", "-7", "0.1", "x\x01", "");
  const std::string moment =
      std::to_string(Moment(*rc::gen::inRange(1, kMomentsMax)).time_since_epoch().count());
  const int which = *rc::gen::inRange(0, 5);
  if (which == 0) return {"PEXPIREAT", moment};
  switch (type) {
    case kHash:
      if (which == 1) return {"HDEL", name};
      if (which == 2) return {"HINCRBY", name, "3"};
      if (which == 3) return {"HPEXPIREAT", moment, "FIELDS", "1", name};
      return {"HSET", name, value};
    case kSet:
      return {which == 1 ? "SREM" : "SADD", name};
    case kSortedSet:
      if (which == 1) return {"ZREM", name};
      return {which == 2 ? "ZINCRBY" : "ZADD", *rc::gen::element<std::string>("1", "0.1", "inf"),
              name};
    case kList:
      if (which == 1) return {"LPOP"};
      return {which == 2 ? "LPUSH" : "RPUSH", name};
    default:
      if (which == 1) return {"SET", value};
      return {which == 2 ? "INCRBYFLOAT" : "INCRBY", which == 2 ? "0.5" : "5"};
  }
}

// What two replicas have made of one key, now and then apart.
Record ArbitraryElements() {
  using enum types::Type;
  const types::Type type = *rc::gen::element(kString, kHash, kSet, kSortedSet, kList);
  std::array<Record, 2> replicas;
  const int commands = *rc::gen::inRange(1, 15);
  for (int i = 1; i <= commands; ++i) {
    const auto side = static_cast<size_t>(*rc::gen::inRange(0, 2));
    const std::vector<std::string> command = ArbitraryCommand(type);
    const std::vector<std::string_view> words(command.begin(), command.end());
    const types::EditTerms terms{
        .author = {.actor = {.high = 5, .low = side}, .history = {}},
        .first_counter = static_cast<uint64_t>(i) * 10,
        .dots = 10,
        .timestamp = {(static_cast<uint64_t>(kThen.count()) << 16) + static_cast<uint64_t>(i)},
        .now = Moment(0)};
    types::Edit(words, terms, &replicas[side]);
    if (*rc::gen::inRange(0, 3) == 0) replicas[1 - side].Join(replicas[side]);
  }
  replicas[0].Join(replicas[1]);
  return replicas[0];
}

FakeCluster ArbitraryCluster() {
  FakeCluster cluster;
  cluster.now = Moment(*rc::gen::inRange(0, kMomentsMax));
  const auto keys = *rc::gen::container<std::vector<std::string>>(
      rc::gen::nonEmpty(rc::gen::container<std::string>(rc::gen::element('a', '\0', '\xff', '"'))));
  for (const std::string& key : keys) {
    Record record =
        *rc::gen::inRange(0, 2) == 0 ? InOurTime(*lattice::ArbitraryRecord()) : ArbitraryElements();
    if (record.empty()) continue;
    cluster.records[{*rc::gen::elementOf(kBuckets), key}] = std::move(record);
  }
  return cluster;
}

void ExpectTheSame(const FakeCluster& source, const FakeCluster& target) {
  for (const auto& [key, record] : source.records) {
    for (int moment = 0; moment <= kMomentsMax; ++moment) {
      const WallTime at = Moment(moment);
      if (at < target.now) continue;
      if (source.Read(key, at) != target.Read(key, at)) {
        std::ostringstream shown;
        rc::show(record, shown);
        RC_LOG() << key.first << " at " << moment << ", exported at "
                 << (source.now - Moment(0)).count() << ": " << shown.str() << '\n';
      }
      RC_ASSERT((source.Read(key, at) == target.Read(key, at)));
    }
  }
}

RestoreCounts RestoreAll(const FakeCluster& source, FakeCluster* target,
                         bool over_deletes = false) {
  Restore restore(
      {.buckets_then = FakeCluster::SettingsOf(kBuckets),
       .buckets_now = FakeCluster::SettingsOf(kBuckets),
       .now = [target] { return target->now; },
       .over_deletes = over_deletes},
      [&](const wire::ClientRequest& request, Restore::Done done) {
        done(target->Answer(request));
      },
      [](const std::string&, const Error& error) { RC_FAIL(error.text); });
  for (const auto& [key, record] : source.records) {
    restore.Take({.key = storage::EncodeKey(
                      {ring::TokenOf(key.first, key.second).value, key.first, key.second}),
                  .record = record});
  }
  RC_ASSERT(restore.idle());
  return restore.tally().counts();
}

std::vector<std::string> ExportAll(FakeCluster* source) {
  std::vector<std::string> lines;
  Export keys(
      {.buckets = FakeCluster::SettingsOf(kBuckets)},
      [&](const wire::ClientRequest& request, Export::Done done) { done(source->Answer(request)); },
      [&](const Entry& entry) { lines.push_back(FormatJsonLine(entry)); },
      [](const ListedKey&, const Error& error) { RC_FAIL(error.text); });
  for (const auto& [key, record] : source->records) {
    keys.Take({.bucket = key.first, .key = key.second});
  }
  return lines;
}

ImportCounts ImportAll(const std::vector<std::string>& lines, FakeCluster* target) {
  Import import(
      {.now = [target] { return target->now; }},
      [&](const wire::ClientRequest& request, Import::Done done) { done(target->Answer(request)); },
      [](const LineReader::Line&, const Error& error) { RC_FAIL(error.text); });
  for (const std::string& line : lines) import.Take({.number = 1, .text = line});
  return import.counts();
}

RC_GTEST_PROP(RoundTrip, ABackupReadsTheSameInAnEmptyClusterThenAndLater, ()) {
  const FakeCluster source = ArbitraryCluster();
  FakeCluster target;
  target.now = Moment(*rc::gen::inRange(0, kMomentsMax));
  const RestoreCounts counts = RestoreAll(source, &target);
  ExpectTheSame(source, target);
  // Once more changes nothing, and says so.
  const RestoreCounts again = RestoreAll(source, &target);
  ExpectTheSame(source, target);
  RC_ASSERT(again.back == 0u);
  RC_ASSERT(again.there == counts.back);
}

RC_GTEST_PROP(RoundTrip, AnExportReadsTheSameInAnEmptyClusterThenAndLater, ()) {
  FakeCluster source = ArbitraryCluster();
  const std::vector<std::string> lines = ExportAll(&source);
  FakeCluster target;
  target.now = source.now + milliseconds(*rc::gen::inRange(0, kMomentsMax));
  const ImportCounts counts = ImportAll(lines, &target);
  RC_ASSERT(counts.stored + counts.expired == lines.size());
  ExpectTheSame(source, target);
  // Over what it came from it changes nothing either.
  const FakeCluster before = source;
  ImportAll(lines, &source);
  ExpectTheSame(before, source);
}

RC_GTEST_PROP(RoundTrip, WhatWasDeletedSinceComesBackOnlyWhenThatIsSaid, ()) {
  const FakeCluster source = ArbitraryCluster();
  FakeCluster target = source;
  size_t alive = 0;
  for (auto& [key, record] : target.records) {
    alive += source.Read(key, target.now).empty() ? 0 : 1;
    record.Delete(record.context());
  }
  const RestoreCounts kept = RestoreAll(source, &target);
  RC_ASSERT(kept.back == 0u);
  RC_ASSERT(kept.deleted == alive);
  for (const auto& [key, record] : source.records) RC_ASSERT(target.Read(key, target.now).empty());
  const RestoreCounts back = RestoreAll(source, &target, true);
  RC_ASSERT(back.back == alive);
  ExpectTheSame(source, target);
}

}  // namespace
}  // namespace eddy::tools
