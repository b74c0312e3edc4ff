// Notices when an import would store two different things under one key. It keeps 16 bytes of
// hashes for each of the first 50 million keys, and checks later ones against those. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace eddy::tools {

class KeyClaims {
 public:
  // False if the key was claimed before by another `owner`.
  [[nodiscard]] bool Claim(std::string_view key, std::string_view owner);
  // The key was deleted, so any owner may claim it next.
  void Release(std::string_view key);

 private:
  static constexpr size_t kSlotsMax = size_t{1} << 26;
  static constexpr uint32_t kReleased = 2;  // the hashes of owners are odd

  struct Slot {
    uint64_t key_high = 0;
    uint32_t key_low = 0;
    uint32_t owner = 0;  // 0: the slot is free
  };

  static Slot SlotOf(std::string_view key, uint32_t owner);
  // The slot with that key, or a free one.
  Slot& Find(const Slot& wanted);
  bool is_crowded() const { return 4 * used_ >= 3 * slots_.size(); }

  std::vector<Slot> slots_;
  size_t used_ = 0;
};

}  // namespace eddy::tools
