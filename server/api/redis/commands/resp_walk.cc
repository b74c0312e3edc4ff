// The commands that walk the keys of a database, over all nodes: SCAN and its kin.
#include "server/api/redis/commands/resp_walk.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/limits.h"
#include "base/text/glob.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "node/features/log/listings.h"
#include "node/routing/bucket.h"
#include "ring/token.h"
#include "server/api/redis/control/resp_cluster.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_clients.h"
#include "server/api/redis/resp_handlers.h"
#include "server/insight/keys/key_walk.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;
using insight::CursorRange;
using insight::KeyWalk;
using ListingStep = wire::ListAction::Step;

// One SCAN ends after about so many keys, also where none matches.
constexpr size_t kScannedMax = 10'000;
// Where the replicas have no counts, DBSIZE walks so many keys and extrapolates from the part of
// the ring that it has passed.
constexpr size_t kCountedMax = 10'000;
// Likewise with a replicated log, where the error is then about a thousandth.
constexpr size_t kLoggedCountedMax = 1'000'000;
// Monitors call INFO every few seconds, so its walk ends after so many rows, even of flushed keys.
constexpr size_t kInfoScannedMax = 100'000;
// How long DBSIZE waits before that for replicas that are still counting after a start.
constexpr Duration kCountWaitMax = std::chrono::seconds(10);
// What a pattern may cost in one round of a walk (base/text/glob.h), with keys of the greatest
// length.
constexpr uint64_t kRoundStepsMax = 32'000'000;
// Its client has given up, and may have written the remaining keys since.
constexpr std::string_view kFlushStalled =
    "ERR this node stalled, so the flush has stopped; repeat it to delete the remaining keys";

struct Wanted {
  std::string pattern = "*";
  std::string type = {};  // empty: any
  size_t count = SIZE_MAX;
  size_t surplus_max = 0;                                  // as in KeyWalk::Options
  std::function<bool(std::string_view key)> visible = {};  // to who asks; null: every key
  CursorRange range = {};
  size_t scanned_max = SIZE_MAX;
  std::vector<CursorRange> shard = {CursorRange()};  // keys elsewhere are skipped; in ring order
  bool keeps_names = true;
  CountingLimit* limit = nullptr;  // set: a listing that exceeds it answers with a number

  bool Matches(std::string_view key) const {
    return GlobMatches(pattern, key) && (visible == nullptr || visible(key));
  }
};

// The parts of the ring that a walk covers for this client: on the shard port, only the slots that
// this node is master of, because cluster clients ask every master and combine the answers.
std::vector<CursorRange> ShardOf(const RespCall& call) {
  if (!RespSeesOneShard(call.client)) return {CursorRange()};
  std::vector<CursorRange> shard;
  for (const ring::SlotRange& slots :
       RespOwnSlots(call.front.layout(), call.front.StatusFor(call.client.peer_address))) {
    shard.push_back({.begin = CursorRange::OfSlot(slots.first).begin,
                     .end = CursorRange::OfSlot(slots.last).end});
  }
  return shard;
}

struct Walked {
  std::vector<std::string> keys;
  std::optional<uint64_t> cursor;  // nothing: the range has no more keys
  size_t found = 0;                // by WalkKeys, also without their names
};
using AnswerWalk = std::function<void(Way* way, Walked walked)>;

// A busy node may take only some of the requests that are sent together. If it takes the first
// one, the walk makes progress and sends the others again.
void DropBusyTail(std::vector<wire::ClientReply>* replies) {
  const auto busy = std::ranges::find_if(*replies, [](const wire::ClientReply& reply) {
    return reply.error && reply.error->code == Code::kBusy;
  });
  if (busy != replies->begin()) replies->erase(busy, replies->end());
}

