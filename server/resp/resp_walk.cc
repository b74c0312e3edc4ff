// The commands that walk the keys of a database, over all nodes: SCAN and its kin. Pages come from
// the owners of each part of the ring (node/requests/key_page.h), and what they name is looked at,
// since it may be deleted.
#include "server/resp/resp_walk.h"

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/glob.h"
#include "model/types/reply.h"
#include "node/bucket.h"
#include "ring/token.h"
#include "server/resp/resp_access.h"
#include "server/resp/resp_handlers.h"
#include "server/resp/resp_steps.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;

// So many parts of the ring are asked for at once, when there is much to come.
constexpr size_t kAtOnceMax = 32;
// So many keys are looked at, or deleted, at once.
constexpr size_t kLooksMax = 256;

// One SCAN ends after about so many keys, also where none matches.
constexpr size_t kScannedMax = 10'000;

struct Wanted {
  std::string pattern = "*";
  std::string type;  // empty: any
  size_t count = 10;
  std::function<bool(std::string_view key)> visible = {};  // to who asks; null: every key
};

wire::ClientRequest List(uint32_t database, uint64_t cursor, size_t limit) {
  wire::ClientRequest request;
  request.bucket = node::BucketTable::RedisBucket(database);
  request.key = "*";
  request.action = wire::ListAction{
      .cursor = cursor,
      .limit = static_cast<uint32_t>(std::clamp<size_t>(limit, 1, wire::kListLimitMax))};
  return request;
}

constexpr unsigned kCursorBits = 52;
constexpr unsigned kInSlotBits = kCursorBits - ring::kSlotBits;

// Where the keys of a database lie, as cursors: all over the ring, or in one slot (ring/token.h).
struct Stretch {
  uint64_t begin = 0;
  uint64_t end = uint64_t{1} << kCursorBits;
};
Stretch StretchOf(uint32_t database) {
  if (database == 0) return {};
  const std::string bucket = node::BucketTable::RedisBucket(database);
  const uint64_t slot = ring::SlotOf(ring::TokenOf(bucket, ""));
  return {.begin = (slot << kInSlotBits) + 1, .end = ((slot + 1) << kInSlotBits) + 1};
}

// Where the parts of the ring begin, of which there are 2^bits, as cursors; the first is 0.
uint64_t CursorOfPart(unsigned bits, uint64_t part) {
  return part == 0 ? 0 : (part << (kCursorBits - bits)) + 1;
}

// The cursors at which pages can be asked for side by side, from this one on.
std::vector<uint64_t> CursorsFrom(const ring::Layout& layout, uint32_t database, uint64_t cursor,
                                  size_t count) {
  const Stretch stretch = StretchOf(database);
  std::vector<uint64_t> cursors = {std::max(cursor, stretch.begin)};
  if (stretch.begin != 0) return cursors;
  const unsigned bits = layout.partition_bits();
  uint64_t part = 0;
  while (part < layout.partition_count() && CursorOfPart(bits, part) <= cursor) ++part;
  for (; cursors.size() < count && part < layout.partition_count(); ++part) {
    cursors.push_back(CursorOfPart(bits, part));
  }
  return cursors;
}

// A place in the walk, and what was found on the way there.
struct Walk {
  uint32_t database = 0;
  uint64_t cursor = 0;
  uint64_t end = 0;  // a cursor, too
  size_t at_once = 1;
  size_t passed = 0;  // keys in the pages so far, wanted or not; a full page counts as such
  size_t passed_max = SIZE_MAX;     // then it ends, whatever it has found
  bool wraps = false;               // goes on at the beginning, once
  std::vector<std::string> listed;  // since the last look
  std::vector<std::string> found;
  size_t shown_max = SIZE_MAX;  // of those

  // Pages grow while they hold nothing: deleted keys, or those of other patterns and buckets.
  size_t PageFor(const Wanted& wanted) const {
    return std::clamp<size_t>(std::max(wanted.count, passed - found.size()), 1,
                              wire::kListLimitMax);
  }
  bool AtEnd() const { return cursor == 0 || (end != 0 && cursor >= end); }
};

