// Commands on HyperLogLogs. PFMERGE, and PFCOUNT of several keys, are made of these by the doors.
#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "model/types/run.h"
#include "model/types/structures/registers.h"

namespace eddy::types {

namespace {

// Redis keeps them as strings, and has an error of its own for those that are none.
bool IsSketch(const Call& call) {
  if (call.key.type() != Type::kString) return call.Is(Type::kHyperLogLog);
  call.reply.Error(kNoHyperLogLog);
  return false;
}

Registers RegistersOf(const Elements& key) {
  const Elements::Element* const element = key.Find({});
  return element == nullptr ? Registers() : Registers(element->value);
}

void RunPfAdd(const Call& call) {
  if (!IsSketch(call)) return;
  const Elements::Element* const before = call.key.Find({});
  std::string encoded(before == nullptr ? std::string_view() : before->value);
  bool changes = call.key.type() == Type::kNone;
  for (const std::string_view element : call.arguments()) {
    changes |= Registers::AddTo(&encoded, element);
  }
  if (changes) call.key.Set(Type::kHyperLogLog, {}, std::move(encoded));
  call.reply.Integer(changes ? 1 : 0);
}

void RunPfCount(const Call& call) {
  if (IsSketch(call)) call.reply.Integer(call.key.Estimate());
}

// Encoded registers of other keys.
void RunPfJoin(const Call& call) {
  if (!IsSketch(call)) return;
  Registers registers = RegistersOf(call.key);
  for (const std::string_view encoded : call.arguments()) registers.Join(encoded);
  call.key.Set(Type::kHyperLogLog, {}, registers.Encode());
  call.reply.Status("OK");
}

}  // namespace

std::span<const Command> HyperLogLogCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      Step("EDDY.PFJOIN", 1, kStore, Scope::kSize, kNoGrowth, Event('$', "pfadd", kAlways),
           RunPfJoin),
      {"PFADD", -2, kStore | kFast | kAdds, kOneKey, Scope::kSize, kNoGrowth,
       Event('$', "pfadd", kUnlessZero), RunPfAdd, "hyperloglog", "2.8.9",
       "Adds elements to a HyperLogLog."},
      Step("PFCOUNT", 1, kReadOnly, Scope::kSize, kNoGrowth, kNoEvent, RunPfCount),
  });
  return kCommands;
}

}  // namespace eddy::types