RespSteps WalkKeys(Way way, Wanted wanted, AnswerWalk answer) {
  const auto filter = [&wanted](std::string_view key) { return wanted.Matches(key); };
  // Other clients are served between two rounds.
  const uint64_t steps = GlobCost(wanted.pattern).StepsFor(kKeyBytesMax);
  const size_t round_keys_max = 1 + kRoundStepsMax / (steps + 1);
  Walked walked;
  size_t scanned = 0;
  for (const CursorRange& part : wanted.shard) {
    const CursorRange range{.begin = std::max(part.begin, wanted.range.begin),
                            .end = std::min(part.end, wanted.range.end)};
    if (range.begin >= range.end) continue;
    if (walked.found >= wanted.count || scanned >= wanted.scanned_max) {
      walked.cursor = range.begin;
      break;
    }
    KeyWalk walk(
        {.bucket = node::BucketTable::RedisBucket(way.database()),
         .filter = filter,
         .read = KeyWalk::Read::kType,
         .type = wanted.type,
         .count = wanted.count - walked.found,
         .surplus_max = wanted.surplus_max,
         .round_keys_max = round_keys_max},
        KeyWalk::Partitions{.bits = way.front().layout().partition_bits(), .range = range});
    while (!walk.done()) {
      auto replies = co_await way.Ask(walk.Next());
      DropBusyTail(&replies);
      if (way.Failed(replies)) co_return;
      walk.Take(std::move(replies));
      for (KeyWalk::Found& found : walk.TakeFound()) {
        ++walked.found;
        if (wanted.keeps_names) walked.keys.push_back(std::move(found.key.key));
      }
      if (scanned + walk.rows_scanned() >= wanted.scanned_max) walk.StopListing();
    }
    scanned += walk.rows_scanned();
    walked.cursor = walk.cursor();
    if (walked.cursor) break;
  }
  answer(&way, std::move(walked));
}

CursorRange RangeOfDatabase(uint32_t database) {
  return CursorRange::OfBucket(node::BucketTable::RedisBucket(database));
}

// Exact up to `counted_max` keys; beyond, it extrapolates from the part of `shard` that it has
// walked.
void EstimateSize(Way way, std::vector<CursorRange> shard, size_t scanned_max = SIZE_MAX,
                  size_t counted_max = kCountedMax) {
  const CursorRange all = RangeOfDatabase(way.database());
  const Wanted wanted{
      .count = counted_max + 1, .scanned_max = scanned_max, .shard = shard, .keeps_names = false};
  WalkKeys(std::move(way), wanted, [all, shard](Way* walked_way, const Walked& walked) {
    if (!walked.cursor) return walked_way->Integer(static_cast<int64_t>(walked.found));
    double whole = 0;
    double covered = 0;
    for (const CursorRange& part : shard) {
      const uint64_t begin = std::max(part.begin, all.begin);
      const uint64_t end = std::max(begin, std::min(part.end, all.end));
      whole += static_cast<double>(end - begin);
      covered += static_cast<double>(std::clamp(*walked.cursor, begin, end) - begin);
    }
    walked_way->Integer(std::llround(static_cast<double>(walked.found) * whole / covered));
  });
}

wire::ClientRequest ListingRequestOf(uint32_t database, ListingStep step, uint64_t listing = 0) {
  return {.bucket = node::BucketTable::RedisBucket(database),
          .key = "*",
          .action = wire::ListAction{.step = step, .listing = listing}};
}

// `then` gets the listing (node/features/log/listings.h), or 0 if the database has no log.
RespSteps BeginListing(Way way, std::function<void(Way, uint64_t)> then) {
  for (int tries = 0; tries < kRespListingTriesMax; ++tries) {
    wire::ClientRequest request = ListingRequestOf(way.database(), ListingStep::kBegin);
    const auto replies = co_await way.Ask(std::move(request));
    if (replies[0].error) co_return way.Answer(replies[0]);
    const uint64_t listing = node::ListingReply::Decode(replies[0].result).listing;
    if (listing != 0 || replies[0].result.empty()) co_return then(std::move(way), listing);
  }
  way.TemporaryError(kRespListingFailed);
}

// Nullopt: the listing has to begin again.
using ListingEnded = std::function<void(Way, const std::optional<node::KeyChanges>&)>;
RespSteps EndListing(Way way, uint64_t listing, ListingEnded then) {
  wire::ClientRequest request = ListingRequestOf(way.database(), ListingStep::kEnd, listing);
  const auto replies = co_await way.Ask(std::move(request));
  if (replies[0].error) co_return way.Answer(replies[0]);
  then(std::move(way), node::ListingReply::Decode(replies[0].result).changes);
}

