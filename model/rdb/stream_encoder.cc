#include "model/rdb/stream_encoder.h"

#include <algorithm>
#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/text/words.h"
#include "model/rdb/output.h"
#include "model/types/elements.h"
#include "model/types/structures/stream.h"

namespace eddy::rdb {

namespace {

// Redis's defaults for a node of a stream.
constexpr size_t kNodeEntriesMax = 100;
constexpr size_t kNodeBytesMax = 4096;

// See model/rdb/packed.h.
class ListpackEncoder {
 public:
  void Number(uint64_t value) {
    const size_t start = body_.size();
    if (value >= 128) body_.push_back('\xf4');
    PutLittleEndian(&body_, value, value < 128 ? 1 : 8);
    EndElement(start);
  }
  void Text(std::string_view text) {
    const size_t start = body_.size();
    if (text.size() < 64) {
      body_.push_back(static_cast<char>(0x80 | text.size()));
    } else {
      body_.push_back('\xf0');
      PutLittleEndian(&body_, text.size(), 4);
    }
    body_.append(text);
    EndElement(start);
  }
  std::string Finish() const {
    constexpr size_t kFrameBytes = 7;
    std::string listpack;
    PutLittleEndian(&listpack, body_.size() + kFrameBytes, 4);
    PutLittleEndian(&listpack, std::min<size_t>(count_, UINT16_MAX), 2);
    return listpack + body_ + '\xff';
  }

 private:
  // An element ends with its size, in groups of 7 bits that are read backwards.
  void EndElement(size_t start) {
    const size_t size = body_.size() - start;
    size_t groups = size <= 127 ? 1 : 2;
    while (groups > 1 && size >= (size_t{1} << (7 * groups)) - 1) ++groups;
    for (size_t i = groups; i-- > 0;) {
      body_.push_back(static_cast<char>((size >> (7 * i) & 127) | (i + 1 == groups ? 0 : 128)));
    }
    ++count_;
  }

  std::string body_;
  size_t count_ = 0;
};

struct NumberedEntry {
  types::StreamId id;
  std::string_view packed;  // fields and values
};

std::string RawStreamId(types::StreamId id) {
  std::string raw;
  AppendBigEndian64(&raw, id.ms);
  AppendBigEndian64(&raw, id.sequence);
  return raw;
}

void PutStreamId(std::string* out, types::StreamId id) {
  PutLength(out, id.ms);
  PutLength(out, id.sequence);
}

// The master entry has no fields, so every entry names its own.
void PutStreamNode(std::string* out, std::span<const NumberedEntry> entries) {
  const types::StreamId master = entries.front().id;
  ListpackEncoder listpack;
  listpack.Number(entries.size());
  listpack.Number(0);  // deleted entries
  listpack.Number(0);  // fields of the master entry
  listpack.Number(0);  // its end
  for (const NumberedEntry& entry : entries) {
    const auto words = UnpackWords(entry.packed).value_or(std::vector<std::string_view>());
    const size_t fields = words.size() / 2;
    listpack.Number(0);  // flags
    listpack.Number(entry.id.ms - master.ms);
    listpack.Number(entry.id.sequence - master.sequence);
    listpack.Number(fields);
    for (size_t i = 0; i < 2 * fields; ++i) listpack.Text(words[i]);
    listpack.Number(2 * fields + 4);  // the elements before this one
  }
  PutText(out, RawStreamId(master));
  PutText(out, listpack.Finish());
}

void PutStreamNodes(std::string* out, std::span<const NumberedEntry> entries) {
  std::string nodes;
  size_t count = 0;
  for (; !entries.empty(); ++count) {
    size_t taken = 0;
    for (size_t bytes = 0;
         taken < std::min(entries.size(), kNodeEntriesMax) && bytes < kNodeBytesMax;) {
      bytes += entries[taken++].packed.size();
    }
    PutStreamNode(&nodes, entries.first(taken));
    entries = entries.subspan(taken);
  }
  PutLength(out, count);
  out->append(nodes);
}

void PutStreamGroup(std::string* out, const types::Stream& stream, std::string_view name,
                    const types::Stream::Group& group) {
  PutText(out, name);
  // Redis's format has only an id, so a group with late entries delivers some others again.
  const types::StreamId until = stream.DeliveredUntil(group);
  PutStreamId(out, until);
  PutLength(out, until == group.last ? group.read.value_or(UINT64_MAX) : UINT64_MAX);
  // Redis needs a consumer for every pending entry, so one that is missing is added.
  std::map<std::string_view, std::vector<types::StreamId>> pending_of;
  for (const auto& [consumer, times] : group.consumers) pending_of[consumer];
  PutLength(out, group.pending.size());
  for (const auto& [id, pending] : group.pending) {
    out->append(RawStreamId(id));
    PutLittleEndian(out, static_cast<uint64_t>(pending.delivered_ms), 8);
    PutLength(out, pending.deliveries);
    pending_of[pending.consumer].push_back(id);
  }
  PutLength(out, pending_of.size());
  for (const auto& [consumer, ids] : pending_of) {
    const auto known = group.consumers.find(consumer);
    const int64_t seen_ms = known == group.consumers.end() ? 0 : known->second.seen_ms;
    PutText(out, consumer);
    PutLittleEndian(out, static_cast<uint64_t>(seen_ms), 8);
    PutLength(out, ids.size());
    for (const types::StreamId id : ids) out->append(RawStreamId(id));
  }
}

}  // namespace

void PutStream(std::string* out, const types::Collection& elements) {
  const lattice::Record empty;
  types::Elements key(empty, types::kScratchTerms);
  for (const auto& element : elements.elements) {
    key.Set(types::Type::kStream, element.name, element.value);
  }
  const types::Stream stream(&key);

  std::vector<NumberedEntry> entries;
  types::StreamId last;
  for (const types::Stream::Entry& entry : stream.Range({})) {
    last = entry.id > last ? entry.id : types::NextOf(last).value_or(last);
    entries.push_back({last, entry.element->value});
  }
  PutStreamNodes(out, entries);
  PutLength(out, entries.size());
  PutStreamId(out, std::max(last, stream.last()));
  PutStreamId(out, entries.empty() ? types::StreamId() : entries.front().id);
  PutStreamId(out, stream.deleted_max());
  PutLength(out, std::max<uint64_t>(stream.added(), entries.size()));
  PutLength(out, stream.groups().size());
  for (const auto& [name, group] : stream.groups()) PutStreamGroup(out, stream, name, group);
}

}  // namespace eddy::rdb