// Takes the pages in their order, as far as they follow each other.
void TakePages(const std::vector<wire::ClientReply>& pages, const std::vector<uint64_t>& cursors,
               const Wanted& wanted, Walk* walk) {
  walk->cursor = cursors[0];
  const size_t page = walk->PageFor(wanted);
  const size_t enough = std::max(page, wanted.count);
  for (size_t i = 0; i < pages.size() && walk->cursor == cursors[i]; ++i) {
    types::ReplyReader reader(pages[i].result);
    const auto values = reader.Next();
    const auto next = reader.Next();
    while (const auto key = reader.Next()) {
      if (!GlobMatches(wanted.pattern, key->text)) continue;
      if (wanted.visible == nullptr || wanted.visible(key->text)) {
        walk->listed.emplace_back(key->text);
      }
    }
    walk->cursor = next ? static_cast<uint64_t>(next->number) : 0;
    // Only a full page ends within a slot.
    const bool is_full =
        walk->cursor != 0 && (walk->cursor - 1) % (uint64_t{1} << kInSlotBits) != 0;
    walk->passed += is_full || !values ? page : static_cast<size_t>(values->number - 1);
    if (walk->cursor >= StretchOf(walk->database).end) walk->cursor = 0;
    if (walk->cursor == 0 || walk->listed.size() + walk->found.size() >= enough) break;
  }
  walk->at_once = std::min(2 * walk->at_once, kAtOnceMax);
}

// Moves what is there, and of the type that is wanted, from `listed` to `found`.
void TakeLooks(const std::vector<wire::ClientReply>& looks, const Wanted& wanted, Walk* walk) {
  for (size_t i = 0; i < looks.size(); ++i) {
    const auto type = types::ReplyReader(looks[i].result).Next();
    const bool there = type && type->text != "none";
    if (there && (wanted.type.empty() || type->text == wanted.type)) {
      walk->found.push_back(std::move(walk->listed[i]));
    }
  }
  walk->listed.erase(walk->listed.begin(),
                     walk->listed.begin() + static_cast<std::ptrdiff_t>(looks.size()));
}

// One question about each of the first keys that were listed.
std::vector<wire::ClientRequest> AboutListed(Way* way, const Walk& walk, std::string_view command) {
  std::vector<wire::ClientRequest> requests;
  for (size_t i = 0; i < std::min(walk.listed.size(), kLooksMax); ++i) {
    requests.push_back(way->Command(walk.listed[i], {command}));
  }
  return requests;
}

// --- Commands

void AnswerScan(Way* way, const Walk& walk) {
  way->Finish([&](RespWriter* writer) {
    writer->Array(2);
    writer->Bulk(std::to_string(walk.cursor));
    writer->Array(walk.found.size());
    for (const std::string& key : walk.found) writer->Bulk(key);
  });
}

void AnswerKeys(Way* way, const Walk& walk) {
  way->Finish([&](RespWriter* writer) {
    const size_t shown = std::min(walk.found.size(), walk.shown_max);
    writer->Array(shown);
    for (size_t i = 0; i < shown; ++i) writer->Bulk(walk.found[i]);
  });
}

void AnswerSize(Way* way, const Walk& walk) {
  way->Integer(static_cast<int64_t>(walk.found.size()));
}

// All of them up to so many; behind that it is reckoned from the part that was walked, since keys
// lie evenly.
constexpr size_t kCountedMax = 10'000;

void AnswerCount(Way* way, const Walk& walk) {
  const Stretch stretch = StretchOf(walk.database);
  const auto found = static_cast<double>(walk.found.size());
  const double part = walk.cursor == 0 ? 1
                                       : static_cast<double>(walk.cursor - stretch.begin) /
                                             static_cast<double>(stretch.end - stretch.begin);
  way->Integer(static_cast<int64_t>(found / part + 0.5));
}

void AnswerOne(Way* way, const Walk& walk) {
  way->Finish([&](RespWriter* writer) {
    walk.found.empty() ? writer->Null() : writer->Bulk(walk.found.front());
  });
}

using AnswerWalk = std::function<void(Way* way, const Walk& walk)>;

