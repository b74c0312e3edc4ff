#include "model/types/structures/packed_members.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <limits>
#include <string_view>
#include <utility>

#include "base/bytes.h"

namespace eddy::types {

namespace {

Ranked MemberInCell(std::string_view cells, size_t offset) {
  Ranked member{.name = ByteReader(cells.substr(offset + sizeof(double))).Bytes()};
  std::memcpy(&member.score, &cells[offset], sizeof(double));
  return member;
}

size_t CellBytesOf(std::string_view name) {
  return sizeof(double) + VarintBytes(name.size()) + name.size();
}

std::vector<Ranked> MembersInCells(std::string_view cells) {
  std::vector<Ranked> members;
  for (size_t offset = 0; offset < cells.size();) {
    const Ranked member = MemberInCell(cells, offset);
    if (!std::isnan(member.score)) members.push_back(member);
    offset += CellBytesOf(member.name);
  }
  return members;
}

// std::string::reserve would at least double the capacity.
void ReserveCells(size_t more_bytes, std::string* cells) {
  if (cells->size() + more_bytes <= cells->capacity()) return;
  std::string larger;
  larger.reserve(cells->size() + std::max(more_bytes, cells->size() / 8));
  cells->swap(larger.append(*cells));
}

}  // namespace

size_t PackedMembers::bytes() const {
  constexpr size_t kNodeBytes = 80;  // of a node of `numbers_`, with its bucket
  return tree_.bytes() + cell_bytes_ + buffers_.size() * sizeof(Buffer) +
         numbers_.size() * kNodeBytes;
}

auto PackedMembers::IsBefore(const Ranked& member, uint32_t buffer) const {
  return [this, member, buffer](const Entry& entry) {
    if (entry.score != member.score) return entry.score < member.score;
    const std::string_view name = MemberInCell(buffers_[entry.buffer].cells, entry.offset).name;
    return std::pair(name, entry.buffer) < std::pair(member.name, buffer);
  };
}

size_t PackedMembers::CountBelow(double score) const {
  return tree_.CountBefore([score](const Entry& entry) { return entry.score < score; });
}

Ranked PackedMembers::At(size_t rank) const {
  const Entry& entry = tree_.At(rank);
  return MemberInCell(buffers_[entry.buffer].cells, entry.offset);
}

std::vector<Ranked> PackedMembers::Of(const std::string& chunk) const {
  const auto number = numbers_.find(chunk);
  if (number == numbers_.end()) return {};
  return MembersInCells(buffers_[number->second].cells);
}

std::optional<size_t> PackedMembers::RankOf(const Ranked& member, uint32_t buffer) const {
  const size_t rank = tree_.CountBefore(IsBefore(member, buffer));
  if (rank == size()) return std::nullopt;
  const Entry& entry = tree_.At(rank);
  const bool is_there =
      entry.buffer == buffer && MemberInCell(buffers_[buffer].cells, entry.offset) == member;
  return is_there ? std::optional(rank) : std::nullopt;
}

uint32_t PackedMembers::NumberFor(const std::string& chunk) {
  const auto [number, is_new] = numbers_.try_emplace(chunk, static_cast<uint32_t>(buffers_.size()));
  if (!is_new) return number->second;
  if (unused_buffers_.empty()) {
    buffers_.emplace_back();
  } else {
    number->second = unused_buffers_.back();
    unused_buffers_.pop_back();
  }
  cell_bytes_ += buffers_[number->second].cells.capacity();
  return number->second;
}

uint32_t PackedMembers::Store(const Ranked& member, Buffer* buffer) {
  std::string& cells = buffer->cells;
  const size_t bytes = CellBytesOf(member.name);
  const auto hole = std::ranges::find(buffer->holes, member.name.size(), [&](uint32_t at) {
    return MemberInCell(cells, at).name.size();
  });
  size_t offset = cells.size();
  if (hole == buffer->holes.end()) {
    ReserveCells(bytes, &cells);
    AppendU64(&cells, 0);
    AppendBytes(&cells, member.name);
  } else {
    offset = *hole;
    buffer->holes.erase(hole);
    buffer->hole_bytes -= bytes;
    std::ranges::copy(member.name, &cells[offset + bytes - member.name.size()]);
  }
  std::memcpy(&cells[offset], &member.score, sizeof(double));
  return static_cast<uint32_t>(offset);
}

void PackedMembers::Add(const std::string& chunk, std::span<const Ranked> members) {
  if (members.empty()) return;
  const uint32_t number = NumberFor(chunk);
  Buffer& buffer = buffers_[number];
  cell_bytes_ -= buffer.cells.capacity();
  if (buffer.holes.empty()) {
    size_t bytes = 0;
    for (const Ranked& member : members) bytes += CellBytesOf(member.name);
    ReserveCells(bytes, &buffer.cells);
  }
  for (const Ranked& member : members) {
    const Entry entry{.score = member.score, .buffer = number, .offset = Store(member, &buffer)};
    tree_.Insert(entry, IsBefore(member, number));
  }
  cell_bytes_ += buffer.cells.capacity();
}

std::optional<double> PackedMembers::Remove(const std::string& chunk, const Ranked& member) {
  const auto number = numbers_.find(chunk);
  if (number == numbers_.end()) return std::nullopt;
  Buffer& buffer = buffers_[number->second];
  std::optional<size_t> rank = RankOf(member, number->second);
  if (!rank) {
    // A sum of increments may differ in its last digit, by the order of their dots.
    const std::vector<Ranked> all = MembersInCells(buffer.cells);
    const auto found = std::ranges::find(all, member.name, &Ranked::name);
    if (found != all.end()) rank = RankOf(*found, number->second);
  }
  if (!rank) return std::nullopt;
  const Entry entry = tree_.At(*rank);
  tree_.Erase(*rank);
  constexpr double kHole = std::numeric_limits<double>::quiet_NaN();
  std::memcpy(&buffer.cells[entry.offset], &kHole, sizeof(double));
  buffer.holes.push_back(entry.offset);
  buffer.hole_bytes += CellBytesOf(member.name);
  if (2 * buffer.hole_bytes > buffer.cells.size()) {
    const std::string cells = buffer.cells;
    RemoveAllOf(chunk);
    Add(chunk, MembersInCells(cells));
  }
  return entry.score;
}

void PackedMembers::RemoveAllOf(const std::string& chunk) {
  const auto found = numbers_.extract(chunk);
  if (found.empty()) return;
  const uint32_t number = found.mapped();
  for (const Ranked& member : MembersInCells(buffers_[number].cells)) {
    tree_.Erase(tree_.CountBefore(IsBefore(member, number)));
  }
  cell_bytes_ -= std::exchange(buffers_[number], {}).cells.capacity();
  unused_buffers_.push_back(number);
}

}  // namespace eddy::types
