#include "storage/records/record_codec.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <span>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "model/record/sibling_bytes.h"
#include "model/types/chunks/chunks.h"
#include "model/types/string_notes.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/outcomes.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_patch.h"

namespace eddy::storage {

namespace {

using lattice::CausalContext;
using lattice::Excerpt;
using lattice::Interval;
using lattice::Mark;
using lattice::Record;
using lattice::Sibling;
using lattice::SiblingView;

constexpr uint8_t kPlainFormat = 1;
constexpr uint8_t kFieldsFormat = 2;
constexpr uint8_t kChunksFormat = 5;
constexpr size_t kRememberedSinceBytes = sizeof(uint64_t);
constexpr uint64_t kHasDeathTime = uint64_t{1} << 63;
constexpr size_t kChecksumBytes = sizeof(uint64_t);
// So that encoding allocates once.
constexpr size_t kIntervalBytesUsual = 32;

std::unexpected<Error> Malformed() { return Fail(Code::kCorruption, "malformed record"); }

// `is_plain`: without fields, numbers, metadata and marks.
uint8_t FormatFor(const CausalContext& context, bool is_plain) {
  if (types::ChunkLevels(context) > 0) return kChunksFormat;
  return is_plain ? kPlainFormat : kFieldsFormat;
}

uint8_t FormatOf(const Record& record) {
  const bool is_plain =
      record.marks().empty() && std::ranges::all_of(record.siblings(), [](const Sibling& sibling) {
        return sibling.field.empty() && sibling.chain == 0 && sibling.metadata.empty();
      });
  return FormatFor(record.context(), is_plain);
}

void AppendMarks(std::string* out, const std::vector<Mark>& marks) {
  AppendVarint(out, marks.size());
  for (const Mark& mark : marks) {
    AppendBytes(out, mark.field);
    AppendBigEndian64(out, mark.seen.actor.high);
    AppendBigEndian64(out, mark.seen.actor.low);
    AppendVarint(out, mark.seen.counter);
    AppendVarint(out, mark.chain);
    AppendBytes(out, mark.total);
  }
}

std::vector<Mark> ReadMarks(ByteReader* reader) {
  std::vector<Mark> marks;
  for (uint64_t left = reader->Varint(); left > 0 && reader->ok(); --left) {
    Mark& mark = marks.emplace_back();
    mark.field = reader->Bytes();
    mark.seen.actor.high = reader->BigEndian64();
    mark.seen.actor.low = reader->BigEndian64();
    mark.seen.counter = reader->Varint();
    mark.chain = reader->Varint();
    mark.total = reader->Bytes();
  }
  return marks;
}

size_t BytesMaxOf(std::span<const Sibling> siblings) {
  size_t bytes = 0;
  for (const Sibling& sibling : siblings) bytes += lattice::EncodedBytesMax(sibling);
  return bytes;
}

void AppendRecordHead(std::string* out, uint8_t format, const CausalContext& context,
                      size_t siblings) {
  AppendU8(out, format);
  context.AppendTo(out);
  AppendVarint(out, siblings);
}

[[gnu::flatten]] void AppendSiblings(std::string* out, uint8_t format, const CausalContext& context,
                                     std::span<const Sibling> siblings) {
  AppendAtMost(out, BytesMaxOf(siblings), [&](ByteWriter* writer) {
    // Siblings are in the order of their actors, and so is the context.
    auto interval = context.intervals().begin();
    uint64_t actor_index = 0;
    for (const Sibling& sibling : siblings) {
      for (; interval->actor != sibling.dot.actor; ++interval) {
        actor_index += std::next(interval)->actor != interval->actor;
      }
      lattice::WriteSibling(sibling, actor_index, format != kPlainFormat, writer);
    }
  });
}

}  // namespace

std::string EncodeRecord(const Record& record) {
  std::string encoded;
  if (record.empty()) return encoded;
  encoded.reserve(record.context().intervals().size() * kIntervalBytesUsual +
                  BytesMaxOf(record.siblings()) + kRecordSealBytes);
  const uint8_t format = FormatOf(record);
  AppendRecordHead(&encoded, format, record.context(), record.siblings().size());
  AppendSiblings(&encoded, format, record.context(), record.siblings());
  if (format != kPlainFormat) AppendMarks(&encoded, record.marks());
  return encoded;
}

bool HasFields(std::string_view encoded) {
  if (IsVoted(encoded)) {
    const auto voted = DecodeVoted(encoded);
    return voted.has_value() && HasFields(voted->record);
  }
  return !encoded.empty() && static_cast<uint8_t>(encoded.front()) != kPlainFormat;
}

size_t SiblingsIn(std::string_view encoded) {
  if (encoded.empty()) return 0;
  ByteReader reader(encoded.substr(1));
  return CausalContext::ReadFrom(&reader) ? reader.Varint() : 0;
}

bool HasChunks(std::string_view encoded) {
  return !encoded.empty() && static_cast<uint8_t>(encoded.front()) == kChunksFormat;
}

namespace {

// What precedes the siblings.
struct RecordHead {
  uint8_t format = 0;
  CausalContext context;
  uint64_t siblings = 0;
  std::string_view rest;

