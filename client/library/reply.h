// What a program is given as the answer to a request. Constant once it is made.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "eddy/eddy.h"
#include "wire/client_message.h"

// Borrows from the reply that it belongs to.
struct eddy_item {
  int kind = EDDY_NOTHING;
  int64_t integer = 0;
  double real = 0;
  std::string_view text = {};
  std::vector<eddy_item> items = {};
};

struct eddy_reply {
  eddy::wire::ClientReply reply;  // its siblings in the order of their times, without equal ones
  // By the index of a sibling that has any.
  std::map<size_t, eddy::lattice::Metadata::Fields> metadata = {};
  std::string version = {};
  std::string session = {};
  int event = EDDY_NO_EVENT;
  std::string key = {};
  std::string sort = {};
  std::string term = {};
  // Of a page.
  std::vector<std::unique_ptr<eddy_reply>> rows = {};
  std::string next = {};
  uint64_t deleted = 0;
  bool has_item = false;
  eddy_item item = {};

  // Sets the key, and for the name of a row also the sort key.
  void SetName(std::string_view name);
};

namespace eddy::library {

std::unique_ptr<eddy_reply> MakeReply(wire::ClientReply reply);
// Of a wire::RangeAction.
std::unique_ptr<eddy_reply> MakePageReply(wire::ClientReply reply);
// Of a command: what Redis would call an error of the command is kInvalidArgument.
std::unique_ptr<eddy_reply> MakeCommandReply(wire::ClientReply reply);
// Of a write that was to be done for one version of the key alone
// (model/types/commands/conditional.cc).
std::unique_ptr<eddy_reply> MakeConditionalReply(wire::ClientReply reply);
std::unique_ptr<eddy_reply> MakeReply(Error error);
// For a program, which frees them: without values, and with these.
eddy_reply* NewReply(const Status& done);
eddy_reply* NewReplyOf(std::vector<std::string> values);

// Of a read that has asked for the record.
inline bool ShowsCollection(const wire::ClientReply& read) {
  return !read.siblings.empty() && read.siblings.front().left_out_bytes.has_value();
}

}  // namespace eddy::library
