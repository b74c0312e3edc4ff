#include "wire/tls/openssl_error.h"

#include <openssl/err.h>

namespace eddy::tls {

std::string TakeOpenSslError() {
  const unsigned long first = ERR_get_error();
  while (ERR_get_error() != 0) {
  }
  const char* const reason = ERR_reason_error_string(first);
  return reason == nullptr ? "unknown error" : reason;
}

}  // namespace eddy::tls
