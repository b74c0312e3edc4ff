// What nodes say to each other, as plain values. `op` is the sender's name for an operation and
// comes back in the reply; a reply to an op that is no more is late, not wrong. Records travel
// encoded (storage/records/record_codec.h) and keys as record keys (storage/records/key.h).
// `epoch` says when the sender chose the receiver, which refuses the request if the partition has
// moved since (node/moves/epoch_fence.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/status.h"
#include "base/time.h"
#include "model/record/removal_marks.h"
#include "model/record/round.h"
#include "ring/epoch.h"
#include "ring/member.h"
#include "ring/region.h"
#include "wire/candidacy.h"
#include "wire/client_message.h"

namespace eddy::wire {

struct ReadRequest {
  uint64_t op = 0;
  std::string key;
  // What the coordinator holds already: a replica with the same record answers "same" without
  // sending it.
  std::optional<Digest> have;
  Duration budget{};  // time left before the answer is of no use
  // Only what the receiver holds as an owner, not what it keeps for others.
  bool as_owner = false;
  // Of a key of a linearizable bucket: no change of a lesser round is to be taken from now on. The
  // record in the reply says whether that was promised (storage/features/voted/voted.h).
  std::optional<lattice::Round> promise = {};
  ring::Epoch epoch = 0;

  friend bool operator==(const ReadRequest&, const ReadRequest&) = default;
};

struct ReadReply {
  uint64_t op = 0;
  std::optional<Error> error;
  bool same = false;
  std::string record;  // empty: absent (or same)

  friend bool operator==(const ReadReply&, const ReadReply&) = default;
};

// "What are the digests of your records under these keys?" (node/features/commands/digest_read.h)
struct DigestRequest {
  uint64_t op = 0;
  std::string keys;  // packed (base/text/words.h)
  ring::Epoch epoch = 0;

  friend bool operator==(const DigestRequest&, const DigestRequest&) = default;
};
inline constexpr size_t kDigestKeysMax = 128;

struct DigestReply {
  uint64_t op = 0;
  // One for each key, zero where the sender cannot tell at once; or none at all.
  std::vector<Digest> digests;

  friend bool operator==(const DigestReply&, const DigestReply&) = default;
};

struct KeyedRecord {
  std::string key;
  std::string record;

  friend bool operator==(const KeyedRecord&, const KeyedRecord&) = default;
};

// Names a write in its coordinator's outbox (node/features/regions/outbox.h).
struct OutboxMark {
  uint64_t life = 0;  // 0: the write stays in this region
  uint64_t page = 0;

  explicit operator bool() const { return life != 0; }
  friend bool operator==(const OutboxMark&, const OutboxMark&) = default;
};

// Join this record, or the one that this patch makes (storage/records/record_patch.h), and say when
// it is durable.
struct WriteRequest {
  uint64_t op = 0;  // 0: a repair that wants no reply
  std::string key;
  std::string record;
  uint8_t durability = 1;  // storage::Durability
  Duration budget{};
  // Not none: keep the record for this node, which cannot be reached, and bring it there later
  // (Dynamo, section 4.6).
  NodeId hint_for;
  bool background = false;  // as in storage::StoreVerb: no client waits for it
  // The rest of a batch, which is stored whole or not at all. The keys ascend from `key` on, and
  // share its hash slot. Version 0.1 ignores these records.
  std::vector<KeyedRecord> more = {};
  bool uses_reserve = false;  // as in storage::StoreVerb
  // It is meant to replace everything (node/quorum/overwrite.h). Version 0.1 ignores this.
  bool overwrites = false;
  // Of the commands whose result this is (node/features/leaders/receipts.h).
  std::string receipts = {};
  // Set: the receiver notes the keys, and sends them to the other regions if the sender does not.
  OutboxMark outbox = {};
  ring::Epoch epoch = 0;
  // That node also replies as soon as the write has arrived. Version 0.6 ignores this.
  NodeId confirmer = {};

