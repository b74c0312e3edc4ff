// Busy Redis and HTTP connections take turns while the node has a quiet one. Every queue behind the
// parser serves its requests in order, so a quiet client waits for all work in flight. This class
// bounds that work:
//
//   free ── busy, beside a quiet client ──▶ in line ──▶ has its turn ── all answered ──▶ free
//
// Work is counted in units of about one small command. The turns share a budget, which grows for as
// long as that makes them hardly slower, as with a slow disk or a distant leader.
//
// No socket and no clock: time is passed in. Loop thread only.
//
// Priorities in those queues would not help, because a read has to wait for the vote on the writes
// that ran before it. Nor would a limit for each event-loop iteration, as in Redis: parsing is
// cheap, so the queues would fill during one vote.
//
// A unit is one command, 1 KiB of its request or of the connection's usual reply, or eight
// arguments. A quiet connection has at most 32 units in flight, and a busy one has recently sent
// 2,048 beyond that. A turn is at least 64 units or one command, and ends with its last reply or
// after 100 ms.
//
//   - Turns apply only for a second after a quiet client's command. Small batches cost more for
//     each command, so a loader that delays nobody keeps its large ones. An occasional pipeline is
//     never divided.
//   - All busy connections share one budget, so fifty loaders delay a quiet client no more than
//     four.
//   - The budget follows the time of a turn. A fixed one would stop a loader almost completely on a
//     slow disk or with a distant leader. The node regularly times the smallest turn by itself, and
//     lets turns grow and overlap until they take 1.5 times as long.
//
// A node knows only its own clients. A loader at a node without quiet clients is not limited, and
// neither are native clients. One command, transaction or script is never divided here,
// and a costly one with a short request and reply counts as one unit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "base/time.h"

namespace eddy::server {

class ClientTurns {
 public:
  // In units.
  struct Limits {
    size_t light = 0;  // a connection may have so many in flight, and still be quiet
    size_t burst = 0;  // it is busy after so many beyond that
    size_t turn = 0;   // the smallest turn
  };
  struct Command {
    size_t bytes = 0;
    size_t words = 0;
    size_t queued = 0;        // the commands that an EXEC runs
    size_t unanswered = 0;    // earlier commands of its connection
    size_t bytes_behind = 0;  // of input
  };

  class Connection {
   public:
    // Borrows the turns. `wake` is called when its turn comes, perhaps from inside MayRun.
    Connection(ClientTurns* turns, std::function<void()> wake)
        : turns_(*turns), wake_(std::move(wake)) {}
    ~Connection();
    Connection(const Connection&) = delete;
    Connection& operator=(const Connection&) = delete;

    // False: ask again after the next reply, or when it is woken.
    [[nodiscard]] bool MayRun(MonotonicTime now, const Command& command);
    // All its input has run, and it waits for so many replies.
    void NoteWaiting(MonotonicTime now, size_t unanswered);
    // So many more commands are answered, with about so many bytes in total.
    void NoteReplies(size_t commands, size_t bytes);
    // Call it when no reply is due any more.
    void EndTurn(MonotonicTime now);
    bool has_turn() const { return granted_ > 0; }
    bool has_used_turn() const { return used_ > 0; }

   private:
    friend class ClientTurns;

    bool TakeFromTurn(MonotonicTime now, size_t units, size_t unanswered);
    bool IsBusy(MonotonicTime now);

    ClientTurns& turns_;
    std::function<void()> wake_;
    size_t reply_bytes_ = 0;  // of its last commands, on average
    size_t last_units_ = 0;
    size_t excess_ = 0;  // recent units beyond Limits::light
    MonotonicTime excess_at_;
    bool is_in_line_ = false;
    // Of its turn.
    size_t granted_ = 0;
    size_t used_ = 0;
    MonotonicTime began_at_;
    uint64_t period_ = 0;
  };

  ClientTurns();

  // Ends the turns that take too long, and empties the line when the quiet clients have gone.
  void Tick(MonotonicTime now);
  uint64_t turns_taken() const { return turns_taken_; }

  Limits limits;

 private:
  void Grant(MonotonicTime now);
  void Release(Connection* connection);
  void Adapt(Duration turn_took);
  bool is_probing() const;

  MonotonicTime quiet_until_ = MonotonicTime::min();
  std::deque<Connection*> line_;
  std::vector<Connection*> running_;  // oldest first
  size_t granted_ = 0;                // to those
  uint64_t turns_taken_ = 0;

  // The budget is constant during a period. Some periods probe, with only the smallest turn.
  size_t budget_ = 0;
  uint64_t period_ = 0;
  int64_t samples_ = 0;
  Duration samples_took_{};
  Duration smallest_takes_{};
};

}  // namespace eddy::server
