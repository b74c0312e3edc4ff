#include "node/features/commands/chunks/large_command.h"

#include <algorithm>
#include <array>
#include <limits>
#include <span>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "node/quorum/shown_record.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"
#include "wire/bodies/revision_mark.h"
#include "wire/context_token.h"
#include "wire/restore_request.h"

namespace eddy::node {

namespace {

// As wire::kChunkPageActor describes.
std::optional<wire::ClientReply> ShowChunkPage(types::ChunkedKey* chunked, uint64_t first) {
  constexpr size_t kChunkPageBytes = size_t{512} << 10;
  const auto page = chunked->ReadPage(first - 1, kChunkPageBytes);
  if (!page) return std::nullopt;
  wire::ClientReply reply;
  for (const lattice::Record* record : page->records) {
    AppendBytes(&reply.result, storage::EncodeRecord(*record));
  }
  reply.siblings.emplace_back().dot = {
      wire::kChunkPageActor, page->is_last ? wire::kNoMoreChunks : first + page->records.size()};
  return reply;
}

// nullopt: the chunks have to be counted first.
std::optional<lattice::Interval> RevisionMarkOf(types::ChunkedKey* chunked) {
  constexpr std::array<std::string_view, 1> kRevision = {"EDDY.REVISION"};
  return chunked->Run(kRevision, 0).transform(wire::RevisionMark);
}

// For a write with a context; nullopt likewise. In a linearizable bucket the key's own record has
// been compared already.
std::optional<bool> HasChangedSinceRead(const Run::Key& key, const EditQueue::Edit& edit) {
  const uint64_t read = wire::RevisionMarkIn(*edit.seen);
  if (read == 0 && edit.coordination.linearizable()) return false;
  if (read == 0) {
    const auto own = storage::DecodeOutline(key.opened.record);
    return !std::ranges::all_of(own->siblings(), [&](const lattice::Sibling& sibling) {
      return edit.seen->Covers(sibling.dot);
    });
  }
  const auto shown = key.large->chunked->Show();
  const auto mark = shown ? RevisionMarkOf(&*key.large->chunked) : std::nullopt;
  if (!mark) return std::nullopt;
  // So that a delete may be repeated.
  return shown->type != types::Type::kNone && mark->last != read;
}

// A plain read, which names no command: it gets the key's context, and a summary or the record.
std::optional<wire::ClientReply> ShowLargeKey(WallTime now, const Run::Key& key,
                                              const EditQueue::Edit& edit) {
  types::ChunkedKey& chunked = *key.large->chunked;
  const wire::GetAction& look = *edit.look;
  if (look.record && look.only && look.only->actor == wire::kChunkPageActor &&
      key.large->book != nullptr) {
    return ShowChunkPage(&chunked, look.only->counter);
  }
  const auto shown = chunked.Show();
  if (!shown) return std::nullopt;
  wire::ClientReply reply;
  if (look.record && look.values) {
    const auto whole = chunked.Whole();
    if (!whole) return std::nullopt;
    if (*whole) {
      reply.result = storage::EncodeRecord(**whole);
      if (edit.coordination.logged) reply.read_at = now;
    } else {
      reply.error = whole->error();
    }
  } else if (look.values && shown->type != types::Type::kNone) {
    reply.error = HoldsAnotherType(shown->type);
  }
  const auto own = storage::DecodeRecord(key.opened.record);
  const types::Elements text(*own, now);
  const bool is_string = text.type() == types::Type::kString;
  if (is_string) reply.error.reset();
  const auto mark =
      shown->type == types::Type::kNone ? storage::ReadMark::kAbsent : storage::ReadMark::kValue;
  lattice::CausalContext seen = edit.coordination.linearizable()
                                    ? storage::WithReadMark(own->context(), mark)
                                    : own->context();
  // Where each key has its own votes, every change of a chunk changes the key's own record too.
  if (!edit.coordination.one_order && !is_string && shown->type != types::Type::kNone) {
    const auto revision = RevisionMarkOf(&chunked);
    if (!revision) return std::nullopt;
    seen.Add(*revision);
  }
  reply.context =
      wire::EncodeContextToken(seen, edit.coordination.bucket, edit.coordination.client_key);
  if (shown->type == types::Type::kNone || own->siblings().empty()) return reply;
  wire::ShownSibling& sibling = reply.siblings.emplace_back(
      wire::ShownSibling{own->siblings().back().dot, shown->written_at, shown->expires_at});
  if (edit.coordination.shows_metadata) sibling.metadata = text.metadata();
  if (is_string && look.values) {
    sibling.value = text.text();
  } else {
    sibling.left_out_bytes =
        static_cast<uint32_t>(std::min<size_t>(shown->bytes, std::numeric_limits<uint32_t>::max()));
  }
  OutlineReply(look, now, &reply);
  return reply;
}

// Runs the commands of a types::kSeveral, from the first that has no reply yet.
std::optional<wire::ClientReply> RunSeveralOnLargeKey(std::span<const std::string_view> several,
                                                      bool shows_replies, LargeKey* large) {
  std::vector<std::string>& replies = large->replies;
  bool lacks = false;
  for (size_t at = 1 + 2 * replies.size(); at + 1 < several.size(); at += 2) {
    const auto random = types::ParseInteger(several[at]);
    const auto words = UnpackWords(several[at + 1]);
    const bool is_sound =
        random && words && types::MannerOf(words->front()) != types::Manner::kUnknown;
    if (lacks) {
      if (is_sound) large->chunked->Foresee(*words);
      continue;
    }
    auto reply = is_sound ? large->chunked->Run(*words, static_cast<uint64_t>(*random)) : "";
    lacks = !reply;
    if (lacks) continue;
    large->reply_bytes += replies.emplace_back(shows_replies ? *std::move(reply) : "").size();
    if (large->reply_bytes > kWrittenRecordBytesMax) {
      return wire::ClientReply{
          .error = Error{Code::kTooLarge,
                         fmt::format("nothing done: a transaction reads up to {} MiB of one "
                                     "collection; read less at a time",
                                     kWrittenRecordBytesMax >> 20)}};
    }
  }
  if (lacks) return std::nullopt;
  wire::ClientReply all;
  if (shows_replies) {
    types::ReplyWriter writer(&all.result);
    writer.Array(replies.size());
    for (const std::string& reply : replies) writer.Bulk(reply);
  }
  return all;
}

// Listings of keys and the restore itself need these reads, which show no element. The restore of
// version 0.3 would take the key for complete, and is refused because it omits `all_siblings`.
bool IsAllowedDuringRestore(const EditQueue::Edit& edit, std::span<const std::string_view> words) {
  if (!edit.look) return words.size() == 1 && words.front() == types::kSeveral;  // only a vote
  return words.empty() ? !edit.look->values && edit.look->all_siblings : words.front() == "TYPE";
}

}  // namespace

void AdaptToVotes(const Run& run, const Run::Key& key, types::EditTerms* terms) {
  if (run.kind != Run::Kind::kCommands) return;
  const EditQueue::Edit& first = run.requests.front().edit;
  if (first.work == EditQueue::ChunkWork::kTransaction) {
    // The trials of a transaction and its lock must come to the same result.
    const auto hold = storage::HoldIn(first.words.unpacked());
    terms->now = hold->now;
    terms->random = Hash64(hold->transaction);
  } else if (storage::DecodeVoted(key.opened.record)->accepted.round != *key.opened.round) {
    terms->new_round = key.opened.round->number;
  }
}

std::optional<wire::ClientReply> RunOnLargeKey(WallTime now, const Run::Key& key,
                                               const Run::Request& request) {
  const EditQueue::Edit& edit = request.edit;
  const auto read = edit.look ? UnpackWords(edit.look->words) : std::nullopt;
  const std::span<const std::string_view> words = read ? *read : edit.words.unpacked();
  if (key.large->is_being_restored && !IsAllowedDuringRestore(edit, words)) {
    return wire::ClientReply{.error = KeyIsBeingRestored()};
  }
  if (words.empty()) return ShowLargeKey(now, key, edit);
  const std::optional<bool> has_changed = edit.seen ? HasChangedSinceRead(key, edit) : false;
  if (!has_changed) return std::nullopt;
  if (*has_changed) {
    return wire::ClientReply{
        .error = Error{Code::kConflict,
                       "nothing written: the key has changed since it was read, and a large "
                       "collection can only be replaced whole; read it again, and write with the "
                       "context of that reply"}};
  }
  if (edit.work == EditQueue::ChunkWork::kTransaction) {
    const storage::HoldWords hold = *storage::HoldIn(words);
    return RunSeveralOnLargeKey(hold.unpacked, hold.mode == storage::HoldWords::Mode::kTrial,
                                key.large.get());
  }
  if (words.front() == types::kSeveral) {
    // An empty one only asks for a vote. Others could fail after a part of their commands.
    if (words.size() == 1) return wire::ClientReply();
    return wire::ClientReply{
        .error = Error{Code::kUnsupported, "nothing done: send these commands as a transaction"}};
  }
  auto result = key.large->chunked->Run(words, request.random);
  if (!result) return std::nullopt;
  return wire::ClientReply{.result = *std::move(result)};
}

}  // namespace eddy::node