  friend bool operator==(const WriteRequest&, const WriteRequest&) = default;
};

struct WriteReply {
  uint64_t op = 0;
  std::optional<Error> error;
  bool overwrites = false;  // as in the request
  // Of such a request: the record that was there, if it may hold siblings that the writer lacked.
  std::string held = {};
  // The write has only arrived (WriteRequest::confirmer), and its real reply follows.
  bool is_arrival = false;

  friend bool operator==(const WriteReply&, const WriteReply&) = default;
};

// Given to a forwarded command by its client's node, which sends the command again if the leader
// fails (node/features/leaders/resender.h).
struct CommandId {
  RequestId id;             // none: it is never sent again
  uint64_t done_below = 0;  // as in ClientRequest
  bool repeated = false;    // an earlier try may have taken effect, in a linearizable bucket

  explicit operator bool() const { return !id.IsNone(); }
  friend bool operator==(const CommandId&, const CommandId&) = default;
};

// A request that reached a node which is no replica of its key; the receiver coordinates it and
// never forwards again.
struct ForwardRequest {
  uint64_t op = 0;
  ClientRequest request;
  // Set: its program waits for its keys (node/features/commands/blocking/waiting_room.h), and its
  // client has waited so long.
  std::optional<Duration> waited = {};
  // Set: the request is meant for the key leader, and the sender has chosen that without these
  // places of the preference list, one bit each, which are unreachable or have refused.
  std::optional<uint64_t> passed_over = {};
  // Not 0: once a request is redirected, so are all that follow with the same or a lesser round.
  uint64_t round = 0;
  CommandId command = {};
  // A read whose client has set no timeout, so it may wait for memory beyond its deadline.
  bool patient = false;

  friend bool operator==(const ForwardRequest&, const ForwardRequest&) = default;
};

struct ForwardReply {
  uint64_t op = 0;
  ClientReply reply;
  // Nothing was done, because the sender does not lead the key at this moment.
  bool redirected = false;
  // Not zero: a patient read waits for memory, and its real reply follows within this time.
  Duration queued_for = {};

  friend bool operator==(const ForwardReply&, const ForwardReply&) = default;
};

// "I have leased the counters (begin, end] of this actor": the receiver keeps it durably, and so
// can tell later when a copy or an old backup of the sender's directory claims counters that were
// given out before (node/quorum/actor_lease.h).
struct LeaseAnnouncement {
  uint64_t op = 0;
  ActorId actor;
  uint64_t begin = 0;
  uint64_t end = 0;
  uint64_t boot = 0;

  friend bool operator==(const LeaseAnnouncement&, const LeaseAnnouncement&) = default;
};

struct LeaseAnswer {
  uint64_t op = 0;
  // False: somebody else leased from `begin` on; the actor must not be used any more.
  bool granted = false;
  // The last life of the receiver whose unreplicated batches the sender has revoked; 0: none.
  uint64_t revoked_life = 0;
  uint64_t round_floor = 0;    // of the sender (node/quorum/actor_lease.h)
  uint64_t witnessed_end = 0;  // of the lease that is granted, or of the one that prevents that

  friend bool operator==(const LeaseAnswer&, const LeaseAnswer&) = default;
};

// "My hash of this node of the tree (storage/trees/hash_tree.h) of a partition, for keys with n
// replicas, is so": the root's, or that of inner node `inner`.
struct TreeRequest {
  uint64_t op = 0;
  uint32_t partition = 0;
  uint64_t n = 0;  // see node/routing/replica_count.h
  std::optional<uint8_t> inner;
  Digest hash;
  std::optional<uint16_t> leaf = {};  // the hash is of this leaf, whose subtree is wanted
  // Set: a notice without a reply. Both replicas have all that either had so long ago.
  std::optional<uint64_t> verified_ms_ago = {};
  uint32_t question = 0;  // counts from 1 within one op
  // Not 0: asks for this part of the filter (storage/trees/invertible_filter.h). The reply has its
  // cells as hashes, or none.
  uint32_t filter_part = 0;
  bool may_wait = false;  // it begins a comparison that is no transfer and repairs no damage
  ring::Epoch epoch = 0;

