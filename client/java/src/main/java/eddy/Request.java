package eddy;

import com.google.gson.JsonObject;
import java.util.Map;

/**
 * One HTTP request.
 *
 * @param once often no other node can take over, so it is worth a longer wait
 * @param stream takes the lines of a response with status 200, or is null
 */
record Request(String method, String target, Map<String, String> headers, byte[] body, boolean writes, boolean once, EventStream stream) {

  static Request get(String target) {
    return new Request("GET", target, Map.of(), new byte[0], false, false, null);
  }

  static Request post(String target, JsonObject document, boolean writes) {
    return new Request("POST", target, Map.of("Content-Type", "application/json"), Json.utf8(document.toString()), writes, writes, null);
  }
}
