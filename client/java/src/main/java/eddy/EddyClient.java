package eddy;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.function.Function;
import javax.net.ssl.SSLContext;

/**
 * A client for the Eddy key-value store. It talks HTTP to any node, and fails over to another node when one fails. Any number of
 * threads can share it.
 *
 * <pre>{@code
 * try (EddyClient client = EddyClient.builder("10.0.0.1", "10.0.0.2").build()) {
 *   Entry cart = client.get(Key.of("carts", "ann"));
 *   client.put(cart.key(), merge(cart.values()), Option.replacing(cart.context()));
 * }
 * }</pre>
 */
public final class EddyClient extends Keys implements AutoCloseable {
  private static final int PAGE_MAX = 1000;

  final Set<ChangeFeed> feeds = ConcurrentHashMap.newKeySet();
  private final ExecutorService workers = Executors.newThreadPerTaskExecutor(Thread.ofVirtual().name("eddy-client").factory());

  private EddyClient(Builder builder) {
    super(new Cluster(new Nodes(builder.nodes, builder.tls, builder.attemptTimeout), builder.login, builder.timeout, builder.attemptTimeout,
        builder.connections));
  }

  /** Takes the HTTP addresses of some nodes in one region, as HOST, HOST:PORT or URL. Requests are spread over them. */
  public static Builder builder(String... nodes) {
    return new Builder(List.of(nodes));
  }

  /** The settings of a client. */
  public static final class Builder {
    private final List<String> nodes;
    private String login;
    private SSLContext tls;
    private Duration timeout = Duration.ofSeconds(10);
    private Duration attemptTimeout = Duration.ofSeconds(2);
    private int connections = 64;

    private Builder(List<String> nodes) {
      this.nodes = nodes;
    }

    public Builder login(String user, String password) {
      login = Objects.requireNonNull(user) + ":" + Objects.requireNonNull(password);
      return this;
    }

    /** Enables TLS. An https URL enables it with the system's certificate authorities. */
    public Builder tls(SSLContext context) {
      tls = Objects.requireNonNull(context);
      return this;
    }

    /** Limits a request with all its retries. The default is 10 seconds. */
    public Builder timeout(Duration limit) {
      timeout = limit;
      return this;
    }

    /** The silence after which the client tries another node. The default is 2 seconds. */
    public Builder attemptTimeout(Duration limit) {
      attemptTimeout = limit;
      return this;
    }

    /** Limits the requests in flight; others wait for their turn. The default is 64. */
    public Builder connections(int count) {
      connections = count;
      return this;
    }

    /** The client connects with its first request. */
    public EddyClient build() {
      if (connections < 1 || timeout.toMillis() < 1 || attemptTimeout.toMillis() < 1) {
        throw EddyException.invalid("the timeouts and the number of connections must be positive");
      }
      return new EddyClient(this);
    }
  }

  /** Runs any calls on a virtual thread, as in {@code client.async(c -> c.get(key))}. */
  public <T> CompletableFuture<T> async(Function<EddyClient, T> calls) {
    return CompletableFuture.supplyAsync(() -> calls.apply(this), workers);
  }

  public CompletableFuture<Entry> getAsync(Key key, Option... options) {
    return async(_ -> get(key, options));
  }

  public CompletableFuture<Entry> putAsync(Key key, byte[] value, Option... options) {
    return async(_ -> put(key, value, options));
  }

  /** Starts a session. */
  public Session session() {
    return session(null);
  }

  /** Continues the session that has this token. */
  public Session session(String token) {
    return new Session(cluster, token);
  }

  /** A page of the bucket's keys, in no particular order. It can be short or empty although more follow. */
  public Page<Key> keys(String bucket, Option... options) {
    JsonObject shown = cluster.send(Request.get(Option.target("/kv/" + Option.quote(bucket) + "/", options))).document();
    List<Key> keys = new ArrayList<>();
    shown.getAsJsonArray("keys").forEach(each -> keys.add(Key.of(bucket, Json.bytes(each.getAsJsonObject(), "key"))));
    return new Page<>(keys, Option.nextOf(shown), false);
  }

  /** The key's rows in the order of their sort keys: all, or as many as {@link Option#limit} says. */
  public Page<Entry> rows(Key key, Option... options) {
    return readRange(key.bucket(), key.nameBytes(), rowsPath(key), Option.with(options, Option.onlyKey(key)));
  }

  /** The keys and rows that have an {@link Option#term} in one of the bucket's indexes. An ordered index also takes a range. */
  public Page<Entry> find(String bucket, String index, Option... options) {
    return readRange(bucket, null, "/index/" + Option.quote(bucket) + "/" + Option.quote(index), options);
  }