  friend bool operator==(const TreeRequest&, const TreeRequest&) = default;
};

struct TreeReply {
  uint64_t op = 0;
  bool known = false;  // the receiver has this tree
  bool same = false;
  std::vector<Digest> hashes;  // if not the same: of the nodes below, kTreeFan or a subtree
  uint32_t subtrees = 0;       // a bit for each of these leaves that has a subtree
  bool is_filling = false;     // the sender is a new replica, and copies the partition itself
  uint32_t question = 0;       // as in the request; 0 from version 0.4
  bool is_damaged = false;     // the sender may have lost records of the partition

  friend bool operator==(const TreeReply&, const TreeReply&) = default;
};
inline constexpr size_t kTreeFan = 32;
inline constexpr size_t kTreeLeaves = kTreeFan * kTreeFan;  // and at most so many in a subtree

// "Which records do you hold in these leaves, both included, from this key on?" With `records` they
// come along; with `durable` the answer waits until what it names is on disk.
struct SegmentRequest {
  uint64_t op = 0;
  uint32_t partition = 0;
  uint64_t n = 0;  // see node/routing/replica_count.h
  uint16_t first_leaf = 0;
  uint16_t last_leaf = 0;
  std::string from;  // a record key; empty: from the first leaf's beginning
  bool records = false;
  bool durable = false;
  uint32_t rows_max = 0;    // 0: kSegmentRowsMax
  std::string bucket = {};  // only its keys, whatever n is; empty: those with n replicas
  // Only digests, of the chunks of the key that `from` is a chunk of. Older nodes list more.
  bool chunks = false;
  // Not empty: the items or rows of `bucket` from `from` on and before this, whatever the leaves
  // are, as a strict scan finds them (storage/verb.h).
  std::string end = {};
  bool descends = false;
  // Only these tokens of the leaves. For nodes that have offered subtrees.
  uint64_t first_token = 0;
  uint64_t last_token = UINT64_MAX;
  // Without `records`: small records, and sketches of the others (storage/records/record_sketch.h).
  // Version 0.4 sends only digests.
  bool types = false;
  // Not empty: only the tokens from the first to the second of each pair, which ascend.
  std::vector<std::pair<uint64_t, uint64_t>> spans = {};
  ring::Epoch epoch = 0;
  // With a `bucket`, as in storage::ScanVerb.
  std::string prefix = {};
  bool with_rows = false;
  bool skips_dead = false;

  friend bool operator==(const SegmentRequest&, const SegmentRequest&) = default;
};
// Each span costs a seek.
inline constexpr size_t kSegmentSpansMax = 64;

struct SegmentRow {
  std::string key;
  Digest digest;       // of the record
  uint32_t bytes = 0;  // likewise
  std::string record;  // empty: was not asked for

  friend bool operator==(const SegmentRow&, const SegmentRow&) = default;
};
inline constexpr size_t kSegmentRowsMax = 1024;
// Of the keys and records of a page with records: whoever fills it stops there, or behind the row
// with which it is reached.
inline constexpr size_t kSegmentPageBytes = size_t{256} << 10;
inline constexpr size_t kSegmentBytesMax = kSegmentPageBytes + kKeyBytesMax + kJoinedRecordBytesMax;

struct SegmentReply {
  uint64_t op = 0;
  std::optional<Error> error;
  std::vector<SegmentRow> rows;  // in key order
  std::string next;              // where the next page begins; empty: that was all
  bool durable = false;          // as was asked; an older node does not know the question
  // Of 256ths of the sender's background rate, for the sake of its clients (Dynamo, section 6.5):
  // whoever copies from it does likewise.
  uint8_t held_back = 0;
  bool is_damaged = false;  // as in TreeReply, or the page leaves out a corrupt record

