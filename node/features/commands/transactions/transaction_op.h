// A transaction on keys of linearizable buckets, wherever they lie, at its coordinator, which is
// the first owner of the first key. Each key is a register (model/record/round.h), and so is the
// record of the transaction, so nothing of it lies at the coordinator alone:
//
//   look at each key, and make the record: pending
//     │ ▲
//     │ └── the program needs other keys
//     ▼
//   run the program (node/features/commands/programs/program.h) on what was read
//     │   (on a large collection, until its leader has tried all commands: key_trial.h)
//     ▼
//   each key that it changes is held, with what it is to become ─────┐ a key has changed since, or
//     ▼                                                              │ another transaction holds it
//   look again at each key that it only reads ───────────────────────┤
//     ▼                                                              ▼
//   the record: committed                                    the record is ended, what was held is
//     ▼                                                      let go, and all begins anew
//   answer; then the keys become what they were to, and the record is forgotten (finish_op.h)
//
// Right after the last key was held, all keys are as the transaction has seen them, and what it
// changes nobody else can read or change before the verdict: so it happens at that moment. Whoever
// meets a key that is held finishes the transaction if its coordinator does not.
//
// A transaction waits only for one that began later, and so no two for each other.
//
// A value that says what to ask next: it sends nothing, and knows no node. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/features/commands/programs/program.h"
#include "node/features/commands/transactions/ask.h"
#include "node/features/commands/transactions/key_trial.h"
#include "node/operation.h"
#include "storage/features/voted/intent.h"

namespace eddy::node {

class TransactionOp {
 public:
  static constexpr size_t kKeysMax = 10'000;
  // After so many tries others have changed its keys too often.
  static constexpr uint32_t kTriesMax = 64;
  // Of all that its keys hold.
  static constexpr size_t kSeenBytesMax = size_t{64} << 20;

  struct Key {
    std::string bucket;
    std::string client_key;
    std::string name;         // by which the program knows it
    std::string record = {};  // encoded, as it was seen
    bool seen = false;
    std::string words = {};  // what the program does to it, packed; empty: it only reads
    // Set: it is a large collection, and `record` only serves to guess replies.
    std::optional<KeyTrial> trial = {};
    std::string version = {};  // storage::VersionAt, of `record` as it was seen
    bool is_copied = false;    // `record` has been asked for with all elements
    size_t programs = 1;       // of the group that name it
  };
  struct Follower {
    uint64_t id = 0;
    wire::CommandId command;
    ProgramOutput output = {};  // of this try
  };
  enum class Phase : uint8_t {
    kLooking,
    kRunning,
    kTrying,
    kCopying,
    kMaking,
    kHolding,
    kLookingAgain,
    kDeciding,
    kEnded
  };

  TransactionOp(Coordination coordination, std::string program, bool across_buckets)
      : coordination_(std::move(coordination)),
        program_(std::move(program)),
        across_buckets_(across_buckets) {}

  uint64_t id() const { return coordination_.op; }
  const Coordination& coordination() const { return coordination_; }
  const std::string& program() const { return program_; }
  bool across_buckets() const { return across_buckets_; }
  Phase phase() const { return phase_; }
  // In this try, so that it knows which keys it writes.
  bool has_run() const { return phase_ >= Phase::kMaking; }
  const std::vector<Key>& keys() const { return keys_; }

  // kTooLarge beyond kKeysMax. One that is there already is no other. Before Begin, or while it
  // runs.
  Status AddKey(std::string_view name);

  // Group commit. A follower does nothing itself: its program runs after this one's in the same
  // try, and has the same outcome. False: the two cannot share a try.
  bool Lead(TransactionOp* follower);
  std::span<Follower> followers() { return followers_; }
  bool follows() const { return grouping_ == Grouping::kFollows; }
  // Whether this try has met a conflict on a key that all programs of the group name.
  bool has_common_conflict() const { return common_conflict_; }
  // After a try that has written nothing: gives up its followers and their keys. Each of them is
  // then to be told to StopFollowing.
  std::vector<Follower> DropFollowers();
  // While it runs: likewise for those after the first `count`. Their keys stay, and are only read.
  std::vector<Follower> DropFollowersAfter(size_t count);
  void StopFollowing(bool may_regroup) {
    grouping_ = may_regroup ? Grouping::kOpen : Grouping::kAlone;
  }