RespSteps WalkKeys(Way way, Walk walk, Wanted wanted, AnswerWalk answer) {
  walk.database = way.database();
  do {
    std::vector<uint64_t> cursors =
        CursorsFrom(way.front().layout(), way.database(), walk.cursor, walk.at_once);
    if (walk.end != 0) std::erase_if(cursors, [&](uint64_t cursor) { return cursor >= walk.end; });
    std::vector<wire::ClientRequest> lists;
    for (const uint64_t cursor : cursors) {
      lists.push_back(List(way.database(), cursor, walk.PageFor(wanted)));
    }
    const auto pages = co_await way.Ask(std::move(lists));
    if (way.Failed(pages)) co_return;
    TakePages(pages, cursors, wanted, &walk);
    while (!walk.listed.empty()) {
      const auto looks = co_await way.Ask(AboutListed(&way, walk, "TYPE"));
      if (way.Failed(looks)) co_return;
      TakeLooks(looks, wanted, &walk);
    }
  } while (walk.found.size() < wanted.count && walk.passed < walk.passed_max &&
           (!walk.AtEnd() || std::exchange(walk.wraps, false)));
  answer(&way, walk);
}

RespSteps Flush(Way way, uint32_t first, uint32_t last) {
  const Wanted all{.count = SIZE_MAX};
  for (uint32_t database = first; database <= last; ++database) {
    Walk walk{.database = database, .at_once = kAtOnceMax};
    do {
      const std::vector<uint64_t> cursors =
          CursorsFrom(way.front().layout(), database, walk.cursor, walk.at_once);
      std::vector<wire::ClientRequest> lists;
      for (const uint64_t cursor : cursors) lists.push_back(List(database, cursor, SIZE_MAX));
      const auto pages = co_await way.Ask(std::move(lists));
      if (way.Failed(pages)) co_return;
      TakePages(pages, cursors, all, &walk);
      while (!walk.listed.empty()) {
        std::vector<wire::ClientRequest> deletes;
        while (!walk.listed.empty() && deletes.size() < kLooksMax) {
          deletes.push_back(Way::Command(database, walk.listed.back(), {"DEL"}));
          walk.listed.pop_back();
        }
        const auto deleted = co_await way.Ask(std::move(deletes));
        if (way.Failed(deleted)) co_return;
      }
    } while (walk.cursor != 0);
  }
  way.Ok();
}

void WalkSlot(const RespCall& call, uint16_t slot, Wanted wanted, size_t shown_max,
              AnswerWalk answer) {
  // A page may reach into the next slot.
  wanted.visible = [slot, visible = std::move(wanted.visible)](std::string_view key) {
    return ring::SlotOf(key) == slot && (visible == nullptr || visible(key));
  };
  const Walk walk{.cursor = CursorOfPart(ring::kSlotBits, slot),
                  .end = CursorOfPart(ring::kSlotBits, slot + uint64_t{1}),
                  .shown_max = shown_max};
  RunSteps(call, WalkKeys, walk, std::move(wanted), answer);
}

}  // namespace

std::optional<RespScan> RespReadScan(const RespCall& call) {
  const auto refuse = [&](std::string_view error) {
    call.Error(error);
    return std::nullopt;
  };
  const auto cursor = types::ParseInteger(call.arguments[1]);
  if (!cursor || *cursor < 0) return refuse("ERR invalid cursor");
  RespScan scan{.cursor = static_cast<uint64_t>(*cursor)};
  for (size_t at = 2; at < call.arguments.size(); at += 2) {
    if (at + 1 == call.arguments.size()) return refuse(types::kSyntaxError);
    const std::string_view value = call.arguments[at + 1];
    if (WordIs(call.arguments[at], "MATCH")) {
      scan.pattern = value;
    } else if (WordIs(call.arguments[at], "TYPE")) {
      scan.type = LowerCase(value);
    } else if (WordIs(call.arguments[at], "COUNT")) {
      const auto count = types::ParseInteger(value);
      if (!count || *count < 1) return refuse(count ? types::kSyntaxError : types::kNotAnInteger);
      scan.count = static_cast<size_t>(std::min<int64_t>(*count, wire::kListLimitMax));
    } else {
      return refuse(types::kSyntaxError);
    }
  }
  return scan;
}

void RespRunScan(const RespCall& call) {
  const auto scan = RespReadScan(call);
  if (!scan) return;
  Wanted wanted{.pattern = scan->pattern, .type = scan->type, .visible = RespVisible(call)};
  wanted.count = scan->count.value_or(wanted.count);
  RunSteps(call, WalkKeys, Walk{.cursor = scan->cursor, .passed_max = kScannedMax},
           std::move(wanted), AnswerScan);
}