  friend bool operator==(const SegmentReply&, const SegmentReply&) = default;
};

// "I want to be a member": from a node that is none, to any node (Dynamo, section 4.8.1). What
// comes of it is the news of a layout with it, or a refusal.
struct JoinRequest {
  uint64_t op = 0;
  ring::Member member;
  std::string replaces;      // a member's name, which is lost for ever; empty: none
  bool waits = false;        // not to be let in before somebody orders it
  uint32_t disk_format = 0;  // as in LayoutNews
  uint64_t free_bytes = 0;   // on its disk; 0: not known

  friend bool operator==(const JoinRequest&, const JoinRequest&) = default;
};

struct JoinReply {
  uint64_t op = 0;
  std::optional<Error> error;  // none: the sender is a member that works on it

  friend bool operator==(const JoinReply&, const JoinReply&) = default;
};

// What the sender knows of the layouts (ring/layout_history.h), of changes that are staged
// (node/cluster/layout_stage.h), of the settings (node/cluster/settings.h), and of who has ordered
// the layouts (node/cluster/layout_log.h).
struct LayoutNews {
  uint64_t op = 0;
  std::string history;  // from version 0.6 also a progress note, without stage, settings and log
  std::string stage;    // empty: nothing was ever staged
  // The number of the settings' next version; 0: the sender is of a version of Eddy without them.
  uint64_t settings_next = 0;
  std::string settings;         // empty: none, or the receiver is taken to have them
  std::string log = {};         // empty: none
  uint8_t settings_format = 1;  // of settings, the newest that the sender reads
  uint32_t disk_format = 0;     // the newest that the sender reads; 0: 11 or older
  // The version of the settings on the sender's disk; 0 if the cluster has never had a table.
  uint64_t settings_stored = 0;
  // As in node/cluster/common_format.h. Version 0.4 sends neither.
  uint32_t common_format = 0;
  bool holds_upgrade = false;
  std::string waiting = {};  // as in node/cluster/waiting_changes.h

  friend bool operator==(const LayoutNews&, const LayoutNews&) = default;
};
inline constexpr size_t kHistoryBytesMax = size_t{4} << 20;
inline constexpr size_t kStageBytesMax = size_t{1} << 20;
inline constexpr size_t kSettingsBytesMax = size_t{4} << 20;
inline constexpr size_t kLayoutLogBytesMax = size_t{1} << 20;

// Which of two proposals of one version goes before: the greater one.
struct Ballot {
  uint64_t round = 0;  // 0: none
  NodeId proposer;

  friend auto operator<=>(const Ballot&, const Ballot&) = default;
};

// A question to the members of layout version - 1 (Lamport, Paxos Made Simple): without a value
// "promise to heed no lesser ballot, and tell what you have accepted", with one "accept this".
struct LayoutBallot {
  uint64_t op = 0;
  uint64_t version = 0;
  Ballot ballot;
  std::string value;

  friend bool operator==(const LayoutBallot&, const LayoutBallot&) = default;
};

struct LayoutVote {
  uint64_t op = 0;
  uint64_t version = 0;
  Ballot ballot;         // that it answers
  bool accepts = false;  // it answers the one with a value
  bool granted = false;
  // Granted: the ballot and value accepted before, if any. Not granted: the ballot promised.
  Ballot seen;
  std::string value;

  friend bool operator==(const LayoutVote&, const LayoutVote&) = default;
};

// What gossip (gossip/swim.h) sends over the connection: a packet that should have gone by
// datagram; and a whole state, or the answer to one.
struct GossipPacket {
  uint64_t op = 0;
  std::string bytes;

