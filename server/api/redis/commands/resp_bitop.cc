// BITOP, which reads its sources one at a time and stores their combination.
#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/redis/programs/resp_atomic.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_reply.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;
using Keys = std::vector<std::string>;

enum class BitOperation { kAnd, kOr, kXor, kNot, kDiff, kDiff1, kAndOr, kOne };

// Combines the sources of BITOP one at a time. Shorter ones continue with zeros.
class BitCombiner {
 public:
  explicit BitCombiner(BitOperation operation) : operation_(operation) {}

  void Add(std::string next) {
    using enum BitOperation;
    if (std::exchange(is_first_, false) && operation_ != kNot && operation_ != kOne) {
      (operation_ == kDiff1 || operation_ == kAndOr ? mask_ : bits_) = std::move(next);
      return;
    }
    const size_t size = std::max({bits_.size(), mask_.size(), next.size()});
    constexpr size_t kWordBytes = sizeof(uint64_t);
    const size_t padded = (size + kWordBytes - 1) / kWordBytes * kWordBytes;
    for (std::string* each : {&bits_, &mask_, &next}) each->resize(padded);
    for (size_t at = 0; at < padded; at += kWordBytes) {
      const uint64_t before = Load(bits_, at);
      const uint64_t word = Load(next, at);
      if (operation_ == kOne) Store(Load(mask_, at) | (before & word), &mask_, at);
      Store(Combine(before, word, Load(mask_, at)), &bits_, at);
    }
    bits_.resize(size);
    mask_.resize(size);
  }
  const std::string& bits() const { return bits_; }

 private:
  static uint64_t Load(const std::string& bytes, size_t at) {
    uint64_t word = 0;
    std::memcpy(&word, bytes.data() + at, sizeof(word));
    return word;
  }
  static void Store(uint64_t word, std::string* bytes, size_t at) {
    std::memcpy(bytes->data() + at, &word, sizeof(word));
  }

  uint64_t Combine(uint64_t before, uint64_t next, uint64_t mask) const {
    switch (operation_) {
      case BitOperation::kAnd:
        return before & next;
      case BitOperation::kOr:
        return before | next;
      case BitOperation::kXor:
        return before ^ next;
      case BitOperation::kNot:
        return ~next;
      case BitOperation::kDiff:
        return before & ~next;
      case BitOperation::kAndOr:
        return (before | next) & mask;
      case BitOperation::kDiff1:
      case BitOperation::kOne:
        return (before | next) & ~mask;
    }
    return 0;
  }

  BitOperation operation_;
  bool is_first_ = true;
  std::string bits_;
  std::string mask_;  // DIFF1 and ANDOR: the first source; ONE: the bits of several sources
};

RespSteps StoreBits(Way way, BitOperation operation, std::string to, Keys from) {
  BitCombiner combiner(operation);
  for (RespReads reads = way.ReadWhole(from); !reads.done();) {
    const wire::ClientReply found = co_await reads.Next();
    if (way.Failed(found)) co_return;
    WholeKey key = WholeKeyIn(found);
    if (key.type != "string" && key.type != "none") {
      way.Error(types::kWrongType);
      co_return;
    }
    key.elements.resize(1);
    combiner.Add(std::move(key.elements[0]));
  }
  const std::string& bits = combiner.bits();
  WholeKey whole{.type = "string"};
  if (!bits.empty()) whole.elements.push_back(bits);
  wire::ClientRequest load = LoadWhole(way.database(), to, whole);
  const auto loaded = co_await way.Ask(std::move(load));
  if (!way.Failed(loaded)) way.Integer(static_cast<int64_t>(bits.size()));
}

void RespRunBitOp(const RespCall& call) {
  static constexpr auto kOperations =
      std::to_array<std::pair<std::string_view, BitOperation>>({{"AND", BitOperation::kAnd},
                                                                {"OR", BitOperation::kOr},
                                                                {"XOR", BitOperation::kXor},
                                                                {"NOT", BitOperation::kNot},
                                                                {"DIFF", BitOperation::kDiff},
                                                                {"DIFF1", BitOperation::kDiff1},
                                                                {"ANDOR", BitOperation::kAndOr},
                                                                {"ONE", BitOperation::kOne}});
  const auto operation = std::ranges::find_if(
      kOperations, [&](const auto& each) { return WordIs(call.arguments[1], each.first); });
  if (operation == kOperations.end()) return call.SyntaxError();
  const auto from = call.arguments.subspan(3);
  if (operation->second == BitOperation::kNot && from.size() != 1) {
    return call.Error("ERR BITOP NOT must be called with a single source key.");
  }
  if (from.size() == 1 && (operation->first.starts_with("DIFF") || operation->first == "ANDOR")) {
    return call.Error("ERR BITOP " + std::string(operation->first) +
                      " must be called with at least two source keys.");
  }
  RunAtomically(call, StoreBits, operation->second, std::string(call.arguments[2]),
                Keys(from.begin(), from.end()));
}

}  // namespace

std::span<const RespCommand> RespBitOpCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"BITOP", -4, kStore | kCombines, KeyPlaces(2, -1, 1, 0), RespRunBitOp, "bitmap", "2.6.0",
       "Stores the result of a bitwise operation on strings."},
  });
  return kCommands;
}

}  // namespace eddy::server
