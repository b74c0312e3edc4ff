// Eddy's client library in C; C++ programs have eddy/client.h, which is made of this.
//
//   eddy_client* client = eddy_open("10.0.0.1,10.0.0.2", NULL);
//   eddy_reply* cart = eddy_get(client, eddy_str("carts"), eddy_str("ann"));
//   if (eddy_reply_code(cart) != EDDY_OK) return complain(eddy_reply_error(cart));
//   eddy_text merged = merge(cart);  // of all its values
//   eddy_reply* done = eddy_put(client, eddy_str("carts"), eddy_str("ann"), merged,
//                               eddy_reply_context(cart));
//
// A client finds the cluster's nodes through those that it is given, sends each request to a node
// that holds the key, and goes to another one when that fails, is busy or silent. A retry carries
// the id of its request, by which a node knows what it has written already.
//
// Any number of threads may use one client at a time; every other object belongs to one thread.
// Every function takes what an earlier one has returned, whatever its error was: errors show in the
// reply. Memory that runs out ends the process.
//
// After fork, parent and child may both go on with a client, a follower, a session or a
// transaction: the child gets its own thread, connections and request ids at its first call.
// Requests that were under way are answered in the parent alone. A replica stays with the process
// that opened it, and refuses the child's calls. A child that was forked inside a callback must not
// return from it.
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)

#define EDDY_VERSION "0.7.0"
// Of the library that the program runs with.
const char* eddy_version(void);

// What became of a request. Not done, but for EDDY_UNKNOWN_OUTCOME.
enum {
  EDDY_OK = 0,
  EDDY_INVALID_ARGUMENT = 1,  // the request or an option is wrong: change it
  EDDY_UNAVAILABLE = 2,       // too few replicas can be reached: later again
  EDDY_UNKNOWN_OUTCOME = 3,   // the write may be stored: read the key, or write again
  EDDY_BUSY = 4,              // slow down, then again
  EDDY_TIMEOUT = 5,           // too few replicas answered a read in time
  EDDY_CORRUPTION = 6,
  EDDY_IO = 7,
  EDDY_TOO_LARGE = 8,
  EDDY_WRONG_CLUSTER = 9,
  EDDY_CONFLICT = 10,     // the key has not the version that it should have
  EDDY_UNSUPPORTED = 11,  // of a newer version than the node
  EDDY_DENIED = 12        // log in, or ask who looks after users
};
// Such as "unavailable".
const char* eddy_code_name(int code);

// Borrowed bytes, of any value.
typedef struct eddy_text {
  const char* data;
  size_t size;
} eddy_text;

static inline eddy_text eddy_str(const char* text) {
  eddy_text bytes;
  bytes.data = text;
  bytes.size = text == NULL ? 0 : strlen(text);
  return bytes;
}

// ---- The client

typedef struct eddy_options eddy_options;
typedef struct eddy_client eddy_client;

eddy_options* eddy_options_new(void);
void eddy_options_free(eddy_options* options);
// EDDY_OK, or EDDY_INVALID_ARGUMENT: then the client says in each reply what is wrong.
//
//   cluster            the only one to talk to; empty: any
//   user, password     who logs in
//   tls                "on": trust the system's authorities; implied by the next three
//   tls_ca             PEM file of the CA that has signed the nodes' certificates
//   tls_certificate    PEM files of the client's own certificate,
//   tls_key              and of its key
//   timeout_ms         5000; of a request, all attempts together
//   attempt_timeout_ms 1200; after that another node is asked
//   connect_timeout_ms 1000
//   attempts_max       6
//   in_flight_max      1024 requests at a time; whoever has one more waits
//   routing            "on"; "off": ask only the given nodes, the first that works
//   software           the program's name, for the logs of the nodes
int eddy_options_set(eddy_options* options, const char* name, const char* value);

