package eddy;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The state of a key or a row. After a write it has only a context, and a version if the write had a condition.
 *
 * @param siblings written concurrently, the oldest first; none if the key does not exist
 * @param context for the write that replaces these siblings; a read has one even if the key is absent
 * @param version for a conditional write; null if the key does not exist
 * @param type "string", or that of a collection, such as "hash", whose value is JSON
 * @param term by which a look-up has found it, or null
 * @param noPrimary only fallback nodes answered, so the key may hold other values too
 */
public record Entry(Key key, List<Sibling> siblings, String context, String version, String type, String term, boolean noPrimary) {

  /** The distinct values, the oldest first. */
  public List<byte[]> values() {
    return siblings.stream().filter(sibling -> lastWith(sibling.value()) == sibling).map(Sibling::value).toList();
  }

  /** The same as UTF-8. */
  public List<String> texts() {
    return values().stream().map(value -> new String(value, StandardCharsets.UTF_8)).toList();
  }

  /** The only value, if the key exists. It fails with the code "siblings" if there are several. */
  public Optional<byte[]> value() {
    List<byte[]> values = values();
    if (values.size() > 1) {
      throw new EddyException("siblings", key + " has " + values.size() + " values: merge them, as update does", null);
    }
    return values.stream().findFirst();
  }

  /** The same as UTF-8. */
  public Optional<String> text() {
    return value().map(value -> new String(value, StandardCharsets.UTF_8));
  }

  /** When the last sibling expires, or null if one never does. */
  public Instant expiresAt() {
    List<Instant> times = siblings.stream().map(Sibling::expiresAt).filter(Objects::nonNull).toList();
    return times.isEmpty() || times.size() < siblings.size() ? null : Collections.max(times);
  }

  Sibling lastWith(byte[] value) {
    return siblings.stream().filter(sibling -> Arrays.equals(sibling.value(), value)).reduce(null, (earlier, later) -> later);
  }

  boolean lacksValues() {
    return siblings.stream().anyMatch(sibling -> sibling.value() == null);
  }

  /** A sibling that was too large to be shown has null as its value. */
  static Entry of(Key key, JsonObject shown, List<byte[]> frames) {
    List<Sibling> siblings = new ArrayList<>();
    String type = "string";
    for (JsonElement element : shown.has("siblings") ? shown.getAsJsonArray("siblings") : new JsonArray()) {
      JsonObject each = element.getAsJsonObject();
      if (each.has("type")) {
        type = Json.text(each, "type");
        siblings.add(Sibling.of(each, Json.utf8(each.get("value").toString())));
      } else {
        byte[] value = each.has("value_frame") ? frames.get(each.get("value_frame").getAsInt()) : Json.bytes(each, "value");
        siblings.add(Sibling.of(each, value));
      }
    }
    siblings.sort(Comparator.comparing(Sibling::writtenAt));
    String context = Json.text(shown, "context");
    return new Entry(key, siblings, "".equals(context) ? null : context, Json.text(shown, "version"), type, Json.text(shown, "term"),
        shown.has("no_primary"));
  }
}
