package eddy;

import java.util.Objects;

/** A get, put or delete in a batch. */
public final class Operation {
  final String op;
  final Key key;
  final byte[] value;
  final Option[] options;

  private Operation(String op, Key key, byte[] value, Option... options) {
    this.op = op;
    this.key = Objects.requireNonNull(key);
    this.value = value;
    this.options = options.clone();
  }

  public static Operation get(Key key, Option... options) {
    return new Operation("get", key, null, options);
  }

  public static Operation put(Key key, byte[] value, Option... options) {
    return new Operation("put", key, Objects.requireNonNull(value), options);
  }

  public static Operation put(Key key, String value, Option... options) {
    return put(key, Json.utf8(value), options);
  }

  public static Operation delete(Key key, Option... options) {
    return new Operation("delete", key, null, options);
  }
}
