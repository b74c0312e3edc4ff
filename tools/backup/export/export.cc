#include "tools/backup/export/export.h"

#include <utility>

#include "base/check.h"
#include "tools/backup/export/collection_pager.h"
#include "tools/backup/export/shown_values.h"

namespace eddy::tools {

Export::Export(ExportOptions options, Submit submit, Found found, Failed failed)
    : options_(std::move(options)),
      submit_(std::move(submit)),
      found_(std::move(found)),
      failed_(std::move(failed)),
      window_(options_.window) {}

void Export::Take(ListedKey key) {
  CHECK(Ready());
  const uint64_t number = first_ + slots_.size();
  slots_.push_back(
      {.key = std::move(key), .reply = std::nullopt, .bytes = guess_.bytes(), .step = first_step_});
  window_.Add(slots_.back().bytes);
  Ask(number);
}

wire::ClientRequest Export::RequestFor(const ListedKey& key, Step step) const {
  wire::ClientRequest request;
  request.bucket = key.bucket;
  request.key = key.key;
  request.quorum = options_.quorum;
  request.deadline = options_.deadline;
  request.action = wire::GetAction{.all_siblings = !options_.buckets.LastWriterWins(key.bucket),
                                   .values = step != Step::kSize,
                                   .record = step == Step::kRecord};
  return request;
}

void Export::Ask(uint64_t number) {
  Slot& slot = slots_[number - first_];
  ++slot.asked;
  ++asked_;
  submit_(RequestFor(slot.key, slot.step), [this, number](wire::ClientReply reply) {
    --asked_;
    Answered(number, std::move(reply));
    // What failed because too much came at once does not when it comes alone.
    if (asked_ > 0 || again_.empty()) return;
    const uint64_t next = again_.front();
    again_.pop_front();
    Ask(next);
  });
}

void Export::Answered(uint64_t number, wire::ClientReply reply) {
  Slot& slot = slots_[number - first_];
  if (reply.error && slot.asked < kAskedMax &&
      (reply.error->code == Code::kBusy || reply.error->code == Code::kTimeout)) {
    again_.push_back(number);
    return;
  }
  const auto ask_again = [&](Step step) {
    slot.step = step;
    slot.asked = 0;
    Ask(number);
  };
  if (slot.step == Step::kValues && reply.error && reply.error->reason == Reason::kWrongType) {
    first_step_ = Step::kSize;
    return ask_again(Step::kSize);
  }
  if (slot.step == Step::kSize && !reply.error && !reply.siblings.empty()) {
    if (reply.siblings.front().left_out_bytes.value_or(0) <= kWholeBytesMax) {
      return ask_again(Step::kRecord);
    }
    slot.is_large = true;
    ++large_;
  }
  if (slot.step == Step::kRecord && !ShowsCollection(reply)) first_step_ = Step::kValues;
  uint64_t found = reply.result.size();
  for (const wire::ShownSibling& sibling : reply.siblings) found += sibling.value.size();
  if (!reply.error) guess_.Saw(found);
  slot.reply = std::move(reply);
  Flush();
}

void Export::ReadLargeKey(const Call& call) {
  CHECK(HasLargeKey());
  --large_;
  const Slot& slot = slots_.front();
  const auto ask = [&](std::string words) -> Result<std::string> {
    wire::ClientRequest request = RequestFor(slot.key, Step::kValues);
    request.action = wire::GetAction{.words = std::move(words)};
    wire::ClientReply reply = call(std::move(request));
    if (reply.error) return std::unexpected(*reply.error);
    return std::move(reply.result);
  };
  auto collection = ReadCollectionInPages(
      slot.key.key, ask, [this] { return options_.now ? options_.now() : WallTime{}; });
  Result<std::vector<Entry::Value>> values;
  if (!collection) {
    // A string, a list that keeps changing, or a user who may not run those commands.
    values = ValuesOf(call(RequestFor(slot.key, Step::kRecord)));
    if (!values) values = std::unexpected(collection.error());
  } else if (!collection->elements.empty()) {
    const wire::ShownSibling& shown = slot.reply->siblings.front();
    values->push_back({.bytes = {},
                       .expires_at = shown.expires_at,
                       .written_at = shown.timestamp.wall(),
                       .collection = *std::move(collection)});
  }
  Finish(std::move(values));
  Flush();
}

void Export::Flush() {
  while (!slots_.empty() && slots_.front().reply && !slots_.front().is_large) {
    Finish(ValuesOf(*slots_.front().reply));
  }
}

Result<std::vector<Entry::Value>> Export::ValuesOf(const wire::ClientReply& reply) const {
  if (reply.error) return std::unexpected(*reply.error);
  return ShownValues(reply, options_.now ? options_.now() : WallTime{});
}

void Export::Finish(Result<std::vector<Entry::Value>> values) {
  const Slot slot = std::move(slots_.front());
  slots_.pop_front();
  first_++;
  window_.Remove(slot.bytes);
  if (!values) {
    counts_.failed++;
    failed_(slot.key, values.error());
  } else if (values->empty()) {
    counts_.absent++;
  } else {
    counts_.exported++;
    found_(EntryOf(slot.key, *std::move(values)));
  }
}

Entry Export::EntryOf(const ListedKey& key, std::vector<Entry::Value> values) const {
  // Where its time chooses between values, or where one without an expiry would be given one.
  const bool timed = values.size() > 1 || options_.buckets.LastWriterWins(key.bucket) ||
                     options_.buckets.ValuesExpire(key.bucket);
  if (!timed) values.front().written_at = {};
  return {.bucket = key.bucket, .key = key.key, .values = std::move(values)};
}

}  // namespace eddy::tools
