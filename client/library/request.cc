#include "client/library/request.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text/text.h"
#include "base/text/words.h"
#include "client/library/reply.h"
#include "wire/conditional_put.h"
#include "wire/named_quorum.h"

namespace eddy::library {

namespace {

eddy_request* NewRequest(eddy_text bucket, eddy_text key,
                         decltype(wire::ClientRequest::action) action) {
  auto* const request = new eddy_request{
      .request = {.bucket = Copy(bucket), .key = Copy(key), .action = std::move(action)}};
  if (IsRowKey(View(key))) request->wrong = NameOfRow(View(key), std::nullopt).error();
  return request;
}

void Complain(eddy_request* request, std::string text) {
  if (!request->wrong) request->wrong = Error{Code::kInvalidArgument, std::move(text)};
}

// Of the request's quorum; null for what is no size of one.
std::optional<uint8_t>* QuorumSize(wire::QuorumOptions* quorum, int setting) {
  switch (setting) {
    case EDDY_R:
      return &quorum->r;
    case EDDY_PR:
      return &quorum->pr;
    case EDDY_W:
      return &quorum->w;
    case EDDY_PW:
      return &quorum->pw;
    default:
      return nullptr;
  }
}

void SetOfPage(eddy_request* request, int setting, int64_t value) {
  auto* const page = std::get_if<wire::RangeAction>(&request->request.action);
  if (page == nullptr) return Complain(request, "only a page of rows or keys has this setting");
  if (setting == EDDY_REVERSE) page->reverse = value != 0;
  if (setting == EDDY_ALL_ROWS) request->deletes_all_rows = value != 0;
  if (setting != EDDY_LIMIT) return;
  if (value < 1 || value > wire::kListLimitMax) return Complain(request, "a limit is 1 to 1,000");
  page->limit = static_cast<uint32_t>(value);
}

void Set(eddy_request* request, int setting, int64_t value) {
  wire::ClientRequest& made = request->request;
  if (auto* const size = QuorumSize(&made.quorum, setting)) {
    if (value == EDDY_QUORUM || value == EDDY_ALL) {
      *size = value == EDDY_ALL ? wire::kAllReplicas : wire::kMajorityOfReplicas;
      return;
    }
    if (value < 0 || value >= wire::kMajorityOfReplicas) {
      return Complain(request, "a quorum is a number of replicas, EDDY_QUORUM or EDDY_ALL");
    }
    *size = static_cast<uint8_t>(value);
    return;
  }
  switch (setting) {
    case EDDY_TTL_MS:
      if (!std::holds_alternative<wire::PutAction>(made.action)) {
        return Complain(request, "only a put has a time to live");
      }
      if (value < 1) return Complain(request, "a time to live has at least 1 ms");
      request->ttl = std::chrono::milliseconds(value);
      return;
    case EDDY_EXPIRES_AT_MS:
      if (auto* const put = std::get_if<wire::PutAction>(&made.action)) {
        if (value < 0) return Complain(request, "an expiry is a time in milliseconds since 1970");
        put->expires_at =
            value == 0 ? lattice::Sibling::kNever : WallTime(std::chrono::milliseconds(value));
        return;
      }
      return Complain(request, "only a put has an expiry");
    case EDDY_TIMEOUT_MS:
      if (value < 1 || std::chrono::milliseconds(value) > wire::kDeadlineMax) {
        return Complain(request, "a timeout has 1 ms to 24 hours");
      }
      made.deadline = std::chrono::milliseconds(value);
      return;
    case EDDY_SLOPPY:
      made.quorum.sloppy = value != 0;
      return;
    case EDDY_ALL_SIBLINGS:
      if (auto* const get = std::get_if<wire::GetAction>(&made.action)) {
        get->all_siblings = value != 0;
        return;
      }
      return Complain(request, "only a get shows siblings");
    case EDDY_FOR_UPDATE:
      if (auto* const get = std::get_if<wire::GetAction>(&made.action)) {
        get->for_update = value != 0;
        return;
      }
      return Complain(request, "only a get can be for an update");
    case EDDY_LIMIT:
    case EDDY_REVERSE:
    case EDDY_ALL_ROWS:
      return SetOfPage(request, setting, value);
    case EDDY_REPEAT:
      if (request->command.empty()) return Complain(request, "only a command may be done twice");
      request->may_repeat = value != 0;
      return;
    default:
      return Complain(request, "this version of the library does not know the setting: upgrade it");
  }
}

}  // namespace

wire::EditAction ConditionalAction(const eddy_request& request) {
  const std::string condition = request.version->empty() ? "!*" : "=" + *request.version;
  const auto* const put = std::get_if<wire::PutAction>(&request.request.action);
  if (put == nullptr) {
    return {.words = PackWords(std::vector<std::string_view>{"EDDY.DELIF", condition})};
  }
  return wire::ConditionalPut(*put, {&condition, 1});
}

}  // namespace eddy::library

using eddy::library::View;

eddy_request* eddy_request_get(eddy_text bucket, eddy_text key) {
  return eddy::library::NewRequest(bucket, key, eddy::wire::GetAction{});
}

eddy_request* eddy_request_put(eddy_text bucket, eddy_text key, eddy_text value) {
  return eddy::library::NewRequest(bucket, key,
                                   eddy::wire::PutAction{.value = std::string(View(value))});
}

eddy_request* eddy_request_delete(eddy_text bucket, eddy_text key) {
  return eddy::library::NewRequest(bucket, key, eddy::wire::DeleteAction{});
}

