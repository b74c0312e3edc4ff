// The planted bugs (tests/simulator/bugs/planted_bug.h) that lie in what a node reads, stores,
// sends and answers.
#include <algorithm>
#include <limits>
#include <utility>

#include "base/text/words.h"
#include "model/types/chunks/chunk_edit.h"
#include "model/types/reply.h"
#include "node/operation.h"
#include "storage/features/voted/command_order.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/hints/hint_key.h"
#include "storage/identity.h"
#include "storage/records/delete_round.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"
#include "tests/simulator/bugs/chunk_bugs.h"
#include "tests/simulator/bugs/leader_bugs.h"
#include "tests/simulator/bugs/log_bugs.h"
#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/redis/sim_server.h"

namespace eddy::sim {

std::string SimNode::MemberName(const Plan& plan, uint32_t index, PlantedBug bug) {
  return bug == PlantedBug::kCoresAreMachines ? "n" + std::to_string(index) : plan.NameOf(index);
}

static void ForgetOrders(PlantedBug bug, std::string* log) {
  if (bug == PlantedBug::kOrderInMemory) *log = cluster::LogAndOrders::Decode(*log)->log.Encode();
}

void SimNode::PlantInIdentity(storage::Identity* identity) {
  ForgetOrders(setting_.bug, &identity->layout_log);
  if (setting_.bug == PlantedBug::kForgetHistory) identity->history.begin = 1;
  if (setting_.bug == PlantedBug::kRoundFloorLost) identity->round_floor = 0;
  if (setting_.bug == PlantedBug::kSettingsForgotten) identity->settings.clear();
  if (setting_.bug == PlantedBug::kLayoutsForgotten) {
    identity->layouts.clear();
    identity->settings.clear();
  }
  if (setting_.bug == PlantedBug::kReuseCounters) {
    if (!first_counter_) first_counter_ = identity->lease.begin;
    identity->lease.begin = *first_counter_;
  }
}

void SimNode::PlantInReport(cluster::Report* report) const {
  if (layouts() == nullptr) return;
  move_bugs_.PlantInReport(*layouts(), *node_, report);
  if (setting_.bug == PlantedBug::kDrainUnsent) report->emptied_by = layouts()->newest().version();
}

bool SimNode::PlantInVerb(storage::StoreVerb* verb) {
  auto* put = std::get_if<storage::PutVerb>(&verb->action);
  auto* join = std::get_if<storage::JoinVerb>(&verb->action);
  switch (setting_.bug) {
    case PlantedBug::kStoredBeforeArrival:
      verb->draft_series = 0;
      return true;
    case PlantedBug::kDropHint:
      if (join != nullptr && verb->hint_owner) join->record.clear();
      return true;
    case PlantedBug::kFilterLooksEmpty:
      if (auto* tree = std::get_if<storage::TreeVerb>(&verb->action); tree && tree->filter_part) {
        tree->n = 0;
      }
      return true;
    case PlantedBug::kDeleteAsksNobody:
      if (join != nullptr && storage::ConsultsForDelete(*join)) join->overwrites = false;
      return true;
    case PlantedBug::kAdditionNeedsPrimary:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action);
          edit && edit->terms.is_blind) {
        results_.push_back({verb->id, storage::Stage::kApplied,
                            Fail(Code::kUnavailable, "no primary replica answered")});
        return false;
      }
      return true;
    case PlantedBug::kAdditionCreatesKey:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) edit->terms.is_blind = false;
      return true;
    case PlantedBug::kHintAsOwn:
      if (put != nullptr) verb->hint_owner.reset();
      return true;
    case PlantedBug::kDropJoin:
      if (join != nullptr && random_.Chance(1, 20)) join->record.clear();
      return true;
    case PlantedBug::kOverwriteJoin:
      if (join != nullptr && !join->record.empty()) {
        const auto theirs = storage::DecodeRecord(join->record);
        const auto ours = storage::DecodeRecord(RecordOf(verb->key));
        if (!ours || !theirs) return true;
        lattice::CausalContext both = theirs->context();
        both.Join(ours->context());
        join->record =
            storage::EncodeRecord(*lattice::Record::FromParts(std::move(both), theirs->siblings()));
      }
      return true;
    case PlantedBug::kMisfitAcked:
      if (join != nullptr && storage::IsPatch(join->record) &&
          !storage::ApplyPatch(join->record, RecordOf(verb->key))) {
        join->record.clear();
      }
      return true;
    case PlantedBug::kEditForgets:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) {
        for (std::string& other : edit->others) {
          const auto record = storage::DecodeRecord(other);
          other = storage::EncodeRecord(*lattice::Record::FromParts(record->context(), {}));
        }
      }
      return true;
    case PlantedBug::kDerivedIsNew:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) {
        edit->terms.last_writer_wins = false;
      }
      return true;
    case PlantedBug::kSetErasesLater:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) {
        edit->terms.outranks_before = {};
      }
      return true;
    case PlantedBug::kExpiryIsValue:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) {
        if (UnpackWords(edit->words)->front().contains("EXPIRE")) edit->terms.writes_notes = false;
      }
      return true;
    case PlantedBug::kGroupKeepsOnlyId:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) edit->terms.tenure = 0;
      return true;
    case PlantedBug::kBlindUpdateLasts:
      if (auto* blind = std::get_if<storage::PutVerb>(&verb->action)) {
        blind->sibling.metadata = blind->sibling.metadata.WithBlindMark(false);
      }
      return true;
    case PlantedBug::kLeaderUnsynced:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) edit->others.clear();
      return true;
    case PlantedBug::kPromiseForgotten:
      if (const auto* promise = std::get_if<storage::PromiseVerb>(&verb->action)) {
        const std::string stored = RecordOf(verb->key);
        auto voted = storage::DecodeVoted(stored);
        if (promise->unless_led || !voted || voted->promised >= promise->round) return true;
        voted->promised = promise->round;
        results_.push_back({verb->id, storage::Stage::kApplied, storage::EncodeVoted(*voted)});
        results_.push_back({verb->id, storage::Stage::kDurable, std::string()});
        return false;
      }
      return true;
    case PlantedBug::kVotesForAll:
      // As if nobody counted them.
      verb->background |= join != nullptr && storage::IsVoted(join->record);
      return true;
    case PlantedBug::kChunksUntold:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) {
        const auto words = UnpackWords(edit->words);
        if (words->front() != types::kChunkEdit) return true;
        std::string change((*words)[2]);
        change.front() = 0;  // the levels come first
        edit->words = PackWords(std::vector<std::string_view>{(*words)[0], (*words)[1], change});
      }
      return true;
    case PlantedBug::kTidyingCopies:
    case PlantedBug::kDeleteInSteps:
    case PlantedBug::kSweepEndsEarly:
    case PlantedBug::kDeleteBeginsHere:
    case PlantedBug::kExpiredChunkAlone:
      PlantInChunkEdit(
          setting_.bug, [this](const std::string& key) { return RecordOf(key); }, &random_, verb);
      return true;
    case PlantedBug::kFlushDropped:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) {
        const std::string root = RecordOf(storage::KeyWithoutChunk(verb->key));
        if (!edit->round && storage::IsVoted(root)) edit->others.clear();
      }
      return true;
    case PlantedBug::kHeldIsShown:
    case PlantedBug::kHolderHidden:
      if (std::holds_alternative<storage::ReadVerb>(verb->action)) {
        const std::string stored = RecordOf(verb->key);
        auto voted = storage::DecodeVoted(stored);
        if (!voted || voted->holder.empty()) return true;
        if (setting_.bug == PlantedBug::kHolderHidden && storage::IsSettled(*voted)) return true;
        voted->holder = voted->held = {};
        results_.push_back({verb->id, storage::Stage::kApplied, storage::EncodeVoted(*voted)});
        return false;
      }
      return true;
    case PlantedBug::kScriptUnvoted:
      if (std::holds_alternative<storage::EditVerb>(verb->action) &&
          std::exchange(script_only_read_, false)) {
        // An edit that leaves no record is answered at once.
        results_.push_back({verb->id, storage::Stage::kApplied, std::string()});
        return false;
      }
      return true;
    case PlantedBug::kHoldsAnyVersion:
    case PlantedBug::kGroupUnrecorded:
    case PlantedBug::kLetGoAsItWas:
    case PlantedBug::kCommitUnwritten:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) {
        std::string words(edit->words);
        PlantInTransaction(verb->key, &words);
        edit->words = std::move(words);
      }
      return true;
    case PlantedBug::kOutcomesUnread:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action)) edit->request.reset();
      return true;
    case PlantedBug::kAbsentIsBlind:
    case PlantedBug::kDeleteUnnoticed:
      if (auto* edit = std::get_if<storage::EditVerb>(&verb->action); edit && edit->seen) {
        const bool saw_value =
            *edit->seen == storage::WithReadMark(*edit->seen, storage::ReadMark::kValue);
        if (setting_.bug == PlantedBug::kAbsentIsBlind) {
          if (!saw_value) edit->seen.reset();
        } else if (saw_value) {
          edit->seen = storage::WithReadMark(*edit->seen, storage::ReadMark::kNoValue);
        }
      }
      return true;
    case PlantedBug::kPutSeesAll:
      if (put != nullptr) put->seen.reset();
      return true;
    case PlantedBug::kPutSeesNothing:
      if (put != nullptr && put->seen) put->seen.emplace();
      return true;
    case PlantedBug::kDeleteErases:
      if (std::holds_alternative<storage::DeleteVerb>(verb->action)) {
        const storage::Write erased{storage::Space::kData, verb->key, std::nullopt};
        if (!engine_.Write({erased}, storage::Logging::kLogged)) return true;
        storage::StoreResult applied{verb->id, storage::Stage::kApplied, std::string()};
        results_.push_back(applied);
        applied.stage = storage::Stage::kDurable;
        results_.push_back(applied);
        return false;
      }
      return true;
    case PlantedBug::kDamageForgotten:
      if (auto* read = std::get_if<storage::ReadVerb>(&verb->action)) read->despite_damage = true;
      return true;
    case PlantedBug::kReapNever:
      if (auto* remove = std::get_if<storage::RemoveVerb>(&verb->action)) {
        remove->dry_run = remove->dry_run || remove->is_garbage;
      }
      return true;
    case PlantedBug::kHandoverKeeps:
      if (!std::holds_alternative<storage::RemoveVerb>(verb->action) || verb->hint_owner) {
        return true;
      }
      results_.push_back({verb->id, storage::Stage::kDurable, std::string()});
      return false;
    case PlantedBug::kCountsExpired:
      if (auto* census = std::get_if<storage::CensusVerb>(&verb->action)) {
        if (auto* settings = std::get_if<storage::CensusSettings>(&census->step))
          settings->now = {};
        if (auto* count = std::get_if<storage::BucketCount>(&census->step)) count->now = {};
      }
      return true;
    case PlantedBug::kDroppedRowsKept:
      if (auto* census = std::get_if<storage::CensusVerb>(&verb->action)) {
        if (auto* known = std::get_if<storage::CensusSettings>(&census->step)) known->dropped = {};
      }
      return true;
    case PlantedBug::kEvictsPersistent:
      if (auto* census = std::get_if<storage::CensusVerb>(&verb->action)) {
        auto* const read = std::get_if<storage::ListedKeysRead>(&census->step);
        if (read != nullptr) read->wanted.only_expiring = false;
      }
      return true;
    case PlantedBug::kFlipBit:
      if (put != nullptr && random_.Chance(1, 50)) put->sibling.value.back() ^= 1;
      return true;
    case PlantedBug::kSiblingsUncapped:
      if (put != nullptr) put->siblings_max = std::numeric_limits<uint32_t>::max();
      return true;
    case PlantedBug::kTreeKeepsOld:
      tree_misses_ = put != nullptr && put->seen && !put->seen->empty();
      return true;
    case PlantedBug::kStaleRead:
      if (std::holds_alternative<storage::ReadVerb>(verb->action) && random_.Chance(1, 10)) {
        const auto [stale, fresh] = stale_records_.try_emplace(verb->key, RecordOf(verb->key));
        if (fresh) return true;
        results_.push_back({verb->id, storage::Stage::kApplied, stale->second});
        return false;
      }
      return true;
    default:
      return region_bugs_.PlantInVerb(verb, &results_);
  }
}

