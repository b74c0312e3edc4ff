// Causal contexts as clients see them: opaque, bounded, checksummed bytes. The checksum is bound to
// the bucket and key, since counters are node-wide and the context of one key would falsely claim
// to have seen writes of another.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/time.h"
#include "model/vector_clock/causal_context.h"

namespace eddy::wire {

// Room for every context of CausalContext::kIntervalsMax intervals, so that what a reader is given
// a writer may pass.
inline constexpr size_t kContextTokenBytesMax = 160 * 1024;

// token = version(1 byte, = 1) context checksum(u64: XXH3-64 of all before it, seeded by bucket and
// key). The empty context is the empty token.
std::string EncodeContextToken(const lattice::CausalContext& context, std::string_view bucket,
                               std::string_view key);
// The writes that the token has seen. kInvalidArgument, saying what to do, for a token that is
// damaged, of another key, or too long.
[[nodiscard]] Result<lattice::CausalContext> DecodeContextToken(std::string_view token,
                                                                std::string_view bucket,
                                                                std::string_view key);
// The same with the dot by which a linearizable bucket marks what a read has shown
// (ReadMark, storage/features/voted/voted.h). So there the token of an absent key is not empty.
[[nodiscard]] Result<lattice::CausalContext> DecodeMarkedContextToken(std::string_view token,
                                                                      std::string_view bucket,
                                                                      std::string_view key);
// The one mark that a client may set itself: it knows of no value of the key.
inline constexpr lattice::Interval kNoValueMark{
    .actor = {.high = 0x7265616400000000, .low = 0}, .after = 0, .last = 1};

// The mark of a read for a blind update (model/types/structures/blind_update.h). It travels in the
// token, so that every client passes it on to its put. `shown`: the expiry that the read has shown,
// which the put may repeat; WallTime::max() for none.
lattice::Interval BlindReadMark(WallTime shown);
// That expiry; nullopt: the token has no such mark.
std::optional<WallTime> BlindReadIn(std::string_view token);

// Whether the token of a reply has seen any write: the key has a value, or remembers one.
bool HasSeenWrites(std::string_view token);

// The form for people and text protocols: base64url without padding.
std::string ContextTokenToText(std::string_view token);
[[nodiscard]] Result<std::string> ContextTokenFromText(std::string_view text);

}  // namespace eddy::wire
