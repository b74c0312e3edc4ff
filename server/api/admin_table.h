// Every admin call that there is, a row each: its handler, what it takes and what it is for. The
// wire, HTTP and the docs go by it. The rows are in server/admin/admin_table.cc, beside the
// handlers, so that the ports need not include those.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <variant>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "wire/admin.h"

namespace eddy::storage {
class Engine;
}

namespace eddy::server {

class BackupKeeper;
struct AdminSubject;
struct BackupCall;
struct ClusterCall;
struct LookSubject;
struct ProcessSubject;

using AdminAnswer = Result<nlohmann::ordered_json>;

// The type of a handler says what it needs, and so where AdminRouter runs it: on the loop thread
// (node, process), on a thread that may read the disk (rows, backup), or by asking every member.
using NodeHandler = AdminAnswer (*)(const AdminSubject&, const nlohmann::ordered_json& arguments);
using ProcessHandler = AdminAnswer (*)(const ProcessSubject&,
                                       const nlohmann::ordered_json& arguments);
using RowsHandler = AdminAnswer (*)(storage::Engine*, const LookSubject&,
                                    const nlohmann::ordered_json& arguments);
using BackupHandler = AdminAnswer (BackupKeeper::*)(const BackupCall&);
using ClusterHandler = const ClusterCall*;
// The long poll of ChangeHub::AnswerNext.
struct ChangeFeedHandler {};
// std::monostate: no handler, for the routes that only the HTTP API has.
using AdminHandler = std::variant<std::monostate, NodeHandler, ProcessHandler, RowsHandler,
                                  BackupHandler, ClusterHandler, ChangeFeedHandler>;

struct AdminArgument {
  // Bytes are in Base64, under a name that ends in _base64 where they are a bucket or a key.
  enum class Kind : uint8_t { kText, kNumber, kBytes, kOther };

  std::string_view name;
  Kind kind = Kind::kText;
};

struct AdminCall {
  // What its answer gives away. Such a call is @dangerous, and needs the right to read those keys:
  // the one in its arguments, those of the bucket there (or else all), or all.
  enum class Reveals : uint8_t { kNothing, kSettings, kKey, kBucket, kAnyKey };

  std::string_view name;
  AdminHandler handler = {};
  bool changes;  // something; others only look
  std::string_view text;
  std::array<AdminArgument, 6> taken = {};
  Reveals reveals = Reveals::kNothing;

  std::span<const AdminArgument> arguments() const;
  bool Takes(std::string_view argument) const;
  template <class Handler>
  bool Has() const {
    return std::holds_alternative<Handler>(handler);
  }
};

// By name.
std::span<const AdminCall> AdminTable();
// Null: there is none.
const AdminCall* FindAdminCall(std::string_view name);

// The arguments as an object; empty where none are given. kInvalidArgument for one that the call
// does not take.
AdminAnswer AdminArgumentsOf(const wire::AdminRequest& request);

// Null if there is no such call, or its handler is of another type.
template <class Handler>
Handler FindAdminHandler(std::string_view name) {
  const AdminCall* const call = FindAdminCall(name);
  return call != nullptr && call->Has<Handler>() ? std::get<Handler>(call->handler) : nullptr;
}

}  // namespace eddy::server
