// What the verbs that show and change the cluster have in common: asking one member, asking all,
// and waiting until a change is done and its data has moved.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/command.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

std::vector<client::Address> AddressesOfMembers(const wire::NodeStatus& status);
// Of the node whose status it is.
client::Address AddressOfSelf(const wire::NodeStatus& status);

// The last part of a change, once its data has moved. It reports its own failure.
using FinalStep = std::function<ExitCode()>;

// Shows how far the members at these addresses are until nothing waits to be done or moves, and
// says so; Ctrl-C ends the waiting alone.
ExitCode WaitUntilSettled(const GlobalOptions& global,
                          const std::vector<client::Address>& addresses,
                          const FinalStep& final_step = nullptr);
// The same, but it does not report success.
ExitCode AwaitSettled(const GlobalOptions& global, const std::vector<client::Address>& addresses);

// As WaitUntilSettled, but it fails if an accepted order ends meanwhile without being carried out,
// or has failed and was not dismissed.
ExitCode WaitForAllOrders(const GlobalOptions& global,
                          const std::vector<client::Address>& addresses);

// Prints the waiting orders that a command has ended, by its answer.
void NoteEndedOrders(const Output& output, const nlohmann::ordered_json& answer);

// Shows the same again each second, on a terminal in its place, until Ctrl-C. What `show` fails
// with is shown, and tried again.
ExitCode Watch(const GlobalOptions& global, const std::function<ExitCode()>& show);
inline constexpr const char* kWatchHelp = "Refresh every second, until Ctrl-C";

}  // namespace eddy::tools
