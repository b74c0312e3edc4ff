package eddy;

import com.google.gson.JsonObject;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Objects;

/** A key in a bucket, or one of its rows. Strings are sent as UTF-8. */
public final class Key {
  private final String bucket;
  private final byte[] name;
  private final byte[] sort;

  Key(String bucket, byte[] name, byte[] sort) {
    // Without a key, a request would be about the whole bucket.
    if (name.length == 0) {
      throw EddyException.invalid("a key cannot be empty");
    }
    this.bucket = Objects.requireNonNull(bucket);
    this.name = name;
    this.sort = sort;
  }

  public static Key of(String bucket, String name) {
    return new Key(bucket, Json.utf8(name), null);
  }

  public static Key of(String bucket, byte[] name) {
    return new Key(bucket, name.clone(), null);
  }

  /** The key's row with this sort key. */
  public Key row(String sortKey) {
    return new Key(bucket, name, Json.utf8(sortKey));
  }

  public Key row(byte[] sortKey) {
    return new Key(bucket, name, sortKey.clone());
  }

  public String bucket() {
    return bucket;
  }

  public String name() {
    return new String(name, StandardCharsets.UTF_8);
  }

  public byte[] nameBytes() {
    return name.clone();
  }

  /** Null for a plain key. */
  public String sort() {
    return sort == null ? null : new String(sort, StandardCharsets.UTF_8);
  }

  /** Null for a plain key. */
  public byte[] sortBytes() {
    return sort == null ? null : sort.clone();
  }

  /** Sets the members that name the key. */
  JsonObject addTo(JsonObject object) {
    object.addProperty("bucket", bucket);
    Json.setBytes(object, "key", name);
    if (sort != null) {
      Json.setBytes(object, "sort", sort);
    }
    return object;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Key key && bucket.equals(key.bucket) && Arrays.equals(name, key.name) && Arrays.equals(sort, key.sort);
  }

  @Override
  public int hashCode() {
    return Objects.hash(bucket, Arrays.hashCode(name), Arrays.hashCode(sort));
  }

  @Override
  public String toString() {
    return bucket + "/" + name() + (sort == null ? "" : " row " + sort());
  }
}