  friend bool operator==(const GossipPacket&, const GossipPacket&) = default;
};
inline constexpr size_t kGossipPacketBytesMax = 1400;

struct GossipState {
  uint64_t op = 0;
  bool answers = false;
  std::string bytes;
  WallTime wall;                // the sender's clock; the epoch: not told
  MonotonicTime asked_at = {};  // by the asker's clock, which an answer repeats; zero: not told

  friend bool operator==(const GossipState&, const GossipState&) = default;
};
inline constexpr size_t kGossipStateBytesMax = size_t{2} << 20;

// "Do you go by this layout alone, and keep nothing that is for others?" With `fence`: answer when
// all that was under way has ended here and has arrived everywhere (node/tombstones/fences.h). `op`
// grows with every question of the sender's.
struct QuietRequest {
  uint64_t op = 0;
  uint64_t version = 0;
  bool fence = false;
  // Keys with Paxos rounds up to this number are about to be removed (node/quorum/actor_lease.h).
  uint64_t round_floor = 0;
  // Those whose epochs are wanted.
  std::vector<uint32_t> partitions = {};
  // With `fence`: the number of its round (node/tombstones/removal_rounds.h).
  uint64_t removal_round = 0;
  bool urgent = false;  // with `fence`: the sender has more to remove

  friend bool operator==(const QuietRequest&, const QuietRequest&) = default;
};

struct QuietReply {
  uint64_t op = 0;
  // For each partition of the request a number that changes whenever it was not quiet; 0: it is not
  // quiet. Empty: the sender uses other layouts.
  std::vector<uint64_t> epochs = {};
  uint64_t removal_round = 0;  // the last that the sender has confirmed

  friend bool operator==(const QuietReply&, const QuietReply&) = default;
};

// "What I had under way when `asker` asked for the fence `op` has ended."
struct FencePassed {
  struct Fence {
    uint64_t op = 0;
    NodeId asker;

    friend bool operator==(const Fence&, const Fence&) = default;
  };

  uint64_t op = 0;
  NodeId asker;
  std::vector<Fence> more = {};  // of other askers; since disk format 20

  friend bool operator==(const FencePassed&, const FencePassed&) = default;
};

// Where the sender's disk stands (node/tombstones/removal_rounds.h). Since disk format 20.
struct RemovalNotice {
  uint64_t op = 0;
  RemovalMarks marks = {};
  bool wants_reply = false;

  friend bool operator==(const RemovalNotice&, const RemovalNotice&) = default;
};

// The sender is delivering hints to the receiver, or has finished
// (node/hinted_handoff/hint_notices.h). Since disk format 20.
struct HintNotice {
  uint64_t op = 0;
  bool delivers = false;

  friend bool operator==(const HintNotice&, const HintNotice&) = default;
};

// How far the sender has come while partitions move (node/moves/partition_mover.h). Since disk
// format 20.
struct MoveNotice {
  uint64_t op = 0;
  ring::Epoch drained = 0;            // all requests that it placed before this epoch have ended
  ring::Epoch fenced = 0;             // it refuses such requests of others, also after a restart
  uint64_t target = 0;                // the version of the layout that `copied` is for
  std::vector<uint32_t> copied = {};  // partitions, ascending

  friend bool operator==(const MoveNotice&, const MoveNotice&) = default;
};

// The reaper's steps for many keys at once (node/tombstones/sweep.h): "Which of these records do
// you hold, durably?" With `remove`: "Forget those that you hold."
struct SweepRequest {
  uint64_t op = 0;
  std::string entries;  // for each, its key (varint length, bytes) and its digest (two u64)
  bool remove = false;
  // The receiver answers for all replicas in its region, and `entries` are compressed.
  bool for_region = false;

  friend bool operator==(const SweepRequest&, const SweepRequest&) = default;
};
inline constexpr size_t kSweepKeysMax = 128;

struct SweepReply {
  uint64_t op = 0;
  std::string held;  // a byte for each entry, 1 if it is held; empty: the sender is too busy

