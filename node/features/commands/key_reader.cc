#include "node/features/commands/key_reader.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

#include "node/features/log/database_logs.h"
#include "node/inbox.h"

namespace eddy::node {

void KeyReader::Read(OpContext& context, const Coordination& read, uint64_t run) {
  const std::optional<uint64_t> term = read.logged ? node_.logs.Read(context, read, run) : 0;
  if (!term) return;
  if (read.logged) {
    if (ReadOwnDisk(context, read, run)) return;
    context.counters.Add(Count::kLogQuorumReads);
  }
  // A lone read keeps finding out which replica is quick. But it may ask another one than the rest,
  // and then its edit takes a round of packets and log writes for itself.
  constexpr size_t kBusyTurnsPerLoneRead = 16;
  const bool is_lone =
      ++turn_reads_ <= node_.options.lone_reads && busy_turns_ % kBusyTurnsPerLoneRead == 0;
  if (is_lone || AskDigests(context, read, {.program = run, .term = *term}) == 0) {
    ReadFromQuorum(context, read, run, *term);
  }
}

bool KeyReader::ReadOwnDisk(OpContext& context, const Coordination& read, uint64_t run) {
  // If the disk stays slow, few reads wait to find that out.
  constexpr Duration kLateDiskPause = std::chrono::seconds(2);
  Operations& operations = node_.operations;
  const DatabaseLog& log = node_.logs.Of(read.bucket);
  if (!log.has_all_records() || operations.full() ||
      context.now.monotonic < disk_late_at_ + kLateDiskPause) {
    return false;
  }
  const uint64_t id = operations.NextId();
  operations.Make<ColdRead>(context, id, read, run, &log, &disk_late_at_);
  return true;
}

uint64_t KeyReader::Check(OpContext& context, const Coordination& read) {
  // A message of its own would cost more than the wait.
  return busy_turns_ == 0 ? 0 : AskDigests(context, read, {.is_check = true});
}

bool KeyReader::ReadIfAgreed(OpContext& context, const Coordination& read, uint64_t run) {
  return !context.peers.Silent(kSelf) && AskDigests(context, read, {.program = run}) != 0;
}

bool KeyReader::IsStale(const OpenedKey& opened) const {
  return opened.term != 0 && !node_.logs.IsCurrent(opened.key, opened.term);
}

void KeyReader::Outbid(const std::string& key, uint64_t round) {
  if (promised_rounds_.size() >= node_.options.operations_max) return;
  uint64_t& promised = promised_rounds_[key];
  promised = std::max(promised, round);
}

uint64_t KeyReader::AskDigests(OpContext& context, const Coordination& read,
                               DigestRead::Purpose purpose) {
  Operations& operations = node_.operations;
  if (reads_singly_ || operations.full()) return 0;
  const auto choice = DigestRead::ChoiceFor(context, read);
  // For a command, a read of the only replica costs no more by itself, and can wait for the disk.
  if (!choice || (choice->needed == 0 && !IsAmongIds(purpose.program, kReadRunIds))) return 0;
  for (const uint64_t id : std::views::reverse(unsent_)) {
    auto* const others = operations.Find<DigestRead>(id);
    if (others == nullptr || !others->Takes(read.epoch, *choice)) continue;
    others->Add(read.key, purpose, read.deadline);
    return id;
  }
  const uint64_t id = unsent_.emplace_back(operations.NextId());
  auto& made = operations.Make<DigestRead>(context, id, read.epoch, *choice);
  made.Add(read.key, purpose, read.deadline);
  return id;
}

void KeyReader::Send(const Peers& peers, Effects* effects) {
  for (const uint64_t id : unsent_) {
    if (const auto* const read = node_.operations.Find<DigestRead>(id)) read->Send(peers, effects);
  }
  unsent_.clear();
  if (turn_reads_ > 0) busy_turns_ = turn_reads_ > node_.options.lone_reads ? busy_turns_ + 1 : 0;
  turn_reads_ = 0;
}

void KeyReader::ReadAlone(OpContext& context, Coordination read, uint64_t run) {
  const std::optional<uint64_t> term = read.logged ? node_.logs.Read(context, read, run) : 0;
  if (!term) return;
  if (read.logged) context.counters.Add(Count::kLogQuorumReads);
  ReadFromQuorum(context, std::move(read), run, *term);
}

void KeyReader::ReadFromQuorum(OpContext& context, Coordination read, uint64_t run, uint64_t term) {
  Operations& operations = node_.operations;
  const auto fail = [&](Error error) {
    context.inbox.opened.push_back({.key = read.key, .error = std::move(error), .program = run});
  };
  const auto promised = promised_rounds_.extract(read.key);
  if (operations.full()) {
    context.counters.Add(Count::kRefusedBusy);
    return fail(TooManyOperations());
  }
  const uint64_t id = read.op = operations.NextId();
  // The read for a client's command also serves those behind it, so it has no limit.
  read.origin = {.to = ToEditQueue{run, term},
                 .since = context.now.monotonic,
                 .inherits_timeout = read.origin.HasTimeout()};
  read.any_majority_suffices = read.logged && node_.logs.Of(read.bucket).has_all_records();
  if (!read.one_order) {
    auto& made = operations.Make<GetOp>(std::move(read), wire::GetAction{.all_siblings = true});
    return operations.Settle(id, made, made.Begin(context));
  }
  const auto counter = node_.lease.Mint();
  if (!counter) return fail({Code::kBusy, "this node is leasing counters"});
  const uint64_t greater_than =
      std::max<uint64_t>(promised ? promised.mapped() : 0, read.new_round ? 1 : 0);
  auto& made =
      operations.Make<ElectOp>(std::move(read), lattice::Dot{node_.lease.actor(), *counter},
                               node_.lease.rounds(), greater_than, node_.lease.round_floor());
  operations.Settle(id, made, made.Begin(context));
}

}  // namespace eddy::node
