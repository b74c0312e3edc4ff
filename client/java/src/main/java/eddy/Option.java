package eddy;

import com.google.gson.JsonObject;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/** Changes one operation. A node refuses an option that the operation does not take. A later option overrides an earlier one. */
public final class Option {
  /** For the quorums: a majority of the key's replicas. */
  public static final int MAJORITY = -1;
  /** For the quorums: all of the key's replicas. */
  public static final int ALL = -2;

  final String name;
  final Object value;

  Option(String name, Object value) {
    this.name = name;
    this.value = value;
  }

  /** The write replaces the values that this context has seen, and keeps the others. Null is no context. */
  public static Option replacing(String context) {
    return new Option("context", context);
  }

  /** The write fails with a conflict unless the key still has this version. Null: unless there is no key. */
  public static Option ifVersion(String version) {
    return version == null ? ifAbsent() : new Option("if_match", version);
  }

  public static Option ifAbsent() {
    return new Option("if_none_match", "*");
  }

  public static Option ttl(Duration ttl) {
    return new Option("ttl_ms", ttl.plusNanos(999_999).toMillis());
  }

  /** With null, the bucket decides. */
  public static Option expiresAt(Instant time) {
    return new Option("expires_at_ms", time == null ? null : time.toEpochMilli());
  }

  public static Option contentType(String contentType) {
    return new Option("content_type", contentType);
  }

  /** Names are converted to lower case. */
  public static Option metadata(Map<String, String> entries) {
    return new Option("metadata", entries.isEmpty() ? null : Map.copyOf(entries));
  }

  /** Lets {@link EddyClient#find} find the value by these terms. Give it once for each index. */
  public static Option terms(String index, String... terms) {
    return new Option("index", Map.of(index, List.of(terms)));
  }

  /** How many nodes must answer a read. Linearizable buckets refuse all quorum options. */
  public static Option r(int replicas) {
    return quorum("r", replicas);
  }

  /** How many of them must be primary replicas. */
  public static Option pr(int replicas) {
    return quorum("pr", replicas);
  }

  /** How many nodes must store a write. */
  public static Option w(int replicas) {
    return quorum("w", replicas);
  }

  /** How many of them must be primary replicas. */
  public static Option pw(int replicas) {
    return quorum("pw", replicas);
  }

  /** Whether fallback nodes count. */
  public static Option sloppy(boolean sloppy) {
    return new Option("sloppy", sloppy);
  }

  /** Selects the keys, sort keys or terms that begin with it. */
  public static Option prefix(String prefix) {
    return prefix(Json.utf8(prefix));
  }

  public static Option prefix(byte[] prefix) {
    return new Option("prefix", prefix.clone());
  }

  /** The least sort key or term of a range. */
  public static Option from(String least) {
    return from(Json.utf8(least));
  }

  public static Option from(byte[] least) {
    return new Option("from", least.clone());
  }

  /** The greatest sort key or term of a range. */
  public static Option to(String greatest) {
    return to(Json.utf8(greatest));
  }

  public static Option to(byte[] greatest) {
    return new Option("to", greatest.clone());
  }

  /** Selects the keys that have exactly this term. */
  public static Option term(String term) {
    return new Option("term", Objects.requireNonNull(term));
  }

  public static Option reverse() {
    return new Option("reverse", true);
  }

  public static Option limit(int count) {
    return new Option("limit", count);
  }

  /** Continues behind the page that had this {@code next}. Null is the beginning. */
  public static Option after(String next) {
    return new Option("after", next == null ? null : Base64.getUrlDecoder().decode(next));
  }

  /** Lets {@link EddyClient#deleteRows} delete every row of the key. */
  public static Option allRows() {
    return new Option("all", true);
  }

  /** Resumes a feed from the position of an earlier one. With "0", all existing keys come first. */
  public static Option since(String position) {
    return new Option("since", position);
  }

  /** The feed follows one key. */
  public static Option onlyKey(Key key) {
    return new Option("key", key.nameBytes());
  }

  /** The feed follows the rows of its keys too. */
  public static Option withRows() {
    return new Option("rows", true);
  }

  private static Option quorum(String name, int replicas) {
    return new Option(name, replicas == MAJORITY ? "quorum" : replicas == ALL ? "all" : String.valueOf(replicas));
  }

  /** The `next` of a page, as text that {@link #after} takes. */
  static String nextOf(JsonObject page) {
    byte[] next = Json.bytes(page, "next");
    return next == null ? null : Base64.getUrlEncoder().withoutPadding().encodeToString(next);
  }

  /** By name. A value of null removes the option. */
  static Map<String, Object> byName(Option... options) {
    Map<String, Object> all = new LinkedHashMap<>();
    for (Option option : options) {
      all.compute(option.name, (name, earlier) -> {
        if (!name.equals("index") || earlier == null) {
          return option.value;
        }
        Map<Object, Object> terms = new HashMap<>((Map<?, ?>) earlier);
        terms.putAll((Map<?, ?>) option.value);
        return terms;
      });
    }
    return all;
  }

  static Option[] only(Option[] options, String... names) {
    return Arrays.stream(options).filter(option -> List.of(names).contains(option.name)).toArray(Option[]::new);
  }

  static Option[] among(Object[] arguments) {
    return Arrays.stream(arguments).filter(Option.class::isInstance).toArray(Option[]::new);
  }

  static Option[] with(Option[] options, Option... more) {
    Option[] all = Arrays.copyOf(options, options.length + more.length);
    System.arraycopy(more, 0, all, options.length, more.length);
    return all;
  }

  /** The path with the options as its query. A key stands there too, because proxies change paths such as "a//b". */
  static String target(String path, Option... options) {
    return path + byName(options).entrySet().stream().map(pair -> pair.getKey() + "=" + quote(pair.getValue()))
        .collect(Collectors.joining("&", "?", ""));
  }

  static String quote(Object value) {
    byte[] bytes = value instanceof byte[] given ? given : Json.utf8(value.toString());
    return URLEncoder.encode(new String(bytes, StandardCharsets.ISO_8859_1), StandardCharsets.ISO_8859_1).replace("+", "%20");
  }
}