  // Whether a sibling has the same bytes in a record with this format and context, which covers
  // this one's: it names its actor by a number.
  bool EncodesAs(uint8_t later_format, const CausalContext& later) const {
    const auto actors = [](std::span<const Interval> intervals) {
      size_t count = 1;
      for (size_t i = 1; i < intervals.size(); ++i) {
        count += intervals[i].actor != intervals[i - 1].actor;
      }
      return count;
    };
    return format == later_format && actors(context.intervals()) == actors(later.intervals());
  }
};

Result<RecordHead> ReadRecordHead(std::string_view encoded) {
  ByteReader reader(encoded);
  const uint8_t format = reader.U8();
  if (format != kPlainFormat && format != kFieldsFormat && format != kChunksFormat) {
    return Malformed();
  }
  Result<CausalContext> context = CausalContext::ReadFrom(&reader);
  if (!context.has_value()) return std::unexpected(context.error());
  const uint64_t siblings = reader.Varint();
  if (context->empty() || !reader.ok() ||
      siblings > reader.rest().size() / lattice::kSiblingBytesMin) {
    return Malformed();
  }
  return RecordHead{format, *std::move(context), siblings, reader.rest()};
}

// Goes through what follows a head, which it borrows, and checks it.
class SiblingCursor {
 public:
  explicit SiblingCursor(const RecordHead& head)
      : head_(&head),
        rest_(head.rest),
        left_(head.siblings),
        actors_(head.context.intervals()),
        walk_(head.context) {}

  // Calls `take(const SiblingView&, its bytes)`. False: there is no more, or it is malformed.
  template <class Take>
  bool Next(Take take) {
    if (left_ == 0 || !sound_) return false;
    --left_;
    const auto check = [&](size_t bytes, uint64_t index, SiblingView sibling) {
      const std::string_view own(rest_.data(), bytes);
      rest_ = {rest_.data() + bytes, rest_.size() - bytes};
      // Siblings are in the order of their actors, and so is the context.
      for (; actor_index_ < index && actors_.size() > 1; actors_ = actors_.subspan(1)) {
        actor_index_ += actors_[1].actor != actors_[0].actor;
      }
      sibling.dot.actor = actors_.data()->actor;
      sound_ = index == actor_index_ && bytes > 0 && walk_.Reach(sibling.dot) &&
               sibling.chain <= sibling.dot.counter;
      is_plain_ =
          is_plain_ && sibling.field.empty() && sibling.chain == 0 && sibling.metadata.empty();
      if (sound_) take(sibling, own);
    };
    lattice::ParseSibling(rest_, head_->format != kPlainFormat, check);
    return sound_;
  }
  bool Next(SiblingView* next) {
    return Next([&](const SiblingView& sibling, std::string_view /*bytes*/) { *next = sibling; });
  }
  // Calls `take(const SiblingView&)` for the usual elements that continue the last sibling's
  // interval of dots, and returns their bytes. Most of a collection is like that, and needs fewer
  // checks. Anything else is left to Next. Requires that Next has just passed a sibling with a
  // field.
  template <class Take>
  std::string_view NextUsual(Take take) {
    Interval dots = walk_.left();
    std::string_view ahead = rest_;
    for (; left_ > 0; --left_) {
      const lattice::UsualSibling usual = lattice::MeasureUsualSibling(ahead);
      if (usual.bytes == 0 || static_cast<uint8_t>(*ahead.data()) != actor_index_) break;
      SiblingView sibling = lattice::ViewOfUsual(usual, ahead);
      if (sibling.field.empty() || usual.counter <= dots.after || usual.counter > dots.last) break;
      dots.after = usual.counter;
      sibling.dot.actor = dots.actor;
      take(sibling);
      ahead = {ahead.data() + usual.bytes, ahead.size() - usual.bytes};
    }
    const std::string_view passed(rest_.data(), ahead.data());
    if (!passed.empty()) sound_ = walk_.Reach({dots.actor, dots.after});
    rest_ = ahead;
    return passed;
  }

