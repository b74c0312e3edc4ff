package eddy;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.net.http.HttpHeaders;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** A node's response. Values travel outside its JSON document: frames with a length before each, the document last. */
record Response(int status, HttpHeaders headers, byte[] body, Host host) {
  static final String FRAMES = "application/x-eddy-frames";

  /** Empty if there is none. */
  String header(String name) {
    return headers.firstValue(name).orElse("");
  }

  /** Adds the frames to `frames`. It also takes plain JSON. */
  JsonObject document(List<byte[]> frames) {
    byte[] document = body;
    if (header("Content-Type").equals(FRAMES)) {
      for (ByteBuffer rest = ByteBuffer.wrap(body); rest.hasRemaining(); frames.add(document)) {
        document = new byte[rest.getInt()];
        rest.get(document);
      }
    }
    return JsonParser.parseString(new String(document, StandardCharsets.UTF_8)).getAsJsonObject();
  }

  JsonObject document() {
    return document(new ArrayList<>());
  }

  EddyException error() {
    if (!header("Content-Type").startsWith("application/json") || !document().has("error")) {
      return new EddyException("http-" + status, new String(body, StandardCharsets.UTF_8).strip(), null);
    }
    EddyException error = EddyException.of(document());
    error.noPrimary = !header("X-Eddy-No-Primary").isEmpty();
    return error;
  }
}
