// Eddy's client library for C++20. Errors are values, and nothing throws.
//
//   eddy::Client client("10.0.0.1,10.0.0.2");
//   eddy::Reply cart = client.Update("carts", "ann", [](const eddy::Values& carts) {
//     return Add(Union(carts), "apples");
//   });
//   if (!cart) return Complain(cart.error());
//
// Every request can be sent in three ways:
//
//   eddy::Reply reply = client.Do(eddy::Get{.bucket = "carts", .key = "ann"});     // waits
//   client.Do(eddy::Get{.bucket = "carts", .key = "ann"}, [](eddy::Reply reply) { ... });
//   eddy::Reply reply = co_await client.Await(eddy::Get{.bucket = "carts", .key = "ann"});
//
// Callbacks and coroutines go on on the client's own thread: whoever waits there holds up all
// others. A client may be used by many threads at a time.
//
// Beside this header: eddy/session.h, eddy/transaction.h, eddy/follower.h and eddy/replica.h.
//
// All of this is inline, above the C functions of eddy/eddy.h, so a program goes on working with
// every later libeddy.so.0, whatever compiler and standard library it was built with.
#pragma once

#include <chrono>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "eddy/eddy.h"

namespace eddy {

// Why a request was not done; after kUnknownOutcome it may have been.
enum class ErrorCode : int {
  kNone = EDDY_OK,
  kInvalidArgument = EDDY_INVALID_ARGUMENT,
  kUnavailable = EDDY_UNAVAILABLE,
  kUnknownOutcome = EDDY_UNKNOWN_OUTCOME,
  kBusy = EDDY_BUSY,
  kTimeout = EDDY_TIMEOUT,
  kCorruption = EDDY_CORRUPTION,
  kIo = EDDY_IO,
  kTooLarge = EDDY_TOO_LARGE,
  kWrongCluster = EDDY_WRONG_CLUSTER,
  kConflict = EDDY_CONFLICT,
  kUnsupported = EDDY_UNSUPPORTED,
  kDenied = EDDY_DENIED,
};

inline eddy_text ToText(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
inline std::string_view ToView(eddy_text text) { return {text.data, text.size}; }

namespace internal {
template <auto kFree>
struct Freer {
  void operator()(auto* object) const { kFree(object); }
};
template <class Object, auto kFree>
using Owned = std::unique_ptr<Object, Freer<kFree>>;

struct ReplyFreer {
  void operator()(const eddy_reply* /*reply*/) const { eddy_reply_free(owned); }
  eddy_reply* owned = nullptr;  // null: the reply belongs to a page
};
}  // namespace internal

// What a command answers. Borrows from its reply.
class Item {
 public:
  explicit Item(const eddy_item* item) : item_(item) {}

  bool is_nothing() const { return eddy_item_kind(item_) == EDDY_NOTHING; }
  bool is_array() const { return eddy_item_kind(item_) == EDDY_ARRAY; }
  // 0, 0.0 and "" of what is none.
  int64_t integer() const { return eddy_item_integer(item_); }
  double real() const { return eddy_item_double(item_); }
  std::string_view text() const { return ToView(eddy_item_text(item_)); }
  // Of an array. Maps have key, value, key, value.
  size_t size() const { return eddy_item_size(item_); }
  Item operator[](size_t index) const { return Item(eddy_item_at(item_, index)); }

 private:
  const eddy_item* item_;
};

// The values of a key, the one that was written last at the end. None: nothing is stored. More than
// one: they were written by clients that had not read each other's.
using Values = std::vector<std::string_view>;
// What replaces them; nullopt deletes the key.
using Merge = std::function<std::optional<std::string>(const Values&)>;

// What HTTP shows as X-Eddy-Meta-NAME.
using Metadata = std::map<std::string, std::string>;
// The terms of a value, by the names of their indexes.
using Terms = std::multimap<std::string, std::string>;

class Reply {
 public:
  explicit Reply(eddy_reply* reply) : reply_(reply, {reply}) {}

  // Done.
  explicit operator bool() const { return code() == ErrorCode::kNone; }
  ErrorCode code() const { return static_cast<ErrorCode>(eddy_reply_code(reply_.get())); }
  // What happened and what to do, for people.
  std::string error() const { return eddy_reply_error(reply_.get()); }

  // What follows lives as long as the reply: keep that.
  Values values() const& {
    Values values(eddy_reply_size(reply_.get()));
    for (size_t i = 0; i < values.size(); ++i) {
      values[i] = ToView(eddy_reply_value(reply_.get(), i));
    }
    return values;
  }
  Values values() && = delete;
  // The one that was written last: where the last writer wins, the only one. Elsewhere a program
  // that writes after it has looked at this alone loses what others have written.
  std::optional<std::string_view> value() const& {
    const size_t size = eddy_reply_size(reply_.get());
    if (size == 0) return std::nullopt;
    return ToView(eddy_reply_value(reply_.get(), size - 1));
  }
  std::optional<std::string_view> value() && = delete;
  // When the last of the values expires, in milliseconds since 1970; nullopt: never, or there is
  // no value.
  std::optional<int64_t> expires_at_ms() const {
    const int64_t expires = eddy_reply_key_expires_ms(reply_.get());
    return expires == 0 ? std::nullopt : std::optional(expires);
  }
  // Whether none of the key's primary replicas answered, only fallback nodes.
  bool no_primary() const { return eddy_reply_no_primary(reply_.get()) != 0; }
  // Of a Get for an update: the key may hold values that this reply lacks.
  bool blind() const { return eddy_reply_blind(reply_.get()) != 0; }
  // Of values()[index]. Names are in lower case.
  std::string content_type(size_t index = 0) const {
    return std::string(ToView(eddy_reply_content_type(reply_.get(), index)));
  }
  Metadata metadata(size_t index = 0) const {
    Metadata entries;
    for (size_t i = 0; i < eddy_reply_metadata_size(reply_.get(), index); ++i) {
      entries.emplace(ToView(eddy_reply_metadata_name(reply_.get(), index, i)),
                      ToView(eddy_reply_metadata_value(reply_.get(), index, i)));
    }
    return entries;
  }
  Terms terms(size_t index = 0) const {
    Terms terms;
    for (size_t i = 0; i < eddy_reply_terms_size(reply_.get(), index); ++i) {
      terms.emplace(ToView(eddy_reply_terms_index(reply_.get(), index, i)),
                    ToView(eddy_reply_terms_term(reply_.get(), index, i)));
    }
    return terms;
  }
  // Of Rows and Find: each is like the reply to a Get. A page can be short although more follow.
  std::vector<Reply> rows() const& {
    std::vector<Reply> rows;
    for (size_t i = 0; i < eddy_reply_rows(reply_.get()); ++i) {
      rows.emplace_back(nullptr).reply_.reset(eddy_reply_row(reply_.get(), i));
    }
    return rows;
  }
  std::vector<Reply> rows() && = delete;
  // For Range::after. Empty: this is the last page.
  std::string next() const { return std::string(ToView(eddy_reply_next(reply_.get()))); }
  uint64_t deleted() const { return eddy_reply_deleted(reply_.get()); }
  // Of one of those rows, or of a change; empty for a plain key.
  std::string_view sort() const& { return ToView(eddy_reply_sort(reply_.get())); }
  std::string_view sort() && = delete;
  // By which Find has found this key.
  std::string_view term() const& { return ToView(eddy_reply_term(reply_.get())); }
  std::string_view term() && = delete;
  // For the write that replaces what this reply has shown, or written.
  std::string_view context() const& { return ToView(eddy_reply_context(reply_.get())); }
  std::string_view context() && = delete;
  // For a write that is to be done only if nobody has written since.
  std::string_view version() const& { return ToView(eddy_reply_version(reply_.get())); }
  std::string_view version() && = delete;
  Item item() const& { return Item(eddy_reply_item(reply_.get())); }
  Item item() && = delete;
  // Of a change, a row, and a write that a sync has left waiting.
  std::string_view key() const& { return ToView(eddy_reply_key(reply_.get())); }
  std::string_view key() && = delete;

  // For the C functions.
  const eddy_reply* handle() const { return reply_.get(); }

 private:
  std::unique_ptr<const eddy_reply, internal::ReplyFreer> reply_;
};

// ---- Requests. They borrow their text until they are sent.

// How many replicas must have answered; what is missing is the bucket's.
struct Quorum {
  // For `replicas` and `owners`: one, a majority or all of the key's replicas.
  static constexpr int kOne = EDDY_ONE;
  static constexpr int kQuorum = EDDY_QUORUM;
  static constexpr int kAll = EDDY_ALL;

  std::optional<int> replicas = {};
  std::optional<int> owners = {};       // of these, how many must own the key
  std::optional<bool> sloppy = {};      // whether others may stand in for owners
  std::chrono::milliseconds timeout{};  // zero: the client's
};

struct Get {
  std::string_view bucket;
  std::string_view key;
  bool all_siblings = false;  // also where the last writer wins
  Quorum quorum = {};
  bool for_update = false;                    // as EDDY_FOR_UPDATE (eddy/eddy.h)
  std::optional<std::string_view> sort = {};  // of one of the key's rows
};

struct Put {
  std::string_view bucket;
  std::string_view key;
  std::string_view value;
  // Of the reply whose values this one replaces. Without it the value stands beside those that
  // there are; where the last writer wins it replaces them.
  std::string_view context = {};
  std::chrono::milliseconds ttl{};  // zero: as long as the bucket says
  // In place of a context: only if the key still has this version, "": if nothing is stored.
  // Otherwise kConflict.
  std::optional<std::string_view> if_version = {};
  Quorum quorum = {};
  // Counts if `ttl` is zero. Reply::expires_at_ms() of a read keeps the key's expiry.
  std::optional<int64_t> expires_at_ms = {};
  std::string_view content_type = {};
  Metadata metadata = {};
  const Reply* keep_metadata_of = nullptr;    // a read, for what these two leave out
  std::optional<std::string_view> sort = {};  // of one of the key's rows
  Terms terms = {};                           // none: those of `keep_metadata_of`
};

struct Delete {
  std::string_view bucket;
  std::string_view key;
  std::string_view context = {};
  std::optional<std::string_view> if_version = {};
  Quorum quorum = {};
  std::optional<std::string_view> sort = {};  // of one of the key's rows
};

// Of sort keys or terms. `from` and `to` are inclusive.
struct Range {
  std::optional<std::string_view> from = {};
  std::optional<std::string_view> to = {};
  std::string_view prefix = {};
  std::string_view after = {};  // Reply::next() of the previous page
  bool reverse = false;
  std::optional<int> limit = {};  // of the page, at most 1,000
};

struct Rows {
  std::string_view bucket;
  std::string_view key;
  Range range = {};
  Quorum quorum = {};
};

// Deletes one page of rows. Repeat it with Reply::next() until that is empty.
struct DeleteRows {
  std::string_view bucket;
  std::string_view key;
  Range range = {};
  bool all = false;  // the range needs no bound
  Quorum quorum = {};
};

struct Find {
  std::string_view bucket;
  std::string_view index;
  std::optional<std::string_view> term = {};  // an ordered index takes bounds instead
  Range range = {};
  Quorum quorum = {};
};

// Of Redis, on one key, in its words without the key: {"HINCRBY", "apples", "2"}. What Redis calls
// an error of the command is kInvalidArgument. To await one, make it a variable first: g++ 12 does
// not compile a list of words within co_await.
struct Command {
  std::string_view bucket;
  std::string_view key;
  std::vector<std::string_view> words;
  bool may_repeat = false;  // it may be done twice: then another node is asked when one dies
  Quorum quorum = {};
  std::optional<std::string_view> sort = {};  // of one of the key's rows
};

// How a request becomes the library's own, which eddy_execute or eddy_submit frees.
namespace internal {

inline eddy_request* With(const Quorum& quorum, bool reads, bool writes, eddy_request* request) {
  const auto set = [&](bool concerned, int setting, std::optional<int> value) {
    if (concerned && value) eddy_request_set(request, setting, *value);
  };
  set(reads, EDDY_R, quorum.replicas);
  set(reads, EDDY_PR, quorum.owners);
  set(writes, EDDY_W, quorum.replicas);
  set(writes, EDDY_PW, quorum.owners);
  set(true, EDDY_SLOPPY, quorum.sloppy);
  if (quorum.timeout != quorum.timeout.zero()) {
    eddy_request_set(request, EDDY_TIMEOUT_MS, quorum.timeout.count());
  }
  return request;
}

inline eddy_request* ToRequest(const Get& get) {
  eddy_request* const request = eddy_request_get(ToText(get.bucket), ToText(get.key));
  if (get.all_siblings) eddy_request_set(request, EDDY_ALL_SIBLINGS, 1);
  if (get.for_update) eddy_request_set(request, EDDY_FOR_UPDATE, 1);
  if (get.sort) eddy_request_set_sort(request, ToText(*get.sort));
  return With(get.quorum, true, false, request);
}

inline eddy_request* ToRequest(const Put& put) {
  eddy_request* const request =
      eddy_request_put(ToText(put.bucket), ToText(put.key), ToText(put.value));
  eddy_request_set_context(request, ToText(put.context));
  if (put.if_version) eddy_request_set_version(request, ToText(*put.if_version));
  if (put.ttl != put.ttl.zero()) eddy_request_set(request, EDDY_TTL_MS, put.ttl.count());
  if (put.expires_at_ms) eddy_request_set(request, EDDY_EXPIRES_AT_MS, *put.expires_at_ms);
  for (const auto& [index, term] : put.terms) {
    eddy_request_add_term(request, ToText(index), ToText(term));
  }
  if (put.keep_metadata_of) eddy_request_keep_metadata(request, put.keep_metadata_of->handle());
  if (!put.content_type.empty()) eddy_request_set_content_type(request, ToText(put.content_type));
  for (const auto& [name, value] : put.metadata) {
    eddy_request_set_metadata(request, ToText(name), ToText(value));
  }
  if (put.sort) eddy_request_set_sort(request, ToText(*put.sort));
  return With(put.quorum, false, true, request);
}

inline eddy_request* ToRequest(const Delete& gone) {
  eddy_request* const request = eddy_request_delete(ToText(gone.bucket), ToText(gone.key));
  eddy_request_set_context(request, ToText(gone.context));
  if (gone.if_version) eddy_request_set_version(request, ToText(*gone.if_version));
  if (gone.sort) eddy_request_set_sort(request, ToText(*gone.sort));
  return With(gone.quorum, false, true, request);
}

inline eddy_request* ToRequest(const Command& command) {
  std::vector<eddy_text> words;
  for (const std::string_view word : command.words) words.push_back(ToText(word));
  eddy_request* const request =
      eddy_request_command(ToText(command.bucket), ToText(command.key), words.data(), words.size());
  if (command.may_repeat) eddy_request_set(request, EDDY_REPEAT, 1);
  if (command.sort) eddy_request_set_sort(request, ToText(*command.sort));
  return With(command.quorum, true, true, request);
}

inline eddy_request* With(const Range& range, eddy_request* request) {
  if (range.from) eddy_request_set_bound(request, EDDY_FROM, ToText(*range.from));
  if (range.to) eddy_request_set_bound(request, EDDY_TO, ToText(*range.to));
  eddy_request_set_bound(request, EDDY_PREFIX, ToText(range.prefix));
  eddy_request_set_bound(request, EDDY_AFTER, ToText(range.after));
  eddy_request_set(request, EDDY_REVERSE, range.reverse ? 1 : 0);
  if (range.limit) eddy_request_set(request, EDDY_LIMIT, *range.limit);
  return request;
}

inline eddy_request* ToRequest(const Rows& rows) {
  eddy_request* const request = eddy_request_rows(ToText(rows.bucket), ToText(rows.key));
  return With(rows.quorum, true, false, With(rows.range, request));
}

inline eddy_request* ToRequest(const DeleteRows& gone) {
  eddy_request* const request = eddy_request_delete_rows(ToText(gone.bucket), ToText(gone.key));
  eddy_request_set(request, EDDY_ALL_ROWS, gone.all ? 1 : 0);
  return With(gone.quorum, true, true, With(gone.range, request));
}

inline eddy_request* ToRequest(const Find& find) {
  eddy_request* const request = eddy_request_find(ToText(find.bucket), ToText(find.index));
  if (find.term) eddy_request_set_bound(request, EDDY_TERM, ToText(*find.term));
  return With(find.quorum, true, false, With(find.range, request));
}

}  // namespace internal

// ---- The client

// Names and values as eddy_options_set (eddy/eddy.h) has them: {{"user", "ann"}, {"tls", "on"}}.
using Options = std::vector<std::pair<std::string, std::string>>;

class Client {
 public:
  // Connects with the first request; what is wrong with the nodes or the options, its reply says.
  explicit Client(const std::string& nodes, const Options& options = {}) {
    eddy_options* const made = eddy_options_new();
    for (const auto& [name, value] : options) {
      (void)eddy_options_set(made, name.c_str(), value.c_str());
    }
    client_.reset(eddy_open(nodes.c_str(), made));
    eddy_options_free(made);
  }

  template <class Request>
  Reply Do(const Request& request) {
    return Reply(eddy_execute(client_.get(), internal::ToRequest(request)));
  }

  // `done` is called once, on the client's thread.
  template <class Request>
  void Do(const Request& request, std::function<void(Reply)> done) {
    eddy_submit(
        client_.get(), internal::ToRequest(request),
        [](void* argument, eddy_reply* reply) {
          const std::unique_ptr<std::function<void(Reply)>> called(
              static_cast<std::function<void(Reply)>*>(argument));
          (*called)(Reply(reply));
        },
        new std::function<void(Reply)>(std::move(done)));
  }

  class Awaited {
   public:
    Awaited(eddy_client* client, eddy_request* request) : client_(client), request_(request) {}

    bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> waiting) {
      waiting_ = waiting;
      // The coroutine may have gone on, and this be gone, before it returns.
      eddy_submit(
          client_, request_,
          [](void* argument, eddy_reply* reply) {
            auto* const self = static_cast<Awaited*>(argument);
            self->reply_ = reply;
            self->waiting_.resume();
          },
          this);
    }
    Reply await_resume() { return Reply(reply_); }

   private:
    eddy_client* client_;
    eddy_request* request_;
    eddy_reply* reply_ = nullptr;
    std::coroutine_handle<> waiting_;
  };

  // To be awaited, once.
  template <class Request>
  [[nodiscard]] Awaited Await(const Request& request) {
    return {client_.get(), internal::ToRequest(request)};
  }

  Reply Get(std::string_view bucket, std::string_view key) {
    return Do(eddy::Get{.bucket = bucket, .key = key});
  }
  Reply Put(std::string_view bucket, std::string_view key, std::string_view value,
            std::string_view context = {}) {
    return Do(eddy::Put{.bucket = bucket, .key = key, .value = value, .context = context});
  }
  Reply Delete(std::string_view bucket, std::string_view key, std::string_view context = {}) {
    return Do(eddy::Delete{.bucket = bucket, .key = key, .context = context});
  }
  Reply Run(std::string_view bucket, std::string_view key,
            std::initializer_list<std::string_view> words) {
    return Do(Command{.bucket = bucket, .key = key, .words = words});
  }

  // Reads the key and replaces what it has read by what `merge` makes of it; nullopt deletes the
  // key. Nobody's write is lost: one that comes in between stands beside this one, until the next
  // merge. So `merge` must give the same in whatever order it meets values. After kUnknownOutcome
  // the write may be there: where merging twice does no harm, update again. In a linearizable
  // bucket a write in between, also one that creates or deletes the key, makes this kConflict:
  // update again. The key keeps the expiry and the metadata that were read. If no primary replica
  // can be reached, a bucket with siblings gives `merge` what the fallback nodes know, which may be
  // nothing.
  Reply Update(std::string_view bucket, std::string_view key, const Merge& merge) {
    return UpdateWith(bucket, key, merge, std::nullopt);
  }
  // The same with another expiry, as Put::ttl has it.
  Reply Update(std::string_view bucket, std::string_view key, const Merge& merge,
               std::chrono::milliseconds ttl) {
    return UpdateWith(bucket, key, merge, ttl);
  }

  // Waits until every request is answered.
  void Drain() { eddy_drain(client_.get()); }

  // For the C functions.
  eddy_client* handle() { return client_.get(); }

 private:
  Reply UpdateWith(std::string_view bucket, std::string_view key, const Merge& merge,
                   std::optional<std::chrono::milliseconds> ttl) {
    Reply read = Do(eddy::Get{.bucket = bucket, .key = key, .for_update = true});
    if (!read) return read;
    const std::optional<std::string> merged = merge(read.values());
    if (!merged && read.blind()) {
      return Reply(eddy_reply_new_error(
          EDDY_UNAVAILABLE,
          "nothing deleted: too few of the key's primary replicas answered to know what it holds; "
          "start them, or try again"));
    }
    if (!merged) return Delete(bucket, key, read.context());
    return Do(eddy::Put{.bucket = bucket,
                        .key = key,
                        .value = *merged,
                        .context = read.context(),
                        .ttl = ttl.value_or(std::chrono::milliseconds(0)),
                        .expires_at_ms = ttl ? std::nullopt : read.expires_at_ms(),
                        .keep_metadata_of = &read});
  }

  internal::Owned<eddy_client, eddy_close> client_;
};

}  // namespace eddy