void SimNode::PlantInTransaction(const std::string& key, std::string* packed) {
  const auto words = UnpackWords(*packed);
  if (!words) return;
  if (setting_.bug == PlantedBug::kHoldsAnyVersion) {
    auto hold = storage::HoldIn(*words);
    if (!hold) return;
    const std::string version = storage::VersionAt(RecordOf(key));
    hold->version = version;
    *packed = storage::PackHold(*hold);
  } else if (setting_.bug == PlantedBug::kGroupUnrecorded) {
    auto hold = storage::HoldIn(*words);
    if (!hold || hold->commands.size() < 2) return;
    hold->commands.resize(1);
    *packed = storage::PackHold(*hold);
  } else if (setting_.bug == PlantedBug::kLetGoAsItWas) {
    const auto settle = storage::SettleIn(*words);
    if (settle && settle->committed && random_.Chance(1, 10)) {
      *packed = storage::PackSettle({settle->transaction, false});
    }
  } else if (words->front() == "EDDY.COMMIT") {
    *packed = PackWords(std::vector<std::string_view>{"EDDY.BEGIN", "1"});
  }
}

void SimNode::PlantInPage(const storage::StoreVerb& scan, storage::StoreResult* page) {
  PlantInLogPage(setting_.bug, scan, page);
  region_bugs_.PlantInPage(scan, page);
  if (layouts() != nullptr && !scan.hint_owner) {
    for (storage::StoreVerb& removal : move_bugs_.PlantInPage(*layouts(), buckets_, id(), page)) {
      TakeVerb(std::move(removal));
    }
  }
  server_->table_bugs().PlantInPage(scan, page,
                                    [this](const std::string& key) { return RecordOf(key); });
  if (setting_.bug == PlantedBug::kHintsStay && scan.hint_owner) {
    page->rows.clear();
    page->next.clear();
  }
  if (setting_.bug == PlantedBug::kSummarySkipped && !page->rows.empty() &&
      std::get<storage::ScanVerb>(scan.action).summaries ==
          storage::ScanVerb::Summaries::kInstead) {
    page->rows.pop_back();
  }
  if (setting_.bug != PlantedBug::kScanEndsEarly) return;
  const auto bad = std::ranges::find_if(
      page->rows, [](const storage::ScannedRow& row) { return !row.record.has_value(); });
  if (bad == page->rows.end()) return;
  page->rows.erase(bad, page->rows.end());
  page->next.clear();
}