// `nodes`: HOST or HOST:PORT, with commas between; some of the cluster suffice. `options` may be
// NULL, and stays the caller's. Connects with the first request.
eddy_client* eddy_open(const char* nodes, const eddy_options* options);
// Waits until all requests are answered. From within a callback it does not wait, and they are
// answered later.
void eddy_close(eddy_client* client);
// Waits until there is no request without an answer; from within a callback not at all.
void eddy_drain(eddy_client* client);

// ---- Requests

typedef struct eddy_request eddy_request;
typedef struct eddy_reply eddy_reply;

// Copies what it is given. Buckets have 1 to 255 bytes, keys 1 byte to 64 KiB, values up to 16 MiB.
eddy_request* eddy_request_get(eddy_text bucket, eddy_text key);
eddy_request* eddy_request_put(eddy_text bucket, eddy_text key, eddy_text value);
eddy_request* eddy_request_delete(eddy_text bucket, eddy_text key);
// A command of Redis on one key, in its words without the key: {"HINCRBY", "apples", "2"}.
eddy_request* eddy_request_command(eddy_text bucket, eddy_text key, const eddy_text* words,
                                   size_t count);
// One page of a key's rows, in the order of their sort keys; see eddy_reply_rows.
eddy_request* eddy_request_rows(eddy_text bucket, eddy_text key);
// Deletes one page of them. It needs a bound, or EDDY_ALL_ROWS.
eddy_request* eddy_request_delete_rows(eddy_text bucket, eddy_text key);
// One page of the keys that have a term in an index. Give EDDY_TERM, or bounds for an ordered
// index.
eddy_request* eddy_request_find(eddy_text bucket, eddy_text index);

// Narrows the sort keys or terms of these three. EDDY_FROM and EDDY_TO are inclusive. EDDY_AFTER
// takes eddy_reply_next of the previous page.
enum { EDDY_FROM = 1, EDDY_TO = 2, EDDY_PREFIX = 3, EDDY_TERM = 4, EDDY_AFTER = 5 };
void eddy_request_set_bound(eddy_request* request, int bound, eddy_text text);
// Of a get, put, delete or command: it is about the key's row with this sort key.
void eddy_request_set_sort(eddy_request* request, eddy_text sort);
// Of a put: a look-up in that index of the bucket finds the value by this term.
void eddy_request_add_term(eddy_request* request, eddy_text index, eddy_text term);
// Of a put or delete: the context of the reply whose values it replaces. Without one a put adds a
// value beside those that there are, or replaces the one that the bucket shows if that is the last.
void eddy_request_set_context(eddy_request* request, eddy_text context);
// Of a put or delete, in place of a context: it is done only if the key still has the version of an
// earlier reply, "": if nothing is stored; and otherwise EDDY_CONFLICT. In a partition both sides
// may do so, but in a linearizable bucket.
void eddy_request_set_version(eddy_request* request, eddy_text version);
// Of a put: what HTTP shows as the value's Content-Type and X-Eddy-Meta-NAME.
// UTF-8 without control characters; up to 2 KB of names and values.
void eddy_request_set_content_type(eddy_request* request, eddy_text content_type);
void eddy_request_set_metadata(eddy_request* request, eddy_text name, eddy_text value);
// Sets both as an update should keep them: from the read's value that equals the put's, or else
// from the last one that has any. A put without terms gets that value's terms, or else those of
// all.
void eddy_request_keep_metadata(eddy_request* request, const eddy_reply* read);
// Makes it a part of a session, which reads its own writes with any quorum and through any node:
// eddy_reply_session of the session's last reply, also of another process; "" begins one.
void eddy_request_set_session(eddy_request* request, eddy_text session);

