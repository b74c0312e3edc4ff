package eddy;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * Reads and writes any keys of linearizable buckets atomically. Its reads are consistent with each other only if the commit succeeds.
 * Nothing is locked. It is for one thread.
 */
public final class Transaction {
  private final EddyClient client;
  /** As read or written. Null stands for a value that only the commit computes. */
  private final Map<Key, Optional<byte[]>> values = new HashMap<>();
  private final JsonArray checks = new JsonArray();
  private final JsonArray writes = new JsonArray();

  Transaction(EddyClient client) {
    this.client = client;
  }

  /** The value, if the key exists. It sees the transaction's own puts and deletes. */
  public Optional<byte[]> get(Key key) {
    if (!values.containsKey(key)) {
      Entry entry = client.get(key);
      values.put(key, entry.value());
      checks.add(step(key, entry.siblings().isEmpty() ? new Option("exists", false) : new Option("version", entry.version())));
    }
    if (values.get(key) == null) {
      throw EddyException.invalid("a command changes this key at the commit: read the key before the command");
    }
    return values.get(key);
  }

  /** The same as UTF-8. */
  public Optional<String> getText(Key key) {
    return get(key).map(value -> new String(value, StandardCharsets.UTF_8));
  }

  /** It takes {@link Option#ttl}. */
  public void put(Key key, byte[] value, Option... options) {
    JsonObject step = step(key, options);
    Json.setBytes(step, "value", value);
    writes.add(step);
    values.put(key, Optional.of(value.clone()));
  }

  public void put(Key key, String value, Option... options) {
    put(key, Json.utf8(value), options);
  }

  public void delete(Key key) {
    writes.add(step(key, new Option("delete", true)));
    values.put(key, Optional.empty());
  }

  /** Runs a Redis command on one key at the commit, such as {@code command(key, "INCRBY", 3)}. */
  public void command(Key key, String command, Object... arguments) {
    // The node omits the answers of SET and DEL in upper case, which is how it runs puts and deletes.
    Option words = new Option("command", Json.words(command.toLowerCase(Locale.ROOT), arguments));
    writes.add(step(key, Option.with(Option.among(arguments), words)));
    values.put(key, null);
  }

  private static JsonObject step(Key key, Option... options) {
    return key.addTo(Json.GSON.toJsonTree(Option.byName(options)).getAsJsonObject());
  }

  /** The answers of the commands, or nothing if a key that was read has changed. */
  Optional<List<Object>> commit() {
    List<Object> answers = new ArrayList<>();
    if (checks.isEmpty() && writes.isEmpty()) {
      return Optional.of(answers);
    }
    JsonObject document = new JsonObject();
    document.add("checks", checks);
    document.add("writes", writes);
    Response response = client.cluster.send(Request.post("/txn", document, !writes.isEmpty()));
    if (response.status() == 412) {
      return Optional.empty();
    }
    for (JsonElement each : Objects.requireNonNullElse(response.document().getAsJsonArray("answers"), new JsonArray())) {
      answers.add(Json.answer(each.getAsJsonObject().get("answer")));
    }
    return Optional.of(answers);
  }
}
