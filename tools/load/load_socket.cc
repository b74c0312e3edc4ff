#include "tools/load/load_socket.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstring>

#include <fmt/format.h>

#include "base/text/base64.h"
#include "client/address.h"
#include "wire/codec.h"
#include "wire/frame.h"
#include "wire/port_switch.h"

namespace eddy::tools {

Status LoadSocket::Dial() {
  fd_ = Descriptor(dialer_.Start());
  if (fd_.get() >= 0) return {};
  const bool none_left = dialer_.error() == EMFILE || dialer_.error() == ENFILE;
  return Fail(none_left ? Code::kIo : Code::kUnavailable,
              fmt::format("{}: cannot connect: {}{}", name_, std::strerror(dialer_.error()),
                          none_left ? ": ask for fewer --connections, or raise ulimit -n" : ""));
}

Result<LoadSocket> LoadSocket::Connect(const LoadTarget& target, Door door,
                                       const LoadAccess& access) {
  const client::Address address{
      .host = target.host, .port = target.port, .tls_name = target.tls_name};
  const bool is_eddy = door != Door::kFloor && door != Door::kRedis;
  LoadSocket made(door, is_eddy ? access : LoadAccess(), client::ToString(address));
  if (const Status found = made.dialer_.Resolve(address); !found) {
    return Fail(Code::kUnavailable, found.error().text);
  }
  if (const Status started = made.Dial(); !started) return std::unexpected(started.error());
  if (made.access_.tls != nullptr) {
    made.tls_ = std::make_unique<tls::Session>(*access.tls, tls::Session::Side::kDials,
                                               address.certified_host());
  }
  made.preamble_ = target.preamble;
  return made;
}

Status LoadSocket::SendPreamble() {
  state_ = State::kSwitching;
  if (send(fd_.get(), preamble_.data(), preamble_.size(), MSG_NOSIGNAL) >= 0) return {};
  return Fail(Code::kUnavailable, fmt::format("{}: {}", name_, std::strerror(errno)));
}

Status LoadSocket::TakeSwitchAnswer() {
  char answer = 0;
  if (recv(fd_.get(), &answer, 1, 0) < 0 && errno == EAGAIN) return {};
  state_ = State::kSecuring;
  return wire::CheckPortSwitched(answer, name_);
}

Status LoadSocket::GoOn() {
  constexpr size_t kSetupReadBytes = 4096;
  Status status;
  if (state_ == State::kConnecting) {
    if (!dialer_.Succeeded(fd_.get())) return Dial();
    if (!preamble_.empty()) return SendPreamble();
    state_ = State::kSecuring;
  } else if (state_ == State::kSwitching) {
    if (Status taken = TakeSwitchAnswer(); !taken || state_ == State::kSwitching) return taken;
  } else {
    in_.resize(in_size_ + kSetupReadBytes);
    status = Receive(&in_, &in_size_);
  }
  std::string out;
  if (status && state_ == State::kSecuring) {
    if (tls_ == nullptr || tls_->ready()) Greet(&out);
  } else if (in_size_ > 0) {
    // A refusal says more than the closing of the connection that follows it.
    const Status taken = door_ == Door::kNative ? TakeFrame(&out) : TakeAuthReply();
    if (!taken) return taken;
  }
  // Some hundred bytes, which a new socket takes at once.
  if (status) status = Send(&out);
  if (status) return status;
  const Code code = status.error().code == Code::kIo ? Code::kUnavailable : status.error().code;
  return Fail(code, fmt::format("{}: {}{}", name_, status.error().text,
                                code == Code::kUnavailable && door_ == Door::kNative
                                    ? ": is it the native port?"
                                    : ""));
}

void LoadSocket::Greet(std::string* out) {
  if (door_ != Door::kNative) return LogIn(out);
  wire::Encoder().AppendHello({.cluster = access_.cluster, .software = "eddyctl bench"}, out);
  state_ = State::kGreeting;
}

void LoadSocket::LogIn(std::string* out) {
  const std::string& user = access_.user;
  const std::string& password = access_.password;
  state_ = user.empty() ? State::kUp : State::kLoggingIn;
  if (user.empty()) return;
  if (door_ != Door::kNative) {
    *out += fmt::format("*3\r\n$4\r\nAUTH\r\n${}\r\n{}\r\n${}\r\n{}\r\n", user.size(), user,
                        password.size(), password);
    return;
  }
  wire::Encoder().AppendAdminRequest(
      {.id = {.client = 1, .sequence = 1},
       .call = "login",
       .arguments = fmt::format(R"({{"user_base64":"{}","password_base64":"{}"}})",
                                EncodeBase64(user, Base64::kStandard),
                                EncodeBase64(password, Base64::kStandard))},
      out);
}

// One frame at a time: nothing else comes before the next request.
Status LoadSocket::TakeFrame(std::string* out) {
  const auto frame = wire::ParseFrame({in_.data(), in_size_}, wire::kHelloPayloadBytesMax);
  if (!frame) return Fail(frame.error().code, name_ + " is not a node's native port");
  if (!*frame) return {};
  in_size_ = 0;
  if ((*frame)->kind == wire::FrameKind::kHello) {
    LogIn(out);
    return {};
  }
  if ((*frame)->kind == wire::FrameKind::kAdminReply) {
    const auto reply = wire::DecodeAdminReply((*frame)->payload);
    if (!reply) return std::unexpected(reply.error());
    if (reply->error) return std::unexpected(*reply->error);
    state_ = State::kUp;
    return {};
  }
  const Result<Error> refusal = wire::DecodeRefusal((*frame)->payload);
  return std::unexpected(refusal ? *refusal : refusal.error());
}

Status LoadSocket::TakeAuthReply() {
  const std::string_view in(in_.data(), in_size_);
  const std::string_view line = in.substr(0, in.find("\r\n"));
  if (line.size() == in.size()) return {};
  if (line != "+OK") return Fail(Code::kDenied, fmt::format("{}: {}", name_, line));
  state_ = State::kUp;
  return {};
}

Status LoadSocket::Send(std::string* out) {
  if (tls_ != nullptr) {
    if (!out->empty()) tls_->Seal(*out);
    out->clear();
    tls_->TakeOutput(&sealed_);
    out = &sealed_;
  }
  if (out->empty()) return {};
  const ssize_t sent = send(fd_.get(), out->data(), out->size(), MSG_NOSIGNAL);
  if (sent < 0 && errno != EAGAIN && errno != EINTR) {
    return Fail(Code::kIo, fmt::format("the connection was lost: {}", std::strerror(errno)));
  }
  if (sent > 0) out->erase(0, static_cast<size_t>(sent));
  return {};
}

Status LoadSocket::Receive(std::vector<char>* in, size_t* size) {
  std::array<char, size_t{64} << 10> sealed;
  const ssize_t count = tls_ == nullptr ? recv(fd_.get(), in->data() + *size, in->size() - *size, 0)
                                        : recv(fd_.get(), sealed.data(), sealed.size(), 0);
  if (count < 0) {
    if (errno == EAGAIN || errno == EINTR) return {};
    return Fail(Code::kIo, fmt::format("the connection was lost: {}", std::strerror(errno)));
  }
  if (count == 0) return Fail(Code::kIo, "the node closed the connection");
  if (tls_ == nullptr) {
    *size += static_cast<size_t>(count);
    return {};
  }
  return tls_->Receive({sealed.data(), static_cast<size_t>(count)}, [&](std::string_view plain) {
    if (in->size() < *size + plain.size()) in->resize(2 * (*size + plain.size()));
    std::memcpy(in->data() + *size, plain.data(), plain.size());
    *size += plain.size();
  });
}

}  // namespace eddy::tools
