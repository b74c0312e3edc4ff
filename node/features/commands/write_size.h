// What can be told of a write's size before it runs. Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "wire/client_message.h"

namespace eddy::node {

// Of the value, command or record that the request brings.
size_t ValueBytesOf(const wire::ClientRequest& request);

// The length to which SETRANGE, SETBIT or BITFIELD may pad a string; 0 for other requests.
size_t PaddedBytesOf(const wire::ClientRequest& request);

// Whether the write may need more space than it frees.
bool MayGrow(const wire::ClientRequest& request);

// Whether it brings a transaction or script (node/features/commands/programs/program.h).
bool RunsProgram(const wire::ClientRequest& request);

// The list of words with kReserveMark.
std::string PackReservation(uint32_t bytes);
// Nullopt: it is another list.
std::optional<uint32_t> UnpackReservation(std::string_view list);

// Marks a program with kNoGrowthMark. False: the request is no program.
bool ForbidGrowth(wire::ClientRequest* request);

}  // namespace eddy::node