enum {
  EDDY_TTL_MS = 1,      // of a put: the value expires after so long
  EDDY_TIMEOUT_MS = 2,  // in place of the client's
  EDDY_R = 3,           // how many replicas must have answered a get,
  EDDY_PR = 4,          // and how many of them be owners of the key; the bucket's if missing
  EDDY_W = 5,           // the same for writes
  EDDY_PW = 6,
  EDDY_SLOPPY = 7,        // 0: nobody may stand in for an owner
  EDDY_ALL_SIBLINGS = 8,  // 1: also where the last writer wins; the reply has no version then
  EDDY_REPEAT = 9,        // of a command, 1: it may be done twice. Otherwise its outcome is unknown
                          // when its node dies, but in a linearizable bucket, where others know it
  EDDY_EXPIRES_AT_MS = 10,  // of a put without EDDY_TTL_MS: when it expires, as from
                            // eddy_reply_key_expires_ms; 0: as the bucket says
  EDDY_FOR_UPDATE = 11,     // of a get, 1: a put with its context follows. A bucket with siblings
                            // then answers wherever that can succeed; see eddy_reply_blind
  EDDY_LIMIT = 12,          // of a page: 1 to 1,000 rows or keys; 100 if missing
  EDDY_REVERSE = 13,        // of a page, 1: from the greatest sort key or term down
  EDDY_ALL_ROWS = 14,       // of eddy_request_delete_rows, 1: it needs no bound
};
// Values for EDDY_R, EDDY_PR, EDDY_W and EDDY_PW besides numbers: one, a majority or all of the
// key's replicas.
enum { EDDY_ONE = 1, EDDY_QUORUM = -2, EDDY_ALL = -3 };
void eddy_request_set(eddy_request* request, int setting, int64_t value);
// Of a request that is not sent; one that is has been freed.
void eddy_request_free(eddy_request* request);

// Sends the request, frees it, and waits for the reply, which the caller frees.
eddy_reply* eddy_execute(eddy_client* client, eddy_request* request);
// The same without waiting. `done` is called once, on the client's thread, and frees the reply. It
// may submit more; whoever waits there holds up all others.
void eddy_submit(eddy_client* client, eddy_request* request,
                 void (*done)(void* argument, eddy_reply* reply), void* argument);

// ---- Replies

// What they give lives as long as the reply.
void eddy_reply_free(eddy_reply* reply);
int eddy_reply_code(const eddy_reply* reply);
// What happened and what to do, for people; "" if all is well.
const char* eddy_reply_error(const eddy_reply* reply);
// Of a get: how many values there are. 0: none is stored. More than one: they were written by
// clients that had not read each other's. Of equal ones there is one.
size_t eddy_reply_size(const eddy_reply* reply);
// The values, the one that was written last at the end. {NULL, 0} beyond.
eddy_text eddy_reply_value(const eddy_reply* reply, size_t index);
// Milliseconds since 1970. Of one that does not expire: 0.
int64_t eddy_reply_written_ms(const eddy_reply* reply, size_t index);
int64_t eddy_reply_expires_ms(const eddy_reply* reply, size_t index);
// Of a value: its content type or "", and the entries of its metadata, by their lower-case names.
eddy_text eddy_reply_content_type(const eddy_reply* reply, size_t index);
size_t eddy_reply_metadata_size(const eddy_reply* reply, size_t index);
eddy_text eddy_reply_metadata_name(const eddy_reply* reply, size_t index, size_t entry);
eddy_text eddy_reply_metadata_value(const eddy_reply* reply, size_t index, size_t entry);
// Of a value: its terms, each with the name of its index.
size_t eddy_reply_terms_size(const eddy_reply* reply, size_t index);
eddy_text eddy_reply_terms_index(const eddy_reply* reply, size_t index, size_t term);
eddy_text eddy_reply_terms_term(const eddy_reply* reply, size_t index, size_t term);
// Of a page: its rows or keys, each like the reply to a get and with eddy_reply_key. NULL beyond.
// They belong to the page. A page can be short or empty although more follow.
size_t eddy_reply_rows(const eddy_reply* reply);
const eddy_reply* eddy_reply_row(const eddy_reply* reply, size_t index);
// Of one of those, or of a change: the sort key, "" for a plain key; the term that has found it.
eddy_text eddy_reply_sort(const eddy_reply* reply);
eddy_text eddy_reply_term(const eddy_reply* reply);
// Of a page: for EDDY_AFTER; "": this is the last page.
eddy_text eddy_reply_next(const eddy_reply* reply);
uint64_t eddy_reply_deleted(const eddy_reply* reply);
// For the write that replaces what this reply has shown, or written. Any bytes.
eddy_text eddy_reply_context(const eddy_reply* reply);
// Of a get: names what is stored; "": nothing. Of a write with a version: the next one; after
// EDDY_CONFLICT that of what is stored.
eddy_text eddy_reply_version(const eddy_reply* reply);
// For the next request of its session, also after an error. Text, as X-Eddy-Session has it.
eddy_text eddy_reply_session(const eddy_reply* reply);
// How many replicas had to answer, and had when the reply was made.
int eddy_reply_needed(const eddy_reply* reply);
int eddy_reply_answered(const eddy_reply* reply);
// 1: none of the key's primary replicas answered, only fallback nodes.
int eddy_reply_no_primary(const eddy_reply* reply);
// Of a get with EDDY_FOR_UPDATE, 1: a plain get would have failed, so the key may hold values that
// the reply lacks. A put with its context becomes their sibling. Do not delete on such a reply.
int eddy_reply_blind(const eddy_reply* reply);
// A reply with this error, for functions that are made of several requests. The caller frees it.
eddy_reply* eddy_reply_new_error(int code, const char* text);