  friend bool operator==(const SweepReply&, const SweepReply&) = default;
};

// "How many keys and bytes of this bucket do you hold?" (node/features/listing/key_count.h)
struct CountRequest {
  uint64_t op = 0;
  std::string bucket;
  ring::Epoch epoch = 0;
  WallTime log_time = {};  // as in ListAction

  friend bool operator==(const CountRequest&, const CountRequest&) = default;
};

struct CountReply {
  uint64_t op = 0;
  bool refused = false;
  std::string counts;  // by partition (storage/census/census_verb.h)

  friend bool operator==(const CountReply&, const CountReply&) = default;
};

// "Evict keys of this cache from these partitions" (node/features/caches/evictor.h). Since it names
// what is to stay, repeating it evicts no more.
struct EvictionOrder {
  std::string bucket;
  std::vector<uint32_t> partitions;  // ascending
  uint64_t keep_bytes = 0;
  uint64_t excess_bytes = 0;  // the most to evict

  friend bool operator==(const EvictionOrder&, const EvictionOrder&) = default;
};

// There is no reply.
struct CacheNotice {
  uint64_t op = 0;
  std::vector<uint64_t> used = {};  // the tokens of keys that clients have just used
  std::optional<EvictionOrder> order = {};

  friend bool operator==(const CacheNotice&, const CacheNotice&) = default;
};
inline constexpr size_t kKeysUsedMax = 8192;

// What a client has published, for those who have subscribed elsewhere.
struct Publication {
  // All but the first are notices of server/api/redis/pubsub/ and node/features/log/; see
  // wire/eddy.fbs.
  enum class Kind : uint8_t {
    kMessage,
    kInterest,
    kInterestAck,
    kCountsWanted,
    kCounts,
    kLogged,
    kLoggedAck,
    kTimers,
    kMissed,  // never sent: this node has missed messages of a log, the last one `op` ms ago
    kLeaseWanted,
    kLease,
    kCountsAck
  };
  // A replicated log publishes its database's name on this sharded channel with each flush.
  static constexpr std::string_view kFlushChannel = "__eddy__:flush";

  uint64_t op = 0;
  std::string channel;
  std::string message;
  bool sharded = false;
  Kind kind = Kind::kMessage;

  bool is_of_log() const { return kind == Kind::kLogged || kind == Kind::kLoggedAck; }
  friend bool operator==(const Publication&, const Publication&) = default;
};

// Of the sender's clients these wait at the receiver, and no others; with `leave`, these wait no
// longer, and each is answered by a ForwardReply.
struct WaitNotice {
  uint64_t op = 0;
  std::vector<RequestId> requests;
  bool leave = false;

  friend bool operator==(const WaitNotice&, const WaitNotice&) = default;
};
inline constexpr size_t kWaitNoticeMax = 256 * 1024;

// The sender's part in choosing key leaders (node/features/leaders/leadership.h). `op` is its term,
// which grows within one life whenever its fitness, layout or candidacy changes.
struct LeaderNotice {
  uint64_t op = 0;
  uint64_t life = 0;
  Fitness fitness = Fitness::kAbsent;
  uint64_t layout = 0;  // its ring::Epoch; before that, the version that its reads use
  // The sum of a life and a term of the receiver: all commands that the sender had begun before it
  // heard of that term have ended.
  uint64_t acknowledged = 0;
  bool wants_reply = false;
  // The rest is empty before disk format 16. First the sender's own report, then those of the
  // members that the sender reaches and the receiver lacks.
  std::vector<MemberReport> reports = {};
  NodeTimes times = {};
  Duration clock{};  // the sender's monotonic one
  // The last `clock` from the receiver, plus the time since it arrived; zero: there was none.
  Duration echo{};

