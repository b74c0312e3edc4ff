#include "node/features/leaders/copy_count.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/text/words.h"
#include "node/leader_hooks.h"
#include "node/routing/internal_commands.h"
#include "node/services.h"

namespace eddy::node {

namespace {

// In place of the slot ranges, which only the client's node needs.
constexpr std::string_view kRoundOfWrites = "writes";
constexpr std::string_view kRoundOfHints = "hints";

wire::ClientRequest CopiesRequestWith(std::string bucket, std::string_view argument) {
  return {.bucket = std::move(bucket),
          .action = wire::GetAction{.words = PackWords(std::array{kCopiesCommand, argument})}};
}

bool IsUnfinishedWrite(const Operations::Operation* operation) {
  return operation != nullptr && (std::holds_alternative<PutOp>(*operation) ||
                                  std::holds_alternative<AppendOp>(*operation));
}

// One token of each partition that the ranges touch.
std::vector<ring::Token> TokensOfRanges(std::string_view bucket, const SlotRanges& ranges,
                                        unsigned partition_bits) {
  if (bucket.starts_with(ring::kTogetherPrefix)) return {ring::TokenOf(bucket, {})};
  const unsigned bits = std::max(partition_bits, kSlotRangeBits);
  std::vector<ring::Token> tokens;
  for (uint64_t part = 0; part >> bits == 0; ++part) {
    if (ranges[part >> (bits - kSlotRangeBits)]) tokens.push_back({part << (64 - bits)});
  }
  return tokens;
}

}  // namespace

wire::ClientRequest RequestForCopies(std::string bucket, const SlotRanges& ranges) {
  return CopiesRequestWith(std::move(bucket), ranges.to_string());
}

bool IsRequestForCopies(const wire::ClientRequest& request) {
  const auto* const get = std::get_if<wire::GetAction>(&request.action);
  return get != nullptr && !get->words.empty() && FirstWord(get->words) == kCopiesCommand;
}

wire::ClientReply CountCopies(const OpContext& context, const Services& node,
                              std::string_view bucket, const SlotRanges& ranges,
                              const std::set<PeerIndex>& lacking) {
  const auto has_writes = [&](PeerIndex peer) {
    // A log keeps no hints for a replica whose disk is full.
    return !lacking.contains(peer) && context.peers.Reachable(peer) &&
           !(peer == kSelf ? node.no_room : leaders::IsFull(context, peer));
  };
  wire::ClientReply count{.answered = UINT8_MAX};
  const bool are_all_alike =
      has_writes(kSelf) && std::ranges::all_of(node.topology.others(), has_writes);
  for (const ring::Token token :
       TokensOfRanges(bucket, ranges, node.topology.layout().partition_bits())) {
    const auto placed = node.topology.Place(token, node.buckets.Find(bucket), {});
    if (!placed) return {.error = placed.error()};
    const Placement& placement = placed->placement;
    const auto copies =
        std::ranges::count_if(std::views::take(placement.replicas, placement.readers), has_writes);
    count.answered = std::min(count.answered, static_cast<uint8_t>(copies));
    count.needed = std::max(count.needed, placement.readers);
    if (are_all_alike) break;
  }
  count.answered = std::min(count.answered, count.needed);
  return count;
}

CopyCount::CopyCount(uint64_t op, const Origin& origin, const wire::ClientRequest& request,
                     const Services* node)
    : op_(op), origin_(origin), node_(node), bucket_(request.bucket) {
  const auto words = UnpackWords(std::get<wire::GetAction>(request.action).words);
  const std::string_view argument = words ? words->back() : std::string_view();
  is_last_round_ = argument == kRoundOfHints;
  for (const char bit : argument.substr(0, ranges_.size())) (ranges_ <<= 1)[0] = bit == '1';
}

bool CopyCount::Begin(OpContext& context) {
  // A write waits for a silent replica until its own deadline.
  deadline_ = context.now.monotonic + 2 * context.options.deadline_default;
  if (!is_last_round_) writes_ = node_->operations.table().Ids();
  if (!origin_.forwarder()) AskMembers(context);
  return Progress(context);
}

void CopyCount::AskMembers(OpContext& context) {
  for (const PeerIndex peer : node_->topology.others()) {
    if (!context.peers.Reachable(peer)) {
      lacking_.insert(peer);
      continue;
    }
    asked_.insert(peer);
    wire::ClientRequest request =
        CopiesRequestWith(bucket_, is_last_round_ ? kRoundOfHints : kRoundOfWrites);
    request.deadline = deadline_ - context.now.monotonic;
    context.Send(peer, wire::ForwardRequest{.op = op_, .request = std::move(request)});
  }
}

bool CopyCount::OnForwardReply(OpContext& context, PeerIndex from, const wire::ClientReply& reply) {
  if (asked_.erase(from) == 0) return false;
  if (reply.error && reply.error->code != Code::kUnavailable) {
    AnswerError(context, origin_, *reply.error, 0, 0);
    return true;
  }
  // It is starting, and so has no writes under way.
  if (reply.error) lacking_.insert(from);
  for (ByteReader owners(reply.result); is_last_round_ && owners.ok() && !owners.AtEnd();) {
    const NodeId owner{owners.U64(), owners.U64()};
    if (const auto peer = context.peers.Find(owner)) lacking_.insert(*peer);
  }
  return Progress(context);
}

bool CopyCount::OnPeerDown(OpContext& context, PeerIndex peer) {
  if (asked_.erase(peer) == 0) return false;
  lacking_.insert(peer);
  return Progress(context);
}

bool CopyCount::OnTick(OpContext& context) {
  if (context.now.monotonic < deadline_) return Progress(context);
  AnswerError(context, origin_, {Code::kTimeout, "earlier writes have not ended in time"}, 0, 0);
  return true;
}

bool CopyCount::Progress(OpContext& context) {
  std::erase_if(writes_,
                [&](uint64_t op) { return !IsUnfinishedWrite(node_->operations.Find(op)); });
  if (!writes_.empty() || !asked_.empty()) return false;
  if (!origin_.forwarder() && !std::exchange(is_last_round_, true)) {
    AskMembers(context);
    if (!asked_.empty()) return false;
  }
  std::string owners;
  for (const NodeId owner : std::views::keys(context.hints.notes())) {
    AppendU64(&owners, owner.high);
    AppendU64(&owners, owner.low);
    if (const auto peer = context.peers.Find(owner)) lacking_.insert(*peer);
  }
  Answer(context, origin_,
         origin_.forwarder() ? wire::ClientReply{.result = std::move(owners)}
                             : CountCopies(context, *node_, bucket_, ranges_, lacking_));
  return true;
}

}  // namespace eddy::node
