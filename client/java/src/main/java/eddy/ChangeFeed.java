package eddy;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** Delivers every change at least once, whichever nodes fail. It is for one thread, but any thread may close it. */
public final class ChangeFeed implements AutoCloseable {
  /** A node sends something at least this often. */
  private static final Duration HEARTBEAT = Duration.ofSeconds(10);
  private static final long RECONNECT_PAUSE_MS = 100;

  private final EddyClient client;
  private final String bucket;
  private final Option[] options;
  private String position;
  private boolean isListing;
  private Host host;
  /** Read, and not yet handled. */
  private Map<String, String> event;
  private volatile EventStream stream;
  private volatile boolean isClosed;

  ChangeFeed(EddyClient client, String bucket, Option... options) {
    this.client = client;
    this.bucket = bucket;
    this.options = options.clone();
    this.position = (String) Option.byName(options).get("since");
  }

  /** Waits for the first position, so that no later change can be missed. */
  void subscribe() {
    if (!receive(new Backoff(client.cluster.timeout))) {
      throw EddyException.unavailable("no node started the change feed in time: try again", null);
    }
    if (!event.containsKey("data")) {
      handle();
    }
  }

  /** Save it after you have processed a change, and pass it to {@link Option#since}. */
  public String position() {
    // A reader that resumed in the middle of a listing would take the rest for all keys.
    return isListing ? "0" : position;
  }

  /** The next change, or nothing after the timeout or {@link #close}. An error skips nothing, and the next call continues. */
  public Optional<Change> poll(Duration timeout) {
    for (Backoff wait = new Backoff(timeout); receive(wait); ) {
      Change change = handle();
      if (change != null) {
        return Optional.of(change);
      }
    }
    return Optional.empty();
  }

  @Override
  public void close() {
    isClosed = true;
    client.feeds.remove(this);
    EventStream open = stream;
    if (open != null) {
      open.close();
    }
  }

  private boolean receive(Backoff wait) {
    try {
      while (event == null && !isClosed) {
        if (stream == null) {
          connect();
        }
        event = stream.next(wait.left(), HEARTBEAT.plus(client.cluster.attemptTimeout));
        if (stream.hasEnded() && !isClosed) {
          leaveNode();
          Thread.sleep(RECONNECT_PAUSE_MS);
        }
        if (wait.left().isNegative()) {
          break;
        }
      }
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      throw EddyException.unavailable("given up", error);
    }
    return event != null && !isClosed;
  }

  private void connect() {
    EventStream opened = new EventStream();
    String target = Option.target("/changes/" + Option.quote(bucket), Option.with(options, Option.since(position)));
    host = client.cluster.send(new Request("GET", target, Map.of(), new byte[0], false, false, opened)).host();
    stream = opened;
    if (isClosed) {
      opened.close();
    }
  }

  private void leaveNode() {
    host.failed();
    stream.close();
    stream = null;
  }

  /** Null if the event is no change. */
  private Change handle() {
    Map<String, String> taken = event;
    String kind = taken.getOrDefault("event", "");
    Change change = null;
    if (kind.equals("listing") || kind.equals("listed")) {
      isListing = kind.equals("listing");
      change = new Change(isListing ? Change.Kind.LISTING : Change.Kind.LISTED, null);
    } else if (kind.isEmpty() && taken.containsKey("data")) {
      change = new Change(Change.Kind.CHANGED, entryOf(JsonParser.parseString(taken.get("data")).getAsJsonObject()));
    }
    // Only now, so that a failed read leaves the event for the next call.
    event = null;
    position = taken.getOrDefault("id", position);
    if (kind.equals("refused")) {
      leaveNode();
      EddyException error = EddyException.of(JsonParser.parseString(taken.get("data")).getAsJsonObject());
      if (!error.isWorthRetrying()) {
        throw error;
      }
    }
    return change;
  }

  private Entry entryOf(JsonObject shown) {
    if (!shown.has("siblings")) {
      throw EddyException.invalid("this client cannot follow a table: read its stream with an AWS SDK");
    }
    Key key = new Key(bucket, Json.bytes(shown, "key"), Json.bytes(shown, "sort"));
    Entry told = Entry.of(key, shown, List.of());
    try {
      Entry entry = told.lacksValues() ? client.get(key) : told;
      if (Objects.equals(entry.version(), told.version())) {
        return entry;
      }
      // The entry is newer than the event, or older because the bucket's read quorum is smaller than the feed's.
      String target = Option.target("/admin/v1/changes.next", new Option("bucket", bucket), Option.onlyKey(key), new Option("wait_ms", 0));
      JsonElement r = client.cluster.send(Request.get(target)).document().get("r");
      return r == null ? entry : client.get(key, Option.r(r.getAsInt()), Option.sloppy(false));
    } catch (EddyException error) {
      if (!error.code().equals("too-large")) {
        throw error;
      }
      return told;
    }
  }
}
