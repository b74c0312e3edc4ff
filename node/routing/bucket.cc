#include "node/routing/bucket.h"

#include <algorithm>
#include <set>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/database_properties.h"
#include "base/limits.h"
#include "ring/region.h"
#include "ring/token.h"
#include "wire/named_quorum.h"

namespace eddy::node {

namespace {

// A figure given by the request or the bucket is kept; else a majority of the replicas there can
// be.
uint8_t FigureOrMajority(std::optional<uint8_t> request, std::optional<uint8_t> bucket, uint8_t n) {
  if (request) return wire::ResolveQuorumSize(*request, n);
  if (bucket) return *bucket;
  return static_cast<uint8_t>(n / 2 + 1);
}

// Of a figure that is not from `least` to `most`.
std::unexpected<Error> RefuseFigure(std::string_view name, uint8_t value, uint8_t least,
                                    std::string_view of, uint8_t most) {
  if (value < least) {
    return Fail(Code::kInvalidArgument, fmt::format("{} must be at least {}", name, least));
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("{} = {} can never be met with {} = {}: lower {} or raise {}", name,
                          value, of, most, name, of));
}

// Tables take only the placement of their parent. Pages ask no fallback node, and rely on
// majorities.
BucketProperties PropertiesOfTables(const BucketProperties& parent) {
  return {.consistency = parent.consistency,
          .n = parent.n,
          .n_before = parent.n_before,
          .r = {},
          .w = {},
          .sloppy = false,
          .conflict = Conflict::kLastWriter,
          .durability = parent.durability,
          .reap_age = parent.reap_age,
          .regions = parent.regions,
          .regions_before = parent.regions_before,
          .w_regions = parent.w_regions,
          .w_zones = parent.w_zones,
          .point_in_time = parent.point_in_time,
          .spread = parent.spread};
}

}  // namespace

Result<Quorum> ResolveQuorum(const BucketProperties& properties, const wire::QuorumOptions& request,
                             size_t members) {
  Quorum quorum;
  const uint8_t n = request.n.value_or(properties.n);
  constexpr uint8_t kMost = 16;
  if (n < 1 || n > kMost) return RefuseFigure("n", n, 1, "the limit", kMost);
  if (n != properties.n) {
    return Fail(Code::kInvalidArgument,
                fmt::format("n = {} is not the bucket's {}: the replication factor is a property "
                            "of the bucket; leave n out",
                            n, properties.n));
  }
  quorum.n = static_cast<uint8_t>(std::min<size_t>(n, members));
  if (properties.one_order()) {
    if (request.r || request.w || request.pr || request.pw || request.sloppy) {
      return Fail(Code::kInvalidArgument,
                  "the bucket is linearizable: a majority of the replicas decides; leave r, w, pr, "
                  "pw and sloppy out");
    }
    quorum.r = quorum.w = quorum.pr = quorum.pw = static_cast<uint8_t>(quorum.n / 2 + 1);
    quorum.sloppy = false;
    return quorum;
  }
  quorum.r = FigureOrMajority(request.r, properties.r, quorum.n);
  quorum.w = FigureOrMajority(request.w, properties.w, quorum.n);
  quorum.pr = request.pr ? wire::ResolveQuorumSize(*request.pr, quorum.n) : properties.pr;
  quorum.pw = request.pw ? wire::ResolveQuorumSize(*request.pw, quorum.n) : properties.pw;
  quorum.sloppy = request.sloppy.value_or(properties.sloppy);
  if (quorum.r < 1 || quorum.r > n) return RefuseFigure("r", quorum.r, 1, "n", n);
  if (quorum.w < 1 || quorum.w > n) return RefuseFigure("w", quorum.w, 1, "n", n);
  if (quorum.pr > n) return RefuseFigure("pr", quorum.pr, 0, "n", n);
  if (quorum.pw > n) return RefuseFigure("pw", quorum.pw, 0, "n", n);
  // pr and pw count within r and w, so asking for more primaries than replies raises those.
  quorum.r = std::max(quorum.r, quorum.pr);
  quorum.w = std::max(quorum.w, quorum.pw);
  return quorum;
}

Result<Quorum> ResolveQuorumBefore(const BucketProperties& properties,
                                   const wire::QuorumOptions& request, size_t members) {
  const uint8_t n = properties.replicas().before();
  const auto lowered = [n](std::optional<uint8_t> figure) {
    return figure && !wire::IsNamedQuorum(*figure) ? std::min(*figure, n) : figure;
  };
  BucketProperties before = properties;
  before.n = n;
  before.r = lowered(before.r);
  before.w = lowered(before.w);
  before.pr = std::min(before.pr, n);
  before.pw = std::min(before.pw, n);
  wire::QuorumOptions asked = request;
  asked.n.reset();
  for (auto* figure : {&asked.r, &asked.w, &asked.pr, &asked.pw}) *figure = lowered(*figure);
  return ResolveQuorum(before, asked, members);
}

bool BucketProperties::IsHome(std::string_view region) const {
  return !home.empty() && (region == ring::StoredRegionName(home) || region == former_home);
}

uint8_t BucketProperties::QuorumSizeIn(std::string_view region) const {
  uint8_t all = 0;
  for (const RegionShare& share : regions) {
    const uint8_t count = share.n != 0 ? share.n : n;
    if (!one_order() && share.Names(region)) return count;
    all = static_cast<uint8_t>(all + count);
  }
  return one_order() && all != 0 ? all : n;
}

Status BucketTable::Check(const BucketProperties& properties) {
  if (auto quorum = ResolveQuorum(properties, {}, properties.n); !quorum) {
    return std::unexpected(quorum.error());
  }
  if (properties.point_in_time &&
      (properties.is_cache() || properties.durability == storage::Durability::kMemory)) {
    return Fail(Code::kInvalidArgument,
                "a bucket that evicts keys or has durability = \"memory\" cannot be restored to a "
                "point in time: set point_in_time=false, or give it eviction=noeviction and "
                "another durability");
  }
  if (!properties.indexes.empty() &&
      (properties.one_order() || properties.is_cache() || properties.metadata == false)) {
    return Fail(Code::kInvalidArgument,
                "indexes need an eventually consistent bucket that keeps metadata and evicts no "
                "keys: use another bucket, or a table for linearizable items");
  }
  const RegionShares& regions = properties.regions;
  for (const RegionShare& share : regions) {
    BucketProperties there = properties;
    there.n = properties.QuorumSizeIn(share.region);
    if (auto quorum = ResolveQuorum(there, {}, there.n); !quorum) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("with regions = \"{}\": {}", FormatRegionShares(regions),
                              quorum.error().text));
    }
  }
  const bool names_home = !properties.home.empty() && properties.home != BucketProperties::kNoHome;
  // A database with a log can only have inherited its home, which then has no effect.
  if (properties.one_order() && ((names_home && !properties.log) || properties.w_regions > 1)) {
    return Fail(Code::kInvalidArgument,
                "a linearizable bucket has no home or w_regions, because a majority of all its "
                "replicas decides: set regions alone, with the leader's region first");
  }
  if (properties.w_zones > 1 && properties.one_order()) {
    return Fail(Code::kInvalidArgument,
                "a linearizable bucket has no w_zones, because a majority of its replicas decides: "
                "set w_zones=1. With three zones, every majority spans two");
  }
  if (properties.w_zones > properties.n) {
    return RefuseFigure("w_zones", properties.w_zones, 1, "n", properties.n);
  }
  if (regions.empty()) return {};
  const std::string home = ring::StoredRegionName(properties.home);
  if (names_home && std::ranges::count(regions, home, &RegionShare::region) == 0) {
    return Fail(Code::kInvalidArgument,
                fmt::format("home = \"{0}\" does not store the bucket: add {0} to regions",
                            properties.home));
  }
  if (properties.w_regions > regions.size()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("w_regions = {} can never be met with regions = \"{}\": lower it, or "
                            "add a region",
                            properties.w_regions, FormatRegionShares(regions)));
  }
  return {};
}