void AbandonListing(Way* way, uint64_t listing) {
  way->front().Submit(ListingRequestOf(way->database(), ListingStep::kEnd, listing),
                      [](const wire::ClientReply& /*reply*/) {});
}

// A walk that fetches the leader's changes after each slice, so that the leader's memory for them
// does not grow with the size of the database.
struct SlicedWalk {
  Wanted wanted;  // of the next slice
  RespKeysListed listed;
  std::set<std::string> keys = {};  // of the earlier slices, corrected

  void Correct(const node::KeyChanges& changes) {
    if (changes.is_flushed) keys.clear();
    for (const auto& [key, exists] : changes.keys) {
      if (!exists) keys.erase(key);
      if (exists && wanted.Matches(key)) keys.insert(key);
    }
  }
  void Finish(Way way, std::vector<std::string> last, uint64_t listing) {
    for (const std::string& key : last) keys.erase(key);
    while (!keys.empty()) last.push_back(std::move(keys.extract(keys.begin()).value()));
    listed(std::move(way), std::move(last), listing);
  }
};

void WalkSlice(Way way, const std::shared_ptr<SlicedWalk>& walk, uint64_t listing);

// The next listing begins before this one ends, so that no change falls between them.
void RenewListing(Way way, const std::shared_ptr<SlicedWalk>& walk, uint64_t listing) {
  BeginListing(std::move(way), [walk, listing](Way begun, uint64_t next) {
    EndListing(std::move(begun), listing,
               [walk, listing, next](Way ended, const std::optional<node::KeyChanges>& changes) {
                 if (!changes) {
                   AbandonListing(&ended, next);
                   // The caller finds the first listing closed too, and begins again.
                   return walk->listed(std::move(ended), {}, listing);
                 }
                 walk->Correct(*changes);
                 WalkSlice(std::move(ended), walk, next);
               });
  });
}

void WalkSlice(Way way, const std::shared_ptr<SlicedWalk>& walk, uint64_t listing) {
  walk->wanted.scanned_max = listing == 0 ? SIZE_MAX : kScannedMax;
  WalkKeys(std::move(way), walk->wanted, [walk, listing](Way* answered, Walked walked) {
    if (CountingLimit* const limit = walk->wanted.limit;
        limit != nullptr && walk->keys.size() + walked.found > limit->names_max) {
      ++limit->exceeded;
      AbandonListing(answered, listing);
      return EstimateSize(std::move(*answered), {CursorRange()}, SIZE_MAX, kLoggedCountedMax);
    }
    if (!walked.cursor) return walk->Finish(std::move(*answered), std::move(walked.keys), listing);
    for (std::string& key : walked.keys) walk->keys.insert(std::move(key));
    walk->wanted.range.begin = *walked.cursor;
    RenewListing(std::move(*answered), walk, listing);
  });
}

void WalkInSlices(Way way, const Wanted& wanted, RespKeysListed listed) {
  const auto walk =
      std::make_shared<SlicedWalk>(SlicedWalk{.wanted = wanted, .listed = std::move(listed)});
  BeginListing(std::move(way),
               [walk](Way begun, uint64_t listing) { WalkSlice(std::move(begun), walk, listing); });
}

// With a replicated log, finds the keys that the database has at one moment.
void ListAllKeys(Way way, const Wanted& wanted, const AnswerWalk& answer, int tries) {
  if (tries == kRespListingTriesMax) return way.TemporaryError(kRespListingFailed);
  const auto correct = [=](Way listed, std::vector<std::string> keys, uint64_t listing) {
    if (listing == 0) return answer(&listed, {std::move(keys), std::nullopt});
    EndListing(std::move(listed), listing,
               [wanted, answer, tries, found = std::move(keys)](
                   Way ended, const std::optional<node::KeyChanges>& changes) mutable {
                 if (!changes) return ListAllKeys(std::move(ended), wanted, answer, tries + 1);
                 changes->Correct([&](std::string_view key) { return wanted.Matches(key); },
                                  &found);
                 answer(&ended, {std::move(found), std::nullopt});
               });
  };
  WalkInSlices(std::move(way), wanted, correct);
}

bool ListsSerially(const RespCall& call) {
  return call.clients.logged_databases.test(call.client.database) && !RespSeesOneShard(call.client);
}