void RespRunKeys(const RespCall& call) {
  RunSteps(call, WalkKeys, Walk{.at_once = kAtOnceMax},
           Wanted{.pattern = std::string(call.arguments[1]),
                  .count = SIZE_MAX,
                  .visible = RespVisible(call)},
           AnswerKeys);
}

void RespListKeys(RespSteps::Way way, std::string pattern,
                  std::function<bool(std::string_view key)> visible, RespKeysListed listed) {
  WalkKeys(std::move(way), Walk{.at_once = kAtOnceMax},
           Wanted{.pattern = std::move(pattern), .count = SIZE_MAX, .visible = std::move(visible)},
           [listed = std::move(listed)](Way* answered, const Walk& walk) {
             listed(std::move(*answered), walk.found);
           });
}

void RespRunDbSize(const RespCall& call) {
  RunSteps(call, WalkKeys, Walk{.at_once = kAtOnceMax}, Wanted{.count = kCountedMax}, AnswerCount);
}

void RespCountKeys(Front* front, uint32_t database, RespCounted counted) {
  auto finish = [counted = std::move(counted)](const RespPipeline::Write& write) mutable {
    std::string reply;
    RespWriter writer(&reply, RespVersion::k2);
    write(&writer);
    // ":7\r\n", or an error.
    const bool is_number = reply.starts_with(':');
    counted(is_number ? types::ParseInteger(std::string_view(reply).substr(1, reply.size() - 3))
                      : std::nullopt);
  };
  WalkKeys(RespSteps::Way(front, database, std::move(finish)), Walk{.at_once = kAtOnceMax},
           Wanted{.count = kCountedMax}, AnswerCount);
}

void RespRunRandomKey(const RespCall& call) {
  // From somewhere on; where nothing follows there, from the beginning.
  const auto time = static_cast<uint64_t>(call.front.now().monotonic.time_since_epoch().count());
  Random random(time);
  const Stretch stretch = StretchOf(call.client.database);
  RunSteps(call, WalkKeys,
           Walk{.cursor = random.Between(stretch.begin, stretch.end - 1), .wraps = true},
           Wanted{.count = 1, .visible = RespVisible(call)}, AnswerOne);
}

void RespRunClusterCountKeysInSlot(const RespCall& call) {
  const auto slot = types::ParseInteger(call.arguments[2]);
  if (!slot) return call.Error(types::kNotAnInteger);
  if (*slot < 0 || *slot >= ring::kSlots) return call.Error("ERR Invalid slot");
  WalkSlot(call, static_cast<uint16_t>(*slot), Wanted{.count = SIZE_MAX}, 0, AnswerSize);
}

void RespRunClusterGetKeysInSlot(const RespCall& call) {
  const auto slot = types::ParseInteger(call.arguments[2]);
  const auto count = types::ParseInteger(call.arguments[3]);
  if (!slot || !count) return call.Error(types::kNotAnInteger);
  if (*slot < 0 || *slot >= ring::kSlots || *count < 0) {
    return call.Error("ERR Invalid slot or number of keys");
  }
  const auto shown_max = static_cast<size_t>(*count);
  WalkSlot(call, static_cast<uint16_t>(*slot),
           Wanted{.count = shown_max, .visible = RespVisible(call)}, shown_max, AnswerKeys);
}

// ASYNC and SYNC are the same here: done when it is answered.
bool RespIsFlush(const RespCall& call) {
  return call.arguments.size() == 1 ||
         (call.arguments.size() == 2 &&
          (WordIs(call.arguments[1], "ASYNC") || WordIs(call.arguments[1], "SYNC")));
}

void RespRunFlushDb(const RespCall& call) {
  if (!RespIsFlush(call)) return call.SyntaxError();
  RunSteps(call, Flush, call.client.database, call.client.database);
}

void RespRunFlushAll(const RespCall& call) {
  if (!RespIsFlush(call)) return call.SyntaxError();
  RunSteps(call, Flush, 0U, node::BucketTable::kRedisDatabases - 1);
}

}  // namespace eddy::server
