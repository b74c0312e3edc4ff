#include "node/features/listing/key_count.h"

#include <algorithm>
#include <utility>

#include "base/random.h"
#include "model/types/reply.h"
#include "node/features/listing/key_list.h"
#include "ring/partition.h"
#include "ring/token.h"

namespace eddy::node {

namespace {

storage::StoreVerb CountVerbOf(const OpContext& context, std::string bucket, WallTime log_time) {
  const auto time = static_cast<uint64_t>(context.now.monotonic.time_since_epoch().count());
  return {.key = {},
          .action = storage::CensusVerb{
              storage::BucketCount{.bucket = std::move(bucket),
                                   .now = log_time == WallTime() ? context.now.wall : log_time,
                                   .random = Random(time).Next()}}};
}

// The tokens that the bucket's keys can have.
ring::TokenRange TokensOfBucket(std::string_view bucket) {
  if (!bucket.starts_with(ring::kTogetherPrefix)) return ring::TokensOf({0}, 0);
  return ring::TokensOf({ring::SlotOf(bucket)}, ring::kSlotBits);
}

}  // namespace

storage::KeyTotals CountedBucket::Totals() const {
  storage::KeyTotals totals;
  for (const storage::PartitionCount& partition : partitions) totals += partition.totals;
  return totals;
}

Progress KeyCount::Begin(OpContext& context) {
  const Topology& topology = setting_.topology;
  const ReplicaCount n = setting_.buckets.Find(bucket_).replicas();
  const ring::TokenRange tokens = TokensOfBucket(bucket_);
  epoch_ = topology.ring_epoch();
  partitions_.clear();
  const uint32_t last = topology.layout().PartitionOf(tokens.last).value;
  for (uint32_t number = topology.layout().PartitionOf(tokens.first).value; number <= last;
       ++number) {
    partitions_.push_back({number, topology.Readers({number}, n)});
  }
  return AskAll(context);
}

Progress KeyCount::AskAll(OpContext& context) {
  ++rounds_;
  asked_at_ = context.now.monotonic;
  answers_.clear();
  awaited_.clear();
  for (const Partition& partition : partitions_) {
    for (const PeerIndex replica : partition.replicas) {
      const bool can_answer = replica == kSelf || context.peers.Reachable(replica);
      if (can_answer && std::ranges::count(awaited_, replica) == 0) awaited_.push_back(replica);
    }
  }
  for (const PeerIndex replica : awaited_) {
    if (replica == kSelf) {
      context.effects.verbs.push_back(CountVerbOf(context, bucket_, log_time_));
      context.effects.verbs.back().id = id();
    } else {
      context.Send(replica,
                   wire::CountRequest{
                       .op = id(), .bucket = bucket_, .epoch = epoch_, .log_time = log_time_});
    }
  }
  return awaited_.empty() ? Decide(context) : Progress::kUnderWay;
}

Progress KeyCount::OnStore(OpContext& context, storage::StoreResult result) {
  if (!result.record) return Take(context, kSelf, std::nullopt);
  return Take(context, kSelf, result.reply);
}

Progress KeyCount::OnCountReply(OpContext& context, PeerIndex from, const wire::CountReply& reply) {
  if (reply.refused) return Take(context, from, std::nullopt);
  return Take(context, from, reply.counts);
}

Progress KeyCount::OnPeerDown(OpContext& context, PeerIndex peer) {
  return Take(context, peer, std::nullopt);
}

Progress KeyCount::OnTick(OpContext& context) {
  return context.now.monotonic < asked_at_ + kPatience ? Progress::kUnderWay : Decide(context);
}

Progress KeyCount::Take(OpContext& context, PeerIndex from,
                        std::optional<std::string_view> counts) {
  if (std::erase(awaited_, from) == 0) return Progress::kUnderWay;
  if (auto decoded = counts ? storage::DecodeCounts(*counts) : std::nullopt) {
    answers_[from] = *std::move(decoded);
  }
  // In a large cluster the first answers cannot be enough, and deciding looks at every partition.
  constexpr size_t kFewAwaited = 4;
  return awaited_.size() > kFewAwaited ? Progress::kUnderWay : Decide(context);
}

KeyCount::ReplicaAnswer KeyCount::ChooseForSize(ReplicaAnswers answers) {
  const auto bytes_of = [](const ReplicaAnswer& answer) { return answer.count->totals.bytes; };
  const ReplicaAnswer first = answers[0];
  std::ranges::stable_sort(answers, {}, bytes_of);
  const ReplicaAnswer median = answers[answers.size() / 2];
  const auto [less, more] = std::minmax({bytes_of(first), bytes_of(median)});
  constexpr uint64_t kToleratedPart = 64;
  return more - less <= more / kToleratedPart ? first : median;
}

void KeyCount::AddPartition(const OpContext& context, const Partition& partition,
                            std::optional<uint8_t> r, Verdict* verdict) {
  const storage::PartitionCount empty{.partition = partition.number, .counted = true};
  ReplicaAnswers answers;
  bool counting = false;
  for (const PeerIndex replica : partition.replicas) {
    const auto answer = answers_.find(replica);
    if (answer == answers_.end()) continue;
    const auto found = std::ranges::lower_bound(answer->second, partition.number, {},
                                                &storage::PartitionCount::partition);
    const bool is_empty = found == answer->second.end() || found->partition != partition.number;
    if (is_empty || found->counted) answers.push_back({replica, is_empty ? &empty : &*found});
    counting = counting || !(is_empty || found->counted);
  }
  const size_t replicas = partition.replicas.size();
  const size_t quorum = std::min<size_t>(r.value_or(replicas / 2 + 1), replicas);
  const auto agreed = std::ranges::find_if(answers, [&](const ReplicaAnswer& one) {
    if (!trusted_.IsNone() && context.peers.IdOf(one.replica) == trusted_) return true;
    const auto same = std::ranges::count_if(answers, [&](const ReplicaAnswer& other) {
      return other.count->totals.keys == one.count->totals.keys &&
             other.count->totals.signature == one.count->totals.signature;
    });
    return std::cmp_greater_equal(same, quorum);
  });
  verdict->differs = verdict->differs || agreed == answers.end();
  verdict->lacking = verdict->lacking || answers.size() < quorum;
  verdict->counting = verdict->counting || (answers.size() < quorum && counting);
  if (answers.empty()) return;
  // The chosen replica evicts, and writes wait for that.
  if (aim_ == Aim::kSize && context.peers.Lags(answers[0].replica)) {
    std::rotate(answers.begin(), answers.begin() + 1, answers.end());
  }
  const ReplicaAnswer chosen = aim_ == Aim::kSize        ? ChooseForSize(answers)
                               : agreed == answers.end() ? answers[0]
                                                         : *agreed;
  if (chosen.count->totals.bytes == 0) return;
  counted_.partitions.push_back(*chosen.count);
  counted_.replicas.push_back(chosen.replica);
}

Progress KeyCount::Decide(OpContext& context) {
  const bool patient = context.now.monotonic < asked_at_ + kPatience;
  const auto lags = [&](PeerIndex replica) { return context.peers.Lags(replica); };
  if (aim_ == Aim::kSize && patient && !std::ranges::all_of(awaited_, lags))
    return Progress::kUnderWay;
  counted_ = {};
  Verdict verdict;
  const std::optional<uint8_t> r = setting_.buckets.Find(bucket_).r;
  for (const Partition& partition : partitions_) AddPartition(context, partition, r, &verdict);
  counted_.is_settled = !verdict.differs;
  if (!verdict.differs || (aim_ == Aim::kSize && !verdict.lacking)) return Progress::kDone;
  const bool may_wait = !context.IsPast(deadline_);
  if (!verdict.lacking) {
    if (awaited_.empty() && rounds_ < kRoundsMax) return AskAll(context);
    return !awaited_.empty() && patient ? Progress::kUnderWay : Progress::kDone;
  }
  if (may_wait && !awaited_.empty()) return Progress::kUnderWay;
  // Replicas refuse to count for an epoch before partitions moved.
  if (may_wait && epoch_ != setting_.topology.ring_epoch()) return Begin(context);
  if (may_wait && verdict.counting && aim_ == Aim::kKeys)
    return patient ? Progress::kUnderWay : AskAll(context);
  counted_.incomplete =
      verdict.counting
          ? Error{Code::kBusy, "the replicas are still counting their keys; try again later",
                  Reason::kCounting}
          : Error{Code::kUnavailable, "too few replicas can count their keys; start the others"};
  return Progress::kDone;
}

void ServeCount(OpContext& context, Errands& errands, PeerIndex from, wire::CountRequest request) {
  if (errands.full()) {
    context.counters.Add(Count::kRefusedBusy);
    return context.Send(from, wire::CountReply{.op = request.op, .refused = true, .counts = {}});
  }
  errands.Ask(
      context, CountVerbOf(context, std::move(request.bucket), request.log_time),
      [from, op = request.op](OpContext& later, storage::StoreResult result) {
        later.Send(from,
                   wire::CountReply{
                       .op = op, .refused = !result.record, .counts = std::move(result.reply)});
      },
      Errands::Lasts::kForAny);
}

std::string CountResultOf(const CountedBucket& counted, std::string_view bucket,
                          unsigned partition_bits, uint64_t seed) {
  const storage::KeyTotals totals = counted.Totals();
  std::vector<uint64_t> numbers = {counted.partitions.size()};
  for (const storage::PartitionCount& count : counted.partitions) {
    const ring::Token first = ring::TokensOf({count.partition}, partition_bits).first;
    numbers.insert(numbers.end(), {ListCursorAt(first.value), count.totals.keys,
                                   count.totals.expiring_keys, count.totals.bytes});
  }
  const auto add_tokens = [&](uint64_t first, uint64_t last) {
    numbers.push_back(ListCursorAt(first));
    numbers.push_back(ListCursorAt(last) + 1);
  };
  Random random(seed);
  uint64_t rank = totals.keys == 0 ? 0 : random.Below(totals.keys);
  for (const storage::PartitionCount& count : counted.partitions) {
    if (rank >= count.totals.keys) {
      rank -= count.totals.keys;
      continue;
    }
    const ring::TokenRange of_partition = ring::TokensOf({count.partition}, partition_bits);
    const uint64_t first = std::max(of_partition.first, TokensOfBucket(bucket).first).value;
    const uint64_t last = std::min(of_partition.last, TokensOfBucket(bucket).last).value;
    // Among this many other rows for each key, a walk to the next key takes too long.
    constexpr uint64_t kRowsPerKeyMax = 64;
    if (!count.sample || count.rows <= kRowsPerKeyMax * count.totals.keys) {
      add_tokens(first + random.Below(last - first), last);
    }
    if (count.sample) add_tokens(*count.sample, *count.sample);
    add_tokens(first, last);
    break;
  }
  std::string result;
  types::ReplyWriter writer(&result);
  writer.Array(numbers.size());
  for (const uint64_t number : numbers) writer.Integer(static_cast<int64_t>(number));
  return result;
}

}  // namespace eddy::node
