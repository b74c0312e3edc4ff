#include "server/api/redis/control/rdb_pager.h"

#include <algorithm>
#include <bit>
#include <utility>

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/random.h"
#include "model/rdb/input.h"
#include "model/rdb/output.h"
#include "model/rdb/stream_encoder.h"
#include "model/types/collection.h"
#include "model/types/structures/number.h"
#include "model/types/structures/stream.h"

namespace eddy::server {

namespace {

constexpr size_t kRdbPageBytes = size_t{1} << 20;
constexpr size_t kRdbPageElementsMax = 2000;

void PutRdbId(std::string* out, types::StreamId id) {
  rdb::PutLength(out, id.ms);
  rdb::PutLength(out, id.sequence);
}

void PutRawRdbId(std::string* out, types::StreamId id) {
  AppendBigEndian64(out, id.ms);
  AppendBigEndian64(out, id.sequence);
}

std::string TextOfRdbId(types::StreamId id) { return fmt::format("{}-{}", id.ms, id.sequence); }

// Appends the nodes with which the encoding of this stream begins, and returns their number.
uint64_t PutRdbStreamNodes(std::string* out, const types::Elements& stream) {
  std::string encoded;
  rdb::PutStream(&encoded, types::CollectionOf(stream));
  rdb::Input input(encoded);
  const uint64_t nodes = input.Length();
  const uint64_t begin = input.position();
  for (uint64_t left = 2 * nodes; left > 0; --left) input.SkipText();
  out->append(encoded, begin, input.position() - begin);
  return nodes;
}

}  // namespace

const RdbPager::Value& RdbPager::Value::At(size_t index) const {
  static const Value kNull;
  return index < items.size() ? items[index] : kNull;
}

const RdbPager::Value& RdbPager::Value::Field(std::string_view name) const {
  size_t index = 0;
  while (index < items.size() && items[index].value.text != name) index += 2;
  return At(index + 1);
}

types::StreamId RdbPager::Value::Id() const {
  return types::ParseStreamId(value.text, 0).value_or(types::StreamId());
}

// NOLINTNEXTLINE(misc-no-recursion): the replies of these commands are a few levels deep.
RdbPager::Value RdbPager::ReadValue(types::ReplyReader* reader) {
  using enum types::ReplyKind;
  Value read{.value = reader->Next().value_or(types::ReplyValue()), .items = {}};
  const types::ReplyKind kind = read.value.kind;
  int64_t count = kind == kArray || kind == kSet ? read.value.number : 0;
  if (kind == kMap || kind == kPairs) count = 2 * read.value.number;
  for (; count > 0; --count) read.items.push_back(ReadValue(reader));
  return read;
}

RdbPager::RdbPager(uint32_t database_index, std::string key, rdb::Writer format)
    : database_index_(database_index),
      key_(std::move(key)),
      is_for_valkey_(format == rdb::Writer::kValkey) {
  Ask({"EDDY.FINGERPRINT"}, &RdbPager::TakeFingerprint);
}

void RdbPager::Ask(std::vector<std::string> command, Step next) {
  command_ = std::move(command);
  next_ = next;
}

void RdbPager::NoteChange() {
  status_ = Fail(Code::kConflict, "it changed while it was read in pages; stop its writers");
}

Result<std::string> RdbPager::Take(std::string_view reply, WallTime now) {
  types::ReplyReader reader(reply);
  const Value value = ReadValue(&reader);
  if (value.value.kind == types::ReplyKind::kError) {
    if (AskForLess()) return std::string();
    return Fail(Code::kConflict, std::string(value.value.text));
  }
  now_ = now;
  reply_bytes_ = reply.size();
  (this->*std::exchange(next_, nullptr))(value);
  if (!status_) return std::unexpected(status_.error());
  return std::exchange(out_, {});
}

bool RdbPager::AskForLess() {
  const bool is_page = next_ == &RdbPager::TakeListPage || next_ == &RdbPager::TakeScanPage ||
                       next_ == &RdbPager::TakeStreamPage;
  if (!is_page || page_elements_ == 1) return false;
  page_elements_ = 1;
  AskPage();
  return true;
}

void RdbPager::TakeFingerprint(const Value& reply) {
  fingerprint_ = reply.value.text;
  Ask({"PEXPIRETIME"}, &RdbPager::TakeExpiry);
}

void RdbPager::TakeExpiry(const Value& reply) {
  expires_ms_ = reply.value.number;
  Ask({"TYPE"}, &RdbPager::TakeType);
}

void RdbPager::TakeType(const Value& reply) {
  using enum types::Type;
  type_ = types::TypeNamed(reply.value.text);
  switch (type_) {
    case kNone:
      return;
    case kList:
      return Ask({"LLEN"}, &RdbPager::TakeLength);
    case kSet:
      return Ask({"SCARD"}, &RdbPager::TakeLength);
    case kSortedSet:
      return Ask({"ZCARD"}, &RdbPager::TakeLength);
    case kHash:
      return AskPage();
    case kStream:
      return Ask({"XINFO|STREAM", key_, "FULL", "COUNT", "1"}, &RdbPager::TakeStreamInfo);
    default:
      status_ = Fail(Code::kTooLarge, "it is too large, and is not a collection");
  }
}

void RdbPager::TakeLength(const Value& reply) {
  length_ = static_cast<uint64_t>(reply.value.number);
  if (length_ > 0) BeginWriting();
}

void RdbPager::TakeStreamInfo(const Value& reply) {
  length_ = static_cast<uint64_t>(reply.Field("length").value.number);
  last_id_ = reply.Field("last-generated-id").Id();
  deleted_max_ = reply.Field("max-deleted-entry-id").Id();
  entries_added_ = static_cast<uint64_t>(reply.Field("entries-added").value.number);
  for (const Value& shown : reply.Field("groups").items) {
    Group& group = groups_.emplace_back();
    group.name = shown.Field("name").value.text;
    group.last = shown.Field("last-delivered-id").Id();
    const types::ReplyValue& read = shown.Field("entries-read").value;
    if (read.kind == types::ReplyKind::kInteger) group.read = static_cast<uint64_t>(read.number);
    for (const Value& consumer : shown.Field("consumers").items) {
      group.consumers[std::string(consumer.Field("name").value.text)].seen_ms =
          consumer.Field("seen-time").value.number;
    }
  }
  AskPage();
}

void RdbPager::BeginWriting() {
  using enum types::Type;
  writes_ = true;
  looked_ = std::exchange(passed_, {});
  cursor_.clear();
  page_elements_ = 1;
  rdb::PutTag(&out_, rdb::Tag::kDatabase);
  rdb::PutLength(&out_, database_index_);
  if (expires_ms_ >= 0) {
    rdb::PutTag(&out_, rdb::Tag::kExpiry);
    rdb::PutLittleEndian(&out_, static_cast<uint64_t>(expires_ms_), 8);
  }
  const bool fields_expire = first_field_expiry_ms_ != INT64_MAX;
  const auto expiring = is_for_valkey_ ? rdb::Tag::kExpiringHashOfValkey : rdb::Tag::kExpiringHash;
  if (type_ == kHash) rdb::PutTag(&out_, fields_expire ? expiring : rdb::Tag::kHash);
  if (type_ == kList) rdb::PutTag(&out_, rdb::Tag::kList);
  if (type_ == kSet) rdb::PutTag(&out_, rdb::Tag::kSet);
  if (type_ == kSortedSet) rdb::PutTag(&out_, rdb::Tag::kSortedSet);
  if (type_ == kStream) rdb::PutTag(&out_, rdb::Tag::kStream);
  rdb::PutText(&out_, key_);
  if (fields_expire && !is_for_valkey_)
    rdb::PutLittleEndian(&out_, static_cast<uint64_t>(first_field_expiry_ms_), 8);
  rdb::PutLength(&out_, type_ == kStream ? looked_.stream_nodes : length_);
  AskPage();
}

void RdbPager::AskPage() {
  using enum types::Type;
  const std::string count = std::to_string(page_elements_);
  if (type_ == kList) {
    return Ask({"LRANGE", std::to_string(passed_.elements),
                std::to_string(passed_.elements + page_elements_ - 1)},
               &RdbPager::TakeListPage);
  }
  if (type_ == kStream) {
    return Ask(
        {"XRANGE", key_, cursor_.empty() ? "-" : cursor_, TextOfRdbId(last_id_), "COUNT", count},
        &RdbPager::TakeStreamPage);
  }
  std::string scan = type_ == kSet ? "SSCAN" : "ZSCAN";
  if (type_ == kHash) scan = "HSCAN";
  Ask({scan, cursor_.empty() ? "0" : cursor_, "COUNT", count}, &RdbPager::TakeScanPage);
}

void RdbPager::TakeListPage(const Value& reply) {
  for (const Value& element : reply.items) rdb::PutText(&out_, element.value.text);
  passed_.elements += reply.items.size();
  EndPage(reply.items.empty() || passed_.elements >= length_);
}

void RdbPager::TakeScanPage(const Value& reply) {
  cursor_ = reply.At(0).value.text;
  const Value& found = reply.At(1);
  const size_t step = type_ == types::Type::kSet ? 1 : 2;
  passed_.elements += found.items.size() / step;
  if (type_ == types::Type::kHash && !found.items.empty()) {
    std::vector<std::string> command = {"HPEXPIRETIME", "FIELDS",
                                        std::to_string(found.items.size() / 2)};
    for (size_t i = 0; i < found.items.size(); ++i) {
      fields_.emplace_back(found.items[i].value.text);
      if (i % 2 == 0) command.push_back(fields_.back());
    }
    return Ask(std::move(command), &RdbPager::TakeFieldExpiries);
  }
  for (size_t i = 0; i < found.items.size(); i += step) {
    rdb::PutText(&out_, found.items[i].value.text);
    if (type_ != types::Type::kSortedSet) continue;
    const double score = types::ParseScore(found.At(i + 1).value.text).value_or(0);
    rdb::PutLittleEndian(&out_, std::bit_cast<uint64_t>(score), 8);
  }
  EndPage(cursor_ == "0");
}

void RdbPager::TakeFieldExpiries(const Value& reply) {
  const std::vector<std::string> fields = std::exchange(fields_, {});
  for (size_t i = 0; i + 1 < fields.size(); i += 2) {
    reply_bytes_ += fields[i].size() + fields[i + 1].size();
    const int64_t ms = reply.At(i / 2).value.number;
    if (ms < -1 || (writes_ && ms >= 0 && ms < first_field_expiry_ms_)) return NoteChange();
    if (ms >= 0) first_field_expiry_ms_ = std::min(first_field_expiry_ms_, ms);
    if (!writes_) continue;
    const bool fields_expire = first_field_expiry_ms_ != INT64_MAX;
    if (fields_expire && !is_for_valkey_) {
      rdb::PutLength(&out_, ms < 0 ? 0 : static_cast<uint64_t>(ms - first_field_expiry_ms_) + 1);
    }
    rdb::PutText(&out_, fields[i]);
    rdb::PutText(&out_, fields[i + 1]);
    if (fields_expire && is_for_valkey_) rdb::PutLittleEndian(&out_, static_cast<uint64_t>(ms), 8);
  }
  EndPage(cursor_ == "0");
}

void RdbPager::TakeStreamPage(const Value& reply) {
  if (reply.items.empty()) return EndPage(true);
  const lattice::Record empty;
  types::Elements elements(empty, types::kScratchTerms);
  types::Stream stream(&elements);
  Random random(1);
  for (const Value& entry : reply.items) {
    const types::StreamId id = entry.At(0).Id();
    if (passed_.elements++ == 0) {
      first_id_ = id;
    } else if (id <= passed_id_) {
      status_ = Fail(Code::kConflict, "two of its entries have the id " + TextOfRdbId(id));
      return;
    }
    passed_id_ = id;
    std::vector<std::string_view> words;
    for (const Value& word : entry.At(1).items) words.push_back(word.value.text);
    stream.Add(id, words, &random);
  }
  passed_.stream_nodes += PutRdbStreamNodes(&out_, elements);
  if (!writes_) out_.clear();
  cursor_ = "(" + TextOfRdbId(passed_id_);
  EndPage(passed_id_ == last_id_);
}

// Pages begin with one element, which may be large, and grow while they stay small.
void RdbPager::EndPage(bool is_last) {
  page_elements_ = std::clamp<size_t>(page_elements_ * kRdbPageBytes / (reply_bytes_ + 1), 1,
                                      std::min(2 * page_elements_, kRdbPageElementsMax));
  if (!is_last) return AskPage();
  if (!writes_ && type_ == types::Type::kHash) length_ = passed_.elements;
  if (passed_.elements != length_) return NoteChange();
  if (!writes_) return BeginWriting();
  if (passed_.stream_nodes != looked_.stream_nodes) return NoteChange();
  if (type_ == types::Type::kStream) return EndStreamEntries();
  Ask({"EDDY.FINGERPRINT"}, &RdbPager::TakeLastFingerprint);
}

void RdbPager::TakeLastFingerprint(const Value& reply) {
  if (reply.value.text != fingerprint_) NoteChange();
}

void RdbPager::EndStreamEntries() {
  rdb::PutLength(&out_, length_);
  for (const types::StreamId id : {last_id_, first_id_, deleted_max_}) PutRdbId(&out_, id);
  rdb::PutLength(&out_, std::max(entries_added_, length_));
  rdb::PutLength(&out_, groups_.size());
  cursor_ = "-";
  AskPending();
}

void RdbPager::AskPending() {
  if (groups_.empty()) return;
  Ask({"XPENDING", key_, groups_.back().name, cursor_, TextOfRdbId(last_id_),
       std::to_string(kRdbPageElementsMax)},
      &RdbPager::TakePending);
}

void RdbPager::TakePending(const Value& reply) {
  Group& group = groups_.back();
  for (const Value& entry : reply.items) {
    const types::StreamId id = entry.At(0).Id();
    const int64_t delivered_ms = now_.time_since_epoch().count() - entry.At(2).value.number;
    PutRawRdbId(&group.pending, id);
    rdb::PutLittleEndian(&group.pending, static_cast<uint64_t>(delivered_ms), 8);
    rdb::PutLength(&group.pending, static_cast<uint64_t>(entry.At(3).value.number));
    ++group.pending_count;
    group.consumers[std::string(entry.At(1).value.text)].pending.push_back(id);
    cursor_ = "(" + TextOfRdbId(id);
  }
  if (reply.items.size() == kRdbPageElementsMax) return AskPending();
  rdb::PutText(&out_, group.name);
  PutRdbId(&out_, group.last);
  rdb::PutLength(&out_, group.read);
  rdb::PutLength(&out_, group.pending_count);
  out_ += group.pending;
  rdb::PutLength(&out_, group.consumers.size());
  for (const auto& [name, consumer] : group.consumers) {
    rdb::PutText(&out_, name);
    rdb::PutLittleEndian(&out_, static_cast<uint64_t>(consumer.seen_ms), 8);
    rdb::PutLength(&out_, consumer.pending.size());
    for (const types::StreamId id : consumer.pending) PutRawRdbId(&out_, id);
  }
  groups_.pop_back();
  cursor_ = "-";
  AskPending();
}

}  // namespace eddy::server
