package eddy;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;

/** How bytes and the words of commands appear in JSON. */
final class Json {
  static final Gson GSON = new Gson();

  private Json() {}

  static byte[] utf8(String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    if (!new String(bytes, StandardCharsets.UTF_8).equals(text)) {
      throw EddyException.invalid("a string has half of a surrogate pair, which UTF-8 cannot store");
    }
    return bytes;
  }

  /** Null if the member is missing. */
  static String text(JsonObject object, String name) {
    JsonElement member = object.get(name);
    return member == null || member.isJsonNull() ? null : member.getAsString();
  }

  /** A member that a node sends as text, or in Base64 if it is binary. Null if it is missing. */
  static byte[] bytes(JsonObject object, String name) {
    if (object.has(name + "_base64")) {
      return Base64.getDecoder().decode(text(object, name + "_base64"));
    }
    return object.has(name) ? text(object, name).getBytes(StandardCharsets.UTF_8) : null;
  }

  static void setBytes(JsonObject object, String name, byte[] bytes) {
    String text = new String(bytes, StandardCharsets.UTF_8);
    if (Arrays.equals(text.getBytes(StandardCharsets.UTF_8), bytes)) {
      object.addProperty(name, text);
    } else {
      object.addProperty(name + "_base64", Base64.getEncoder().encodeToString(bytes));
    }
  }

  /** Leaves out the options among the arguments. */
  static JsonArray words(String command, Object... arguments) {
    JsonArray words = new JsonArray();
    words.add(command);
    for (Object argument : arguments) {
      switch (argument) {
        case byte[] bytes -> words.add(GSON.toJsonTree(Map.of("base64", Base64.getEncoder().encodeToString(bytes))));
        case CharSequence _, Number _ -> words.add(argument.toString());
        case Option _ -> { }
        case null, default -> throw EddyException.invalid("a command's argument is a string, a byte[] or a number, and not " + argument);
      }
    }
    return words;
  }

  static Object answer(JsonElement shown) {
    if (shown == null || shown.isJsonNull()) {
      return null;
    }
    if (shown.isJsonArray()) {
      return shown.getAsJsonArray().asList().stream().map(Json::answer).toList();
    }
    if (shown.isJsonObject()) {
      return Base64.getDecoder().decode(text(shown.getAsJsonObject(), "base64"));
    }
    String text = shown.getAsString();
    if (shown.getAsJsonPrimitive().isString()) {
      return text;
    }
    return text.matches("-?\\d+") ? (Object) Long.valueOf(text) : (Object) Double.valueOf(text);
  }
}
