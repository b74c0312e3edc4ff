#include "server/insight/keys/key_walk.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <tuple>

#include "base/ordered_bucket.h"
#include "base/rows/row_key.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "wire/bodies/shared_request_id.h"

namespace eddy::insight {

namespace {

uint64_t CursorOfToken(ring::Token token) { return (token.value >> (64 - CursorRange::kBits)) + 1; }

// From `cursor` to the end of its partition, or of the walk.
CursorRange RestOfPartition(const KeyWalk::Partitions& partitions, uint64_t cursor) {
  const unsigned shift = CursorRange::kBits - partitions.bits;
  const uint64_t partition = cursor == 0 ? 0 : (cursor - 1) >> shift;
  return {.begin = cursor, .end = std::min(((partition + 1) << shift) + 1, partitions.range.end)};
}

}  // namespace

CursorRange CursorRange::OfSlot(uint16_t slot) {
  constexpr unsigned kShift = kBits - ring::kSlotBits;
  return {.begin = (uint64_t{slot} << kShift) + 1, .end = ((uint64_t{slot} + 1) << kShift) + 1};
}

CursorRange CursorRange::OfBucket(std::string_view bucket, std::string_view prefix) {
  if (bucket.starts_with(ring::kTogetherPrefix)) return OfSlot(ring::SlotOf(bucket));
  const size_t open = prefix.find('{');
  const size_t close = prefix.find('}', open);
  const bool has_tag = close != std::string_view::npos && close > open + 1;
  return has_tag && !IsOrderedBucket(bucket) ? OfSlot(ring::SlotOf(prefix)) : CursorRange{};
}

CursorRange CursorRange::OfKey(std::string_view bucket, std::string_view key) {
  const uint64_t cursor = CursorOfToken(ring::TokenOf(bucket, key));
  return {.begin = cursor, .end = cursor + 1};
}

KeyWalk::KeyWalk(Options options, Partitions partitions)
    : options_(std::move(options)),
      partitions_(std::move(partitions)),
      partitions_at_once_(options_.count > wire::kListLimitMax ? kPartitionsMax : 1),
      page_keys_(
          static_cast<uint32_t>(std::clamp<size_t>(options_.count, 1, wire::kListLimitMax))) {
  const CursorRange bucket = CursorRange::OfBucket(options_.bucket, options_.prefix);
  CursorRange& range = partitions_->range;
  range = {.begin = std::max(range.begin, bucket.begin), .end = std::min(range.end, bucket.end)};
  if (range.begin >= range.end) return;
  sources_.push_back({.range = RestOfPartition(*partitions_, range.begin),
                      .cursor = range.begin,
                      .resume = partitions_->resume});
}

KeyWalk::KeyWalk(Options options, Members members)
    : options_(std::move(options)), sources_(members.count) {}

std::vector<wire::ClientRequest> KeyWalk::Next() {
  if (done()) return {};
  const size_t wanted = std::min(kReadsMax, options_.count - found_count_);
  if (partitions_ && listing() && queue_.size() < wanted) return RequestPages();
  // Reading more for each key that was skipped passes many tombstones in few rounds.
  return RequestReads(std::min({wanted + skipped_count_, kReadsMax, queue_.size()}));
}

std::vector<wire::ClientRequest> KeyWalk::RequestPages() {
  page_keys_ = static_cast<uint32_t>(std::min<size_t>(page_keys_, options_.round_keys_max));
  while (sources_.size() < partitions_at_once_ &&
         sources_.back().range.end < partitions_->range.end) {
    const uint64_t begin = sources_.back().range.end;
    sources_.push_back({.range = RestOfPartition(*partitions_, begin), .cursor = begin});
  }
  std::vector<wire::ClientRequest> requests;
  for (size_t i = 0; i < sources_.size(); ++i) {
    if (requests.size() == options_.round_keys_max / page_keys_) break;
    if (!sources_[i].NeedsPage()) continue;
    asked_.push_back(i);
    // A request must have a key, though a listing ignores it.
    requests.push_back(
        {.bucket = options_.bucket,
         .key = "*",
         .quorum = options_.quorum,
         .action = wire::ListAction{
             .cursor = sources_[i].cursor,
             .limit = page_keys_,
             .prefix = options_.prefix,
             .all_records = options_.with_rows,
             .resume = sources_[i].resume,
             .types = options_.read == Read::kType || options_.read == Read::kUnlessDeleted}});
  }
  return requests;
}

std::vector<wire::ClientRequest> KeyWalk::RequestReads(size_t count) const {
  const wire::GetAction read =
      options_.read == Read::kType
          ? wire::GetAction{.words = PackWords(std::array<std::string_view, 1>{"TYPE"})}
          : wire::GetAction{.all_siblings = true, .values = false};
  std::vector<wire::ClientRequest> requests;
  for (size_t i = 0; i < count; ++i) {
    if (!queue_[i].type.empty()) continue;
    requests.push_back({.bucket = queue_[i].key.bucket,
                        .key = queue_[i].key.key,
                        .quorum = options_.quorum,
                        .action = read});
  }
  return requests;
}

void KeyWalk::Take(std::vector<wire::ClientReply> replies) {
  if (asked_.empty()) return TakeReads(std::move(replies));
  for (size_t i = 0; i < replies.size(); ++i) {
    if (!replies[i].error) TakePage(replies[i], &sources_[asked_[i]]);
  }
  asked_.clear();
  page_keys_ = std::min(2 * page_keys_, wire::kListLimitMax);
  ConcatenatePartitions();
  FindWithoutReads();
}

void KeyWalk::TakePage(const wire::ClientReply& reply, Source* source) {
  types::ReplyReader reader(reply.result);
  reader.Next();
  const auto next = reader.Next();
  size_t keys = 0;
  Entry* last = nullptr;
  source->resume.clear();
  while (const auto item = reader.Next()) {
    if (item->kind == types::ReplyKind::kError) {
      source->resume = item->text;
    } else if (item->kind != types::ReplyKind::kStatus) {
      ++keys;
      last = Add({.bucket = options_.bucket, .key = std::string(item->text)}, source);
    } else if (last != nullptr) {
      last->type = item->text;
    }
  }
  source->cursor =
      next && next->number != 0 ? static_cast<uint64_t>(next->number) : CursorRange::kRingEnd;
  source->ended = source->cursor >= source->range.end;
  // A page that ends inside its partition was full, possibly of rows of other buckets.
  rows_scanned_ += source->ended ? keys : page_keys_;
}

KeyWalk::Entry* KeyWalk::Add(wire::ListedKey key, Source* source) const {
  const std::string_view owner = OwnerOfKey(key.key);
  const bool is_hidden =
      IsIndexEntry(key.key) ? !options_.with_entries : IsRowKey(key.key) && !options_.with_rows;
  if (is_hidden || !owner.starts_with(options_.prefix)) return nullptr;
  if (options_.bucket.empty() && key.bucket == wire::kAttemptsBucket) return nullptr;
  if (options_.filter && !options_.filter(owner)) return nullptr;
  const ring::Token token = ring::TokenOf(key.bucket, key.key);
  if (partitions_ && CursorOfToken(token) >= partitions_->range.end) return nullptr;
  return &source->entries.emplace_back(Entry{.token = token, .key = std::move(key)});
}

void KeyWalk::ConcatenatePartitions() {
  for (;;) {
    Source& first = sources_.front();
    std::ranges::move(first.entries, std::back_inserter(queue_));
    first.entries.clear();
    if (!first.ended) return;
    const uint64_t next = first.cursor;
    // The cursor that a node returns has the last word on where its partition ends.
    if (next != first.range.end) sources_.resize(1);
    sources_.pop_front();
    if (next >= partitions_->range.end) return;
    if (sources_.empty()) {
      sources_.push_back({.range = RestOfPartition(*partitions_, next), .cursor = next});
    }
    partitions_at_once_ = std::min(partitions_at_once_ + 1, kPartitionsMax);
  }
}

std::optional<KeyWalk::MemberPage> KeyWalk::NextMemberPage() const {
  if (partitions_ || done() || !queue_.empty()) return std::nullopt;
  const auto source = std::ranges::find_if(sources_, &Source::NeedsPage);
  return MemberPage{
      .member = static_cast<size_t>(source - sources_.begin()),
      .request = {.id = {}, .bucket = options_.bucket, .cursor = source->member_cursor}};
}

void KeyWalk::TakeMemberPage(size_t member, wire::KeyListReply page) {
  Source& source = sources_[member];
  for (wire::ListedKey& key : page.keys) Add(std::move(key), &source);
  source.ended = page.cursor.empty();
  source.member_cursor = std::move(page.cursor);
  MergeMembers();
  FindWithoutReads();
}

void KeyWalk::MergeMembers() {
  // The order of the rows on disk (storage/records/key.h).
  const auto rank = [](const Source& source) {
    const auto& [token, key, type] = source.entries.front();
    return std::tuple(token.value, key.bucket.size(), std::string_view(key.bucket),
                      IsRowKey(key.key) ? SIZE_MAX : key.key.size(), std::string_view(key.key));
  };
  while (std::ranges::none_of(sources_, &Source::NeedsPage)) {
    const Source* least = nullptr;
    for (const Source& source : sources_) {
      if (source.entries.empty()) continue;
      if (least == nullptr || rank(source) < rank(*least)) least = &source;
    }
    if (least == nullptr) return sources_.clear();
    queue_.push_back(least->entries.front());
    for (Source& source : sources_) {
      if (!source.entries.empty() && source.entries.front().key == queue_.back().key) {
        source.entries.pop_front();
      }
    }
  }
}

void KeyWalk::TakeReads(std::vector<wire::ClientReply> replies) {
  for (wire::ClientReply& read : replies) {
    if (full()) return;
    if (Exists(read)) {
      Find(std::move(read));
    } else {
      ++skipped_count_;
      queue_.pop_front();
    }
    FindWithoutReads();
  }
}

bool KeyWalk::Exists(const wire::ClientReply& read) const {
  if (read.error) return false;
  if (options_.read == Read::kSiblings) return !read.siblings.empty();
  const auto type = types::ReplyReader(read.result).Next();
  return type && type->text != "none" && (options_.type.empty() || type->text == options_.type);
}

void KeyWalk::FindWithoutReads() {
  while (!queue_.empty() && !full()) {
    const std::string& type = queue_.front().type;
    if (type.empty() && options_.read >= Read::kSiblings) return;
    if (options_.type.empty() || type == options_.type) {
      Find({});
    } else {
      queue_.pop_front();
    }
  }
}

void KeyWalk::Find(wire::ClientReply read) {
  const uint64_t cursor = CursorOfToken(queue_.front().token);
  found_.push_back({.key = std::move(queue_.front().key), .read = std::move(read)});
  queue_.pop_front();
  ++found_count_;
  if (!full() || queue_.empty()) return;
  if (options_.surplus_max > 0) {
    --options_.surplus_max;
    ++options_.count;
    StopListing();
  } else if (CursorOfToken(queue_.front().token) == cursor && resume().empty()) {
    // No cursor lies between two such keys, so the next walk would repeat this one.
    ++options_.count;
  }
}

std::optional<uint64_t> KeyWalk::cursor() const {
  if (!queue_.empty()) return CursorOfToken(queue_.front().token);
  if (sources_.empty()) return std::nullopt;
  return sources_.front().cursor;
}

std::string KeyWalk::resume() const {
  if (queue_.empty()) return sources_.empty() ? std::string() : sources_.front().resume;
  const wire::ListedKey& first = queue_.front().key;
  const bool shares_token = IsRowKey(first.key) || IsOrderedBucket(first.bucket);
  return partitions_ && options_.with_rows && shares_token ? first.key : std::string();
}

uint64_t ValueBytesOf(const wire::ClientReply& read) {
  uint64_t bytes = 0;
  for (const wire::ShownSibling& sibling : read.siblings) {
    bytes += sibling.left_out_bytes.value_or(sibling.value.size());
  }
  return bytes;
}

}  // namespace eddy::insight
