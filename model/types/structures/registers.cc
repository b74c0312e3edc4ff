#include "model/types/structures/registers.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <ranges>

#include "base/bytes.h"

namespace eddy::types {

namespace {

// MurmurHash64A (Austin Appleby, public domain), as Redis seeds it.
uint64_t ElementHash(std::string_view element) {
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  constexpr uint64_t kSeed = 0xadc83b19;
  constexpr int kShift = 47;
  uint64_t hash = kSeed ^ (element.size() * kFactor);
  ByteReader reader(element);
  for (size_t words = element.size() / 8; words > 0; --words) {
    uint64_t word = reader.U64() * kFactor;
    word = (word ^ word >> kShift) * kFactor;
    hash = (hash ^ word) * kFactor;
  }
  if (const std::string_view rest = reader.rest(); !rest.empty()) {
    for (size_t i = 0; i < rest.size(); ++i) {
      hash ^= uint64_t{static_cast<unsigned char>(rest[i])} << (8 * i);
    }
    hash *= kFactor;
  }
  hash = (hash ^ hash >> kShift) * kFactor;
  return hash ^ hash >> kShift;
}

// The two series of Ertl's estimator ("New cardinality estimation algorithms for HyperLogLog
// sketches", 2017), which needs no table of corrections.
double Sigma(double x) {
  if (x == 1) return std::numeric_limits<double>::infinity();
  double factor = 1;
  double sum = x;
  for (double before = -1; before != sum;) {
    before = sum;
    x *= x;
    sum += x * factor;
    factor += factor;
  }
  return sum;
}

double Tau(double x) {
  if (x == 0 || x == 1) return 0;
  double factor = 1;
  double sum = 1 - x;
  for (double before = -1; before != sum;) {
    before = sum;
    x = std::sqrt(x);
    factor *= 0.5;
    sum -= (1 - x) * (1 - x) * factor;
  }
  return sum / 3;
}

// An entry, or four registers of the dense form.
size_t ThreeBytesAt(std::string_view encoded, size_t at) {
  const auto byte = [&](size_t i) -> size_t { return static_cast<unsigned char>(encoded[at + i]); };
  return byte(0) << 16 | byte(1) << 8 | byte(2);
}

std::string ThreeBytesOf(size_t three) {
  return {static_cast<char>(three >> 16), static_cast<char>(three >> 8), static_cast<char>(three)};
}

}  // namespace

Registers::Register Registers::RegisterFor(std::string_view element) {
  const uint64_t hash = ElementHash(element);
  // The place of the first bit that is set, among those that did not choose the register.
  const uint64_t rest = hash >> kIndexBits | uint64_t{1} << (64 - kIndexBits);
  return {hash % kCount, static_cast<uint8_t>(std::countr_zero(rest) + 1)};
}

bool Registers::Add(std::string_view element) {
  const auto [index, value] = RegisterFor(element);
  if (values_[index] >= value) return false;
  values_[index] = value;
  return true;
}

bool Registers::AddTo(std::string* encoded, std::string_view element) {
  const Register wanted = RegisterFor(element);
  const auto raise = [&](size_t at, size_t shift) {
    const size_t three = ThreeBytesAt(*encoded, at);
    const size_t value = three >> shift & kValueMask;
    if (value >= wanted.value) return false;
    encoded->replace(at, kEntryBytes, ThreeBytesOf(three + ((wanted.value - value) << shift)));
    return true;
  };
  if (encoded->size() == kDenseBytes) {
    return raise(wanted.index / 4 * kEntryBytes, kValueBits * (3 - wanted.index % 4));
  }
  const size_t entries = encoded->size() / kEntryBytes;
  const auto index_of = [&](size_t entry) {
    return ThreeBytesAt(*encoded, entry * kEntryBytes) >> kValueBits;
  };
  const auto all = std::views::iota(uint32_t{0}, static_cast<uint32_t>(entries));
  const auto entry =
      static_cast<size_t>(std::ranges::lower_bound(all, wanted.index, {}, index_of) - all.begin());
  if (entry < entries && index_of(entry) == wanted.index) return raise(entry * kEntryBytes, 0);
  if (encoded->size() + kEntryBytes < kDenseBytes) {
    encoded->insert(entry * kEntryBytes, ThreeBytesOf(wanted.index << kValueBits | wanted.value));
    return true;
  }
  // One more entry would make it as long as the dense form.
  Registers registers(*encoded);
  registers.Add(element);
  *encoded = registers.Encode();
  return true;
}

void Registers::Join(std::string_view encoded) {
  const auto raise = [&](size_t index, size_t bits) {
    values_[index] = std::max(values_[index], static_cast<uint8_t>(bits & kValueMask));
  };
  const bool dense = encoded.size() == kDenseBytes;
  for (size_t at = 0; at + kEntryBytes <= encoded.size(); at += kEntryBytes) {
    const size_t three = ThreeBytesAt(encoded, at);
    if (!dense) {
      raise((three >> kValueBits) % kCount, three);
      continue;
    }
    // Four registers.
    for (size_t i = 0; i < 4; ++i) raise(at / kEntryBytes * 4 + i, three >> (kValueBits * (3 - i)));
  }
}

int64_t Registers::Estimate() const {
  constexpr size_t kHighest = 64 - kIndexBits + 1;
  constexpr double kAll = kCount;
  constexpr double kAlpha = 0.721347520444481703680;  // 0.5 / ln 2
  std::array<int, 1 << kValueBits> with_value{};
  for (const uint8_t value : values_) ++with_value[value];
  double sum = kAll * Tau((kAll - with_value[kHighest]) / kAll);
  for (size_t value = kHighest - 1; value > 0; --value) sum = (sum + with_value[value]) * 0.5;
  sum += kAll * Sigma(with_value[0] / kAll);
  // No elements fill all registers, but damaged bytes may.
  constexpr double kInt64End = 0x1p63;
  const double estimate = kAlpha * kAll * kAll / sum;
  return estimate < kInt64End ? std::llround(estimate) : std::numeric_limits<int64_t>::max();
}

std::string Registers::Encode() const {
  std::string encoded;
  const auto append = [&](size_t three) {
    for (const int shift : {16, 8, 0}) encoded.push_back(static_cast<char>(three >> shift));
  };
  for (size_t i = 0; i < kCount && encoded.size() < kDenseBytes; ++i) {
    if (values_[i] != 0) append(i << kValueBits | values_[i]);
  }
  if (encoded.size() < kDenseBytes) return encoded;
  encoded.clear();
  for (size_t i = 0; i < kCount; i += 4) {
    size_t three = 0;
    for (size_t of = i; of < i + 4; ++of) three = three << kValueBits | values_[of];
    append(three);
  }
  return encoded;
}

}  // namespace eddy::types
