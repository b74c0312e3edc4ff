#include "node/routing/restore_locks.h"

#include <algorithm>
#include <variant>

#include <fmt/core.h>

#include "base/ordered_bucket.h"
#include "base/text/words.h"
#include "model/tables/item_edit.h"
#include "model/types/key_steps.h"
#include "node/routing/internal_commands.h"
#include "wire/restore_request.h"

namespace eddy::node {

namespace {

std::unexpected<Error> LockedByRestore(std::string_view what) {
  return Fail(
      Code::kBusy,
      fmt::format(
          "nothing done: {} is being restored from a backup; try again, and see 'eddyctl status'",
          what));
}

bool ChangesLockedItem(const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  return edit != nullptr ? !tables::OperationIn(edit->words, "").empty() : request.IsWrite();
}

}  // namespace

bool RestoreLocks::HasRun(uint64_t run) const {
  return std::ranges::count(locks_, run, &RestoreLock::run) > 0;
}

bool RestoreLocks::HasNewRunSince(const RestoreLocks& before) const {
  return std::ranges::any_of(locks_,
                             [&](const RestoreLock& lock) { return !before.HasRun(lock.run); });
}

Status RestoreLocks::Check(const wire::ClientRequest& request) const {
  const uint64_t run = request.restore_run;
  if (run > wire::kUnrecordedRun && !HasRun(run)) {
    return Fail(Code::kUnavailable,
                "nothing done: this restore was abandoned or continued elsewhere, or this node has "
                "not learned of it yet");
  }
  if (run != 0 && !request.IsWrite()) return {};
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit != nullptr && FirstWord(edit->words) == types::kStepsCommand) {
    // The node says what is wrong with malformed steps.
    for (const types::KeyStep& step :
         types::UnpackSteps(edit->words).value_or(std::vector<types::KeyStep>())) {
      if (Status ok = CheckKey(step.bucket, step.key, run); !ok) return ok;
    }
    return {};
  }
  if (IsOrderedBucket(request.bucket)) {
    return ChangesLockedItem(request) ? CheckBucket(request.bucket, run) : Status();
  }
  if (request.is_background) return {};
  if (std::holds_alternative<wire::RangeAction>(request.action))
    return CheckBucket(request.bucket, run);
  if (const auto* const list = std::get_if<wire::ListAction>(&request.action)) {
    return list->step == wire::ListAction::Step::kEnd ? Status() : CheckBucket(request.bucket, run);
  }
  // Listings ask for types, and one locked key must not fail them.
  const auto* const get = std::get_if<wire::GetAction>(&request.action);
  if (get != nullptr && !get->words.empty() && FirstWord(get->words) == "TYPE") {
    return CheckBucket(request.bucket, run);
  }
  for (const std::string& key : KeysOf(request)) {
    if (Status ok = CheckKey(request.bucket, key, run); !ok) return ok;
  }
  return {};
}

Status RestoreLocks::CheckKeys(std::string_view bucket,
                               const std::vector<std::string>& keys) const {
  for (const std::string& key : keys) {
    if (Status ok = CheckKey(bucket, key, 0); !ok) return ok;
  }
  return {};
}

bool RestoreLocks::IsCreating(std::string_view bucket) const {
  return std::ranges::any_of(locks_, [&](const RestoreLock& lock) {
    const auto table = lock.tables.find(bucket);
    return table != lock.tables.end() && table->second;
  });
}

std::vector<std::string> RestoreLocks::KeysOf(const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit != nullptr && FirstWord(edit->words) == kProgramCommand) {
    const auto words = UnpackWords(edit->words);
    if (words && words->size() > 2) return {words->begin() + 2, words->end()};
  }
  return {request.key};
}

Status RestoreLocks::CheckBucket(std::string_view bucket, uint64_t run) const {
  for (const RestoreLock& lock : locks_) {
    if (lock.run == run) continue;
    if (lock.tables.contains(bucket)) return LockedByRestore("the table");
    if (lock.buckets.Contains(bucket) && !IsOrderedBucket(bucket))
      return LockedByRestore("the bucket or database");
  }
  return {};
}

Status RestoreLocks::CheckKey(std::string_view bucket, const std::string& key, uint64_t run) const {
  for (const RestoreLock& lock : locks_) {
    if (lock.run != run && !lock.keys.empty() && lock.keys.contains({std::string(bucket), key})) {
      return LockedByRestore("the key");
    }
  }
  return CheckBucket(bucket, run);
}

}  // namespace eddy::node