  friend bool operator==(const LeaderNotice&, const LeaderNotice&) = default;
};

// "Has the result of this command reached you from this leader?"
// (node/features/leaders/outcome_op.h)
struct OutcomeRequest {
  uint64_t op = 0;
  RequestId command;
  NodeId leader;
  // Not 0: if it has not, and that life of the leader has ended, revoke its unreplicated batches.
  uint64_t life = 0;
  // If it has: copy the records to these replicas, and reply when `copies` of them are durable.
  std::vector<NodeId> replicas = {};
  uint8_t copies = 0;
  ring::Epoch epoch = 0;

  friend bool operator==(const OutcomeRequest&, const OutcomeRequest&) = default;
};

struct OutcomeReply {
  // Numbers travel; never renumber.
  enum class Finding : uint8_t {
    kUnknown = 0,
    kConnected = 1,  // it has not arrived, but still could
    kStoring = 2,    // ask again
    kRevoked = 3,    // it has not arrived, and never will
    kStored = 4,
  };

  uint64_t op = 0;
  Finding finding = Finding::kUnknown;
  // With kRevoked: for how long the sender has kept every receipt from that leader.
  Duration complete_for{};
  std::string result = {};  // with kStored: as in ClientReply

  friend bool operator==(const OutcomeReply&, const OutcomeReply&) = default;
};

// What the sender knows about the failure of `node` (node/features/leaders/hang_detector.h).
struct FailureNotice {
  // Numbers travel; never renumber.
  enum class Kind : uint8_t {
    kPing = 0,  // asks for a kPong with the same `node`, which may be any tag
    kPong = 1,
    kSilent = 2,    // it does not answer; ping it too
    kHung = 3,      // it has not answered for long; if it is the receiver, it had not
    kLost = 4,      // the connection to it has ended
    kReplaced = 5,  // another node has said kLost, so the sender may lead its keys
    kBusy = 6,      // it is the sender, and is about to run a long script; since disk format 14
  };

  // The `op` of a ping whose sender has no complaint about the receiver
  // (node/health/link_monitor.h).
  static constexpr uint64_t kRoutinePing = 1;

  uint64_t op = 0;
  Kind kind = Kind::kPing;
  NodeId node;

  friend bool operator==(const FailureNotice&, const FailureNotice&) = default;
};

// Records for another region (node/background/parcel.h).
struct Parcel {
  uint64_t op = 0;
  std::string compressed;

  friend bool operator==(const Parcel&, const Parcel&) = default;
};

// The records are on a write quorum of disks in the sender's region, except for those named here.
struct ParcelReply {
  enum class Outcome : char { kStored, kTryAgain, kRefused };

  uint64_t op = 0;
  std::string outcomes = {};  // one for each record; empty: all are stored

  friend bool operator==(const ParcelReply&, const ParcelReply&) = default;
};

// "How far have your writes come?" (node/features/regions/region_lag.h)
struct LagRequest {
  uint64_t op = 0;
  bool wants_vote = false;  // node/features/regions/vote_lease.h
  // To a neighbour: those of which the sender has no report (node/features/regions/home_reports.h).
  std::vector<NodeId> missing = {};

  friend bool operator==(const LagRequest&, const LagRequest&) = default;
};

// What a node, or its whole region, does with the buckets that have a home
// (node/features/regions/home_reports.h).
struct HomeReport {
  // Numbers travel; never renumber.
  enum Role : uint8_t { kClaims = 1, kRuns = 2, kYields = 4 };
  struct Bucket {
    uint64_t name_hash = 0;
    uint8_t roles = 0;
    ring::RegionMask unsent = 0;

    friend bool operator==(const Bucket&, const Bucket&) = default;
  };

  std::vector<Bucket> buckets = {};
  std::optional<Duration> age = {};  // of its oldest part; nullopt: a part is missing
  ring::RegionMask silent_regions = 0;
  bool gives_vote = false;
  bool is_promoted = false;
  // As in node::HomeSummary. Version 0.3 sends neither, and only neighbours get the second.
  std::optional<Duration> voted_ago = {};
  std::optional<Duration> stopped_ago = {};