void SimNode::PlantUndecidedHints(const storage::StoreVerb& verb) {
  for (storage::StoreVerb& hint : PlantBeforeLogVerb(PlantedBug::kLogAppliedUndecided, verb)) {
    hint.hint_overflow = storage::HintOverflow::kNote;
    for (const ring::Member& member : layouts()->newest().members()) {
      if (member.id == member_.id) continue;
      hint.hint_owner = member.id;
      TakeVerb(hint);
    }
  }
}

bool SimNode::PlantInSend(NodeId to, wire::PeerMessage* message) {
  if (auto* news = std::get_if<wire::LayoutNews>(message)) ForgetOrders(setting_.bug, &news->log);
  if (auto reply = PlantInLogSend(setting_.bug, message)) {
    node_->Receive(ProcessNow(), to, *std::move(reply));
  }
  if (const auto* vote = std::get_if<wire::WriteRequest>(message);
      setting_.bug == PlantedBug::kHintCountsAsVote && vote != nullptr && !vote->background) {
    const auto is_its_hint = [&](const storage::StoreVerb& verb) {
      return verb.hint_owner && verb.key == vote->key && storage::IsVoted(vote->record);
    };
    if (std::ranges::any_of(effects_.verbs, is_its_hint)) {
      node_->Receive(ProcessNow(), to, wire::WriteReply{.op = vote->op});
    }
  }
  if (auto* const hint = std::get_if<wire::WriteRequest>(message);
      setting_.bug == PlantedBug::kFallbackUncounted && hint != nullptr &&
      !hint->hint_for.IsNone() && hint->op != 0) {
    const wire::WriteReply refusal{.op = std::exchange(hint->op, 0),
                                   .error = Error{Code::kUnavailable, "not counted"}};
    node_->Receive(ProcessNow(), to, refusal);
  }
  if (setting_.bug == PlantedBug::kHintUnacked) {
    if (const auto* write = std::get_if<wire::WriteRequest>(message)) {
      // Whatever it is: a hint of the same key for that node is taken to be delivered.
      const std::string row = storage::EncodeHintKey(to, write->key);
      if (engine_.Write({{storage::Space::kHints, row, std::nullopt}}, storage::Logging::kLogged)) {
        return true;
      }
    }
  }
  if (setting_.bug == PlantedBug::kGossipMute &&
      (std::holds_alternative<wire::GossipPacket>(*message) ||
       std::holds_alternative<wire::GossipState>(*message))) {
    return false;
  }
  if (setting_.bug == PlantedBug::kLeaveUnheard &&
      std::holds_alternative<wire::WaitNotice>(*message)) {
    return false;
  }
  if (setting_.bug == PlantedBug::kResignationUntold) {
    if (auto* notice = std::get_if<wire::LeaderNotice>(message))
      notice->fitness = wire::Fitness::kFit;
  }
  if (setting_.bug == PlantedBug::kReceiptsDropped) {
    if (auto* write = std::get_if<wire::WriteRequest>(message)) write->receipts.clear();
  }
  if (setting_.bug == PlantedBug::kGenerationUnchecked) {
    if (auto* answer = std::get_if<wire::LeaseAnswer>(message)) answer->granted = true;
  }
  if (setting_.bug == PlantedBug::kRemovalsUntold &&
      std::holds_alternative<wire::RemovalNotice>(*message)) {
    return false;
  }
  if (setting_.bug == PlantedBug::kRoundFloorLost) {
    if (auto* answer = std::get_if<wire::LeaseAnswer>(message)) answer->round_floor = 0;
  }
  if (setting_.bug == PlantedBug::kResendUnnamed) {
    auto* forward = std::get_if<wire::ForwardRequest>(message);
    if (forward != nullptr && forward->command.repeated) forward->command = {};
  }
  if (setting_.bug == PlantedBug::kResendUnordered) {
    auto* forward = std::get_if<wire::ForwardRequest>(message);
    if (forward != nullptr && forward->command.done_below != 0) {
      forward->command.id.sequence &= ~storage::kConnectionMask;
      forward->command.done_below &= ~storage::kConnectionMask;
    }
  }
  if (setting_.bug == PlantedBug::kHeldUntold) {
    if (auto* reply = std::get_if<wire::WriteReply>(message)) reply->held.clear();
  }
  if (setting_.bug == PlantedBug::kStageMute) {
    if (auto* news = std::get_if<wire::LayoutNews>(message)) news->stage.clear();
  }
  if (setting_.bug == PlantedBug::kSettingsMute) {
    const auto* news = std::get_if<wire::LayoutNews>(message);
    if (news != nullptr && !news->settings.empty()) return false;
  }
  if (setting_.bug == PlantedBug::kJoinUnasked) {
    if (auto* join = std::get_if<wire::JoinRequest>(message)) join->waits = false;
  }
  if (setting_.bug == PlantedBug::kReapUnasked) {
    if (auto* reply = std::get_if<wire::QuietReply>(message)) {
      reply->epochs.assign(ring::PartitionCount(setting_.plan->partition_bits), 1);
    }
  }
  if (setting_.bug == PlantedBug::kNoSync && std::holds_alternative<wire::TreeRequest>(*message)) {
    return false;
  }
  if (setting_.bug == PlantedBug::kTreeSameAlways) {
    if (auto* reply = std::get_if<wire::TreeReply>(message)) reply->same = reply->known = true;
  }
  if (setting_.bug == PlantedBug::kSubtreeSameAlways) {
    auto* reply = std::get_if<wire::TreeReply>(message);
    if (reply != nullptr && reply->hashes.size() > storage::HashTree::kFan) reply->same = true;
  }
  if (setting_.bug == PlantedBug::kSegmentForgets) {
    auto* reply = std::get_if<wire::SegmentReply>(message);
    if (reply != nullptr && !reply->rows.empty()) reply->rows.pop_back();
  }
  if (setting_.bug == PlantedBug::kHandoverUnheard) {
    // Whatever the owner says, the record is gone, unless the disk fails just now.
    const auto drop = [&](const std::string& key) {
      static_cast<void>(engine_.Write({storage::Write{storage::Space::kData, key, std::nullopt}},
                                      storage::Logging::kLogged));
    };
    const auto* asked = std::get_if<wire::ReadRequest>(message);
    const auto* page = std::get_if<wire::SegmentRequest>(message);
    if (asked != nullptr && asked->as_owner) drop(asked->key);
    if (page != nullptr && page->durable) drop(page->from);
  }
  if (setting_.bug == PlantedBug::kDigestsUnheard || setting_.bug == PlantedBug::kChecksUnheard) {
    const auto* const asked = std::get_if<wire::DigestRequest>(message);
    if (asked != nullptr) digests_asked_[asked->op] = {asked->keys, world_->now};
  }
  if (setting_.bug == PlantedBug::kSameAlways) {
    if (auto* reply = std::get_if<wire::ReadReply>(message)) {
      reply->same = true;
      reply->record.clear();
    }
  }
  if (setting_.bug == PlantedBug::kDrainUnsent && std::holds_alternative<wire::Parcel>(*message)) {
    const ring::Member* const self = layouts()->newest().Find(id());
    if (self != nullptr && self->leaving) return false;
  }
  if (layouts() != nullptr) move_bugs_.PlantInSend(*layouts(), id(), message);
  region_bugs_.PlantInSend(to, message);
  server_->table_bugs().PlantInSend(*message);
  return true;
}

