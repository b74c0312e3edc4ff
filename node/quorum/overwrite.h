// Completes a delete without a context, or such a put in a last-writer-wins bucket. It replaces
// what its coordinator holds, and a coordinator that lags behind does not hold everything that was
// acknowledged. If the quorums overlap, one of the replicas that acknowledge the write holds each
// earlier one, and reports it. The coordinator then writes a second time
// (docs/internals/decisions/key-leader.md). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/hybrid_clock.h"
#include "model/record/record.h"
#include "model/vector_clock/dot.h"

namespace eddy::node {

struct Overwrite {
  std::string_view written;  // the coordinator's record after the write, encoded
  // The coordinator's last dot at that moment. Its later writes follow the overwrite.
  lattice::Dot newest;
  size_t majority = 0;    // of the key's replicas
  size_t unanswered = 0;  // replicas, other than the coordinator, that have not acknowledged it
};

// It mints no dot, so it cannot undo a write that has replaced this one in the meantime.
struct SecondRound {
  std::string record;
  // With this timestamp the put outranks the strings that may have been acknowledged before it. A
  // later put of the same coordinator that has replaced it needs that timestamp too.
  std::optional<Timestamp> raised_to;
  // It assumes that the unanswered replicas hold such a string too. Their replies would tell.
  bool is_guess = false;
};

// `held`: the records that replicas held when the write reached them. nullopt: no second round is
// needed.
std::optional<SecondRound> CompleteOverwrite(const Overwrite& overwrite,
                                             std::span<const std::string> held);

// What a PutOp knows of the two rounds of its overwrite. As constructed, the write is none.
class OverwriteRounds {
 public:
  // `newest`: as in Overwrite.
  void Begin(lattice::Dot newest) {
    newest_ = newest;
    stage_ = Stage::kFirst;
  }
  bool in_first() const { return stage_ == Stage::kFirst || stage_ == Stage::kGuessing; }
  // Its second round rests on a guess, and waits for replies that would settle it.
  bool guesses() const { return stage_ == Stage::kGuessing; }
  // Its second round goes to the others when the store has applied it.
  bool raises() const { return stage_ == Stage::kRaising; }
  bool in_second() const { return stage_ >= Stage::kRaising; }
  lattice::Dot newest() const { return newest_; }

  // A replica has reported what it held.
  void NoteHeld(const std::string& record) {
    if (in_first()) held_.push_back(record);
  }
  bool has_reports() const { return !held_.empty(); }
  // The first round has its quorum. Returns the second one, if that is to begin now. Otherwise
  // the write is done, unless it guesses(), which it does only while it `may_wait` for replies.
  std::optional<SecondRound> Decide(const Overwrite& overwrite, bool may_wait) {
    std::optional<SecondRound> round = CompleteOverwrite(overwrite, held_);
    const bool waits = round && round->is_guess && may_wait;
    if (!round || waits) {
      stage_ = waits ? Stage::kGuessing : Stage::kFirst;
      return std::nullopt;
    }
    stage_ = round->raised_to ? Stage::kRaising : Stage::kSecond;
    held_.clear();
    return round;
  }
  // True, once: it raises(), and the store has answered.
  bool EndRaising() {
    if (!raises()) return false;
    stage_ = Stage::kSecond;
    return true;
  }

 private:
  enum class Stage : uint8_t { kNone, kFirst, kGuessing, kRaising, kSecond };

  Stage stage_ = Stage::kNone;
  lattice::Dot newest_;
  std::vector<std::string> held_;
};

// Whether the value that `read` shows is a plain put, whose coordinator may not have finished.
bool ShowsOverwrite(const lattice::Record& read);

// Whether a replica that held this record when `read` reached it had a winning string first. The
// put that `read` shows may then be raised later. A reader who returned it now would let clients
// see the put, the winner, and the put again.
bool HidesOverwrite(const lattice::Record& read, std::string_view held);

}  // namespace eddy::node