  friend bool operator==(const HomeReport&, const HomeReport&) = default;
};

struct LagReply {
  struct To {
    ring::RegionId region;
    // All writes that the sender has coordinated in this life, with an earlier page, have arrived.
    uint64_t arrived_below = 0;
    // To a member of its own region, the sender's own lag. To others, that of its whole region.
    std::optional<Duration> lag = {};
    // Its own lag without the hints whose notes it has dropped. Version 0.2 sends none.
    std::optional<Duration> own_lag = {};

    friend bool operator==(const To&, const To&) = default;
  };

  uint64_t op = 0;
  uint64_t life = 0;  // of its outbox
  std::vector<To> to = {};
  // The homes whose commands it, or its region, runs elsewhere (node/features/regions/homes.h).
  ring::RegionMask replaced_homes = 0;
  std::optional<HomeReport> homes = {};  // version 0.2 sends none

  friend bool operator==(const LagReply&, const LagReply&) = default;
};

using PeerBodies =
    std::variant<ReadRequest, ReadReply, WriteRequest, WriteReply, ForwardRequest, ForwardReply,
                 LeaseAnnouncement, LeaseAnswer, TreeRequest, TreeReply, SegmentRequest,
                 SegmentReply, JoinRequest, JoinReply, LayoutNews, LayoutBallot, LayoutVote,
                 GossipPacket, GossipState, QuietRequest, QuietReply, FencePassed, Publication,
                 WaitNotice, DigestRequest, DigestReply, SweepRequest, SweepReply, CountRequest,
                 CountReply, CacheNotice, LeaderNotice, OutcomeRequest, OutcomeReply, FailureNotice,
                 Parcel, ParcelReply, LagRequest, LagReply, RemovalNotice, HintNotice, MoveNotice>;

template <class Body, class Variant>
inline constexpr bool kIsAlternative = false;
template <class Body, class... Bodies>
inline constexpr bool kIsAlternative<Body, std::variant<Bodies...>> =
    (std::is_same_v<Body, Bodies> || ...);
template <class Body>
concept PeerBody = kIsAlternative<Body, PeerBodies>;

// One of the bodies. It is used like the variant, but its special members are compiled only once:
// libstdc++ generates N * N functions to copy, move and destroy a variant of N alternatives, which
// would be a third of all functions in a unit.
class PeerMessage : public PeerBodies {
 public:
  PeerMessage();
  // NOLINTBEGIN(google-explicit-constructor)
  template <PeerBody Body>
  PeerMessage(Body&& body);  // instantiated for each body in peer_message.cc
  template <PeerBody Body>
  PeerMessage(const Body& body) : PeerMessage(Body(body)) {}
  template <PeerBody Body>
  PeerMessage(Body& body) : PeerMessage(Body(body)) {}
  // NOLINTEND(google-explicit-constructor)
  template <class Body, class... Arguments>
  explicit PeerMessage(std::in_place_type_t<Body> type, Arguments&&... arguments)
      : PeerBodies(type, std::forward<Arguments>(arguments)...) {}
  template <size_t kIndex, class... Arguments>
  explicit PeerMessage(std::in_place_index_t<kIndex> index, Arguments&&... arguments)
      : PeerBodies(index, std::forward<Arguments>(arguments)...) {}

  PeerMessage(const PeerMessage& other);
  PeerMessage(PeerMessage&& other) noexcept;
  PeerMessage& operator=(const PeerMessage& other);
  PeerMessage& operator=(PeerMessage&& other) noexcept;
  ~PeerMessage();
};

}  // namespace eddy::wire

template <>
struct std::variant_size<eddy::wire::PeerMessage> : variant_size<eddy::wire::PeerBodies> {};
template <size_t kIndex>
struct std::variant_alternative<kIndex, eddy::wire::PeerMessage>
    : variant_alternative<kIndex, eddy::wire::PeerBodies> {};