struct FlushedDatabase {
  uint32_t number = 0;
  std::optional<wire::ClientRequest> program = {};  // with a replicated log
  bool awaits_sweep = false;
};

std::vector<FlushedDatabase> DatabasesToFlush(const RespCall& call, uint32_t first, uint32_t last) {
  RespProgram program = RespProgramOf(call, {});
  program.commands = {PackWords(std::array<std::string_view, 1>{"FLUSHDB"})};
  std::vector<FlushedDatabase> databases;
  for (program.database = first; program.database <= last; ++program.database) {
    FlushedDatabase& database = databases.emplace_back(FlushedDatabase{.number = program.database});
    if (!call.clients.logged_databases.test(database.number)) continue;
    database.program = RespRequestOf(program, {std::string(kRespAnyKey)});
    // A size limit counts flushed keys until they are swept.
    database.awaits_sweep = WordIs(call.arguments.back(), "SYNC") ||
                            call.clients.size_limits().Of(database.number).bytes > 0;
  }
  return databases;
}

// A leader asks for the keys until all members know clearings, and a closed bucket takes only
// deletes.
bool NeedsFlushKeyByKey(const wire::ClientReply& reply) {
  return reply.error ? reply.error->code == Code::kInvalidArgument : !reply.result.starts_with('+');
}

RespSteps Flush(Way way, std::vector<FlushedDatabase> databases) {
  bool has_deleted = false;
  const MonotonicTime begun_at = way.front().moment();
  for (FlushedDatabase& each : databases) {
    const uint32_t database = each.number;
    if (each.program) {
      if (way.front().HasStalledSince(begun_at)) co_return way.TemporaryError(kFlushStalled);
      auto replies = co_await way.Ask(*std::move(each.program));
      if (!NeedsFlushKeyByKey(replies[0])) {
        if (replies[0].error && (has_deleted ? way.FailedMidway(replies) : way.Failed(replies))) {
          co_return;
        }
        has_deleted = true;
        // An error only ends the wait, because the keys are deleted anyway.
        while (each.awaits_sweep) {
          wire::ClientRequest request = ListingRequestOf(database, ListingStep::kAwaitSweep);
          replies = co_await way.Ask(std::move(request));
          each.awaits_sweep = node::ListingReply::Decode(replies[0].result).flush_generation != 0;
        }
        continue;
      }
    }
    KeyWalk walk(
        {.bucket = node::BucketTable::RedisBucket(database), .read = KeyWalk::Read::kUnlessDeleted},
        KeyWalk::Partitions{.bits = way.front().layout().partition_bits()});
    while (!walk.done()) {
      auto pages = co_await way.Ask(walk.Next());
      DropBusyTail(&pages);
      if (has_deleted ? way.FailedMidway(pages) : way.Failed(pages)) co_return;
      walk.Take(std::move(pages));
      for (std::vector<KeyWalk::Found> found = walk.TakeFound(); !found.empty();) {
        if (way.front().HasStalledSince(begun_at)) co_return way.TemporaryError(kFlushStalled);
        std::vector<wire::ClientRequest> deletes;
        for (; !found.empty() && deletes.size() < KeyWalk::kReadsMax; found.pop_back()) {
          deletes.push_back(Way::Command(database, found.back().key.key, {"DEL"}));
        }
        const auto deleted = co_await way.Ask(std::move(deletes));
        if (has_deleted ? way.FailedMidway(deleted) : way.SomeFailed(deleted)) co_return;
        has_deleted = true;
      }
    }
  }
  way.Ok();
}

void WriteWalkedKeys(const std::vector<std::string>& keys, RespWriter* writer) {
  writer->Array(keys.size());
  for (const std::string& key : keys) writer->Bulk(key);
}

void AnswerScan(Way* way, const Walked& walked) {
  way->Finish([&](RespWriter* writer) {
    writer->Array(2);
    writer->Bulk(std::to_string(walked.cursor.value_or(0)));
    WriteWalkedKeys(walked.keys, writer);
  });
}

void AnswerKeys(Way* way, const Walked& walked) {
  way->Finish([&](RespWriter* writer) { WriteWalkedKeys(walked.keys, writer); });
}