// What a command answers.
typedef struct eddy_item eddy_item;
enum {
  EDDY_NOTHING = 0,
  EDDY_INTEGER = 1,
  EDDY_DOUBLE = 2,
  EDDY_STRING = 3,
  EDDY_ARRAY = 4,  // lists, sets, and maps as key, value, key, value
};
// NULL: the request was no command, or failed.
const eddy_item* eddy_reply_item(const eddy_reply* reply);
int eddy_item_kind(const eddy_item* item);
int64_t eddy_item_integer(const eddy_item* item);
double eddy_item_double(const eddy_item* item);
eddy_text eddy_item_text(const eddy_item* item);
// Of an array.
size_t eddy_item_size(const eddy_item* item);
const eddy_item* eddy_item_at(const eddy_item* item, size_t index);

// ---- Transactions, on any keys of linearizable buckets

// What it reads and writes happens at one moment, or nothing of it. The client outlives it.
typedef struct eddy_transaction eddy_transaction;
eddy_transaction* eddy_transaction_new(eddy_client* client);
void eddy_transaction_free(eddy_transaction* transaction);
// Waits. One value or none; what the transaction has written, if it has.
eddy_reply* eddy_transaction_get(eddy_transaction* transaction, eddy_text bucket, eddy_text key);
// At the commit.
void eddy_transaction_put(eddy_transaction* transaction, eddy_text bucket, eddy_text key,
                          eddy_text value);
void eddy_transaction_delete(eddy_transaction* transaction, eddy_text bucket, eddy_text key);
// Waits; once. Writes nothing after a get that has failed, and has its error. EDDY_CONFLICT: a key
// has changed since it was read, so begin anew.
eddy_reply* eddy_transaction_commit(eddy_transaction* transaction);

// ---- Following changes

// Each change of the keys that begin with `prefix` comes at least once, whichever nodes die.
// `since`: a position; "0": all keys first; "": from the first eddy_follower_next on, which says
// where that is without waiting. The client outlives the follower.
typedef struct eddy_follower eddy_follower;
eddy_follower* eddy_follow(eddy_client* client, eddy_text bucket, eddy_text prefix,
                           eddy_text since);
// The same, with the changes of the keys' rows too.
eddy_follower* eddy_follow_rows(eddy_client* client, eddy_text bucket, eddy_text prefix,
                                eddy_text since);