  // Past one that has a field, and is known to have so many bytes. False: there is no more.
  bool Skip(size_t bytes) {
    if (left_ == 0) return false;
    --left_;
    rest_.remove_prefix(bytes);
    is_plain_ = false;
    return true;
  }
  // Moves both cursors past usual siblings within the next so many bytes, and returns their bytes.
  // Requires that those are equal in both records, that `sound` is at a stored one, and that both
  // have just passed the same sibling. The last of them is left, so that Next checks the order.
  size_t SkipEqual(size_t equal, SiblingCursor* sound) {
    std::string_view ahead = rest_.substr(0, equal);
    size_t skipped = 0;
    uint64_t count = 0;
    const uint64_t count_max = std::min(left_, sound->left_);
    for (size_t last = 0; count < count_max; ++count) {
      const size_t bytes = lattice::MeasureUsualSibling(ahead).bytes;
      if (bytes == 0) break;
      ahead = {ahead.data() + bytes, ahead.size() - bytes};
      skipped += std::exchange(last, bytes);
    }
    for (SiblingCursor* const cursor : {this, sound}) {
      cursor->left_ -= count - std::min<uint64_t>(count, 1);
      cursor->rest_.remove_prefix(skipped);
    }
    return skipped;
  }
  std::string_view rest() const { return rest_; }

  // Behind the last one: the marks. nullopt: anything was malformed.
  std::optional<std::vector<Mark>> End() const {
    return sound_ ? ReadEnd(*head_, ByteReader(rest_), is_plain_) : std::nullopt;
  }

 private:
  [[gnu::noinline]] static std::optional<std::vector<Mark>> ReadEnd(const RecordHead& head,
                                                                    ByteReader reader,
                                                                    bool is_plain) {
    std::vector<Mark> marks;
    if (head.format != kPlainFormat) marks = ReadMarks(&reader);
    // A record has one form only.
    const bool sound = reader.AtEnd() &&
                       FormatFor(head.context, is_plain && marks.empty()) == head.format &&
                       (marks.empty() || Record::FromParts(head.context, {}, marks).has_value());
    return sound ? std::optional(std::move(marks)) : std::nullopt;
  }