void AnswerSize(Way* way, const Walked& walked) {
  way->Integer(static_cast<int64_t>(walked.keys.size()));
}

void AnswerOne(Way* way, const Walked& walked) {
  way->Finish([&](RespWriter* writer) {
    walked.keys.empty() ? writer->Null() : writer->Bulk(walked.keys.front());
  });
}

wire::ClientRequest CountRequestOf(uint32_t database, Duration deadline = {}) {
  return {.bucket = node::BucketTable::RedisBucket(database),
          .key = "*",
          .deadline = deadline,
          .action = wire::ListAction{.count = true}};
}

// As wire::ListAction describes it.
struct KeptCount {
  RespKeyCount count;               // of the partitions in the shard
  std::vector<CursorRange> ranges;  // to look for a random key in
};

KeptCount KeptCountIn(const wire::ClientReply& reply,
                      const std::vector<CursorRange>& shard = {CursorRange()}) {
  types::ReplyReader reader(reply.result);
  const auto cursor = [&] { return static_cast<uint64_t>(reader.Next()->number); };
  reader.Next();
  KeptCount kept;
  for (int64_t partitions = reader.Next()->number; partitions > 0; --partitions) {
    const uint64_t begin = cursor();
    const RespKeyCount count{.keys = reader.Next()->number,
                             .expires = reader.Next()->number,
                             .bytes = reader.Next()->number};
    const auto holds = [&](const CursorRange& part) {
      return part.begin <= begin && begin < part.end;
    };
    if (std::ranges::none_of(shard, holds)) continue;
    kept.count.keys += count.keys;
    kept.count.expires += count.expires;
    kept.count.bytes += count.bytes;
  }
  while (const auto begin = reader.Next()) {
    kept.ranges.push_back({.begin = static_cast<uint64_t>(begin->number), .end = cursor()});
  }
  return kept;
}

RespSteps CountKeys(Way way, std::vector<CursorRange> shard) {
  wire::ClientRequest request = CountRequestOf(way.database(), kCountWaitMax);
  const auto replies = co_await way.Ask(std::move(request));
  if (replies[0].error) {
    EstimateSize(std::move(way), std::move(shard));
  } else {
    way.Integer(KeptCountIn(replies[0], shard).count.keys);
  }
}

// A settled count is that after some entry, unless a flush is being swept.
RespSteps CountLoggedKeys(CountingLimit* limit, Way way, uint64_t listing) {
  if (listing == 0) {
    CountKeys(std::move(way), {CursorRange()});
    co_return;
  }
  wire::ClientRequest request = CountRequestOf(way.database(), kCountWaitMax);
  const auto replies = co_await way.Ask(std::move(request));
  const auto answer = [limit, counted = replies[0]](
                          Way ended, const std::optional<node::KeyChanges>& changes) {
    if (counted.error && counted.error->reason == Reason::kCounting) {
      return EstimateSize(std::move(ended), {CursorRange()});
    }
    if (!counted.error && counted.answered > 0 && changes && !changes->is_flushed) {
      return ended.Integer(KeptCountIn(counted).count.keys);
    }
    ListAllKeys(std::move(ended), {.limit = limit}, AnswerSize, 0);
  };
  EndListing(std::move(way), listing, answer);
}

// Answers with the first key of the first of the ranges that has one.
void FindKeyIn(Way way, std::vector<CursorRange> ranges, Wanted wanted) {
  wanted.range = ranges.front();
  ranges.erase(ranges.begin());
  WalkKeys(std::move(way), wanted, [ranges, wanted](Way* walked_way, const Walked& walked) {
    if (!walked.keys.empty() || ranges.empty()) return AnswerOne(walked_way, walked);
    FindKeyIn(std::move(*walked_way), ranges, wanted);
  });
}

RespSteps FindRandomKey(Way way, Wanted wanted) {
  wire::ClientRequest request = CountRequestOf(way.database());
  const auto replies = co_await way.Ask(std::move(request));
  std::vector<CursorRange> ranges;
  if (!replies[0].error) {
    ranges = KeptCountIn(replies[0]).ranges;
    if (ranges.empty()) co_return AnswerOne(&way, {});
  }
  // For a user who may not see the keys there, or where there are no counts: from somewhere on, and
  // then from the beginning.
  Random random(static_cast<uint64_t>(way.front().moment().time_since_epoch().count()));
  const CursorRange all = RangeOfDatabase(way.database());
  const uint64_t from = random.Between(all.begin, all.end - 1);
  ranges.push_back({.begin = from});
  ranges.push_back({.end = from});
  FindKeyIn(std::move(way), std::move(ranges), std::move(wanted));
}

