// How a key is read before edits run on it: together with the others of its turn
// (node/requests/digest_read.h), or by an operation of its own.
#include <algorithm>
#include <ranges>
#include <utility>

#include "base/words.h"
#include "node/core.h"
#include "storage/key.h"

namespace eddy::node {

void Node::Core::ReadForEdits(OpContext& context, const Coordination& read) {
  if (!ReadWithOthers(context, read, read.key, 0)) ReadAlone(context, read, 0);
}

bool Node::Core::ReadWithOthers(OpContext& context, const Coordination& read, std::string_view key,
                                uint64_t program) {
  // A lone read keeps finding out which owner is quick. But it may ask another one than the rest,
  // and then its edit takes a round of packets and log writes for itself.
  constexpr size_t kBusyTurnsPerLoneRead = 16;
  const bool is_lone =
      ++turn_reads_ <= options_.lone_reads && busy_turns_ % kBusyTurnsPerLoneRead == 0;
  return !is_lone && AskDigests(context, read, key, {.program = program}) != 0;
}

void Node::Core::CheckForEdits(OpContext& context, const Coordination& read) {
  // A message of its own would cost more than the wait.
  if (busy_turns_ == 0) return;
  const uint64_t op = AskDigests(context, read, read.key, {.is_check = true});
  if (op != 0) edits_.BeganCheck(read.key, op);
}

uint64_t Node::Core::AskDigests(OpContext& context, const Coordination& read, std::string_view key,
                                DigestRead::Purpose purpose) {
  if (reads_singly || operations_.full()) return 0;
  const auto choice = DigestRead::ChoiceFor(context, read);
  if (!choice) return 0;
  for (const uint64_t id : std::views::reverse(unsent_reads_)) {
    auto* const others = std::get_if<DigestRead>(operations_.Find(id));
    if (others == nullptr || !others->Takes(read.epoch, *choice)) continue;
    others->Add(key, purpose, read.deadline);
    return id;
  }
  const uint64_t id = unsent_reads_.emplace_back(operations_.NextId());
  Make<DigestRead>(context, id, read.epoch, *choice).Add(key, purpose, read.deadline);
  return id;
}

void Node::Core::SendDigestReads() {
  for (const uint64_t id : unsent_reads_) {
    const auto* const read = std::get_if<DigestRead>(operations_.Find(id));
    if (read != nullptr) read->Send(peers, &effects);
  }
  unsent_reads_.clear();
  edits_.NoteSent();
  if (turn_reads_ > 0) busy_turns_ = turn_reads_ > options_.lone_reads ? busy_turns_ + 1 : 0;
  turn_reads_ = 0;
}

void Node::Core::ReadAlone(OpContext& context, Coordination read, uint64_t program) {
  const auto contested = contested_.extract(read.key);
  if (operations_.full()) {
    counters.Add(Count::kRefusedBusy);
    return opened_.push_back({.key = read.key, .error = TooManyOperations(), .program = program});
  }
  read.op = operations_.NextId();
  read.origin = {.since = context.now.monotonic, .opens_edits = true, .program = program};
  if (read.one_order) {
    const auto dot = lease.Mint();
    if (!dot) {
      return opened_.push_back(
          {.key = read.key, .error = Error{Code::kBusy, "this node is leasing counters"}});
    }
    const uint64_t greater_than =
        std::max<uint64_t>(contested ? contested.mapped() : 0, read.new_round ? 1 : 0);
    auto& made = Make<ElectOp>(std::move(read), lattice::Dot{lease.actor(), *dot}, lease.history(),
                               greater_than);
    return Settle(made.id(), made, made.Begin(context));
  }
  auto& made = Make<GetOp>(std::move(read), wire::GetAction{.all_siblings = true});
  Settle(made.id(), made, made.Begin(context));
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::DigestRequest request) {
  const auto keys = UnpackWords(request.keys);
  const auto is_key = [](std::string_view key) { return storage::DecodeKey(key).has_value(); };
  if (!keys || keys->size() > wire::kDigestKeysMax || !std::ranges::all_of(*keys, is_key)) {
    counters.Add(Count::kRefusedMalformed);
  } else if (operations_.full() || !topology.settled()) {
    // While data moves, some of what this node holds of a key may lie in hints.
    context.Send(from, wire::DigestReply{.op = request.op, .digests = {}});
  } else {
    const uint64_t op = operations_.NextId();
    Make<ServedDigests>(context, op, from, std::move(request));
  }
}

}  // namespace eddy::node
