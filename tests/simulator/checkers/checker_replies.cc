// What clients are told, held against what was written and what they were told before: the promises
// of tests/simulator/checkers/checker.h, each in its own function.
#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/numbered_value.h"
#include "node/routing/bucket.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/checkers/checker.h"

namespace eddy::sim {

namespace {

// The order in which an `lww` bucket's readers choose.
bool WinsOver(Timestamp a_time, const lattice::Dot& a, Timestamp b_time, const lattice::Dot& b) {
  return std::tie(a_time, a) > std::tie(b_time, b);
}

}  // namespace

void Checker::WriteDone(uint64_t number, Operation* operation, const wire::ClientReply& reply) {
  Key& key = keys_[operation->key.value];
  const auto context = TokenContext(operation->key, reply.context);
  if (!context) return Fail(fmt::format("{}: a context that cannot be read", Name(number)));
  Fact fact = FactOf(number, *operation, reply, *context);
  fact.whole = true;

  if (operation->kind == Kind::kDelete) {
    fact.context.Join(operation->seen);
    if (operation->blind) {
      // Which of several it was nobody says.
      const auto first = std::ranges::lower_bound(key.sweeps, operation->at, {},
                                                  [](const auto& sweep) { return sweep.first; });
      const bool has_one_round = key.sweeps.end() - first == 1;
      // The reply counts the primary replicas of the last round, and a sloppy first one may have
      // had fewer.
      if (has_one_round || !operation->quorum.sloppy) CheckDeleted(number, *operation, reply);
      if (!has_one_round) return;
      fact.context.Join(first->second);
    }
    if (!fact.context.empty()) AddFact(operation->key, std::move(fact));
    return;
  }

  if (operation->writes.empty()) {
    return Fail(fmt::format("{}: acknowledged, and never applied", Name(number)));
  }
  CheckCopies(number, *operation);
  // An empty context says nothing of which dot it was; with several attempts there can be several.
  if (fact.context.empty() && operation->writes.size() == 1) {
    const Write& write = key.writes[operation->writes[0]];
    fact.context = write.seen;
    fact.context.Add({write.dot.actor, write.dot.counter - 1, write.dot.counter});
  }
  if (fact.context.empty()) return;
  for (const uint32_t index : operation->writes) {
    if (fact.context.Covers(key.writes[index].dot)) fact.shown.push_back(key.writes[index].dot);
  }
  if (fact.shown.empty()) {
    return Fail(fmt::format("{}: its context does not hold its own dot", Name(number)));
  }
  const bool lww = BucketOf(operation->key).conflict == node::Conflict::kLastWriter;
  for (const uint32_t index : key.live) {
    const Write& write = key.writes[index];
    if (write.operation != number && fact.context.Covers(write.dot) && !(operation->blind && lww) &&
        !operation->seen.Covers(write.dot)) {
      return Fail(fmt::format("{}: its context claims {} ({}), which its client has not seen",
                              Name(number), Describe(write.dot), Name(write.operation)));
    }
  }
  AddFact(operation->key, std::move(fact));
}

void Checker::CheckDeleted(uint64_t number, const Operation& operation,
                           const wire::ClientReply& reply) {
  const Key& key = keys_[operation.key.value];
  const uint8_t owners = OwnersBehind(operation, reply);
  for (const Fact& fact : key.facts) {
    if (!MustMeet("a delete removes what was acknowledged", fact, operation, owners)) continue;
    for (const lattice::Dot& dot : fact.shown) {
      const Write* const write = Find(operation.key, dot);
      if (write->replaced || key.reaped.Covers(dot) || write->expires_at <= Fastest(world_->now))
        continue;
      return Fail(
          fmt::format("{}: acknowledged, and has left {}, which {} was told before it began",
                      Name(number), Describe(dot), Name(fact.operation)));
    }
  }
}

void Checker::CheckCopies(uint64_t number, const Operation& operation) {
  const Key& key = keys_[operation.key.value];
  const bool syncs = BucketOf(operation.key).durability.value_or(storage::Durability::kSync) ==
                     storage::Durability::kSync;
  const bool may_be_gone =
      AllLossesOf(operation.key) != operation.all_losses || key.rots > 0 || !key.reaped.empty();
  if (!copies_now_ || !syncs) return;
  if (!world_->rules.ChecksData("a put is on w machines and in w_zones zones",
                                !may_be_gone && !Moves(operation.key))) {
    return;
  }
  std::vector<lattice::Dot> dots;
  for (const uint32_t index : operation.writes) dots.push_back(key.writes[index].dot);
  const Copies copies = copies_now_(operation.key, dots);
  const size_t needed = std::min<size_t>(operation.quorum.w, copies.machines_listed / 2 + 1);
  const Duration patience = std::min(plan_.node.stand_in_after, plan_.workload.deadline.least / 2);
  const bool has_not_waited = operation.attempts == 1 && world_->now - operation.time < patience;
  const bool needs_zones = BucketOf(operation.key).w_zones > 1 ||
                           (operation.quorum.w > 1 && plan_.zones > 1 &&
                            world_->rules.Checks("a put waits for a zone that answers",
                                                 copies.all_zones_answer && has_not_waited));
  if (needs_zones && copies.zones_holding < 2) {
    Fail(fmt::format("{}: acknowledged when it was in one zone", Name(number)));
  }
  if (plan_.machine_of.empty() || copies.machines_holding >= needed) return;
  Fail(fmt::format("{}: acknowledged when it was on {} machines, where {} are needed", Name(number),
                   copies.machines_holding, needed));
}

bool Checker::ShowsAll(const Operation& operation) const {
  return operation.all_siblings || BucketOf(operation.key).conflict == node::Conflict::kSiblings;
}

void Checker::ReadDone(uint64_t number, Operation* operation, const wire::ClientReply& reply) {
  const auto seen = TokenContext(operation->key, reply.context);
  if (!seen) return Fail(fmt::format("{}: a context that cannot be read", Name(number)));
  if (seen->empty() &&
      world_->rules.ChecksData("only a primary replica reports a key as absent",
                               !Moves(operation->key) && !MeetsMove(*operation)) &&
      reply.primaries == 0) {
    Fail(fmt::format("{}: reports the key as absent, and no primary replica has said so",
                     Name(number)));
  }
  world_->rules.ChecksData("a read hides no value that its context covers");
  CheckShown(number, *operation, reply, *seen);
  CheckConcurrent(number, *operation, reply);
  if (ShowsAll(*operation)) {
    CheckNothingForgotten(number, *operation, reply, *seen);
  } else {
    CheckLastWriter(number, *operation, reply, *seen);
  }
  CheckNotBehind(number, *operation, reply, *seen);
  if (!violation_.empty() || seen->empty()) return;

  Key& key = keys_[operation->key.value];
  Fact fact = FactOf(number, *operation, reply, *seen);
  fact.whole = ShowsAll(*operation);
  for (const wire::ShownSibling& sibling : reply.siblings) fact.shown.push_back(sibling.dot);
  for (const uint32_t index : key.expiring) {
    const Write& write = key.writes[index];
    if (write.expires_at <= Fastest(world_->now)) fact.shown.push_back(write.dot);
  }
  AddFact(operation->key, std::move(fact));
}

void Checker::CheckShown(uint64_t number, const Operation& operation,
                         const wire::ClientReply& reply, const lattice::CausalContext& seen) {
  if (!ShowsAll(operation) && reply.siblings.size() > 1) {
    Fail(fmt::format("{}: shows {} values of an lww bucket", Name(number), reply.siblings.size()));
  }
  for (size_t i = 0; i < reply.siblings.size(); ++i) {
    const wire::ShownSibling& sibling = reply.siblings[i];
    const Write* write = Find(operation.key, sibling.dot);
    if (write == nullptr || OperationOfValue(sibling.value) != write->operation ||
        sibling.value.size() != operations_[write->operation].value_bytes ||
        (sibling.timestamp != write->timestamp &&
         std::ranges::count(write->raised, sibling.timestamp) == 0) ||
        sibling.expires_at != write->expires_at) {
      return Fail(fmt::format("{}: shows {}, which was never written so", Name(number),
                              Describe(sibling.dot)));
    }
    if (!seen.Covers(sibling.dot)) {
      Fail(fmt::format("{}: shows {} and has not seen it", Name(number), Describe(sibling.dot)));
    }
    if (i > 0 && !(reply.siblings[i - 1].dot < sibling.dot)) {
      Fail(fmt::format("{}: siblings out of order", Name(number)));
    }
    if (sibling.expires_at <= Slowest(operation.time)) {
      Fail(fmt::format("{}: shows {}, which has expired on every clock", Name(number),
                       Describe(sibling.dot)));
    }
  }
}

void Checker::CheckConcurrent(uint64_t number, const Operation& operation,
                              const wire::ClientReply& reply) {
  for (const wire::ShownSibling& later : reply.siblings) {
    const Write* write = Find(operation.key, later.dot);
    if (write == nullptr) continue;
    for (const wire::ShownSibling& earlier : reply.siblings) {
      if (earlier.dot != later.dot && write->seen.Covers(earlier.dot)) {
        return Fail(fmt::format("{}: shows {} beside {}, whose writer had seen it", Name(number),
                                Describe(earlier.dot), Describe(later.dot)));
      }
    }
  }
}

void Checker::CheckNothingForgotten(uint64_t number, const Operation& operation,
                                    const wire::ClientReply& reply,
                                    const lattice::CausalContext& seen) {
  const Key& key = keys_[operation.key.value];
  for (const uint32_t index : key.live) {
    const Write& write = key.writes[index];
    if (!seen.Covers(write.dot) || write.expires_at <= Fastest(world_->now)) continue;
    const bool shown = std::ranges::any_of(reply.siblings, [&](const wire::ShownSibling& sibling) {
      return sibling.dot == write.dot;
    });
    if (!shown) {
      return Fail(fmt::format(
          "{}: claims to have seen {} ({}), which no client replaced, and does not show it",
          Name(number), Describe(write.dot), Name(write.operation)));
    }
  }
}

void Checker::CheckLastWriter(uint64_t number, const Operation& operation,
                              const wire::ClientReply& reply, const lattice::CausalContext& seen) {
  const Key& key = keys_[operation.key.value];
  const Write* greatest = nullptr;
  for (const uint32_t index : key.live) {
    const Write& write = key.writes[index];
    if (!seen.Covers(write.dot)) continue;
    if (greatest == nullptr ||
        WinsOver(write.timestamp, write.dot, greatest->timestamp, greatest->dot)) {
      greatest = &write;
    }
  }
  if (greatest == nullptr) return;
  if (reply.siblings.size() == 1) {
    const wire::ShownSibling& shown = reply.siblings[0];
    if (WinsOver(greatest->timestamp, greatest->dot, shown.timestamp, shown.dot)) {
      Fail(fmt::format("{}: shows {}, but {} is later", Name(number), Describe(shown.dot),
                       Describe(greatest->dot)));
    }
    return;
  }
  // Nothing shows if the winner has expired, be it one that a write of unknown outcome meant to
  // replace.
  const WallTime fastest = Fastest(world_->now);
  const bool expired = std::ranges::any_of(key.expiring, [&](uint32_t index) {
    const Write& write = key.writes[index];
    const Timestamp latest =
        write.raised.empty() ? write.timestamp : std::ranges::max(write.raised);
    return write.expires_at <= fastest && seen.Covers(write.dot) &&
           !WinsOver(greatest->timestamp, greatest->dot, latest, write.dot);
  });
  if (!expired) {
    Fail(fmt::format("{}: claims to have seen {} ({}), which no client replaced, and shows nothing",
                     Name(number), Describe(greatest->dot), Name(greatest->operation)));
  }
}

void Checker::CheckNotBehind(uint64_t number, const Operation& operation,
                             const wire::ClientReply& reply, const lattice::CausalContext& told) {
  const Key& key = keys_[operation.key.value];
  if (!key.reapings.empty())
    world_->rules.ChecksData("a value stays deleted without its tombstone");
  for (const wire::ShownSibling& sibling : reply.siblings) {
    for (const auto& [at, tombstone] : key.reapings) {
      if (at < operation.at && tombstone.Covers(sibling.dot)) {
        return Fail(fmt::format("{}: shows {} again, whose tombstone was reaped", Name(number),
                                Describe(sibling.dot)));
      }
    }
  }
  const uint8_t owners = OwnersBehind(operation, reply);
  lattice::CausalContext seen = told;
  seen.Join(key.reaped);
  for (const Fact& fact : key.facts) {
    if (!MustMeet("a read shows earlier writes and deletes", fact, operation, owners)) continue;
    if (!seen.Covers(fact.context)) {
      return Fail(fmt::format("{}: has seen {}, but {} was told {} before it began", Name(number),
                              Describe(seen), Name(fact.operation), Describe(fact.context)));
    }
    if (!fact.whole) continue;
    for (const wire::ShownSibling& sibling : reply.siblings) {
      const bool gone = fact.context.Covers(sibling.dot) &&
                        std::ranges::find(fact.shown, sibling.dot) == fact.shown.end();
      if (gone) {
        return Fail(fmt::format("{}: shows {} again, which was gone when {} ended", Name(number),
                                Describe(sibling.dot), Name(fact.operation)));
      }
    }
  }
}

bool Checker::MustMeet(std::string_view rule, const Fact& fact, const Operation& operation,
                       uint8_t owners) const {
  const uint8_t n = std::max(fact.n, operation.quorum.n);
  const uint8_t asked = operation.kind == Kind::kGet ? operation.quorum.r : operation.quorum.w;
  if (fact.at > operation.at || fact.strength + asked <= n) return false;
  const uint64_t strength = StrengthOf(operation.key, fact);
  return world_->rules.ChecksData(rule, strength > 0 && strength + owners > n);
}

uint8_t Checker::OwnersBehind(const Operation& operation, const wire::ClientReply& reply) const {
  if (Moves(operation.key)) return reply.primaries >= reply.needed ? 1 : 0;
  const node::Quorum& quorum = operation.quorum;
  return std::min(reply.primaries, operation.kind == Kind::kGet ? quorum.r : quorum.w);
}

Checker::Fact Checker::FactOf(uint64_t number, const Operation& operation,
                              const wire::ClientReply& reply, lattice::CausalContext context) {
  const node::Quorum& quorum = operation.quorum;
  const bool reads = operation.kind == Kind::kGet;
  const uint8_t owners = OwnersBehind(operation, reply);
  return Fact{.operation = number,
              .at = ++clock_,
              .context = std::move(context),
              .shown = {},
              .whole = false,
              .owners = owners,
              .strength = reads ? owners : quorum.w,
              .n = quorum.n,
              .losses = operation.losses,
              .all_losses = operation.all_losses,
              .rots = operation.rots,
              .outdated_at = 0};
}

uint64_t Checker::StrengthOf(KeyIndex key, const Fact& fact) const {
  const uint64_t lost = LossesOf(key, fact.n) - fact.losses;
  const uint64_t rotted = keys_[key.value].rots - fact.rots;
  // Of those that have it still, one has to have it whole.
  const auto of = [&](uint64_t holders, uint64_t losses) {
    return holders > losses + rotted ? holders - losses : 0;
  };
  const uint64_t owners = of(fact.owners, lost);
  if (!hints_delivered_) return owners;
  return std::max(owners, of(fact.strength, AllLossesOf(key) - fact.all_losses));
}

// One fact makes another superfluous if whoever heeds it heeds both.
void Checker::AddFact(KeyIndex key_index, Fact fact) {
  if (write_observer_ && operations_[fact.operation].kind != Kind::kGet) {
    write_observer_(sim_keys_[key_index.value].encoded, fact.context, fact.shown);
  }
  Key& key = keys_[key_index.value];
  const auto says_all_of = [](const Fact& a, const Fact& b) {
    if (a.n != b.n || a.owners + a.losses < b.owners + b.losses ||
        a.strength + a.all_losses < b.strength + b.all_losses ||
        a.owners + a.rots < b.owners + b.rots || a.strength + a.rots < b.strength + b.rots) {
      return false;
    }
    if (!a.context.Covers(b.context)) return false;
    if (!b.whole) return true;
    return a.whole && std::ranges::none_of(a.shown, [&](const lattice::Dot& dot) {
             return b.context.Covers(dot) && std::ranges::find(b.shown, dot) == b.shown.end();
           });
  };
  const uint64_t oldest_read =
      key.reads_since.empty() ? fact.at : std::ranges::min(key.reads_since);
  std::erase_if(key.facts, [&](const Fact& old) {
    return old.outdated_at != 0 && old.outdated_at < oldest_read;
  });
  for (Fact& old : key.facts) {
    if (old.outdated_at != 0) continue;
    if (says_all_of(old, fact)) return;
    if (says_all_of(fact, old)) old.outdated_at = fact.at;
  }
  key.facts.push_back(std::move(fact));
}

void Checker::CheckFinal(KeyIndex key_index, std::string_view encoded) {
  const auto record = storage::DecodeRecord(encoded);
  if (!record) return Fail("a replica holds bytes that are no record");
  // An interval opens when an actor first writes a key, and when a history begins anew, each time
  // once for every put that was under way then, and at no other time: contexts do not grow with
  // the number of writes. But what was reaped is known by what clients remember of it alone, of
  // which each has seen another part: then there are no more intervals than writes for them to end
  // at.
  const Key& key = keys_[key_index.value];
  std::map<ActorId, uint64_t> intervals;
  for (const lattice::Interval& interval : record->context().intervals()) {
    // A client that has given an attempt up may have several under way.
    uint64_t most =
        (1 + histories_) * plan_.workload.clients * uint64_t{plan_.workload.attempts_max};
    if (!key.reaped.empty()) {
      const auto written = std::ranges::count_if(
          key.writes, [&](const Write& write) { return write.dot.actor == interval.actor; });
      most = std::max(most, static_cast<uint64_t>(written));
    }
    if (++intervals[interval.actor] > most) {
      return Fail(fmt::format("a context has grown beyond {} intervals of an actor: {}", most,
                              Describe(record->context())));
    }
  }
  for (const lattice::Sibling& sibling : record->siblings()) {
    if (Find(key_index, sibling.dot) == nullptr) {
      Fail(fmt::format("a replica holds {}, which no client wrote", Describe(sibling.dot)));
    }
  }
}

}  // namespace eddy::sim