void EstimateKeys(Front* front, uint32_t database, RespCounted counted) {
  auto finish = [counted = std::move(counted)](const RespPipeline::Write& write) mutable {
    std::string reply;
    RespWriter writer(&reply, RespVersion::k2);
    write(&writer);
    // ":7\r\n", or an error.
    const auto keys = reply.starts_with(':')
                          ? types::ParseInteger(std::string_view(reply).substr(1, reply.size() - 3))
                          : std::nullopt;
    counted(keys ? std::optional(RespKeyCount{.keys = *keys}) : std::nullopt);
  };
  EstimateSize(Way(front, database, RespPipeline::Handle(nullptr), std::move(finish)),
               {CursorRange()}, kInfoScannedMax);
}

}  // namespace

std::optional<RespScan> RespReadScan(const RespCall& call) {
  const auto refuse = [&](std::string_view error) {
    call.Error(error);
    return std::nullopt;
  };
  const auto cursor = types::ParseInteger(call.arguments[1]);
  if (!cursor || *cursor < 0) return refuse("ERR invalid cursor");
  RespScan scan{.cursor = static_cast<uint64_t>(*cursor)};
  for (size_t at = 2; at < call.arguments.size(); at += 2) {
    if (at + 1 == call.arguments.size()) return refuse(types::kSyntaxError);
    const std::string_view value = call.arguments[at + 1];
    if (WordIs(call.arguments[at], "MATCH")) {
      scan.pattern = value;
    } else if (WordIs(call.arguments[at], "TYPE")) {
      scan.type = LowerCase(value);
    } else if (WordIs(call.arguments[at], "COUNT")) {
      const auto count = types::ParseInteger(value);
      if (!count || *count < 1) return refuse(count ? types::kSyntaxError : types::kNotAnInteger);
      scan.count = static_cast<size_t>(std::min<int64_t>(*count, wire::kListLimitMax));
    } else {
      return refuse(types::kSyntaxError);
    }
  }
  return scan;
}

static void RespRunScan(const RespCall& call) {
  const auto scan = RespReadScan(call);
  if (!scan) return;
  RunSteps(call, WalkKeys,
           Wanted{.pattern = scan->pattern,
                  .type = scan->type,
                  .count = scan->count.value_or(10),
                  .surplus_max = scan->count.value_or(10),
                  .visible = RespVisible(call),
                  .range = {.begin = scan->cursor},
                  .scanned_max = kScannedMax,
                  .shard = ShardOf(call)},
           AnswerScan);
}

static void RespRunKeys(const RespCall& call) {
  const Wanted wanted{.pattern = std::string(call.arguments[1]),
                      .visible = RespVisible(call),
                      .shard = ShardOf(call)};
  if (ListsSerially(call)) return RunSteps(call, ListAllKeys, wanted, AnswerKeys, 0);
  RunSteps(call, WalkKeys, wanted, AnswerKeys);
}

void RespListKeys(RespSteps::Way way, std::string pattern,
                  std::function<bool(std::string_view key)> visible, RespKeysListed listed) {
  WalkInSlices(std::move(way), {.pattern = std::move(pattern), .visible = std::move(visible)},
               std::move(listed));
}

static void RespRunDbSize(const RespCall& call) {
  if (!ListsSerially(call)) return RunSteps(call, CountKeys, ShardOf(call));
  RunSteps(call, BeginListing, std::bind_front(CountLoggedKeys, &call.clients.counting_limit));
}

void RespCountKeys(Front* front, uint32_t database, RespCounted counted) {
  front->Submit(CountRequestOf(database),
                [=, counted = std::move(counted)](const wire::ClientReply& reply) mutable {
                  if (!reply.error) return counted(KeptCountIn(reply).count);
                  // A walk would compete with the replicas that are counting.
                  if (reply.error->code == Code::kBusy) return counted(std::nullopt);
                  EstimateKeys(front, database, std::move(counted));
                });
}

