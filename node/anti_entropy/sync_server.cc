#include "node/anti_entropy/sync_server.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "node/anti_entropy/key_page_size.h"
#include "storage/records/key.h"
#include "storage/trees/hash_tree.h"

namespace eddy::node {

namespace {

storage::LeafTokens TokensAskedFor(const wire::SegmentRequest& request, unsigned partition_bits) {
  const auto tokens_of = [&](uint32_t leaf) {
    return storage::TokensOfLeaf(request.partition, leaf, partition_bits);
  };
  return {std::max(tokens_of(request.first_leaf).first, request.first_token),
          std::min(tokens_of(request.last_leaf).last, request.last_token)};
}

}  // namespace

// Both go on whatever the layouts are: who asked waits for an answer.
class SyncServer::Tree final : public Errand {
 public:
  Tree(SyncServer& server, PeerIndex from, const wire::TreeRequest& request)
      : server_(server), from_(from), request_(request) {}

  void Begin(OpContext& context) {
    const storage::TreeVerb tree{request_.partition, request_.n, request_.inner, request_.leaf,
                                 request_.filter_part};
    context.effects.verbs.push_back(storage::StoreVerb{.id = id(), .key = {}, .action = tree});
  }
  Progress OnStore(OpContext& context, storage::StoreResult result) override {
    const MonotonicTime now = context.now.monotonic;
    wire::TreeReply reply{.op = request_.op, .hashes = {}, .question = request_.question};
    if (result.record && result.hashes.empty()) {
      server_.trees_.Forgotten(now, request_.partition);
      // Somebody needs it who does not compare for its own sake.
      server_.trees_.Want(now, request_.partition);
    } else if (result.record) {
      reply.known = true;
      reply.is_damaged = server_.anti_entropy_.IsMending(request_.partition);
      reply.same = request_.filter_part == 0 && result.hashes.front() == request_.hash;
      if (!reply.same) reply.hashes.assign(result.hashes.begin() + 1, result.hashes.end());
      reply.subtrees = ByteReader(result.reply).U32();
      reply.is_filling =
          server_.anti_entropy_.IsFilling(request_.partition, ReplicaCount::OfTree(request_.n));
    }
    const bool equal = reply.same && !request_.inner && !request_.leaf;
    context.Send(from_, std::move(reply));
    if (equal) {
      server_.anti_entropy_.FoundEqual(now, request_.partition, ReplicaCount::OfTree(request_.n),
                                       from_);
    }
    return Progress::kDone;
  }
  bool GoesOn() const override { return true; }

 private:
  SyncServer& server_;
  const PeerIndex from_;
  const wire::TreeRequest request_;
};

class SyncServer::Segment final : public Errand {
 public:
  Segment(const SyncServer& server, PeerIndex from, wire::SegmentRequest request)
      : setting_(server.setting_),
        anti_entropy_(server.anti_entropy_),
        from_(from),
        request_(std::move(request)) {}

  void Begin(OpContext& context) {
    const auto tokens = TokensAskedFor(request_, setting_.topology.layout().partition_bits());
    const uint32_t rows_max = request_.rows_max == 0
                                  ? wire::kSegmentRowsMax
                                  : std::min<uint32_t>(request_.rows_max, wire::kSegmentRowsMax);
    storage::ScanVerb scan{.end = storage::FirstKeyAfter(tokens.last),
                           .rows_max = rows_max,
                           .bytes_max = request_.records ? wire::kSegmentPageBytes : kPageBytes,
                           .digests_only = !request_.records};
    for (const auto& [first, last] : request_.spans) scan.spans.push_back({first, last});
    if (request_.chunks) {
      scan.end = storage::KeyBehindChunks(storage::KeyWithoutChunk(request_.from));
      scan.summaries = storage::ScanVerb::Summaries::kInstead;
    } else {
      scan.bucket = request_.bucket;
      scan.skips_rows = !IsStrict() && !request_.with_rows;
      scan.prefix = request_.prefix;
    }
    if (IsStrict()) {
      scan.end = request_.end;
      scan.is_strict = true;
      scan.descends = request_.descends;
      if (request_.skips_dead) scan.skips_dead_at = context.now.wall;
    } else if (!scan.bucket.empty() && scan.digests_only) {
      scan.bytes_max = kKeyPageReadBytes;
      scan.digests_only = !request_.types;
      scan.record_bytes_max = kTypedRecordBytesMax;
    }
    context.effects.verbs.push_back(storage::StoreVerb{
        .id = id(),
        .key = request_.from.empty() ? storage::FirstKeyOf(tokens.first) : request_.from,
        .action = std::move(scan)});
  }
  Progress OnStore(OpContext& context, storage::StoreResult result) override {
    if (!result.record) {
      reply_ = {.op = {}, .error = result.record.error()};
    } else if (!syncing_) {
      TakePage(context, &result);
      if (request_.durable && !reply_.rows.empty()) {
        syncing_ = true;
        // Joining nothing changes nothing, and is durable when all is that was written before.
        context.effects.verbs.push_back(storage::StoreVerb{.id = id(),
                                                           .key = reply_.rows.back().key,
                                                           .durability = storage::Durability::kSync,
                                                           .action = storage::JoinVerb{},
                                                           .background = true});
        return Progress::kUnderWay;
      }
    }
    reply_.op = request_.op;
    reply_.durable = request_.durable;
    if (request_.records && !IsStrict()) context.budget.Served();
    reply_.held_back = static_cast<uint8_t>(context.budget.held_back());
    context.Send(from_, std::move(reply_));
    return Progress::kDone;
  }
  bool GoesOn() const override { return true; }