Spread BucketTable::SpreadOf(const BucketProperties& properties) {
  return {.before = properties.regions_before.value_or(properties.regions),
          .now = properties.regions,
          .linearizable = properties.one_order()};
}

void BucketTable::SetSpread(BucketProperties* properties) const {
  const Spread spread = SpreadOf(*properties);
  const bool is_everywhere =
      spread.before.empty() && spread.now.empty() && !(spread.linearizable && uses_regions_);
  properties->spread = is_everywhere ? 0 : spread.Id();
}

void BucketTable::Complete(std::string_view name, BucketProperties* properties) {
  SetSpread(properties);
  if (name == kRedisBucket) {
    database_ = *properties;
    database_.closed = false;
  }
  if (!name.empty())
    tables_of_.insert_or_assign(std::string(name), PropertiesOfTables(*properties));
  if (properties->holds_tables) tables_of_.insert_or_assign("", PropertiesOfTables(*properties));
  const std::string suffix = storage::TransactionSuffixOf(name);
  transactions_of_.erase(suffix);
  // Also without `regions`, because records may be left from the time when it had them.
  if (!properties->one_order() && !properties->gives_up_log) return;
  BucketProperties& records = transactions_of_[suffix];
  records.consistency = Consistency::kLinearizable;
  records.n = properties->n;
  records.n_before = properties->n_before;
  records.regions = properties->regions;
  records.regions_before = properties->regions_before;
  SetSpread(&records);
}

