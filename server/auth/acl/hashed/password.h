// Passwords as they are kept: hashed, so that whoever reads them cannot log in.
//
//   64 hexadecimal digits        SHA-256, for passwords that were drawn (NewPassword); Redis's own
//   $scrypt$N$SALT$HASH          for those that people choose: slow to try, salted; scrypt (r = 8,
//                                p = 1) of the digits of the SHA-256; both in hexadecimal digits
#pragma once

#include <string>
#include <string_view>

namespace eddy::access {

// Of 256 random bits, in so many hexadecimal digits.
inline constexpr size_t kNewPasswordDigits = 64;
std::string NewPassword();
// SHA-256, as Redis shows passwords.
std::string HashDrawn(std::string_view password);
// Takes some 3 ms.
std::string HashChosen(std::string_view password);
// Whether it takes that long to tell.
bool IsSlow(std::string_view hash);
bool PasswordIs(std::string_view password, std::string_view hash);

}  // namespace eddy::access
