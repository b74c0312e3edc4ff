#include "node/quorum/shown_record.h"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/text/words.h"
#include "model/types/collection.h"
#include "model/types/command.h"
#include "model/types/version.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"
#include "wire/context_token.h"
#include "wire/equal_siblings.h"
#include "wire/outline.h"

namespace eddy::node {

namespace {

// In a linearizable bucket the context also says whether the reply shows a value, so that it can be
// the condition of a write. No context is empty, because a delete with an empty one would remove
// values that were written after the read.
void ShowContext(const RecordRead& read, const lattice::CausalContext& seen,
                 wire::ClientReply* reply) {
  if (!read.action.wants_context) return;
  const auto token = [&](const lattice::CausalContext& of) {
    return wire::EncodeContextToken(of, read.coordination.bucket, read.coordination.client_key);
  };
  const auto mark =
      reply->siblings.empty() ? storage::ReadMark::kAbsent : storage::ReadMark::kValue;
  if (read.coordination.linearizable()) {
    reply->context = token(storage::WithReadMark(seen, mark));
  } else if (seen.empty()) {
    reply->context = token(storage::WithReadMark(seen, storage::ReadMark::kNoValue));
  } else {
    reply->context = token(seen);
  }
}

// Gives siblings with equal bytes the metadata of the latest one, so that they read as one value.
void UniteEqualBytes(std::vector<wire::ShownSibling>* siblings) {
  const auto has_metadata = [](const wire::ShownSibling& each) { return !each.metadata.empty(); };
  if (std::ranges::none_of(*siblings, has_metadata)) return;
  std::vector<wire::ShownSibling*> latest_first;
  for (wire::ShownSibling& sibling : *siblings) latest_first.push_back(&sibling);
  std::ranges::sort(latest_first, std::greater(), [](const wire::ShownSibling* each) {
    return std::tie(each->timestamp, each->dot);
  });
  std::multimap<std::string_view, const lattice::Metadata*> known;
  for (wire::ShownSibling* const sibling : latest_first) {
    const auto [first, end] = known.equal_range(sibling->value);
    const auto equal = std::find_if(first, end, [&](const auto& each) {
      return lattice::ReadAsOne(*each.second, sibling->metadata, /*only_terms_count=*/true);
    });
    if (equal == end) {
      known.emplace(sibling->value, &sibling->metadata);
    } else {
      sibling->metadata = *equal->second;
    }
  }
}

void ShowValues(OpContext& context, const RecordRead& read, const lattice::Record& values,
                wire::ClientReply* reply) {
  const wire::GetAction& action = read.action;
  reply->siblings.reserve(values.siblings().size());
  const auto show = [&](const lattice::Sibling& sibling) {
    context.clock.Observe(sibling.timestamp, context.now.wall);
    wire::ShownSibling& shown =
        reply->siblings.emplace_back(sibling.dot, sibling.timestamp, sibling.expires_at);
    if (!action.values) {
      shown.left_out_bytes = static_cast<uint32_t>(sibling.value.size());
    } else if (read.spent == &values) {
      shown.value = read.spent->TakeValue(static_cast<size_t>(&sibling - values.siblings().data()));
    } else {
      shown.value = sibling.value;
    }
    if (read.coordination.shows_metadata) shown.metadata = sibling.metadata;
  };
  if (action.only) {
    // A reader that has seen one sibling replaces only that one.
    const lattice::Dot dot = *action.only;
    const auto sibling = std::ranges::find(values.siblings(), dot, &lattice::Sibling::dot);
    lattice::CausalContext one;
    if (sibling != values.siblings().end() && !sibling->ExpiredAt(context.now.wall)) {
      show(*sibling);
      one.Add({dot.actor, dot.counter - 1, dot.counter});
    }
    return ShowContext(read, one, reply);
  }
  if (read.coordination.conflict == Conflict::kLastWriter && !action.all_siblings) {
    if (const auto* winner = values.LastWriter(context.now.wall)) show(*winner);
  } else {
    for (const lattice::Sibling& sibling : values.siblings()) {
      if (!sibling.ExpiredAt(context.now.wall)) show(sibling);
    }
    if (reply->siblings.size() > 1 && read.coordination.ignores_metadata && action.values &&
        !action.all_siblings) {
      UniteEqualBytes(&reply->siblings);
    }
  }
  ShowContext(read, read.record.context(), reply);
}

// For a record whose siblings are parts of one value.
void ShowParts(OpContext& context, const RecordRead& read, wire::ClientReply* reply) {
  const wire::GetAction& action = read.action;
  const types::Elements key(read.record, context.now.wall);
  const bool has_text = key.type() == types::Type::kString;
  const bool is_there = key.type() != types::Type::kNone;
  if (is_there && !has_text && action.values && !action.record) {
    reply->error = HoldsAnotherType(key.type());
    return;
  }
  // The last part says when all of it was written.
  const auto last =
      std::ranges::max_element(read.record.siblings(), {}, &lattice::Sibling::timestamp);
  if (action.only && (!is_there || *action.only != last->dot)) return ShowContext(read, {}, reply);
  if (action.record && action.values) {
    reply->result = storage::EncodeRecord(read.record);
    if (read.coordination.logged) reply->read_at = context.now.wall;
  }
  if (is_there) {
    context.clock.Observe(last->timestamp, context.now.wall);
    wire::ShownSibling& shown = reply->siblings.emplace_back(
        wire::ShownSibling{last->dot, last->timestamp, key.expires_at()});
    if (read.coordination.shows_metadata) shown.metadata = key.metadata();
    if (has_text && action.values) {
      shown.value = key.text();
    } else {
      shown.left_out_bytes =
          static_cast<uint32_t>(has_text ? key.text().size() : read.encoded.size());
    }
  }
  ShowContext(read, read.record.context(), reply);
}

void ShowKey(OpContext& context, const RecordRead& read, wire::ClientReply* reply) {
  if (!storage::HasFields(read.encoded)) return ShowValues(context, read, read.record, reply);
  if (types::HasParts(read.record)) return ShowParts(context, read, reply);
  const bool one_wins =
      read.coordination.conflict == Conflict::kLastWriter && !read.action.all_siblings;
  ShowValues(context, read, types::WithNotesApplied(read.record, one_wins), reply);
}

// Requires a reply with siblings.
wire::Outline OutlineOf(const wire::ClientReply& reply, WallTime now) {
  wire::Outline outline;
  if (reply.result.empty()) {
    std::vector<lattice::Dot> dots;
    for (const wire::ShownSibling& sibling : reply.siblings) dots.push_back(sibling.dot);
    outline.version = types::VersionOf(dots);
    outline.has_conflict = wire::DistinctValues(reply.siblings).size() > 1;
  } else if (const auto parts = storage::DecodeRecord(reply.result)) {
    outline.version = types::VersionOf(*parts, now, true);
    const types::Type type = types::Elements(*parts, now).type();
    if (type != types::Type::kString) outline.collection = types::NameOf(type);
  }
  return outline;
}

}  // namespace

void OutlineReply(const wire::GetAction& action, WallTime now, wire::ClientReply* reply) {
  if (!action.wants_outline && action.known_versions.empty()) return;
  size_t bytes = reply->result.size();
  for (const wire::ShownSibling& sibling : reply->siblings) bytes += sibling.value.size();
  if (reply->error || reply->siblings.empty() || bytes <= wire::kUnoutlinedBytesMax) return;
  const wire::Outline outline = OutlineOf(*reply, now);
  const bool is_known = std::ranges::any_of(action.known_versions, [&](const std::string& known) {
    return known == "*" || known == outline.version;
  });
  if (outline.version.empty()) return;
  if (!action.wants_outline && (!is_known || outline.has_conflict)) return;
  for (wire::ShownSibling& sibling : reply->siblings) {
    const std::string value = std::exchange(sibling.value, {});
    if (!sibling.left_out_bytes) sibling.left_out_bytes = static_cast<uint32_t>(value.size());
  }
  reply->result = outline.Encode();
  reply->is_outline = true;
}

void ShowRecord(OpContext& context, const RecordRead& read, wire::ClientReply* reply) {
  const Coordination& coordination = read.coordination;
  // Not joined with what the session had seen before: the record has that, or no replica has.
  if (coordination.seen) reply->seen = lattice::Seen::Of(read.record).Encode();
  if (!read.action.words.empty()) {
    // Another draw each time, and the same one when a run is replayed.
    const auto time = static_cast<uint64_t>(context.now.monotonic.time_since_epoch().count());
    reply->result = types::Look(*UnpackWords(read.action.words), read.record, context.now.wall,
                                Hash64(coordination.key, coordination.op ^ time));
    return;
  }
  ShowKey(context, read, reply);
  OutlineReply(read.action, context.now.wall, reply);
}

bool IsOversizedRead(const Origin& origin, size_t bytes) {
  // Below that, a second turn costs more than the memory is worth.
  constexpr size_t kAllowedBytesMin = size_t{1} << 20;
  return bytes > kAllowedBytesMin && origin.read_bytes_max > 0 && bytes > origin.read_bytes_max &&
         origin.has_client();
}

Error HoldsAnotherType(types::Type type) {
  return {Code::kInvalidArgument,
          fmt::format("WRONGTYPE Operation against a key holding the wrong kind of value: it is a "
                      "{}, which the commands of that type show",
                      types::NameOf(type)),
          Reason::kWrongType};
}

Error CommandDoesNotOnlyRead() {
  return {Code::kUnsupported,
          "nothing done: the command changes the key, or is of a newer version: send it as an "
          "edit, or upgrade this node"};
}

}  // namespace eddy::node