 private:
  static constexpr size_t kPageBytes = size_t{1} << 20;

  bool IsStrict() const { return !request_.end.empty(); }

  void TakePage(OpContext& context, storage::StoreResult* page) {
    const ReplicaCount n = ReplicaCount::OfTree(request_.n);
    reply_.is_damaged = anti_entropy_.IsMending(request_.partition);
    for (storage::ScannedRow& row : page->rows) {
      reply_.is_damaged |= !row.record;
      // A row that rotted is as good as missing: the peer's mends it.
      if (!row.record) context.Check(row.key);
      // A range page must not treat the row as absent. No replica agrees with this digest.
      const auto is_logged = [&] {
        return !request_.bucket.empty() && setting_.buckets.Find(request_.bucket).log &&
               storage::DecodeKey(row.key).has_value();
      };
      if (!row.record && (request_.chunks || IsStrict() || is_logged())) {
        reply_.rows.push_back({.key = row.key, .digest = {}});
      }
      if (!row.record) continue;
      const auto key = storage::DecodeKey(row.key);
      const bool asked_for = request_.bucket.empty()
                                 ? setting_.buckets.Find(key->bucket).replicas() == n
                                 : key->bucket == request_.bucket;
      if (!asked_for) continue;
      // What is larger than a page is asked for by itself, within the other's budget.
      const bool fits = row.record->size() <= wire::kSegmentPageBytes;
      reply_.rows.push_back({.key = std::move(row.key),
                             .digest = row.digest,
                             .bytes = row.bytes,
                             .record = fits ? *std::move(row.record) : std::string()});
    }
    reply_.next = std::move(page->next);
  }

  const Activity::Setting& setting_;
  const AntiEntropy& anti_entropy_;
  const PeerIndex from_;
  const wire::SegmentRequest request_;
  wire::SegmentReply reply_;
  bool syncing_ = false;
};

void SyncServer::Receive(OpContext& context, PeerIndex from, const wire::TreeRequest& request) {
  if (request.partition >= setting_.topology.layout().partition_count()) {
    context.counters.Add(Count::kRefusedMalformed);
  } else if (request.verified_ms_ago) {
    const std::chrono::milliseconds ago(std::min<uint64_t>(*request.verified_ms_ago, UINT32_MAX));
    anti_entropy_.FoundEqual(context.now.monotonic - ago, request.partition,
                             ReplicaCount::OfTree(request.n), from);
  } else if (setting_.errands.full()) {
    context.counters.Add(Count::kRefusedBusy);
    context.Send(from, wire::TreeReply{.op = request.op, .known = false, .same = false});
  } else if (setting_.topology.RegionOf(from) == setting_.topology.region() &&
             anti_entropy_.AwaitsFarCopy(request.partition, ReplicaCount::OfTree(request.n))) {
    // The peer would find nothing here, and copy the partition from the other region too.
    context.Send(from, wire::TreeReply{.op = request.op, .known = false, .same = false});
  } else if (request.may_wait && anti_entropy_.awaits_hints()) {
    context.Send(from, wire::TreeReply{.op = request.op, .question = request.question});
  } else {
    setting_.errands.Begin<Tree>(*this, from, request).Begin(context);
  }
}

bool SyncServer::IsValid(const wire::SegmentRequest& request) const {
  const ring::Layout& layout = setting_.topology.layout();
  if (!request.spans.empty() && (!request.bucket.empty() || request.chunks)) return false;
  if (!request.end.empty()) {
    return (IsOrderedBucket(request.bucket) || storage::IsRowRecord(request.from)) &&
           !request.bucket.empty() && !request.chunks && request.from < request.end &&
           std::min(request.from.size(), request.end.size()) >= sizeof(uint64_t) &&
           request.partition < layout.partition_count() && request.last_leaf == 0 &&
           request.first_leaf == 0 &&
           (!request.descends ||
            storage::TokenOfKey(request.from) == storage::TokenOfKey(request.end));
  }
  if (request.partition >= layout.partition_count() || request.first_leaf > request.last_leaf ||
      request.last_leaf >= storage::HashTree::kLeaves) {
    return false;
  }
  if (request.chunks && (request.records || storage::ChunkIn(request.from).empty())) return false;
  const storage::LeafTokens tokens = TokensAskedFor(request, layout.partition_bits());
  if (request.from.empty()) return tokens.first <= tokens.last;
  const auto key = storage::DecodeKey(request.from);
  return key && key->token >= tokens.first && key->token <= tokens.last;
}

void SyncServer::Receive(OpContext& context, PeerIndex from, const wire::SegmentRequest& request) {
  if (!IsValid(request)) {
    context.counters.Add(Count::kRefusedMalformed);
  } else if (const Status known = request.end.empty() || !IsOrderedBucket(request.bucket)
                                      ? Status()
                                      : setting_.buckets.CheckTable(request.bucket);
             !known && known.error().code != Code::kUnavailable) {
    // Some of the rows may be gone already.
    context.Send(from, wire::SegmentReply{.op = request.op, .error = known.error()});
  } else if (setting_.errands.full()) {
    context.counters.Add(Count::kRefusedBusy);
    context.Send(from, wire::SegmentReply{.op = request.op,
                                          .error = Error{Code::kBusy, "too many operations"}});
  } else {
    setting_.errands.Begin<Segment>(*this, from, request).Begin(context);
  }
}

}  // namespace eddy::node