  const RecordHead* head_;
  std::string_view rest_;
  uint64_t left_;
  std::span<const Interval> actors_;  // from that of the last sibling on
  uint64_t actor_index_ = 0;
  lattice::DotWalk walk_;
  bool sound_ = true;
  bool is_plain_ = true;
};

// `take(SiblingView, its bytes)` for each; then as SiblingCursor::End. Left to itself, g++ makes a
// call of each small read.
template <class Take>
[[gnu::flatten]] std::optional<std::vector<Mark>> ReadSiblings(const RecordHead& head, Take take) {
  SiblingCursor cursor(head);
  while (cursor.Next(take)) continue;
  return cursor.End();
}

// As ReadSiblings, into views.
[[gnu::flatten]] std::optional<std::vector<Mark>> ViewSiblings(const RecordHead& head,
                                                               std::vector<SiblingView>* views) {
  SiblingCursor cursor(head);
  for (SiblingView next; cursor.Next(&next);) {
    views->push_back(next);
    if (next.field.empty()) continue;
    cursor.NextUsual([&](const SiblingView& usual) { views->push_back(usual); });
  }
  return cursor.End();
}

// Likewise, into the two parts of an excerpt.
[[gnu::flatten]] std::optional<std::vector<Mark>> ExcerptSiblings(
    const RecordHead& head, std::vector<Sibling>* read, std::vector<Excerpt::Run>* unread) {
  SiblingCursor cursor(head);
  bool has_field = false;
  const auto take = [&](const SiblingView& sibling, std::string_view bytes) {
    has_field = !sibling.field.empty();
    has_field ? Excerpt::Append(sibling.dot, bytes, unread) : sibling.CopyTo(&read->emplace_back());
  };
  while (cursor.Next(take)) {
    if (!has_field) continue;
    size_t count = 0;
    const std::string_view more = cursor.NextUsual([&](const SiblingView& /*usual*/) { ++count; });
    Excerpt::Run& run = unread->back();
    run.bytes = {run.bytes.data(), run.bytes.size() + more.size()};
    run.siblings += count;
  }
  return cursor.End();
}

enum class Values : uint8_t { kCopied, kLeftOut };

Result<Record> Decode(std::string_view encoded, Values values) {
  if (encoded.empty()) return Record();
  if (IsVoted(encoded)) {
    const Result<Voted> voted = DecodeVoted(encoded);
    if (!voted.has_value()) return std::unexpected(voted.error());
    return Decode(voted->record, values);
  }
  Result<RecordHead> head = ReadRecordHead(encoded);
  if (!head.has_value()) return std::unexpected(head.error());
  std::vector<Sibling> siblings;
  // An edit mostly adds one, which must not move all others.
  siblings.reserve(head->siblings + (head->format == kPlainFormat ? 0 : 1));
  auto marks = ReadSiblings(*head, [&](SiblingView sibling, std::string_view /*bytes*/) {
    if (values == Values::kLeftOut && sibling.chain == 0 && !types::IsNoteField(sibling.field)) {
      sibling.value = {};
    }
    sibling.CopyTo(&siblings.emplace_back());
  });
  if (!marks) return Malformed();
  return *Record::FromParts(std::move(head->context), std::move(siblings), *std::move(marks));
}

// How many first bytes of the two are equal.
size_t EqualBytes(std::string_view a, std::string_view b) {
  const size_t size = std::min(a.size(), b.size());
  size_t equal = 0;
  constexpr size_t kComparedAtOnce = 256;
  while (equal + kComparedAtOnce <= size &&
         std::memcmp(a.data() + equal, b.data() + equal, kComparedAtOnce) == 0) {
    equal += kComparedAtOnce;
  }
  for (; equal + sizeof(uint64_t) <= size; equal += sizeof(uint64_t)) {
    uint64_t of_a = 0;
    uint64_t of_b = 0;
    std::memcpy(&of_a, a.data() + equal, sizeof(of_a));
    std::memcpy(&of_b, b.data() + equal, sizeof(of_b));
    if (of_a != of_b) return equal + static_cast<size_t>(std::countr_zero(of_a ^ of_b)) / 8;
  }
  while (equal < size && a[equal] == b[equal]) ++equal;
  return equal;
}

// Whether `earlier` holds this sibling as it is, or has not seen it. Goes past those up to it.
[[gnu::noinline, gnu::flatten]] bool Admits(const RecordHead& earlier, SiblingCursor* cursor,
                                            SiblingView sibling) {
  if (!earlier.context.Covers(sibling.dot)) return true;
  for (SiblingView held; cursor->Next(&held);) {
    if (held.dot >= sibling.dot) return held == sibling;
  }
  return false;
}

// Of a record whose context covers the earlier one's; nullopt: it is malformed.
[[gnu::flatten]] std::optional<bool> IncludesSiblings(const RecordHead& later,
                                                      const RecordHead& earlier) {
  SiblingCursor cursor(earlier);
  SiblingCursor ahead(later);
  const bool alike = later.format != kPlainFormat && earlier.EncodesAs(later.format, later.context);
  bool includes = true;
  size_t equal = 0;  // bytes ahead of both, in which the earlier one need not be read
  while (ahead.Next([&](const SiblingView& sibling, std::string_view bytes) {
    if (equal < bytes.size() && alike && includes) {
      equal = EqualBytes({bytes.begin(), later.rest.end()}, cursor.rest());
    }
    if (equal >= bytes.size() && !sibling.field.empty() && cursor.Skip(bytes.size())) {
      equal -= bytes.size();
      equal -= ahead.SkipEqual(equal, &cursor);
    } else {
      equal = 0;
      includes = includes && Admits(earlier, &cursor, sibling);
    }
  })) {
    continue;
  }
  const auto marks = ahead.End();
  if (!marks) return std::nullopt;
  // The rest of the earlier record is only read to reach its marks.
  if (earlier.format == kPlainFormat) return includes;
  for (SiblingView replaced; cursor.Next(&replaced);) continue;
  const auto before = cursor.End();
  return includes && before && (before->empty() || before == marks);
}

// The dots of `after` that `before` lacks.
CausalContext DotsAdded(const CausalContext& before, const CausalContext& after) {
  CausalContext added;
  std::span<const Interval> known = before.intervals();
  for (Interval rest : after.intervals()) {
    for (; !known.empty() && known[0].actor == rest.actor && known[0].last <= rest.last;
         known = known.subspan(1)) {
      if (rest.after < known[0].after) added.Add({rest.actor, rest.after, known[0].after});
      rest.after = known[0].last;
    }
    if (rest.after < rest.last) added.Add(rest);
  }
  return added;
}

}  // namespace

RecordDifference DifferenceBetween(std::string_view before, std::string_view after) {
  const Result<RecordHead> earlier = ReadRecordHead(before);
  const Result<RecordHead> later = ReadRecordHead(after);
  if (!earlier || !later || later->format == kPlainFormat ||
      !earlier->EncodesAs(later->format, later->context)) {
    return {};
  }
  CausalContext dots = DotsAdded(earlier->context, later->context);
  // The reaper may remove a dead `before` first, and without the levels nobody finds the chunks.
  if (const unsigned levels = types::ChunkLevels(later->context); levels > 0) {
    dots.Add({types::kChunksActor, 0, levels});
  }
  // Likewise, without its generation the record would count as deleted.
  if (const Interval generation = later->context.LastOf(kGenerationActor); generation.last > 0) {
    dots.Add(generation);
  }
  std::vector<Sibling> added;
  SiblingCursor cursor(*earlier);
  SiblingView old;
  const auto drop_next = [&] {
    if (!cursor.Next(&old)) return false;
    dots.Add({old.dot.actor, old.dot.counter - 1, old.dot.counter});
    return true;
  };
  PatchWriter patch(before);
  const char* fresh = after.data();  // the next piece of the patch begins here
  std::string_view kept;             // by that piece so far, in `before`
  const char* kept_at = fresh;       // the same bytes in `after`
  const auto end_piece = [&] {
    if (kept.empty()) return;
    patch.Add({fresh, kept_at}, kept);
    fresh = kept_at + std::exchange(kept, {}).size();
  };
  size_t equal = 0;      // bytes ahead of both records
  bool is_sound = true;  // no sibling has changed under its dot
  SiblingCursor ahead(*later);
  const auto take = [&](const SiblingView& sibling, std::string_view bytes) {
    if (equal < bytes.size()) {
      equal = 0;
      end_piece();
      if (!earlier->context.Covers(sibling.dot)) return sibling.CopyTo(&added.emplace_back());
      while (is_sound && !cursor.rest().starts_with(bytes)) is_sound = drop_next();
      if (!is_sound) return;
      equal = EqualBytes({bytes.begin(), after.end()}, cursor.rest());
      kept = cursor.rest().substr(0, 0);
      kept_at = bytes.data();
    }
    is_sound = is_sound && cursor.Skip(bytes.size());
    const size_t same =
        bytes.size() + (is_sound ? ahead.SkipEqual(equal - bytes.size(), &cursor) : 0);
    kept = {kept.data(), kept.size() + same};
    equal -= same;
  };
  while (ahead.Next(take)) continue;
  const auto marks = ahead.End();
  end_piece();
  while (drop_next()) continue;
  // Scattered removals would make a context that cannot be decoded.
  if (!is_sound || !marks || marks != cursor.End() ||
      dots.intervals().size() > CausalContext::kIntervalsMax / 4) {
    return {};
  }
  RecordDifference difference{EncodeRecord(*Record::FromParts(std::move(dots), std::move(added))),
                              std::move(patch).Finish({fresh, after.data() + after.size()})};
  if (difference.record.size() >= after.size()) difference.record.clear();
  if (difference.patch.size() >= after.size()) difference.patch.clear();
  return difference;
}

uint64_t GenerationOf(std::string_view encoded) {
  const Result<RecordHead> head = ReadRecordHead(encoded);
  return head ? head->context.LastOf(kGenerationActor).last : 0;
}

std::optional<std::string_view> OnlyValueIn(std::string_view encoded) {
  const Result<RecordHead> head = ReadRecordHead(encoded);
  if (!head || head->siblings != 1) return std::nullopt;
  std::string_view value;
  const auto take = [&](const SiblingView& sibling, std::string_view) { value = sibling.value; };
  return ReadSiblings(*head, take) ? std::optional(value) : std::nullopt;
}

Result<Succession> CompareRecords(std::string_view later, std::string_view earlier) {
  Result<RecordHead> head = ReadRecordHead(later);
  if (!head.has_value()) return std::unexpected(head.error());
  const Result<RecordHead> before = earlier.empty() ? RecordHead() : ReadRecordHead(earlier);
  std::optional<bool> includes;
  if (!earlier.empty() && before.has_value() && head->context.Covers(before->context)) {
    includes = IncludesSiblings(*head, *before);
  } else if (ReadSiblings(*head, [](const SiblingView&, std::string_view) {})) {
    includes = earlier.empty();
  }
  if (!includes) return Malformed();
  return Succession{.context = std::move(head->context), .includes = *includes};
}

Result<RecordView> ViewRecord(std::string_view encoded) {
  if (encoded.empty()) return RecordView();
  if (IsVoted(encoded)) {
    const Result<Voted> voted = DecodeVoted(encoded);
    if (!voted.has_value()) return std::unexpected(voted.error());
    return ViewRecord(voted->record);
  }
  const Result<RecordHead> head = ReadRecordHead(encoded);
  if (!head.has_value()) return std::unexpected(head.error());
  std::vector<SiblingView> siblings;
  siblings.reserve(head->siblings);
  auto marks = ViewSiblings(*head, &siblings);
  if (!marks) return Malformed();
  return RecordView{std::move(siblings), *std::move(marks)};
}

Result<Excerpt> DecodeExcerpt(std::string_view encoded) {
  if (encoded.empty() || IsVoted(encoded)) {
    Result<Record> record = DecodeRecord(encoded);
    if (!record.has_value()) return std::unexpected(record.error());
    return Excerpt(*std::move(record));
  }
  Result<RecordHead> head = ReadRecordHead(encoded);
  if (!head.has_value()) return std::unexpected(head.error());
  std::vector<Sibling> read;
  std::vector<Excerpt::Run> unread;
  auto marks = ExcerptSiblings(*head, &read, &unread);
  if (!marks) return Malformed();
  return Excerpt(*Record::FromParts(std::move(head->context), std::move(read), *std::move(marks)),
                 std::move(unread));
}

std::optional<std::string> EncodePatch(const Excerpt& excerpt, std::string_view encoded,
                                       bool names_base) {
  if (excerpt.whole()) return std::nullopt;
  const CausalContext& context = excerpt.record().context();
  const uint8_t format = FormatFor(context, false);
  if (!ReadRecordHead(encoded)->EncodesAs(format, context)) return std::nullopt;
  std::span<const Sibling> read = excerpt.record().siblings();
  size_t siblings = read.size();
  for (const Excerpt::Run& run : excerpt.unread()) siblings += run.siblings;

  PatchWriter patch(encoded, names_base ? RecordDigest(encoded) : Digest());
  std::string fresh;
  fresh.reserve(context.intervals().size() * kIntervalBytesUsual + BytesMaxOf(read));
  AppendRecordHead(&fresh, format, context, siblings);
  // A fresh dot is the last of its actor, so none falls into a run.
  for (const Excerpt::Run& run : excerpt.unread()) {
    const auto behind = std::ranges::lower_bound(read, run.first, {}, &Sibling::dot);
    AppendSiblings(&fresh, format, context, {read.begin(), behind});
    read = {behind, read.end()};
    patch.Add(fresh, run.bytes);
    fresh.clear();
  }
  AppendSiblings(&fresh, format, context, read);
  AppendMarks(&fresh, excerpt.record().marks());
  return std::move(patch).Finish(fresh);
}

Result<Record> DecodeRecord(std::string_view encoded) { return Decode(encoded, Values::kCopied); }

Result<Record> DecodeOutline(std::string_view encoded) { return Decode(encoded, Values::kLeftOut); }

void SealRow(std::string_view key, std::string* row) { AppendU64(row, Hash64(*row, Hash64(key))); }

Status UnsealRow(std::string_view key, std::string* row) {
  const std::string_view all = *row;
  if (all.size() < kChecksumBytes) return Fail(Code::kCorruption, "a stored row is cut short");
  const std::string_view body = all.substr(0, all.size() - kChecksumBytes);
  if (ByteReader(all.substr(body.size())).U64() != Hash64(body, Hash64(key))) {
    return Fail(Code::kCorruption, "a stored row fails its checksum");
  }
  row->resize(body.size());
  return {};
}

static_assert(kRecordSealBytes == kRememberedSinceBytes + kChecksumBytes);

std::string CopyForStore(std::string_view encoded) {
  std::string copy;
  copy.reserve(encoded.size() + kRecordSealBytes);
  copy = encoded;
  return copy;
}

void SealRecord(std::string_view key, uint64_t remembered_since, std::string* encoded,
                std::optional<WallTime> died_at) {
  if (died_at) AppendU64(encoded, static_cast<uint64_t>(died_at->time_since_epoch().count()));
  AppendU64(encoded, (remembered_since & ~kHasDeathTime) | (died_at ? kHasDeathTime : 0));
  SealRow(key, encoded);
}

Result<uint64_t> UnsealRecord(std::string_view key, std::string* stored,
                              std::optional<WallTime>* died_at) {
  if (Status sealed = UnsealRow(key, stored); !sealed.has_value()) {
    return std::unexpected(sealed.error());
  }
  if (stored->size() < kRememberedSinceBytes) return Malformed();
  const size_t record_bytes = stored->size() - kRememberedSinceBytes;
  const uint64_t remembered_since =
      ByteReader(std::string_view(*stored).substr(record_bytes)).U64();
  stored->resize(record_bytes);
  if ((remembered_since & kHasDeathTime) == 0) return remembered_since;
  if (record_bytes < sizeof(uint64_t)) return Malformed();
  const size_t time_at = record_bytes - sizeof(uint64_t);
  const uint64_t died_ms = ByteReader(std::string_view(*stored).substr(time_at)).U64();
  if (died_at != nullptr)
    *died_at = WallTime(std::chrono::milliseconds(static_cast<int64_t>(died_ms)));
  stored->resize(time_at);
  return remembered_since & ~kHasDeathTime;
}

}  // namespace eddy::storage
