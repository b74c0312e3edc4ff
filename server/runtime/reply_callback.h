// How a client's request gets its reply. It is called exactly once, on the loop thread.
#pragma once

#include <functional>

#include "wire/client_message.h"

namespace eddy::server {

using ReplyCallback = std::move_only_function<void(wire::ClientReply&&)>;

}  // namespace eddy::server
