#include "tools/backup/restore/restore_requests.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/text/words.h"
#include "model/types/chunks/chunks.h"
#include "storage/records/record_codec.h"
#include "wire/context_token.h"
#include "wire/restore_request.h"

namespace eddy::tools {

namespace {

// What the cluster holds of a key, as far as the reply shows it.
Result<lattice::Record> RecordInReply(const wire::ClientReply& reply,
                                      lattice::CausalContext context) {
  if (!reply.result.empty()) return storage::DecodeRecord(reply.result);
  std::vector<lattice::Sibling> shown;
  for (const wire::ShownSibling& sibling : reply.siblings) {
    shown.push_back({.dot = sibling.dot,
                     .timestamp = sibling.timestamp,
                     .expires_at = sibling.expires_at,
                     .value = sibling.value,
                     .metadata = sibling.metadata});
  }
  auto there = lattice::Record::FromParts(std::move(context), std::move(shown));
  if (!there) return Fail(Code::kCorruption, "the node returned an invalid record");
  return *std::move(there);
}

}  // namespace

std::string WordsOfRead(const KeyWork& work, std::string_view command) {
  std::vector<std::string_view> words;
  if (work.refuses_clients) words.push_back(wire::kRestoreRead);
  if (!command.empty()) words.push_back(command);
  return words.empty() ? "" : PackWords(words);
}

void RestoreRequests::Ask(const KeyWork& work, decltype(wire::ClientRequest::action) action,
                          Done done) {
  wire::ClientRequest request;
  request.bucket = work.bucket;
  request.key = work.client_key;
  request.quorum = options_.quorum;
  request.deadline = options_.deadline;
  request.restore_run = options_.run;
  if (work.lease) request.deadline = std::min(options_.deadline, RestoreLease::kDeadlineMax);
  const bool is_conditional = work.chunks == ChunkDecision::kUndecided || work.before;
  if (is_conditional && std::holds_alternative<wire::RestoreAction>(action)) {
    request.seen = work.condition;
  }
  request.action = std::move(action);
  submit_(std::move(request), std::move(done));
}

void RestoreRequests::Read(const KeyWorkPointer& work, ReadDetail detail, TakeFound take) {
  // More would hold up the clients of the key leader.
  constexpr uint32_t kCheapBytesMax = 8 << 20;
  const bool outline = detail != ReadDetail::kWhole;
  // A key under a lease shows its outline only to a read of all siblings.
  const wire::GetAction get{.all_siblings = outline && work->rules.linearizable,
                            .values = !outline,
                            .words = WordsOfRead(*work, ""),
                            .record = !outline};
  Ask(*work, get,
      [this, work, detail, outline,
       then = std::move(take)](const wire::ClientReply& reply) mutable {
        if (reply.error && reply.error->code == Code::kTooLarge && !outline) {
          return Read(work, ReadDetail::kOutline, std::move(then));
        }
        if (reply.error && reply.error->code == Code::kBusy && !outline &&
            work->rules.linearizable && options_.overwrite) {
          // An unfinished restore may have left a lease.
          return Read(work, ReadDetail::kOutline,
                      [this, busy = *reply.error,
                       next = std::move(then)](const Result<FoundKey>& found) mutable {
                        next(found && wire::IsBeingRestored(found->context, options_.Now())
                                 ? found
                                 : std::unexpected(busy));
                      });
        }
        if (reply.error) return then(std::unexpected(*reply.error));
        const auto context =
            wire::DecodeContextToken(reply.context, work->bucket, work->client_key);
        if (!context) return then(std::unexpected(context.error()));
        const bool needs_value = detail == ReadDetail::kSummary &&
                                 !wire::IsBeingRestored(*context, options_.Now()) &&
                                 !reply.siblings.empty();
        if (needs_value && reply.siblings.front().left_out_bytes.value_or(0) <= kCheapBytesMax) {
          return Read(work, ReadDetail::kWhole, std::move(then));
        }
        const bool shows_text = !reply.siblings.empty() && !reply.siblings.front().left_out_bytes;
        FoundKey found{.context = *context,
                       .is_large = types::ChunkLevels(*context) > 0 && !shows_text,
                       .siblings = reply.siblings.size()};
        if (needs_value && found.is_large) {
          found.value.emplace();
          return ReadPages(work, 1, std::move(found), std::move(then));
        }
        if (!outline) {
          auto record = RecordInReply(reply, *context);
          if (!record) return then(std::unexpected(record.error()));
          found.record = *std::move(record);
        }
        if (!reply.siblings.empty()) {
          found.value = outline ? ValueSummary::Unknown()
                                : ValueSummary(found.record->siblings(), work->taken_at);
        }
        then(std::move(found));
      });
}

void RestoreRequests::ReadPages(const KeyWorkPointer& work, uint64_t first, FoundKey found,
                                TakeFound take) {
  const wire::GetAction get{.only = lattice::Dot{wire::kChunkPageActor, first},
                            .words = WordsOfRead(*work, ""),
                            .record = true};
  Ask(*work, get,
      [this, work, first, sum = std::move(found),
       then = std::move(take)](const wire::ClientReply& reply) mutable {
        if (reply.error && reply.error->code != Code::kTooLarge)
          return then(std::unexpected(*reply.error));
        const lattice::Dot next =
            reply.siblings.empty() ? lattice::Dot() : reply.siblings.front().dot;
        const bool is_page = next.actor == wire::kChunkPageActor;
        std::vector<std::string_view> records;
        if (is_page) {
          records = UnpackWords(reply.result).value_or(records);
        } else if (first == 1 && !reply.result.empty()) {
          records.emplace_back(reply.result);
        } else {
          sum.value = ValueSummary::Unknown();
        }
        for (const std::string_view encoded : records) {
          const auto record = storage::DecodeRecord(encoded);
          if (!record) return then(std::unexpected(record.error()));
          sum.value->Add(record->siblings(), work->taken_at);
        }
        if (!is_page || next.counter == wire::kNoMoreChunks) return then(sum);
        ReadPages(work, next.counter, std::move(sum), std::move(then));
      });
}

void RestoreRequests::SendParts(const KeyWorkPointer& work, std::string chunk,
                                std::vector<std::string> parts, RestoreStep then) {
  if (parts.empty() || work->error) return then();
  if (work->lease && !work->lease->AllowsRequestAt(options_.Now())) {
    work->error = RestoreWasCutShort();
    return then();
  }
  wire::RestoreAction action{.record = std::move(parts.back()), .chunk = chunk};
  parts.pop_back();
  Ask(*work, std::move(action),
      [this, work, name = std::move(chunk), rest = std::move(parts),
       next = std::move(then)](const wire::ClientReply& reply) mutable {
        if (reply.error) work->error = reply.error;
        work->is_touched |= !reply.error || reply.error->code == Code::kUnknownOutcome;
        SendParts(work, std::move(name), std::move(rest), std::move(next));
      });
}

}  // namespace eddy::tools
