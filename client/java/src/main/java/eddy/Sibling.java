package eddy;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * One of a key's values, with all that was written with it.
 *
 * @param expiresAt null if it never expires
 * @param contentType null if it has none
 * @param terms by the name of their index
 */
public record Sibling(byte[] value, Instant writtenAt, Instant expiresAt, String contentType, Map<String, String> metadata,
    Map<String, List<String>> terms) {

  /** The value as UTF-8. */
  public String text() {
    return new String(value, StandardCharsets.UTF_8);
  }

  static Sibling of(JsonObject shown, byte[] value) {
    Map<String, String> metadata = new LinkedHashMap<>();
    Map<String, List<String>> terms = new LinkedHashMap<>();
    if (shown.has("metadata")) {
      shown.getAsJsonObject("metadata").asMap().forEach((name, text) -> metadata.put(name, text.getAsString()));
    }
    if (shown.has("index")) {
      shown.getAsJsonObject("index").asMap().forEach((index, own) ->
          terms.put(index, own.getAsJsonArray().asList().stream().map(JsonElement::getAsString).toList()));
    }
    return new Sibling(value, Instant.ofEpochMilli(shown.get("written_ms").getAsLong()),
        shown.has("expires_at_ms") ? Instant.ofEpochMilli(shown.get("expires_at_ms").getAsLong()) : null,
        Json.text(shown, "content_type"), metadata, terms);
  }
}
