package eddy;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** One request to POST /batch. Each attempt sends only the operations that have no final result yet. */
final class Batch implements Cluster.Conversation {
  private static final int OPERATIONS_MAX = 1000;
  /** Of a request with several operations. */
  private static final int BYTES_MAX = 768 << 10; // nginx refuses 1 MiB by default
  private static final int OPERATION_BYTES = 256;

  /** An operation and what has become of it: `error`, or else `shown`. */
  static final class Item {
    final Operation operation;
    EddyException error;
    JsonObject shown;
    List<byte[]> frames;

    Item(Operation operation) {
      this.operation = operation;
    }
  }

  final List<Item> items = new ArrayList<>();
  /** The session's token, or null. */
  String session;
  private List<Item> pending;
  private boolean wasAnswered;

  /** Takes as many of the operations as fit into one request. */
  Batch(List<Operation> operations) {
    Set<Key> keys = new HashSet<>();
    long bytes = 0;
    for (Operation operation : operations) {
      bytes += OPERATION_BYTES + operation.key.nameBytes().length + (operation.value == null ? 0 : operation.value.length);
      // A node refuses a key that is in one batch twice.
      if (!keys.add(operation.key) || items.size() == OPERATIONS_MAX || (!items.isEmpty() && bytes > BYTES_MAX)) {
        break;
      }
      items.add(new Item(operation));
    }
    pending = items;
  }

  /** False: no node has responded. */
  boolean run(Cluster cluster) {
    try {
      cluster.send(this);
      return true;
    } catch (EddyException failure) {
      boolean isDoubted = failure instanceof EddyException.UnknownOutcome;
      for (Item item : pending) {
        if (isDoubted && item.operation.op.equals("get")) {
          item.error = Objects.requireNonNullElse(item.error, EddyException.unavailable("no node has answered", null));
        } else if (isDoubted || item.error == null) {
          item.error = failure;
        }
      }
      return wasAnswered || !failure.isWorthRetrying();
    }
  }

  @Override
  public Request next() {
    JsonArray listed = new JsonArray();
    List<byte[]> frames = new ArrayList<>();
    boolean writes = false;
    boolean once = false;
    for (Item item : pending) {
      JsonObject member = item.operation.key.addTo(Json.GSON.toJsonTree(Option.byName(item.operation.options)).getAsJsonObject());
      member.addProperty("op", item.operation.op);
      if (item.operation.value != null) {
        member.addProperty("value_frame", frames.size());
        frames.add(item.operation.value);
      }
      writes |= !item.operation.op.equals("get");
      once |= member.has("if_match") || member.has("if_none_match");
      listed.add(member);
    }
    frames.add(Json.utf8("{\"operations\":" + listed + "}"));
    ByteBuffer body = ByteBuffer.allocate(frames.stream().mapToInt(frame -> Integer.BYTES + frame.length).sum());
    frames.forEach(frame -> body.putInt(frame.length).put(frame));
    Map<String, String> headers = session == null ? Map.of("Content-Type", Response.FRAMES)
        : Map.of("Content-Type", Response.FRAMES, "X-Eddy-Session", session);
    return new Request("POST", "/batch", headers, body.array(), writes, once, null);
  }

  @Override
  public EddyException take(Response response) {
    if (response.status() != 200) {
      return response.error();
    }
    session = response.headers().firstValue("X-Eddy-Session").orElse(session);
    List<byte[]> frames = new ArrayList<>();
    JsonArray results = response.document(frames).getAsJsonArray("results");
    List<Item> again = new ArrayList<>();
    EddyException worst = null;
    for (int place = 0; place < pending.size(); place++) {
      Item item = pending.get(place);
      item.shown = results.get(place).getAsJsonObject();
      item.frames = frames;
      item.error = item.shown.has("error") ? EddyException.of(item.shown) : null;
      if (item.error != null && item.error.isWorthRetrying()) {
        again.add(item);
        worst = worst == null || item.error instanceof EddyException.UnknownOutcome ? item.error : worst;
      }
    }
    pending = again;
    wasAnswered = true;
    return worst;
  }
}