void SimNode::PlantInDigests(wire::DigestReply* reply) {
  const auto asked = digests_asked_.find(reply->op);
  if (asked == digests_asked_.end()) return;
  ByteReader keys(asked->second.keys);
  for (Digest& digest : reply->digests) {
    const std::string key(keys.Bytes());
    if (setting_.bug == PlantedBug::kDigestsUnheard) {
      digest = storage::RecordDigest(RecordOf(key));
    } else if (DigestTold& last = digests_told_[key]; last.at > asked->second.at) {
      digest = last.digest;
    } else {
      last = {digest, world_->now};
    }
  }
}

void SimNode::PlantInMessage(NodeId from, wire::PeerMessage* message) {
  if (auto* const told = std::get_if<wire::DigestReply>(message)) PlantInDigests(told);
  server_->table_bugs().PlantInMessage(message);
  // A paused process stands for a blocked loop, whose beacon reaches every node that watches it.
  if (const auto* const failure = std::get_if<wire::FailureNotice>(message);
      failure != nullptr && setting_.bug == PlantedBug::kBeaconVouchesForDisk) {
    node_->PeerBusy(ProcessNow(), failure->node);
  }
  if (auto* const news = std::get_if<wire::LayoutNews>(message);
      news != nullptr && setting_.bug == PlantedBug::kFormatUntold) {
    news->common_format = 0;
  }
  if (layouts() != nullptr) move_bugs_.PlantInMessage(*layouts(), id(), message);
  PlantInLeaderNotice(setting_.bug, message);
  PlantInForwardedDelete(setting_.bug, message);
  PlantInLogMessage(setting_.bug, message);
  if (auto reply = region_bugs_.PlantInMessage(world_->now, from, buckets_, message)) {
    setting_.listener->Sent(setting_.index, from, *std::move(reply));
  }
  if (auto* const notice = std::get_if<wire::LeaderNotice>(message);
      notice != nullptr && setting_.bug == PlantedBug::kReturnUnheard) {
    const uint64_t first_life = first_lives_.try_emplace(from, notice->life).first->second;
    if (notice->life != first_life) notice->fitness = wire::Fitness::kAbsent;
  }
  if (setting_.bug != PlantedBug::kNoReadRepair) return;
  if (const auto* read = std::get_if<wire::ReadRequest>(message)) {
    if (!read->as_owner) reads_served_.emplace(from, read->op);
  } else if (auto* write = std::get_if<wire::WriteRequest>(message)) {
    // Of an operation that has read here, or one that does not wait; but no hint.
    const bool late = write->op == 0 && write->hint_for.IsNone();
    if (late || reads_served_.contains({from, write->op})) write->record.clear();
  }
}