std::string BucketTable::TransactionSuffix(std::string_view bucket) const {
  const BucketProperties& properties = Find(bucket);
  // A record must survive every failure that the transaction's keys survive.
  if (properties.regions.empty() && properties.n <= transactions_.n) return {};
  if (const auto table = OrderedBucket::Parse(bucket)) bucket = ListedParent(table->parent);
  if (&properties == &default_) return storage::TransactionSuffixOf("");
  return storage::TransactionSuffixOf(named_.contains(bucket) ? bucket : kRedisBucket);
}

void BucketTable::SetDefault(const BucketProperties& properties) {
  default_ = properties;
  Complete("", &default_);
}

void BucketTable::UseRegions(bool has_regions) {
  uses_regions_ = has_regions;
  Complete("", &default_);
  SetSpread(&transactions_);
  for (auto& [name, properties] : named_) Complete(name, &properties);
}

bool BucketTable::HasHome(std::string_view bucket, const BucketProperties& properties) {
  if (properties.one_order() || properties.home == BucketProperties::kNoHome) return false;
  return !properties.home.empty() || bucket.starts_with(ring::kTogetherPrefix);
}

std::map<uint64_t, Spread> BucketTable::Spreads() const {
  std::map<uint64_t, Spread> spreads;
  const auto add = [&](const BucketProperties& properties) {
    if (properties.spread != 0) spreads.emplace(properties.spread, SpreadOf(properties));
  };
  add(default_);
  add(transactions_);
  for (const auto& [name, properties] : named_) add(properties);
  for (const auto& [suffix, properties] : transactions_of_) add(properties);
  return spreads;
}

BucketTable::BucketTable() {
  database_.conflict = Conflict::kLastWriter;
  named_.emplace(kRedisBucket, database_);
}

Status BucketTable::Set(const std::string& bucket, const BucketProperties& properties) {
  if (auto ok = CheckKey(bucket, "k"); !ok) return ok;
  if (!IsOfClients(bucket)) {
    return Fail(Code::kInvalidArgument,
                fmt::format("bucket {} is for Eddy's own records: take another name", bucket));
  }
  if (Status ok = Check(properties); !ok) {
    return Fail(ok.error().code, fmt::format("bucket {}: {}", bucket, ok.error().text));
  }
  if (!named_.contains(bucket) && named_.size() >= kBucketsMax) {
    return Fail(Code::kTooLarge, fmt::format("more than {} buckets with properties", kBucketsMax));
  }
  if (!properties.indexes.empty() &&
      (bucket == kRedisBucket || bucket.starts_with(ring::kTogetherPrefix))) {
    return Fail(
        Code::kInvalidArgument,
        fmt::format("bucket {}: a Redis database has no indexes; use another bucket", bucket));
  }
  has_indexes_ |= !properties.indexes.empty();
  Complete(bucket, &named_.insert_or_assign(bucket, properties).first->second);
  if (properties.log_databases) GiveDatabasesLogs(database_);
  return {};
}

void BucketTable::GiveDatabasesLogs(BucketProperties properties) {
  properties.log_databases = false;
  properties.log = true;
  properties.consistency = Consistency::kLinearizable;
  for (uint32_t database = 1; database <= kStandaloneDatabase; ++database) {
    const auto [entry, is_new] = named_.emplace(RedisBucket(database), properties);
    if (is_new) Complete(entry->first, &entry->second);
  }
}

