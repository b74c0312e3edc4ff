// Which keys of a bucket have changed after a position, from all members together: a value machine
// that says whom to ask and takes the answers. Who reads the keys by a majority of their owners
// after each page misses no change, whatever happens to the member that was asked for the page: it
// goes on at another one from the page's position.
//
//   Ask ─▶ every member: what came after its place? ─▶ Take ─┐
//   List ─▶ the bucket's keys, where too much was forgotten ─┴▶ Next ─▶ keys, the position behind
//
// Why nothing is missed: each owner of a key notes a change when it takes it. A majority of the
// owners has it, at the latest, when that many have noted it, and whoever reads after the next note
// sees it. So notes may be lost of fewer members than a majority has, and are counted in the
// position; with more the keys are listed again. A member counts no more once the other owners have
// all that it held, and their notes of that were told.
//
// No node sees all writes. Notifications from the coordinator would be lost when it crashes, and a
// log of values on disk would slow every write, with or without subscribers. So each member records
// its changed keys in memory, and a slow subscriber holds only its position. The price is that each
// subscriber does its own reads, up to n for one change. The reads use primary replicas only,
// whatever the bucket's r is, because a fallback node could return an older value and nothing would
// report the key again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "server/api/changes/change_position.h"
#include "server/api/changes/change_question.h"
#include "server/insight/keys/key_walk.h"
#include "storage/features/change_log.h"
#include "wire/client_message.h"

namespace eddy::server {

struct ChangePage {
  std::vector<std::string> keys;  // each once
  // Once they are read.
  ChangePosition behind;
  // From this page on all keys of the bucket come again, since changes may have escaped; and: they
  // have all come. What has not come in between is not there any more.
  bool listing_begins = false;
  bool listing_ended = false;
};

class ChangeTail {
 public:
  // A member answers without news after so long.
  static constexpr std::chrono::milliseconds kHoldMax = std::chrono::seconds(5);
  // How long notes are gathered: those of one change come from several members.
  static constexpr Duration kGather = std::chrono::milliseconds(10);
  // Beyond so many keys that nobody has taken, members are asked no further.
  static constexpr size_t kKeysMax = 4096;

  struct Member {
    NodeId id;
    bool reachable = false;
    std::string machine = {};  // empty: one of its own
  };
  struct Terms {
    std::vector<Member> members;
    size_t majority = 1;              // of a key's owners
    size_t replicas_per_machine = 1;  // the most that one machine holds of any key
  };
  struct Question {
    NodeId to;
    uint64_t number;
    ChangeQuestion question;
  };

  // `since`: nullopt: from now on.
  ChangeTail(storage::ChangesWanted wanted, std::optional<ChangePosition> since,
             std::chrono::milliseconds hold = kHoldMax);

  // What to ask now; each is answered by Take, or by nothing.
  std::vector<Question> Ask(const Terms& terms, MonotonicTime now);
  void Take(NodeId from, uint64_t number, const Result<ChangeAnswer>& said, MonotonicTime now);
  // A page of keys that is to be asked for now; answered by TakeListed.
  std::optional<wire::ClientRequest> List(MonotonicTime now);
  void TakeListed(const wire::ClientReply& reply, MonotonicTime now);

  // Whoever can be reached has said how far it is: no change from now on is missed.
  bool begun() const { return begun_; }
  // Why nothing comes any more: a member does not follow the bucket, or this node stops.
  const std::optional<Error>& refused() const { return refused_; }
  void Refuse(Error error) { refused_ = std::move(error); }
  std::optional<ChangePage> Next(MonotonicTime now);
  // For who asks once, and goes on with another tail: all that there is, as one page. Whether that
  // is worth it now.
  ChangePage TakeAll();
  bool HasPage(MonotonicTime now) const { return lists() ? page_listed_ : HasNotes(now); }
  // Every change that a majority of its key's owners had when this tail began was given, or is in
  // the next page; but for those of which only members that are away have notes.
  bool IsLevel(size_t majority) const;
  bool lists() const { return cursor_.has_value(); }
  // Something is on its way to Next.
  bool busy() const { return !begun_ || !noted_.empty() || cursor_.has_value(); }
  // Behind all that Next has given, and what is no news.
  const ChangePosition& position();
  const storage::ChangesWanted& wanted() const { return wanted_; }

 private:
  struct Source {
    std::optional<storage::ChangePlace> place;
    bool forgot = false;
    bool is_member = false;
    std::string machine = {};  // empty: not known
    bool reachable = false;
    bool has_answered = false;  // in this life of the tail
    uint64_t asked = 0;         // the question's number; 0: none is under way
    MonotonicTime asked_at = {};
    MonotonicTime ask_from = {};
    // Of one that has forgotten something: when that was heard, and since when it is known to be on
    // the other owners.
    MonotonicTime forgot_at = {};
    std::optional<MonotonicTime> equal_at = {};
    MonotonicTime level_at = {};  // all that it had noted then was told
  };

  std::vector<Question> QuestionsTo(const Terms& terms, MonotonicTime now);
  void FollowMembers(const Terms& terms, MonotonicTime now);
  void Forgot(Source* source, MonotonicTime now);
  void ForgetWhatIsMended();
  // The most replicas of one key that the chosen sources can hold.
  size_t ReplicasAmong(bool (*chosen)(const Source&)) const;
  void Note(const std::string& key, MonotonicTime now);
  bool HasNotes(MonotonicTime now) const;
  void BeginListing();
  void CommitPlaces();
  void CommitCursor();

  const storage::ChangesWanted wanted_;
  const std::chrono::milliseconds hold_;
  // Members that have no place yet have it from now on, and have forgotten nothing.
  const bool from_now_;

  std::map<NodeId, Source> sources_;
  size_t replicas_per_machine_ = 1;  // by the last terms
  uint64_t questions_ = 0;
  std::optional<MonotonicTime> asked_first_at_;
  bool begun_ = false;
  std::optional<Error> refused_;

  std::set<std::string> noted_;  // and not taken
  MonotonicTime noted_at_;       // the first of them

  // The listing: as far as it was asked for, while it goes on; what it has found and nobody has
  // taken; whether that is worth a page.
  std::optional<uint64_t> cursor_;
  std::string resume_;  // beside the cursor
  std::vector<std::string> listed_;
  bool page_listed_ = false;
  std::optional<insight::KeyWalk> walk_;  // for the page that was asked for
  uint64_t listings_ = 0;
  uint64_t listing_asked_in_ = 0;
  MonotonicTime list_from_;
  bool announces_listing_ = false;
  bool listed_last_ = false;  // the page before was one

  ChangePosition behind_;
};

}  // namespace eddy::server