  /** Deletes a range of rows, and returns their number. A concurrent write survives. */
  public long deleteRows(Key key, Option... options) {
    if (Option.byName(options).containsKey("limit")) {
      throw EddyException.invalid("nothing deleted: deleteRows takes no limit; give from or to");
    }
    long deleted = 0;
    String next = null;
    do {
      String target = Option.target(rowsPath(key), Option.with(options, Option.onlyKey(key), Option.after(next)));
      JsonObject shown = cluster.send(new Request("DELETE", target, Map.of(), new byte[0], true, false, null)).document();
      deleted += shown.get("deleted").getAsLong();
      next = Option.nextOf(shown);
    } while (next != null);
    return deleted;
  }

  private static String rowsPath(Key key) {
    if (key.sort() != null) {
      throw EddyException.invalid("a range belongs to a key, and not to one of its rows");
    }
    return "/rows/" + Option.quote(key.bucket()) + "/";
  }

  private Page<Entry> readRange(String bucket, byte[] owner, String path, Option... given) {
    int limit = (Integer) Option.byName(given).getOrDefault("limit", Integer.MAX_VALUE);
    List<Entry> entries = new ArrayList<>();
    boolean degraded = false;
    for (Option[] options = given; ; ) {
      List<byte[]> frames = new ArrayList<>();
      Option wanted = Option.limit(Math.min(PAGE_MAX, limit - entries.size()));
      JsonObject shown = cluster.send(Request.get(Option.target(path, Option.with(options, wanted)))).document(frames);
      for (JsonElement element : shown.getAsJsonArray(owner == null ? "keys" : "rows")) {
        JsonObject found = element.getAsJsonObject();
        Entry entry = Entry.of(new Key(bucket, owner == null ? Json.bytes(found, "key") : owner, Json.bytes(found, "sort")), found, frames);
        if (entry.lacksValues()) {
          Entry read = get(entry.key(), Option.only(given, "r", "pr", "sloppy"));
          entry = new Entry(read.key(), read.siblings(), read.context(), read.version(), read.type(), entry.term(), read.noPrimary());
        }
        if (!entry.siblings().isEmpty()) {
          entries.add(entry);
        }
      }
      degraded |= shown.get("answered").getAsInt() < shown.get("needed").getAsInt();
      String next = Option.nextOf(shown);
      if (next == null || entries.size() == limit) {
        return new Page<>(entries, next, degraded);
      }
      options = Option.with(given, Option.after(next));
    }
  }

  /**
   * Runs a Redis command on a counter, set or map, such as {@code command(key, "HINCRBY", "logins", 1)}. It never counts twice.
   *
   * @param arguments strings, byte arrays, numbers and options
   * @return a Long, a Double, a String, a byte[] if it is no UTF-8, a List, or null. Also null for an addition that no primary
   *     replica has seen yet
   */
  public Object command(Key key, String command, Object... arguments) {
    JsonObject document = new JsonObject();
    document.add("command", Json.words(command, arguments));
    Option[] options = Option.with(Option.among(arguments), Option.onlyKey(key), new Option("sort", key.sortBytes()));
    String target = Option.target("/kv/" + Option.quote(key.bucket()) + "/", options);
    return Json.answer(cluster.send(Request.post(target, document, true)).document().get("answer"));
  }

  /**
   * Calls {@code steps} with a transaction, commits it, and returns the answers of its commands. It starts again if a key that
   * {@code steps} has read has changed, until the client's timeout. An exception in {@code steps} writes nothing.
   */
  public List<Object> transact(Consumer<Transaction> steps) {
    for (Backoff backoff = new Backoff(cluster.timeout); backoff.next(); ) {
      Transaction transaction = new Transaction(this);
      steps.accept(transaction);
      Optional<List<Object>> answers = transaction.commit();
      if (answers.isPresent()) {
        return answers.get();
      }
    }
    throw new EddyException.Conflict("nothing written: the keys kept changing", null);
  }

  /** Subscribes to a bucket, and misses no change after it has returned. It takes since, prefix, onlyKey and withRows. */
  public ChangeFeed changes(String bucket, Option... options) {
    ChangeFeed feed = new ChangeFeed(this, bucket, options);
    feeds.add(feed);
    try {
      feed.subscribe();
    } catch (EddyException error) {
      feed.close();
      throw error;
    }
    return feed;
  }

  /** Closes the change feeds, waits for the asynchronous calls, and closes the connections. Later calls fail. */
  @Override
  public void close() {
    feeds.forEach(ChangeFeed::close);
    workers.close();
    cluster.close();
  }
}
