// What the commands on streams share: their words are {name, key, ...}, since errors name the key.
// Internal to model/types/.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string_view>

#include "model/types/run.h"
#include "model/types/structures/stream.h"

namespace eddy::types {

inline constexpr std::string_view kNotAStreamId =
    "ERR Invalid stream ID specified as stream command argument";
// What one XREADGROUP or XAUTOCLAIM gives a consumer at most.
inline constexpr int64_t kStreamDeliveredMax = 1000;

// "-", "+", "(7-1" and the like as the ends of a range; answers the error where it is none.
std::optional<StreamId> ReadStreamStart(const Call& call, std::string_view word);
std::optional<StreamId> ReadStreamEnd(const Call& call, std::string_view word);
// An id by itself; answers the error where it is none.
std::optional<StreamId> ReadStreamId(const Call& call, std::string_view word);

// [id, [field, value, ...], figure ...]
void ShowStreamEntry(const Call& call, const Stream::Entry& entry,
                     std::initializer_list<int64_t> figures = {});

// Null, and the error is answered: there is no such group.
Stream::Group* FindStreamGroup(const Call& call, Stream* stream, std::string_view name,
                               std::string_view where = {});

int64_t StreamNowMs(const Call& call);

}  // namespace eddy::types
