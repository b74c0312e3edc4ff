// Commands on very many elements work in slices, between which the node serves other keys. A dump
// is made from each chunk as it arrives. A load and a removal know their reply at once, and leave
// their changes for later. Any other command runs at once on its view, so that it succeeds or fails
// as a whole, and its changes then reach the chunks in slices.
#include <algorithm>
#include <array>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/text/words.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "model/types/structures/list_position.h"
#include "model/types/structures/number.h"
#include "model/types/whole.h"

namespace eddy::types {

namespace {

// The chunks of a stream depend on each other.
bool CanBeSliced(Type type) {
  return type == Type::kHash || type == Type::kSet || type == Type::kSortedSet ||
         type == Type::kList;
}

// Packed commands that begin with `head`, the last one first. Named elements of one chunk share a
// slice, so that each chunk changes once.
std::vector<std::string> CutIntoSlices(std::span<const std::string_view> head, Type type,
                                       std::span<const std::string_view> words,
                                       size_t slice_elements) {
  const size_t width = WordsOfElement(type);
  const size_t elements = words.size() / width;
  const size_t count = (elements + slice_elements - 1) / slice_elements;
  std::vector<std::string> slices(count, PackWords(head));
  for (size_t i = 0; i < elements; ++i) {
    const auto element = words.subspan(i * width, width);
    const size_t slice = type == Type::kList
                             ? i / slice_elements
                             : BranchOf(ChunkOf(element.front(), 1)) * count / kChunkBranches;
    for (const std::string_view word : element) AppendBytes(&slices[count - 1 - slice], word);
  }
  return slices;
}

ChunkedKey::DumpPart DumpPartOf(const lattice::Record& record, WallTime now) {
  const Elements key(record, now);
  ChunkedKey::DumpPart part;
  part.type = key.type();
  ReplyWriter writer(&part.values);
  for (const Elements::Element* element : key.All()) {
    WriteDumpedElement(part.type, *element, &writer);
    part.until = std::min(part.until, element->expires_at);
    ++part.elements;
  }
  return part;
}

}  // namespace

bool ChunkedKey::ExceedsSlice(size_t elements) const {
  return limits_.slice_elements > 0 && elements > limits_.slice_elements && !limits_.linearizable &&
         limits_.elements > 0 && book_ != nullptr;
}

bool ChunkedKey::NoteElements(size_t elements) {
  // A pause lasts until the next tick, which would slow down a pipeline of small commands.
  constexpr size_t kCountedFromPart = 32;
  if (ExceedsSlice(kCountedFromPart * elements)) elements_since_pause_ += elements;
  const bool is_bulk = ExceedsSlice(2 * elements);
  is_bulk_ |= is_bulk;
  return is_bulk;
}

// --- Dumps

bool ChunkedKey::MayDumpByChunks(const Contents& total) {
  const Type type = ShownOf(total.counts);
  // A larger reply may have to be refused.
  if (!CanBeSliced(type) || !ExceedsSlice(total.counts[type]) || HasSeveralTypes(total.counts) ||
      dump_.may_have_duplicates || !book_->doubled().empty() || total.bytes > kWholeBytesMax / 2) {
    return false;
  }
  View({});
  return Elements(view_, terms_, beyond_).type() == type;
}

void ChunkedKey::PrepareDump(const std::string& chunk, lattice::Excerpt record) {
  dump_.parts[chunk] = DumpPartOf(record.ReadAll(), terms_.now);
}

ChunkedKey::DumpPart ChunkedKey::TakeDumpPart(const std::string& chunk, std::vector<Seen> seen) {
  const auto ready = dump_.parts.extract(chunk);
  if (!ready.empty() && seen.empty() && !changed() && ready.mapped().until > terms_.now) {
    return std::move(ready.mapped());
  }
  if (book_->chunks().contains(chunk)) {
    Rows::value_type* const row = RowOf(chunk);
    for (const lattice::Sibling& sibling : row->second.excerpt.ReadAll().siblings()) {
      if (IsElement(sibling)) seen.push_back({&sibling, row});
    }
  }
  View(std::move(seen));
  return DumpPartOf(view_, terms_.now);
}

std::optional<std::string> ChunkedKey::DumpByChunks() {
  is_sliced_ = true;
  // The elements of the key's own record, by the chunk among whose elements they belong.
  std::map<std::string, std::vector<Seen>> own;
  awaits_dump_ = false;
  for (const auto& [chunk, contents] : book_->chunks()) {
    own.try_emplace(own.end(), chunk);
    awaits_dump_ |= Need(chunk) == nullptr;
  }
  if (awaits_dump_) return std::nullopt;
  for (const lattice::Sibling& sibling : root().record().siblings()) {
    if (!IsElement(sibling)) continue;
    const std::string chunk = HasPosition(sibling) ? ChunkOfPosition(NameIn(sibling)) : "";
    own[chunk].push_back({&sibling, own_row()});
  }
  const Type type = ShownOf(Total().counts);
  std::string values;
  size_t elements = 0;
  for (auto& [chunk, seen] : own) {
    const DumpPart part = TakeDumpPart(chunk, std::move(seen));
    if (part.type != type) continue;
    values += part.values;
    elements += part.elements;
  }
  View({});
  std::string reply;
  ReplyWriter writer(&reply);
  WriteDumpHead(type, Elements(view_, terms_, beyond_).expires_at(), elements, &writer);
  reply += values;
  terms_.has_read = true;
  return reply;
}

// --- Changes

std::optional<std::string> ChunkedKey::LoadInSlices(std::span<const std::string_view> words) {
  if (words.size() <= kLoadHeadWords || !ParseInteger(words[2])) return std::nullopt;
  const Type type = TypeNamed(words[1]);
  const auto loaded = words.subspan(kLoadHeadWords);
  const size_t elements = loaded.size() / WordsOfElement(type);
  if (!CanBeSliced(type) || !ExceedsSlice(elements) || elements > limits_.named_max) {
    return std::nullopt;
  }
  is_sliced_ = true;
  slices_ = CutIntoSlices(words.first(kLoadHeadWords), type, loaded, limits_.slice_elements);
  load_position_.clear();
  RunSlice();
  terms_.has_read = true;
  std::string reply;
  ReplyWriter(&reply).Status("OK");
  return reply;
}

void ChunkedKey::LoadSlice(std::span<const std::string_view> words) {
  View({});
  Elements key(view_, terms_, beyond_);
  if (load_position_.empty()) {
    load_position_ = FirstPosition();
    key.Overwrite();
    if (key.type() != Type::kNone) key.Clear();
  }
  LoadElements(TypeNamed(words[1]), words.subspan(kLoadHeadWords), &load_position_, &key);
  // Only now, because the time may have passed.
  if (slices_.empty() && key.size() > 0) {
    key.Expire(ExpiryOfLoad(ParseInteger(words[2]).value_or(0)));
  }
  Finish(&key);
}

bool ChunkedKey::RemoveInSlices(std::span<const std::string_view> removal) {
  const auto names = removal.subspan(1);
  if (limits_.trims_unread && names.size() == Total().counts[Type::kSortedSet]) {
    return Run(std::array<std::string_view, 1>{"DEL"}, 0).has_value();
  }
  is_sliced_ = true;
  bool has_all = true;
  for (const std::string& chunk : ChunksOfNames(names, levels_)) has_all &= Need(chunk) != nullptr;
  if (!has_all) return false;
  slices_ = CutIntoSlices(removal.first(1), Type::kSet, names, limits_.slice_elements);
  terms_.has_read = true;
  return true;
}

void ChunkedKey::RemoveSlice(std::span<const std::string_view> words) {
  if (words.size() == 1) return;
  std::vector<Seen> seen;
  const bool has_all = GatherNames(words.subspan(1), &seen);
  CHECK(has_all);
  View(std::move(seen));
  Elements key(view_, terms_, beyond_);
  RunOn(words, &key, 0);
  Finish(&key);
}

void ChunkedKey::RunSlice() {
  if (scattering_) {
    // Each element is handled twice: it is placed, and its row changes.
    if (Scatter(&*scattering_, 2 * limits_.slice_elements)) scattering_.reset();
    return;
  }
  const std::string packed = std::move(slices_.back());
  slices_.pop_back();
  const std::vector<std::string_view> words =
      UnpackWords(packed).value_or(std::vector<std::string_view>());
  CHECK(!words.empty());
  terms_.dots = DotsFor(words);
  words.front() == "ZREM" ? RemoveSlice(words) : LoadSlice(words);
}

size_t ChunkedKey::bytes_added() const {
  size_t bytes = bytes_added_ + (scattering_ ? scattering_->bytes_left : 0);
  for (const std::string& slice : slices_) bytes += slice.size();
  return bytes;
}

}  // namespace eddy::types