eddy_request* eddy_request_command(eddy_text bucket, eddy_text key, const eddy_text* words,
                                   size_t count) {
  eddy_request* const request = eddy::library::NewRequest(bucket, key, eddy::wire::GetAction{});
  std::vector<std::string_view> views;
  for (size_t i = 0; i < count; ++i) views.push_back(View(words[i]));
  if (views.empty() || views.front().empty()) {
    eddy::library::Complain(request, "the command has no name: give it as the first word");
    return request;
  }
  request->command = views.front();
  request->words = eddy::PackWords(views);
  return request;
}

eddy_request* eddy_request_rows(eddy_text bucket, eddy_text key) {
  return eddy::library::NewRequest(bucket, key, eddy::wire::RangeAction{});
}

eddy_request* eddy_request_delete_rows(eddy_text bucket, eddy_text key) {
  using eddy::wire::RangeAction;
  return eddy::library::NewRequest(
      bucket, key,
      RangeAction{.kind = RangeAction::Kind::kDelete, .limit = eddy::wire::kListLimitMax});
}

eddy_request* eddy_request_find(eddy_text bucket, eddy_text index) {
  using eddy::wire::RangeAction;
  return eddy::library::NewRequest(bucket, index, RangeAction{.kind = RangeAction::Kind::kLookUp});
}

void eddy_request_set_bound(eddy_request* request, int bound, eddy_text text) {
  auto* const page = std::get_if<eddy::wire::RangeAction>(&request->request.action);
  if (page == nullptr || bound < EDDY_FROM || bound > EDDY_AFTER) {
    return eddy::library::Complain(
        request, "only a page of rows or keys has bounds, EDDY_FROM to EDDY_AFTER");
  }
  if (bound == EDDY_FROM || bound == EDDY_TERM) page->range.AtLeast(View(text));
  if (bound == EDDY_TO || bound == EDDY_TERM) page->range.AtMost(View(text));
  if (bound == EDDY_PREFIX) page->range.WithPrefix(View(text));
  if (bound == EDDY_AFTER) page->after = View(text);
}

void eddy_request_set_sort(eddy_request* request, eddy_text sort) {
  eddy::wire::ClientRequest& made = request->request;
  if (std::holds_alternative<eddy::wire::RangeAction>(made.action)) {
    return eddy::library::Complain(request, "a page has bounds, and no sort key");
  }
  auto name = eddy::NameOfRow(eddy::OwnerOfKey(made.key), std::string(View(sort)));
  if (!name) return eddy::library::Complain(request, name.error().text);
  made.key = *std::move(name);
  if (request->session) made.seen = request->session->SeenOf(made.bucket, made.key);
}

void eddy_request_add_term(eddy_request* request, eddy_text index, eddy_text term) {
  request->metadata.terms.insert(
      {.index = std::string(View(index)), .term = std::string(View(term))});
}

void eddy_request_set_context(eddy_request* request, eddy_text context) {
  if (auto* const put = std::get_if<eddy::wire::PutAction>(&request->request.action)) {
    put->context = View(context);
  } else if (auto* const gone = std::get_if<eddy::wire::DeleteAction>(&request->request.action)) {
    gone->context = View(context);
  } else if (context.size > 0) {
    eddy::library::Complain(request, "only a put and a delete have a context");
  }
}

void eddy_request_set_version(eddy_request* request, eddy_text version) {
  if (!request->request.IsWrite() ||
      std::holds_alternative<eddy::wire::RangeAction>(request->request.action)) {
    return eddy::library::Complain(request, "only a put and a delete take a version");
  }
  request->version = View(version);
}

void eddy_request_set_content_type(eddy_request* request, eddy_text content_type) {
  request->metadata.content_type = View(content_type);
}

void eddy_request_set_metadata(eddy_request* request, eddy_text name, eddy_text value) {
  request->metadata.entries[eddy::LowerCase(View(name))] = View(value);
}

void eddy_request_keep_metadata(eddy_request* request, const eddy_reply* read) {
  const auto* const put = std::get_if<eddy::wire::PutAction>(&request->request.action);
  eddy::lattice::Metadata::Fields kept;
  for (const auto& [index, fields] : read->metadata) {
    kept.terms.insert(fields.terms.begin(), fields.terms.end());
    if (fields.content_type.empty() && fields.entries.empty()) continue;
    kept.content_type = fields.content_type;
    kept.entries = fields.entries;
  }
  for (const eddy::wire::ShownSibling& sibling : read->reply.siblings) {
    if (put != nullptr && sibling.value == put->value) kept = sibling.metadata.Shown();
  }
  if (!request->metadata.terms.empty()) kept.terms = request->metadata.terms;
  request->metadata = std::move(kept);
}

void eddy_request_set_session(eddy_request* request, eddy_text session) {
  using eddy::wire::SessionToken;
  if (std::holds_alternative<eddy::wire::RangeAction>(request->request.action)) {
    return eddy::library::Complain(request, "a page of rows or keys takes no session");
  }
  auto token = session.size == 0 ? SessionToken() : SessionToken::FromText(View(session));
  if (!token) return eddy::library::Complain(request, token.error().text);
  request->request.seen = token->SeenOf(request->request.bucket, request->request.key);
  request->session = *std::move(token);
}

void eddy_request_set(eddy_request* request, int setting, int64_t value) {
  eddy::library::Set(request, setting, value);
}

void eddy_request_free(eddy_request* request) { delete request; }
