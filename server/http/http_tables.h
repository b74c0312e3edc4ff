// Tables on the HTTP port. Loop thread only.
#pragma once

namespace eddy::server {

class HttpTables {};

}  // namespace eddy::server
