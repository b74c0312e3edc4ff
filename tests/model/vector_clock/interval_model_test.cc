// Why contexts are made of intervals: one key on three replicas, of which one writes, loses what it
// had not synced, drops the key and gets it back in pieces, or finds its row gone, while messages
// come late or never. A write that two replicas had on disk must then be there, unless a client who
// had seen it replaced it (riak_kv issue 679).
//
// The rule of Eddy is run beside rules that leave out one thing each. Those must lose writes, else
// this test would show nothing.
#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "model/record/record.h"

namespace eddy::lattice {
namespace {

enum class Rule {
  kEddy,
  kVersionVectors,     // a counter claims everything below it
  kHistoryNeverEnds,   // a crash does not begin a history
  kAbsentIsWhatItWas,  // a record that comes back is taken for one that was always there
};

class ModelReplica {
 public:
  ModelReplica(uint64_t number, Rule rule) : actor_{.high = 0, .low = number}, rule_(rule) {}

  const Record& record() const { return now_.record; }

  Dot Put(const CausalContext& seen) {
    const Dot dot{actor_, ++counter_};
    if (now_.record.empty()) now_.remembered_since = dot.counter;
    now_.record.Put(seen, Sibling{.dot = dot, .timestamp = {}, .value = {}}, HistoryNow());
    if (rule_ == Rule::kVersionVectors) {
      CausalContext context = now_.record.context();
      context.Add(Interval{actor_, 0, dot.counter});
      now_.record = *Record::FromParts(std::move(context), now_.record.siblings());
    }
    return dot;
  }

  void Delete(const CausalContext& seen) {
    if (now_.record.empty()) now_.remembered_since = counter_ + 1;
    now_.record.Delete(seen);
  }

  void Join(const Record& record) {
    if (now_.record.empty()) now_.remembered_since = counter_ + 1;
    now_.record.Join(record);
  }

  void Sync() { durable_ = now_; }

  // The machine loses its power. Counters were leased ahead, so some are skipped.
  void Crash() {
    now_ = durable_;
    counter_ += 1000;
    history_.begin = counter_ + 1;
  }

  // The record is gone, and nothing says that it was ever there.
  void Forget() { now_ = durable_ = State(); }

 private:
  struct State {
    Record record;
    uint64_t remembered_since = 0;
  };

  History HistoryNow() const {
    const uint64_t begin = rule_ == Rule::kHistoryNeverEnds ? 1 : history_.begin;
    const uint64_t since = rule_ == Rule::kAbsentIsWhatItWas ? 1 : now_.remembered_since;
    return History{std::max(begin, since)};
  }

  const ActorId actor_;
  const Rule rule_;
  State now_, durable_;
  uint64_t counter_ = 0;
  History history_;
};

class Run {
 public:
  Run(uint64_t seed, Rule rule)
      : random_(seed),
        replicas_{ModelReplica(1, rule), ModelReplica(2, rule), ModelReplica(3, rule)} {}

  bool LosesAnAcknowledgedWrite() {
    for (int step = 0; step < 60; ++step) Step(random_.Below(100));
    Record healed;
    for (const ModelReplica& replica : replicas_) healed.Join(replica.record());
    for (const auto& [to, record] : late_) healed.Join(record);
    for (const Sibling& sibling : healed.siblings()) acknowledged_.erase(sibling.dot);
    return !acknowledged_.empty();
  }

 private:
  static constexpr size_t kReplicas = 3, kAcknowledgementsNeeded = 2;

  void Step(uint64_t draw) {
    const size_t i = random_.Below(kReplicas);
    if (draw < 40) return Write(i);
    if (draw < 60) return Read(i);
    if (draw < 72) return DeliverLate();
    if (draw < 82) return replicas_[i].Crash();
    if (draw < 87) return DropAndAcquire(i);
    // One disk may rot as often as it likes: every acknowledged write is on another one too.
    if (draw < 90) return replicas_[0].Forget();
    replicas_[i].Sync();
  }

  void Write(size_t i) {
    const CausalContext seen =
        random_.Chance(7, 10) ? clients_[random_.Below(clients_.size())] : CausalContext();
    std::erase_if(acknowledged_, [&](const Dot& dot) { return seen.Covers(dot); });
    const bool deletes = random_.Chance(1, 5);
    Dot dot;
    if (deletes) {
      replicas_[i].Delete(seen);
    } else {
      dot = replicas_[i].Put(seen);
    }
    const Record record = replicas_[i].record();
    size_t acknowledgements = 0;
    for (size_t j = 0; j < kReplicas; ++j) {
      if (j == i) continue;
      const uint64_t draw = random_.Below(10);
      if (draw < 6) {
        replicas_[j].Join(record);
        replicas_[j].Sync();
        ++acknowledgements;
      } else if (draw < 9) {
        late_.emplace_back(j, record);
      }
    }
    if (random_.Chance(1, 2)) {
      replicas_[i].Sync();
      ++acknowledgements;
    }
    if (!deletes && acknowledgements >= kAcknowledgementsNeeded) acknowledged_.insert(dot);
  }

  // A quorum read: the client has then seen what the two of them hold.
  void Read(size_t i) {
    CausalContext& client = clients_[random_.Below(clients_.size())];
    client.Join(replicas_[i].record().context());
    client.Join(replicas_[(i + 1) % kReplicas].record().context());
  }

  void DeliverLate() {
    if (late_.empty()) return;
    const auto message = late_.begin() + static_cast<std::ptrdiff_t>(random_.Below(late_.size()));
    replicas_[message->first].Join(message->second);
    replicas_[message->first].Sync();
    late_.erase(message);
  }

  // The partition is handed over and dropped, and later comes back, perhaps from one who is behind.
  void DropAndAcquire(size_t i) {
    for (ModelReplica& replica : replicas_) {
      if (&replica == &replicas_[i]) continue;
      replica.Join(replicas_[i].record());
      replica.Sync();
    }
    replicas_[i].Forget();
    if (random_.Chance(1, 2)) {
      replicas_[i].Join(replicas_[(i + 1 + random_.Below(2)) % kReplicas].record());
      replicas_[i].Sync();
    }
  }

  Random random_;
  std::array<ModelReplica, kReplicas> replicas_;
  std::array<CausalContext, 3> clients_;
  std::vector<std::pair<size_t, Record>> late_;
  std::set<Dot> acknowledged_;  // and not replaced by a client who had seen them
};

constexpr uint64_t kSeeds = 20'000;

// The first seed that loses a write, or kSeeds.
uint64_t FirstLoss(Rule rule) {
  uint64_t seed = 0;
  while (seed < kSeeds && !Run(seed, rule).LosesAnAcknowledgedWrite()) ++seed;
  return seed;
}

TEST(IntervalModel, TheRuleLosesNoAcknowledgedWrite) {
  const uint64_t seed = FirstLoss(Rule::kEddy);
  EXPECT_EQ(seed, kSeeds) << "seed " << seed << " loses a write";
}

TEST(IntervalModel, PlainVersionVectorsWouldLoseSome) {
  EXPECT_LT(FirstLoss(Rule::kVersionVectors), kSeeds);
}

TEST(IntervalModel, AHistoryThatOutlivedACrashWouldLoseSome) {
  EXPECT_LT(FirstLoss(Rule::kHistoryNeverEnds), kSeeds);
}

TEST(IntervalModel, ARecordTakenForOneThatWasAlwaysThereWouldLoseSome) {
  EXPECT_LT(FirstLoss(Rule::kAbsentIsWhatItWas), kSeeds);
}

}  // namespace
}  // namespace eddy::lattice
