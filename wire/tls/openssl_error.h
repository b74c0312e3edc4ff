// What OpenSSL says has gone wrong, in its words.
#pragma once

#include <string>

namespace eddy::tls {

// Of the oldest error of this thread; all are forgotten.
std::string TakeOpenSslError();

}  // namespace eddy::tls