Status BucketTable::ResolveLog(std::string_view bucket,
                               const std::set<std::string, std::less<>>& given,
                               BucketProperties* properties) {
  const auto refuse = [](const char* why) { return Fail(Code::kInvalidArgument, why); };
  const auto is_given = [&](std::string_view name) { return given.contains(name); };
  if (bucket != kRedisBucket && std::exchange(properties->log_databases, false) &&
      is_given("log_databases")) {
    return refuse("log_databases is a property of the bucket redis; a database has log");
  }
  // Such a default has also set the consistency.
  if (!is_given("log") && std::ranges::any_of(kPropertiesWithoutLog, is_given) &&
      std::exchange(properties->log, false) && !is_given("consistency")) {
    properties->consistency = Consistency::kEventual;
  }
  if (properties->log_databases && properties->w_regions > 1) {
    return refuse(
        "the databases with a replicated log would inherit w_regions, which they cannot keep: set "
        "it on each database that needs it");
  }
  if (properties->log_databases && properties->w_zones > 1) {
    return refuse(
        "the databases with a replicated log would inherit w_zones, which they cannot keep: set it "
        "on each database that needs it");
  }
  if (!is_given("log")) return {};
  if (!is_given("consistency")) {
    properties->consistency = properties->log ? Consistency::kLinearizable : Consistency::kEventual;
  }
  if (!properties->log) return {};
  if (!properties->one_order() ||
      (is_given("home") && properties->home != BucketProperties::kNoHome)) {
    return refuse(
        "a database with log = true is linearizable: leave consistency and home out, or set log = "
        "false");
  }
  for (uint32_t database = 1; database <= kStandaloneDatabase; ++database) {
    if (bucket == RedisBucket(database)) return {};
  }
  return refuse(
      "only the colocated databases, redis:0 to redis:15, can have a log: give any other "
      "bucket consistency = \"linearizable\"");
}

Status BucketTable::MayBeDefault(const BucketProperties& properties) {
  if (!properties.indexes.empty()) {
    return Fail(Code::kInvalidArgument,
                "indexes cannot be a default: set them on each bucket that needs them");
  }
  if (properties.bytes_max == 0) return {};
  return Fail(Code::kInvalidArgument,
              "bytes_max cannot be a default, because every bucket would evict keys: set it on "
              "each bucket that is a cache");
}

Status BucketTable::IsForClients(std::string_view bucket) {
  if (IsOrderedBucket(bucket)) {
    return Fail(Code::kDenied, "no permissions: this bucket holds a table; use DynamoDB's API",
                Reason::kNoPermission);
  }
  if (!storage::HoldsTransactions(bucket)) return {};
  return Fail(Code::kDenied,
              fmt::format("no permissions: bucket {} holds Eddy's own records", bucket),
              Reason::kNoPermission);
}

const BucketProperties& BucketTable::Find(std::string_view bucket) const {
  const auto found = named_.find(bucket);
  if (found != named_.end()) return found->second;
  if (storage::HoldsTransactions(bucket)) {
    const auto records = transactions_of_.find(bucket.substr(kTransactionsBucket.size()));
    return records == transactions_of_.end() ? transactions_ : records->second;
  }
  if (IsOrderedBucket(bucket)) {
    const auto tables = tables_of_.find(OrderedBucket::Parse(bucket)->parent);
    return tables == tables_of_.end() ? transactions_ : tables->second;
  }
  const bool is_database = bucket.size() > kRedisBucket.size() + 1 &&
                           bucket.size() <= kRedisBucket.size() + 3 &&
                           bucket.starts_with(kRedisBucket) && bucket[kRedisBucket.size()] == ':';
  return is_database ? database_ : default_;
}

void BucketTable::SetBefore(uint64_t since, const std::map<std::string, uint8_t>& before,
                            const std::map<std::string, RegionShares>& regions_before) {
  replicas_since_ = since;
  for (const auto& [name, n] : before) {
    // One that has lost its own properties since is told from the others by this.
    auto& bucket = name.empty() ? default_ : named_.try_emplace(name, Find(name)).first->second;
    bucket.n_before = n;
    if (regions_before.contains(name)) bucket.regions_before = regions_before.at(name);
    Complete(name, &bucket);
  }
}

void BucketTable::SetRename(const RegionRename& rename) {
  rename_ = rename;
  const auto note = [&](std::string_view name, BucketProperties* bucket) {
    for (RegionShare& share : bucket->regions) {
      if (share.region == rename.to) share.former_name = rename.from;
    }
    if (bucket->IsHome(rename.to)) bucket->former_home = rename.from;
    Complete(name, bucket);
  };
  note("", &default_);
  for (auto& [name, bucket] : named_) note(name, &bucket);
}

const ring::BucketLoss* BucketTable::LossOf(std::string_view bucket) const {
  if (lost_.empty() || storage::HoldsTransactions(bucket)) return nullptr;
  if (const auto table = OrderedBucket::Parse(bucket)) bucket = ListedParent(table->parent);
  return ring::FindLoss(lost_, bucket);
}

size_t BucketTable::CountLost() const {
  const auto has_loss = [](const auto& each) { return !each.second.empty(); };
  return static_cast<size_t>(std::ranges::count_if(lost_, has_loss));
}

