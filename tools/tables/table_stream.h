// A table's stream in `table show` and `table set`. A `table` is what TableApi::Describe returns.
// One thread.
#pragma once

#include <string>

#include <nlohmann/json_fwd.hpp>

#include "tools/ctl/command.h"
#include "tools/tables/table_api.h"

namespace eddy::tools {

// Adds DelayMs, Records and SizeBytes to the table's EddyStream, if the user may ask the members.
void AddStreamFigures(const GlobalOptions& global, nlohmann::ordered_json* table);
std::string SayTableStream(const nlohmann::ordered_json& table);

// `wanted`: "on", "off" or a view type in lower case. Ends when the stream is enabled or disabled.
ExitCode SetTableStream(const GlobalOptions& global, TableApi* api,
                        const nlohmann::ordered_json& table, std::string wanted);

}  // namespace eddy::tools
