// A session store: who is logged in, for half an hour since he was last seen.
//
//   sessions NODES begin USER     prints the session's id
//   sessions NODES user ID        prints the user, and keeps the session
//   sessions NODES end ID
//
// Of two writes the later one wins, so the sessions are in the bucket `redis`, where Redis clients
// find them as well.
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include <eddy/eddy.h>

static const int64_t kTtlMs = 30 * 60 * 1000;

static int complain(const char* text) {
  fprintf(stderr, "sessions: %s\n", text);
  return 1;
}

// Prints the error, if there is one, and frees the reply.
static int finish(eddy_reply* reply) {
  const int code = eddy_reply_code(reply);
  if (code != EDDY_OK) complain(eddy_reply_error(reply));
  eddy_reply_free(reply);
  return code == EDDY_OK ? 0 : 1;
}

static int keep(eddy_client* client, const char* id, eddy_text user) {
  eddy_request* put = eddy_request_put(eddy_str("redis"), eddy_str(id), user);
  eddy_request_set(put, EDDY_TTL_MS, kTtlMs);
  return finish(eddy_execute(client, put));
}

static int begin(eddy_client* client, const char* user) {
  unsigned char random[16];
  char id[sizeof("session:") + 2 * sizeof(random)] = "session:";
  if (getrandom(random, sizeof(random), 0) != sizeof(random)) return complain("no random number");
  for (size_t i = 0; i < sizeof(random); ++i) {
    snprintf(id + strlen(id), 3, "%02x", random[i]);
  }
  if (keep(client, id, eddy_str(user)) != 0) return 1;
  puts(id);
  return 0;
}

static int show(eddy_client* client, const char* id) {
  eddy_reply* read = eddy_get(client, eddy_str("redis"), eddy_str(id));
  if (eddy_reply_code(read) != EDDY_OK) return finish(read);
  int status = 3;
  if (eddy_reply_size(read) == 0) {
    fprintf(stderr, "sessions: there is no such session\n");
  } else {
    const eddy_text user = eddy_reply_value(read, 0);
    printf("%.*s\n", (int)user.size, user.data);
    status = keep(client, id, user);
  }
  eddy_reply_free(read);
  return status;
}

int main(int count, char** words) {
  const char* verb = count == 4 ? words[2] : "";
  int status = 2;
  eddy_client* client = count == 4 ? eddy_open(words[1], NULL) : NULL;
  if (strcmp(verb, "begin") == 0) {
    status = begin(client, words[3]);
  } else if (strcmp(verb, "user") == 0) {
    status = show(client, words[3]);
  } else if (strcmp(verb, "end") == 0) {
    status = finish(eddy_delete(client, eddy_str("redis"), eddy_str(words[3]), eddy_str("")));
  } else {
    fprintf(stderr, "usage: sessions NODES begin USER, or sessions NODES user|end ID\n");
  }
  eddy_close(client);
  return status;
}
