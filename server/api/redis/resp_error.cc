#include "server/api/redis/resp_error.h"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>

#include "base/check.h"
#include "model/types/run.h"
#include "node/features/regions/regions_report.h"
#include "node/operation.h"

namespace eddy::server {

namespace {

constexpr std::string_view kScriptQuote = "EDDYSCRIPT ";

std::string_view RespErrorPrefix(Code code, bool starting) {
  switch (code) {
    case Code::kUnavailable:
      return starting ? "LOADING" : "CLUSTERDOWN";
    case Code::kUnknownOutcome:
      return "EDDYUNKNOWN write outcome unknown:";
    case Code::kBusy:
      return "TRYAGAIN";
    case Code::kTimeout:
      return "TIMEOUT";
    case Code::kCorruption:
    case Code::kIo:
      return "IOERR";
    case Code::kDenied:
      return "NOPERM";
    case Code::kInvalidArgument:
    case Code::kTooLarge:
    case Code::kWrongCluster:
    case Code::kConflict:
    case Code::kUnsupported:
      return "ERR";
  }
  return "ERR";
}

}  // namespace

bool IsStarting(const wire::NodeStatus& status) {
  const auto self = std::ranges::find(status.members, status.node, &wire::MemberStatus::id);
  const bool is_removed = self == status.members.end() ? !status.members.empty()
                                                       : self->standing == wire::Standing::kRemoved;
  return !status.ready && !is_removed;
}

std::string RespErrorText(const wire::ClientReply& reply, bool starting) {
  CHECK(reply.error);
  // Where the error has a code of Redis's own, clients look for that.
  if (reply.error->reason == Reason::kWrongType) return std::string(types::kWrongType);
  if (reply.error->reason == Reason::kOverLimit) {
    return fmt::format("{} Eddy: {}", kRespOverLimit, reply.error->text);
  }
  std::string text =
      fmt::format("{} {}", RespErrorPrefix(reply.error->code, starting), reply.error->text);
  // Redis commands have no request ids.
  if (const size_t advice = text.find(node::kReadOrRetry); advice != std::string::npos) {
    text.replace(advice, node::kReadOrRetry.size(),
                 "read the key, or retry if the command is safe to run twice");
  }
  if (reply.needed > 0) {
    text += fmt::format(" (needed {}, answered {})", reply.needed, reply.answered);
  }
  return text;
}

bool RespIsTemporary(const Error& error) {
  if (error.code == Code::kUnknownOutcome) return true;
  if (error.reason == Reason::kOverLimit) return false;
  return error.code == Code::kBusy || error.code == Code::kTimeout ||
         error.code == Code::kUnavailable || error.code == Code::kIo ||
         error.code == Code::kCorruption;
}

bool RespEndsStandaloneConnection(std::string_view reply) {
  constexpr std::string_view kDown = "-CLUSTERDOWN ";
  return reply.starts_with("-EDDYUNKNOWN ") ||
         (reply.starts_with(kDown) && reply.substr(kDown.size()).starts_with(node::kNoVoteError));
}

bool RespInvitesRetry(std::string_view reply) {
  return reply.starts_with("-CLUSTERDOWN ") || reply.starts_with("-TRYAGAIN ") ||
         reply.starts_with("-LOADING ");
}

void RespForbidRetry(std::string* replies, size_t start) {
  replies->replace(start, replies->find(' ', start) - start, "-EDDYREFUSED");
}

void RespQuoteScriptReply(std::string* reply) {
  if (reply->starts_with("-EDDY")) reply->insert(1, kScriptQuote);
}

void RespUnquoteScriptReply(std::string* replies, size_t start) {
  const std::string_view reply = std::string_view(*replies).substr(start);
  if (reply.starts_with('-') && reply.substr(1).starts_with(kScriptQuote)) {
    replies->erase(start + 1, kScriptQuote.size());
  }
}

std::string RespHalfDoneText(std::string_view error) {
  // Clients do not retry these.
  if (error.starts_with("EDDYUNKNOWN") || error.starts_with("ERR")) return std::string(error);
  return fmt::format("EDDYUNKNOWN the command is partly done; one of its steps failed with:{}",
                     error.substr(error.find(' ')));
}

}  // namespace eddy::server