void RespRunRandomKey(const RespCall& call) {
  RunSteps(call, FindRandomKey, Wanted{.count = 1, .visible = RespVisible(call)});
}

void RespRunClusterCountKeysInSlot(const RespCall& call) {
  const auto slot = types::ParseInteger(call.arguments[2]);
  if (!slot) return call.Error(types::kNotAnInteger);
  if (*slot < 0 || *slot >= ring::kSlots) return call.Error("ERR Invalid slot");
  RunSteps(call, WalkKeys, Wanted{.range = CursorRange::OfSlot(static_cast<uint16_t>(*slot))},
           AnswerSize);
}

static void RespRunClusterGetKeysInSlot(const RespCall& call) {
  const auto slot = types::ParseInteger(call.arguments[2]);
  const auto count = types::ParseInteger(call.arguments[3]);
  if (!slot || !count) return call.Error(types::kNotAnInteger);
  if (*slot < 0 || *slot >= ring::kSlots || *count < 0) {
    return call.Error("ERR Invalid slot or number of keys");
  }
  RunSteps(call, WalkKeys,
           Wanted{.count = static_cast<size_t>(*count),
                  .visible = RespVisible(call),
                  .range = CursorRange::OfSlot(static_cast<uint16_t>(*slot))},
           AnswerKeys);
}

bool RespIsFlush(const RespCall& call) {
  return call.arguments.size() == 1 ||
         (call.arguments.size() == 2 &&
          (WordIs(call.arguments[1], "ASYNC") || WordIs(call.arguments[1], "SYNC")));
}

void RespNoteFlush(const RespCall& call, Front* front) {
  std::string command(call.command.name);
  if (command == "FLUSHDB")
    command += " of " + node::BucketTable::RedisBucket(call.client.database);
  const std::string& address = call.client.peer_address;
  front->NoteFlush(command,
                   "user " + Quoted(call.client.user) + (address.empty() ? "" : " at " + address));
}

static void RespRunFlushDb(const RespCall& call) {
  if (!RespIsFlush(call)) return call.SyntaxError();
  RespNoteFlush(call, &call.front);
  RunSteps(call, Flush, DatabasesToFlush(call, call.client.database, call.client.database));
}

static void RespRunFlushAll(const RespCall& call) {
  if (!RespIsFlush(call)) return call.SyntaxError();
  RespNoteFlush(call, &call.front);
  // Each port has its own database 0, which is numbered just before or just after the others.
  const uint32_t first = call.client.port == RespPort::kStandalone ? 1 : 0;
  RunSteps(call, Flush,
           DatabasesToFlush(call, first, first + node::BucketTable::kRedisDatabases - 1));
}

std::span<const RespCommand> RespWalkCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"CLUSTER|COUNTKEYSINSLOT", 3, kNoFlags, kNoKeys, RespRunClusterCountKeysInSlot, "cluster",
       "3.0.0", "Counts the keys in a hash slot."},
      {"CLUSTER|GETKEYSINSLOT", 4, kNoFlags, kNoKeys, RespRunClusterGetKeysInSlot, "cluster",
       "3.0.0", "Returns keys of a hash slot."},
      {"DBSIZE", 1, kRead, kNoKeys, RespRunDbSize, "server", "1.0.0",
       "Returns the number of keys in the database."},
      {"FLUSHALL", -1, kWrite | kDangerous, kNoKeys, RespRunFlushAll, "server", "1.0.0",
       "Deletes all keys of all databases."},
      {"FLUSHDB", -1, kWrite | kDangerous, kNoKeys, RespRunFlushDb, "server", "1.0.0",
       "Deletes all keys of the current database."},
      {"KEYS", 2, kReadOnly | kDangerous, kNoKeys, RespRunKeys, "generic", "1.0.0",
       "Returns all keys that match a pattern."},
      {"RANDOMKEY", 1, kReadOnly, kNoKeys, RespRunRandomKey, "generic", "1.0.0",
       "Returns a random key."},
      {"SCAN", -2, kReadOnly, kNoKeys, RespRunScan, "generic", "2.8.0",
       "Iterates over the keys of the whole cluster."},
  });
  return kCommands;
}

}  // namespace eddy::server