std::string SimNode::Guess(std::string_view key, storage::Tier tier) {
  std::string guess = turns_->Peek(key, tier);
  // As job_judge.cc names its jobs. The record keeps its dots, so it matches the chunk index.
  const size_t job = guess.find("job");
  if (job != std::string::npos && random_.Chance(1, 4)) guess[job] = 'J';
  return guess;
}

node::ProgramOutput SimNode::Run(const node::ProgramInput& input) {
  if (setting_.bug == PlantedBug::kWokenBlind && input.has_waited) {
    return {.reply = {}, .waits_as = std::string(input.program), .rivals = "blind"};
  }
  const bool is_linearizable = setting_.plan->redis && setting_.plan->redis->linearizable();
  // The keys of a group keep no edits.
  const bool follows_write = is_linearizable ? !input.keys->edits().empty() : input.keys->grows();
  const bool follows_its_like = follows_write && input.program == last_program_;
  const PlantedBug repeats =
      is_linearizable ? PlantedBug::kCommitRepeats : PlantedBug::kGroupRepeats;
  if (setting_.bug == repeats && follows_its_like) return {.reply = last_reply_};
  if (setting_.bug == PlantedBug::kLogScriptEarly) {
    node::ProgramInput trusting = input;
    trusting.has_run = [](uint64_t /*id*/) { return true; };
    return server_->RunProgram(trusting);
  }
  node::ProgramOutput output = server_->RunProgram(input);
  const bool runs_again = std::exchange(last_seed_, input.keys->seed()) == input.keys->seed();
  if (setting_.bug == PlantedBug::kGuessAnswered && runs_again && last_reply_.contains("Job")) {
    output.reply = last_reply_;
  }
  last_program_ = input.program;
  last_reply_ = output.reply;
  script_only_read_ = input.keys->edits().empty();
  if (setting_.bug == PlantedBug::kPopUnreported && output.reply.contains("\r\njob")) {
    output.reply = "*-1\r\n";
  }
  if (setting_.bug == PlantedBug::kReservedForEver) output.reserves_for *= 1'000'000;
  if (setting_.bug == PlantedBug::kPopKeeps && output.reply.contains("queue"))
    input.keys->TakeBack();
  return output;
}

bool SimNode::PlantInAnswer(uint64_t ticket, wire::ClientReply* reply) {
  if (setting_.bug == PlantedBug::kNoAnswer) return !random_.Chance(1, 500);
  if (setting_.bug == PlantedBug::kTokensRounded) {
    // No other integer of a reply is as large.
    constexpr int64_t kTokenMin = int64_t{1} << 44;
    const auto value = types::ReplyReader(reply->result).Next();
    if (value && value->number >= kTokenMin && value->number < 2 * kTokenMin) {
      const int64_t rounded = value->number & ~int64_t{0xffff};
      reply->result.clear();
      types::ReplyWriter(&reply->result).Integer(rounded);
    }
  }
  if (setting_.bug == PlantedBug::kTwoAnswers && !SimServer::IsMine(ticket) &&
      random_.Chance(1, 500)) {
    setting_.listener->Answered(setting_.index, ticket, *reply);
  }
  if (setting_.bug == PlantedBug::kUnknownIsNotDone && reply->error &&
      reply->error->code == Code::kUnknownOutcome) {
    reply->error->code = Code::kUnavailable;
  }
  return true;
}

}  // namespace eddy::sim