  // Whether it may well change something, so that its record is made while it looks; otherwise it
  // is made when it is needed, and who only reads leaves none.
  void ExpectWrites(bool expected) { expects_writes_ = expected; }
  // Begins a try. `record`: names it for ever; the name of one that began earlier is less. `now`:
  // by which its keys expire.
  void Begin(std::string record, WallTime now);
  // When it was run: what it does to its keys, by their names, and what it answers.
  void Ran(const std::map<std::string, std::string>& words, ProgramOutput output);
  // Its own scripts have used this CPU time in one run.
  void NoteScriptTime(Duration used) {
    script_time_ += used;
    if (used >= kTrialRunTimeMax) ++slow_runs_;
  }
  // That time extends its deadline, which therefore does not end a slow script that keeps losing.
  bool MayRunAgain(Duration deadline_default) const {
    return script_time_of_earlier_tries_ < deadline_default && slow_runs_ < kSlowRunsMax;
  }
  // When it was run and lacks keys, which were added.
  void LookOn() { Enter(Phase::kLooking); }
  // While it runs: the trial of a key that is to be treated as a large collection from now on.
  void BeginTrial(std::string_view name);
  // Null: the key is small, or not one of its keys.
  KeyTrial* TrialOf(std::string_view name);
  // When it was run on guessed replies: the leaders of those keys try its commands.
  void TryOn() { Enter(Phase::kTrying); }
  // When it was run, and nothing is to be done.
  void Refuse(Error error);

  // What is to be asked now.
  std::vector<Ask> TakeAsks(MonotonicTime now);
  void Answered(MonotonicTime now, const Ask& ask, wire::ClientReply&& reply);

  // Keys that it waits for since then, and who holds them: somebody has to finish that one if its
  // coordinator does not.
  std::vector<std::pair<std::string, std::string>> TakeMet() { return std::exchange(met_, {}); }

  // When the try has ended: what its client is answered; nullopt: others were in the way, and it is
  // to be tried again.
  const std::optional<wire::ClientReply>& reply() const { return reply_; }
  bool committed() const { return committed_; }
  // Then it begins its next try.
  void PauseUntil(MonotonicTime time) { again_at_ = time; }
  std::optional<MonotonicTime> again_at() const { return again_at_; }
  uint32_t tries() const { return tries_; }
  WallTime now() const { return now_; }
  const std::string& record() const { return record_; }
  ProgramOutput& output() { return output_; }
  // Whether there is, or may be, a record.
  bool has_record() const { return made_ != Step::kIdle; }
  // Those that it holds, or may hold: encoded.
  std::vector<std::string> HeldKeys() const;

 private:
  enum class Step : uint8_t { kIdle, kAsked, kDone };
  enum class Grouping : uint8_t { kOpen, kFollows, kAlone };

  bool MayGroup() const;
  // What its first key is to record, for itself and its followers. Borrowed.
  std::vector<storage::HoldWords::Command> Commands() const;
  // Whether the key takes part in this phase.
  bool IsOfPhase(const Key& key) const;
  void Enter(Phase phase);
  // All that was asked in this phase is answered, and nothing stands in the way.
  void EndPhase();
  Ask AskOf(size_t key) const;
  void AskRecord(MonotonicTime now, std::vector<Ask>* asks);
  void AnsweredByRecord(MonotonicTime now, wire::ClientReply&& reply);
  void AnsweredByKey(MonotonicTime now, size_t key, wire::ClientReply&& reply);
  void NoteSeen(size_t bytes);
  void End(std::optional<wire::ClientReply> reply);
  void EndUnknown(std::string_view why);

  Coordination coordination_;
  std::string program_;
  bool across_buckets_;
  std::vector<Key> keys_;
  std::map<std::string, size_t, std::less<>> places_;  // in keys_, by name
  size_t seen_bytes_ = 0;

  Grouping grouping_ = Grouping::kOpen;
  std::vector<Follower> followers_;
  size_t own_keys_ = 0;         // the first of keys_, while it has followers
  size_t followers_bytes_ = 0;  // of their programs

  Phase phase_ = Phase::kEnded;
  std::string record_;
  WallTime now_;
  uint32_t tries_ = 0;
  uint32_t slow_runs_ = 0;
  Duration script_time_{};
  Duration script_time_of_earlier_tries_{};
  std::vector<Step> steps_;  // by key, of this phase
  size_t next_ = 0;          // no key before it is idle
  size_t open_ = 0;          // asked, and not answered; the record among them
  bool expects_writes_ = true;
  Step made_ = Step::kIdle;  // the record
  Step asked_verdict_ = Step::kIdle;
  uint64_t beats_ = 0;
  bool beat_open_ = false;
  MonotonicTime beat_at_;
  MonotonicTime ask_at_;   // nothing before
  bool conflict_ = false;  // others were in the way
  bool common_conflict_ = false;
  std::optional<Error> refused_;  // nothing was done, and another try would be no better
  bool may_be_committed_ = false;
  std::optional<wire::ClientReply> recorded_;  // an earlier try of the command has ended so

  std::vector<std::pair<std::string, std::string>> met_;
  ProgramOutput output_;
  std::optional<wire::ClientReply> reply_;
  bool committed_ = false;
  std::optional<MonotonicTime> again_at_;
};

}  // namespace eddy::node
