package eddy;

import com.google.gson.JsonElement;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** The operations that clients and sessions share. Each throws an {@link EddyException} if it fails. */
public abstract class Keys {
  private static final byte[] DELETE = new byte[0];

  final Cluster cluster;

  Keys(Cluster cluster) {
    this.cluster = cluster;
  }

  /** What a merge function returns to delete the key. */
  public static byte[] deletion() {
    return DELETE;
  }

  /** False: no node has responded. */
  boolean run(Batch batch) {
    return batch.run(cluster);
  }

  /** The entry has no siblings if the key does not exist. */
  public Entry get(Key key, Option... options) {
    return batch(List.of(Operation.get(key, options))).getFirst().get();
  }

  /** Without {@link Option#replacing} the value becomes a sibling, or replaces the others in a last-writer-wins bucket. */
  public Entry put(Key key, byte[] value, Option... options) {
    return batch(List.of(Operation.put(key, value, options))).getFirst().get();
  }

  public Entry put(Key key, String value, Option... options) {
    return put(key, Json.utf8(value), options);
  }

  /** Removes the values that {@link Option#replacing} names, or else all values. The key's rows stay. */
  public Entry delete(Key key, Option... options) {
    return batch(List.of(Operation.delete(key, options))).getFirst().get();
  }

  /** Runs operations together, not atomically, and returns a result for each. Look at each: a failed one throws nothing here. */
  public List<Result> batch(List<Operation> operations) {
    List<Result> results = new ArrayList<>();
    boolean isAnswered = true;
    while (results.size() < operations.size() && isAnswered) {
      Batch batch = new Batch(operations.subList(results.size(), operations.size()));
      isAnswered = run(batch);
      for (Batch.Item item : batch.items) {
        try {
          results.add(new Result(entryOf(item), null));
        } catch (EddyException error) {
          results.add(new Result(null, error));
        }
      }
    }
    while (results.size() < operations.size()) {
      results.add(new Result(null, new EddyException("skipped", "not tried, because no node responded", null)));
    }
    return results;
  }

  /** Reads the siblings that were too large for the reply one by one. */
  private Entry entryOf(Batch.Item item) {
    if (item.error != null) {
      throw item.error;
    }
    Operation get = item.operation;
    Entry entry = Entry.of(get.key, item.shown, item.frames);
    if (!entry.lacksValues()) {
      return entry;
    }
    if (Option.only(get.options, "dot").length > 0) {
      throw new EddyException("too-large", "the key is too large for one reply: read parts of it with command", null);
    }
    List<Sibling> siblings = new ArrayList<>();
    String type = entry.type();
    for (JsonElement shown : item.shown.getAsJsonArray("siblings")) {
      Entry one = get(get.key, Option.with(get.options, new Option("dot", Json.text(shown.getAsJsonObject(), "dot"))));
      if (one.siblings().isEmpty()) {
        // It has been replaced meanwhile.
        return get(get.key, get.options);
      }
      siblings.add(one.siblings().getFirst());
      type = one.type();
    }
    siblings.sort(Comparator.comparing(Sibling::writtenAt));
    return new Entry(get.key, siblings, entry.context(), entry.version(), type, null, entry.noPrimary());
  }

  /**
   * Reads a key, passes its entry to {@code merge}, and writes the result. {@link #deletion()} deletes the key. Null is an error, and
   * so is a collection.
   *
   * <p>The key keeps its expiry. A result that equals a sibling keeps that one's content type, metadata and terms. Any other gets the
   * last content type and metadata, and all terms. Options override these.
   *
   * <p>A concurrent write is not lost. In an eventually consistent bucket it becomes a sibling. In a linearizable bucket the update
   * starts again, so {@code merge} can run several times. A client's updates of one key run in turn.
   */
  public Entry update(Key key, Function<Entry, byte[]> merge, Option... options) {
    return cluster.updates.take(key, cluster.timeout, () -> {
      Backoff backoff = new Backoff(cluster.timeout);
      backoff.next();
      while (true) {
        Option[] forUpdate = Option.with(Option.only(options, "r", "pr", "w", "sloppy"), new Option("for_update", true));
        Batch read = new Batch(List.of(Operation.get(key, forUpdate)));
        run(read);
        Entry entry = entryOf(read.items.getFirst());
        if (!entry.type().equals("string")) {
          throw EddyException.invalid(
              "nothing written: the key is a " + entry.type() + ", which update would turn into a string; use command");
        }
        byte[] value = merge.apply(entry);
        try {
          return write(entry, value, read.items.getFirst().shown.has("blind"), options);
        } catch (EddyException error) {
          // At the limit of siblings, a write succeeds only if it has read some of them.
          boolean isCrowded = error.code().equals("too-large") && error.getMessage().contains("siblings");
          if (!(error instanceof EddyException.Conflict || isCrowded) || !backoff.next()) {
            throw error;
          }
        }
      }
    });
  }

  private Entry write(Entry entry, byte[] value, boolean isBlind, Option... options) {
    if (value == null) {
      throw EddyException.invalid("nothing written: the merge function returned null; return a value, or Keys.deletion()");
    }
    if (value != DELETE) {
      return put(entry.key(), value, Option.with(keptOf(entry, value, Option.only(options, "ttl_ms").length == 0), options));
    }
    if (isBlind) {
      throw EddyException.unavailable("nothing deleted: too few of the key's primary replicas answered to know what it holds", null);
    }
    // A delete without a context would remove values that were written after the read.
    return entry.context() == null ? entry
        : delete(entry.key(), Option.with(Option.only(options, "w", "pw", "sloppy"), Option.replacing(entry.context())));
  }

  private static Option[] keptOf(Entry entry, byte[] value, boolean keepsExpiry) {
    List<Option> kept =
        new ArrayList<>(List.of(Option.replacing(entry.context()), Option.expiresAt(keepsExpiry ? entry.expiresAt() : null)));
    Map<String, List<String>> terms = new HashMap<>();
    Sibling equal = entry.lastWith(value);
    for (Sibling sibling : equal == null ? entry.siblings() : List.of(equal)) {
      if (sibling.contentType() != null || !sibling.metadata().isEmpty()) {
        kept.addAll(List.of(Option.contentType(sibling.contentType()), Option.metadata(sibling.metadata())));
      }
      sibling.terms().forEach((index, own) -> terms.computeIfAbsent(index, _ -> new ArrayList<>()).addAll(own));
    }
    kept.add(new Option("index", terms));
    return kept.toArray(Option[]::new);
  }
}
