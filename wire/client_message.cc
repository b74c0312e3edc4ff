#include "wire/client_message.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/ordered_bucket.h"
#include "base/text/words.h"
#include "wire/context_token.h"

namespace eddy::wire {

namespace {

Status CheckContext(std::string_view context) {
  if (context.size() > kContextTokenBytesMax) {
    return Fail(Code::kInvalidArgument,
                "the context is longer than any that Eddy gives out; pass the context of a read "
                "of this key");
  }
  return {};
}

Status CheckRowRequest(const ClientRequest& request) {
  const auto row = RowKey::Parse(request.key);
  const auto* const restore = std::get_if<RestoreAction>(&request.action);
  if (!row || (restore != nullptr && !restore->chunk.empty())) {
    return std::unexpected(NameOfRow(request.key, std::nullopt).error());
  }
  if (row->kind == RowKey::Kind::kEntry) return {};
  if (row->owner.size() <= kRowOwnerBytesMax && row->sort.size() <= kRowSortBytesMax) return {};
  return std::unexpected(NameOfRow(row->owner, row->sort).error());
}

Status CheckRange(std::string_view key, const RangeAction& action) {
  if (action.kind == RangeAction::Kind::kRepair) return {};
  if (const auto named = NameOfRow(key, "*"); !named) return std::unexpected(named.error());
  if (action.limit < 1 || action.limit > kListLimitMax) {
    return Fail(Code::kInvalidArgument, fmt::format("a page has 1 to {} rows", kListLimitMax));
  }
  // An inclusive end has one byte more than its sort key.
  constexpr size_t kCursorBytesMax = 32 * 1024;
  if (std::max(action.range.from.size(), action.range.end.size()) > kRowSortBytesMax + 1 ||
      action.after.size() >
          (action.kind == RangeAction::Kind::kLookUp ? kCursorBytesMax : kRowSortBytesMax)) {
    return Fail(Code::kTooLarge,
                fmt::format("a bound of the range has more than {} bytes", kRowSortBytesMax));
  }
  return {};
}

Status CheckWords(std::string_view words) {
  if (words.size() > kWordsBytesMax) {
    return Fail(Code::kTooLarge,
                fmt::format("the command has {} bytes, and may have {}: split it into several",
                            words.size(), kWordsBytesMax));
  }
  if (!UnpackWords(words)) return Fail(Code::kInvalidArgument, "the command is damaged");
  return {};
}

}  // namespace

Status CheckRequest(const ClientRequest& request) {
  if (Status status = CheckKey(request.bucket, request.key); !status) return status;
  if (IsRowKey(request.key) && !IsOrderedBucket(request.bucket)) [[unlikely]] {
    if (Status status = CheckRowRequest(request); !status) return status;
  }
  if (const auto* range = std::get_if<RangeAction>(&request.action)) {
    if (Status status = CheckRange(request.key, *range); !status) return status;
  }
  if (request.deadline < Duration::zero() || request.deadline > kDeadlineMax) {
    return Fail(Code::kInvalidArgument, "the deadline is not between 0 and 24 hours");
  }
  if (request.seen.size() > kSeenBytesMax) {
    return Fail(Code::kInvalidArgument, "the session token is longer than any that Eddy gives out");
  }
  const auto* get = std::get_if<GetAction>(&request.action);
  const auto* edit = std::get_if<EditAction>(&request.action);
  if (edit != nullptr || (get != nullptr && !get->words.empty())) {
    return CheckWords(edit != nullptr ? edit->words : get->words);
  }
  if (const auto* list = std::get_if<ListAction>(&request.action)) {
    if (!list->resume.empty() && !CheckKey(request.bucket, list->resume)) {
      return Fail(Code::kInvalidArgument, "no page of this bucket has ended at that key");
    }
    if (list->prefix.size() > kKeyBytesMax) {
      return Fail(Code::kTooLarge, "the prefix is longer than any key");
    }
    if (list->limit >= 1 && list->limit <= kListLimitMax) return {};
    return Fail(Code::kInvalidArgument, fmt::format("a page has 1 to {} keys", kListLimitMax));
  }
  if (const auto* put = std::get_if<PutAction>(&request.action)) {
    if (put->expires_at < WallTime{}) {
      return Fail(Code::kInvalidArgument, "the expiry is before 1970");
    }
    if (Status status = CheckValue(put->value); !status) return status;
    if (!put->metadata.empty()) [[unlikely]] {
      if (Status status = put->metadata.Check(); !status) return status;
    }
    return CheckContext(put->context);
  }
  if (const auto* remove = std::get_if<DeleteAction>(&request.action)) {
    return CheckContext(remove->context);
  }
  if (const auto* restore = std::get_if<RestoreAction>(&request.action)) {
    if (restore->record.empty()) {
      return Fail(Code::kInvalidArgument, "there is no record to restore");
    }
    if (restore->record.size() > kRestoreRecordBytesMax) {
      return Fail(Code::kTooLarge,
                  fmt::format("the record has {} bytes, and one request restores at most {}: "
                              "restore it in parts",
                              restore->record.size(), kRestoreRecordBytesMax));
    }
    if (restore->chunk.size() > kChunkNameBytesMax) {
      return Fail(Code::kInvalidArgument, "no chunk has such a name");
    }
  }
  return {};
}

}  // namespace eddy::wire