void eddy_follower_free(eddy_follower* follower);
// The next event; waits for news up to `wait_ms`, and 30 s at most. An error passes over nothing.
eddy_reply* eddy_follower_next(eddy_follower* follower, int64_t wait_ms);
// From which another follower goes on. Good until the next call.
eddy_text eddy_follower_position(const eddy_follower* follower);

enum {
  EDDY_NO_EVENT = 0,    // nothing more for now; the position has moved behind all that came
  EDDY_CHANGED = 1,     // a key, as a get shows it: without values it is deleted
  EDDY_COLLECTION = 2,  // a key that is a hash, a list or the like, which commands show
  EDDY_LISTING = 3,     // all keys come from here on, as asked for or since nodes have forgotten
  EDDY_LISTED = 4,      // they have come: what has not is not there
};
int eddy_reply_event(const eddy_reply* reply);
eddy_text eddy_reply_key(const eddy_reply* reply);

// ---- A replica of one's own, for where no node is in reach

// Holds the strings of a bucket whose keys begin with `prefix`, in a file that it makes where there
// is none, or with the path "" in memory. One process at a time has the file.
typedef struct eddy_replica eddy_replica;
eddy_replica* eddy_replica_open(const char* path, eddy_text bucket, eddy_text prefix);
void eddy_replica_close(eddy_replica* replica);
// As a client's, without any node. A write is on disk when it returns, and waits for the next sync.
// It replaces what its context has seen, and this replica's own write of the key that still waits.
eddy_reply* eddy_replica_get(eddy_replica* replica, eddy_text key);
eddy_reply* eddy_replica_put(eddy_replica* replica, eddy_text key, eddy_text value,
                             eddy_text context);
// `expires_at_ms`: Unix time, such as eddy_reply_key_expires_ms of a read; 0: as the bucket says.
eddy_reply* eddy_replica_put_expiring(eddy_replica* replica, eddy_text key, eddy_text value,
                                      eddy_text context, int64_t expires_at_ms);
eddy_reply* eddy_replica_delete(eddy_replica* replica, eddy_text key, eddy_text context);
// The reply's values are up to `most` keys that come after `after`, in the order of their bytes.
eddy_reply* eddy_replica_keys(eddy_replica* replica, eddy_text after, size_t most);
// Brings its writes to the cluster, and fetches what has changed there. What was written on both
// sides becomes siblings on both. It may fail or be killed at any point, and goes on with the next
// call. A write that the cluster refuses waits on, and the others are done: eddy_reply_key names
// it.
eddy_reply* eddy_replica_sync(eddy_replica* replica, eddy_client* client);
// Takes back the write of that key that waits.
eddy_reply* eddy_replica_revert(eddy_replica* replica, eddy_text key);

// ---- In short

// Of a get: when the last of its values expires. 0: one of them never does, or there is none. Pass
// it as EDDY_EXPIRES_AT_MS to the put that replaces them, to keep the key's expiry.
static inline int64_t eddy_reply_key_expires_ms(const eddy_reply* reply) {
  int64_t latest = 0;
  size_t index = 0;
  for (; index < eddy_reply_size(reply); ++index) {
    const int64_t expires = eddy_reply_expires_ms(reply, index);
    if (expires == 0) return 0;
    if (expires > latest) latest = expires;
  }
  return latest;
}

static inline eddy_reply* eddy_get(eddy_client* client, eddy_text bucket, eddy_text key) {
  return eddy_execute(client, eddy_request_get(bucket, key));
}

static inline eddy_reply* eddy_put(eddy_client* client, eddy_text bucket, eddy_text key,
                                   eddy_text value, eddy_text context) {
  eddy_request* request = eddy_request_put(bucket, key, value);
  eddy_request_set_context(request, context);
  return eddy_execute(client, request);
}

static inline eddy_reply* eddy_delete(eddy_client* client, eddy_text bucket, eddy_text key,
                                      eddy_text context) {
  eddy_request* request = eddy_request_delete(bucket, key);
  eddy_request_set_context(request, context);
  return eddy_execute(client, request);
}

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif
