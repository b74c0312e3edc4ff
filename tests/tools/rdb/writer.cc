#include "tests/tools/rdb/writer.h"

#include <algorithm>
#include <map>

#include "model/rdb/checksum.h"
#include "model/types/structures/number.h"

namespace eddy::rdb {

namespace {

char Byte(uint64_t value) { return static_cast<char>(value); }

bool Fits(int64_t number, unsigned bits) {
  const int64_t end = int64_t{1} << (bits - 1);
  return number >= -end && number < end;
}

std::string ZiplistElement(const std::string& element) {
  if (const auto number = types::ParseInteger(element)) {
    const auto raw = static_cast<uint64_t>(*number);
    if (*number >= 0 && *number <= 12) return {Byte(0xf1 + raw)};
    if (Fits(*number, 8)) return Byte(0xfe) + LittleEndian(raw, 1);
    if (Fits(*number, 16)) return Byte(0xc0) + LittleEndian(raw, 2);
    if (Fits(*number, 24)) return Byte(0xf0) + LittleEndian(raw, 3);
    if (Fits(*number, 32)) return Byte(0xd0) + LittleEndian(raw, 4);
    return Byte(0xe0) + LittleEndian(raw, 8);
  }
  const size_t size = element.size();
  if (size < 1 << 6) return Byte(size) + element;
  if (size < 1 << 14) return BigEndian(0x4000 | size, 2) + element;
  return Byte(0x80) + BigEndian(size, 4) + element;
}

std::string ListpackElement(const std::string& element) {
  if (const auto number = types::ParseInteger(element)) {
    const auto raw = static_cast<uint64_t>(*number);
    if (*number >= 0 && *number < 128) return {Byte(raw)};
    if (Fits(*number, 13)) return BigEndian(0xc000 | (raw & 0x1fff), 2);
    if (Fits(*number, 16)) return Byte(0xf1) + LittleEndian(raw, 2);
    if (Fits(*number, 24)) return Byte(0xf2) + LittleEndian(raw, 3);
    if (Fits(*number, 32)) return Byte(0xf3) + LittleEndian(raw, 4);
    return Byte(0xf4) + LittleEndian(raw, 8);
  }
  const size_t size = element.size();
  if (size < 1 << 6) return Byte(0x80 | size) + element;
  if (size < 1 << 12) return BigEndian(0xe000 | size, 2) + element;
  return Byte(0xf0) + LittleEndian(size, 4) + element;
}

std::string ZipmapSize(size_t size) {
  return size < 0xfe ? std::string(1, Byte(size)) : Byte(0xfe) + LittleEndian(size, 4);
}

std::string PackIntset(const Texts& elements) {
  size_t bytes = 2;
  for (const std::string& element : elements) {
    const int64_t number = *types::ParseInteger(element);
    bytes = std::max<size_t>(bytes, Fits(number, 16) ? 2 : Fits(number, 32) ? 4 : 8);
  }
  std::string packed = LittleEndian(bytes, 4) + LittleEndian(elements.size(), 4);
  for (const std::string& element : elements) {
    packed += LittleEndian(static_cast<uint64_t>(*types::ParseInteger(element)), bytes);
  }
  return packed;
}

}  // namespace

std::string LittleEndian(uint64_t value, size_t bytes) {
  std::string out;
  for (size_t i = 0; i < bytes; ++i) out.push_back(Byte(value >> (8 * i)));
  return out;
}

std::string BigEndian(uint64_t value, size_t bytes) {
  std::string out = LittleEndian(value, bytes);
  std::ranges::reverse(out);
  return out;
}

std::string Length(uint64_t length) {
  if (length < 1 << 6) return {Byte(length)};
  if (length < 1 << 14) return BigEndian(0x4000 | length, 2);
  if (length <= UINT32_MAX) return Byte(0x80) + BigEndian(length, 4);
  return Byte(0x81) + BigEndian(length, 8);
}

std::string Plain(std::string_view text) { return Length(text.size()).append(text); }

std::string Numbered(int32_t number) {
  const auto raw = static_cast<uint64_t>(number);
  if (Fits(number, 8)) return Byte(0xc0) + LittleEndian(raw, 1);
  if (Fits(number, 16)) return Byte(0xc1) + LittleEndian(raw, 2);
  return Byte(0xc2) + LittleEndian(raw, 4);
}

std::string Compressed(std::string_view text) {
  const std::string compressed = Compress(text);
  if (compressed.size() >= text.size()) return Plain(text);
  return Byte(0xc3) + Length(compressed.size()) + Length(text.size()) + compressed;
}

std::string Pack(Packing packing, const Texts& elements) {
  if (packing == Packing::kIntset) return PackIntset(elements);
  std::string packed;
  size_t before = 0;  // the size of the last one
  size_t last = 10;
  bool is_value = false;
  for (const std::string& element : elements) {
    std::string one;
    if (packing == Packing::kZiplist) {
      one = before < 0xfe ? std::string(1, Byte(before)) : Byte(0xfe) + LittleEndian(before, 4);
      one += ZiplistElement(element);
      last = 10 + packed.size();
    } else if (packing == Packing::kListpack) {
      one = ListpackElement(element);
      // Its size, so that it can be read backwards: 7 bits a byte.
      std::string size(1, Byte(one.size() & 0x7f));
      for (size_t left = one.size() >> 7; left > 0; left >>= 7) size += Byte((left & 0x7f) | 0x80);
      std::ranges::reverse(size);
      one += size;
    } else {
      one = ZipmapSize(element.size());
      // Here with some room behind each value.
      if (is_value) one += Byte(2);
      one += element;
      if (is_value) one += "??";
      is_value = !is_value;
    }
    before = one.size();
    packed += one;
  }
  packed += Byte(0xff);
  const size_t count = std::min<size_t>(elements.size(), UINT16_MAX);
  if (packing == Packing::kZipmap) return Byte(std::min<size_t>(count / 2, 0xfe)) + packed;
  if (packing == Packing::kListpack) {
    return LittleEndian(packed.size() + 6, 4) + LittleEndian(count, 2) + packed;
  }
  return LittleEndian(packed.size() + 10, 4) + LittleEndian(last, 4) + LittleEndian(count, 2) +
         packed;
}

std::string Compress(std::string_view text) {
  constexpr size_t kPlainMax = 32;
  constexpr size_t kBackMax = 1 << 13;
  constexpr size_t kAgainMax = 264;
  std::string out;
  std::string plain;
  const auto end_plain = [&] {
    if (!plain.empty()) out += Byte(plain.size() - 1) + plain;
    plain.clear();
  };
  std::map<std::string_view, size_t> seen;  // where three bytes came last
  for (size_t at = 0; at < text.size();) {
    const std::string_view three = text.substr(at, 3);
    const auto found = three.size() == 3 ? seen.find(three) : seen.end();
    if (found == seen.end() || at - found->second > kBackMax) {
      if (three.size() == 3) seen[three] = at;
      plain += text[at++];
      if (plain.size() == kPlainMax) end_plain();
      continue;
    }
    end_plain();
    const size_t from = found->second;
    size_t again = 3;
    while (again < kAgainMax && at + again < text.size() &&
           text[from + again] == text[at + again]) {
      ++again;
    }
    const size_t back = at - from - 1;
    if (again < 9) {
      out += Byte((again - 2) << 5 | back >> 8);
    } else {
      out += Byte(7 << 5 | back >> 8);
      out += Byte(again - 9);
    }
    out += Byte(back);
    found->second = at;
    at += again;
  }
  end_plain();
  return out;
}

std::string FileOf(std::string_view parts, std::string_view magic) {
  std::string file(magic);
  file.append(parts).push_back(Byte(0xff));
  return file + LittleEndian(Checksum(file), 8);
}

}  // namespace eddy::rdb