void BucketTable::SetTables(std::map<uint64_t, uint64_t> newest_ids, uint64_t next_id) {
  newest_table_ids_ = std::move(newest_ids);
  dropped_tables_ = {.next_id = next_id};
  for (const auto& [id, newest] : newest_table_ids_) dropped_tables_.live.push_back(id);
}

bool BucketTable::KeepsHistory(std::string_view bucket) const {
  const auto table = item_buckets_.find(bucket);
  return (table != item_buckets_.end() && table->second.point_in_time) ||
         Find(bucket).point_in_time;
}

Status BucketTable::CheckTable(std::string_view bucket, uint64_t known_id) const {
  const OrderedBucket table = *OrderedBucket::Parse(bucket);
  const auto refuse = [](Code code, std::string_view why) {
    return Fail(code, fmt::format("nothing done: {}", why), Reason::kTableChanged);
  };
  if (dropped_tables_.Contains(table.id)) {
    return refuse(Code::kInvalidArgument, "the table or index has been deleted");
  }
  const bool knows_parent = table.parent.empty() || named_.contains(table.parent);
  if (table.id >= dropped_tables_.next_id || !knows_parent) {
    return refuse(Code::kUnavailable, "a replica does not know the table yet; try again");
  }
  if (table.id == OrderedBucket::kSystemId || known_id >= newest_table_ids_.at(table.id)) return {};
  return refuse(Code::kInvalidArgument, "the table has got a new index or stream; try again");
}

Digest BucketTable::ReplicasDigest() const {
  const auto kept = [](const BucketProperties& bucket) {
    constexpr uint8_t kOneOrder = 0x80;
    const ReplicaCount replicas = bucket.replicas();
    std::string bytes(1, static_cast<char>(bucket.n | (bucket.one_order() ? kOneOrder : 0)));
    if (replicas.changed()) AppendU8(&bytes, replicas.before());
    if (replicas.spread() != 0) AppendU64(&bytes, replicas.spread());
    if (bucket.holds_tables) bytes += kHoldsTables;
    if (bucket.gives_up_log && !bucket.one_order()) bytes += kGivesUpLog;
    return bytes;
  };
  std::string counts = kept(default_);
  if (uses_regions_) counts += kept(transactions_);
  for (const auto& [name, properties] : named_) {
    if (kept(properties) == kept(default_)) continue;
    AppendBytes(&counts, name);
    counts += kept(properties);
  }
  return Hash128(counts);
}

std::function<uint64_t(std::string_view)> BucketTable::TreeNamesReplacedBy(
    const BucketTable& next) const {
  const auto is_covered = [](const BucketTable& one, const BucketTable& other) {
    const auto is_same = [&](const auto& ours, const auto& theirs) {
      return std::ranges::all_of(ours, [&](const auto& each) {
        const auto found = theirs.find(each.first);
        const BucketProperties& their = found == theirs.end() ? other.transactions_ : found->second;
        return each.second.replicas() == their.replicas();
      });
    };
    const auto is_same_bucket = [&](const auto& each) {
      return each.second.replicas() == other.Find(each.first).replicas();
    };
    return std::ranges::all_of(one.named_, is_same_bucket) &&
           is_same(one.transactions_of_, other.transactions_of_) &&
           is_same(one.tables_of_, other.tables_of_);
  };
  if (default_.replicas() == next.default_.replicas() &&
      database_.replicas() == next.database_.replicas() &&
      transactions_.replicas() == next.transactions_.replicas() && is_covered(*this, next) &&
      is_covered(next, *this)) {
    return nullptr;
  }
  return [table = *this](std::string_view bucket) { return table.Find(bucket).replicas().tree(); };
}

std::vector<std::string> BucketTable::Counted() const {
  std::set<std::string> names;
  for (uint32_t database = 0; database <= kStandaloneDatabase; ++database) {
    names.insert(RedisBucket(database));
  }
  for (const auto& [name, properties] : named_) {
    if (properties.bytes_max > 0) names.insert(name);
  }
  return {names.begin(), names.end()};
}

std::vector<std::string> BucketTable::Limited() const {
  std::vector<std::string> names = Counted();
  std::erase_if(names, [&](const std::string& name) { return Find(name).bytes_max == 0; });
  return names;
}

std::vector<ReplicaCount> BucketTable::ReplicaCounts() const {
  std::set<ReplicaCount> counts{default_.replicas(), transactions_.replicas()};
  for (const auto& [name, properties] : named_) counts.insert(properties.replicas());
  for (const auto& [suffix, properties] : transactions_of_) counts.insert(properties.replicas());
  return {counts.begin(), counts.end()};
}

}  // namespace eddy::node
