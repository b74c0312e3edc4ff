// The registers of a HyperLogLog (Flajolet et al. 2007), which tell about how many different
// elements were added, within 0.81 % usually. Element, register and estimate are those of Redis, so
// the same elements give the same count. Adding is idempotent and commutes, and two sets of
// registers join by taking the greater of each: replicas that were apart lose nothing.
//
//   encoded = entry*      by register, each once: those that are not 0
//   entry   = 3 bytes, big-endian: register << 6 | value
//           | all registers, 6 bits each, the highest bit first: where that is shorter
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace eddy::types {

class Registers {
 public:
  Registers() = default;
  // Of what Encode has made; other bytes give some registers, and no error.
  explicit Registers(std::string_view encoded) { Join(encoded); }

  // Whether that changed a register.
  bool Add(std::string_view element);
  // The same for what Encode has made, in place. It touches only the element's register.
  static bool AddTo(std::string* encoded, std::string_view element);
  void Join(std::string_view encoded);
  int64_t Estimate() const;
  std::string Encode() const;
  std::span<const uint8_t> values() const { return values_; }

 private:
  static constexpr unsigned kIndexBits = 14;
  static constexpr size_t kCount = size_t{1} << kIndexBits;
  static constexpr unsigned kValueBits = 6;
  static constexpr size_t kValueMask = (size_t{1} << kValueBits) - 1;
  static constexpr size_t kEntryBytes = 3;
  static constexpr size_t kDenseBytes = kCount * kValueBits / 8;

  struct Register {
    size_t index;
    uint8_t value;
  };
  static Register RegisterFor(std::string_view element);

  std::array<uint8_t, kCount> values_{};
};

}  // namespace eddy::types
