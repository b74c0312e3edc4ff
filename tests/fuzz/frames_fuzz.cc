// Native frames, with every client and peer message in them.
//
// An input is read twice: as a stream of frames, and as kind(1 byte) payload, which gets past the
// frame's checksum. The encoder accepts every message that was decoded, and its output is stable.
#include <cstdint>
#include <string>

#include "base/check.h"
#include "base/random.h"
#include "tests/fuzz/target.h"
#include "tests/wire/messages.h"
#include "wire/frame.h"

namespace eddy::fuzz {

namespace {

bool RunFramePayload(wire::FrameKind kind, std::string_view payload) {
  const wire::ExactCopy aligned(payload);
  const Result<std::string> once = wire::Reencode(kind, aligned.view());
  if (!once) return false;
  const wire::ExactCopy again(wire::OnlyFrame(*once).payload);
  CHECK(wire::Reencode(kind, again.view()) == once);
  return true;
}

bool RunFrameStream(std::string_view input) {
  while (!input.empty()) {
    const auto parsed = wire::ParseFrame(input, wire::kRequestPayloadBytesMax);
    if (!parsed || !*parsed) return false;
    const wire::Frame& frame = **parsed;
    CHECK(frame.size == wire::FrameBytes(input));
    std::string written;
    wire::AppendFrame(frame.kind, frame.payload, &written);
    CHECK(written == input.substr(0, frame.size));
    if (!RunFramePayload(frame.kind, frame.payload)) return false;
    input.remove_prefix(frame.size);
  }
  return true;
}

bool RunFrames(std::string_view input) {
  if (input.empty()) return false;
  const auto kind = static_cast<wire::FrameKind>(static_cast<uint8_t>(input.front()));
  return RunFrameStream(input) || RunFramePayload(kind, input.substr(1));
}

Inputs FrameSeeds() {
  constexpr size_t kSeedBytesMax = 2048;
  Random random(1);
  Inputs seeds;
  for (int round = 0; round < 6; ++round) {
    for (const std::string& bytes : wire::MakeFrames(&random)) {
      if (bytes.size() > kSeedBytesMax) continue;
      const wire::Frame frame = wire::OnlyFrame(bytes);
      seeds.push_back(std::string(1, static_cast<char>(frame.kind)).append(frame.payload));
      if (round == 0) seeds.push_back(bytes + bytes);
    }
  }
  return seeds;
}

}  // namespace

Target FramesTarget() { return {.name = "frames", .run = RunFrames, .seeds = FrameSeeds}; }

}  // namespace eddy::fuzz
