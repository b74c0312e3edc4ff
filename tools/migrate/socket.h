// A connection to a server of another kind, read and written as if it could block
// (tools/migrate/source.h). With TLS or without. One thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "client/address.h"
#include "tools/descriptor.h"
#include "tools/migrate/source.h"
#include "wire/tls/context.h"
#include "wire/tls/session.h"

namespace eddy::tools {

class Socket {
 public:
  // kUnavailable: nobody answers there.
  [[nodiscard]] static Result<std::unique_ptr<Socket>> Connect(const client::Address& address,
                                                               Wait wait);
  // Sends a preamble of wire/port_switch.h, before TLS, and checks the node's answer.
  [[nodiscard]] Status SwitchPort(std::string_view preamble);
  // Gives the connection away. Requires that it has no TLS.
  int Release() { return fd_.Release(); }
  // Borrows the context. kDenied if the server's certificate is not for `host`, or if the server
  // rejects this client.
  [[nodiscard]] Status StartTls(const tls::Context& tls, const std::string& host);

  // Requires that no answer is outstanding. False if the server has closed the connection.
  bool IsUsable() const;

  // Once there was an error, there is one for everything.
  [[nodiscard]] Status Send(std::string_view bytes);
  // Without its CR and LF.
  [[nodiscard]] Result<std::string> Line();
  // Exactly so many; Skip: and forgets them.
  [[nodiscard]] Result<std::string> Take(size_t bytes);
  [[nodiscard]] Status Skip(uint64_t bytes);

  const std::string& name() const { return name_; }

 private:
  static constexpr size_t kLineBytesMax = 64 * 1024;

  Socket(Descriptor fd, std::string name, Wait wait)
      : fd_(std::move(fd)), name_(std::move(name)), wait_(std::move(wait)) {}

  // Takes in more, at least a byte; false: the other side has closed the connection.
  [[nodiscard]] Result<bool> Fill();
  [[nodiscard]] Status Flush(std::string_view bytes);
  std::unexpected<Error> Lost(std::string_view why) const;

  Descriptor fd_;
  const std::string name_;
  const Wait wait_;
  Duration patience_ = std::chrono::minutes(2);
  std::unique_ptr<tls::Session> tls_;  // null: without
  std::string in_;
  size_t at_ = 0;  // of it, what was taken
};

}  // namespace eddy::tools
