// The ring that a client routes by.
#pragma once

#include "wire/status_layout.h"

namespace eddy::client {

using wire::LayoutOf;  // NOLINT(misc-unused-using-decls)

}  // namespace eddy::client
