import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import eddy.Change;
import eddy.ChangeFeed;
import eddy.EddyClient;
import eddy.EddyException;
import eddy.Entry;
import eddy.Key;
import eddy.Keys;
import eddy.Operation;
import eddy.Option;
import eddy.Page;
import eddy.Session;
import java.io.BufferedReader;
import java.io.FileInputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** The Java client behind the protocol of drivers.py. */
final class Driver {
  private static final Gson GSON = new Gson();
  private static EddyClient client;
  private static ChangeFeed feed;

  private Driver() {}

  private static Map<String, Object> map(Object... pairs) {
    Map<String, Object> map = new HashMap<>();
    for (int place = 0; place < pairs.length; place += 2) {
      map.put((String) pairs[place], pairs[place + 1] instanceof byte[] bytes ? new String(bytes, ISO_8859_1) : pairs[place + 1]);
    }
    return map;
  }

  private static String text(JsonObject call, String name) {
    return call.has(name) ? call.get(name).getAsString() : "";
  }

  private static byte[] bytes(JsonObject call, String name) {
    return text(call, name).getBytes(ISO_8859_1);
  }

  private static Key key(String bucket, JsonObject call) {
    return call.has("sort") ? Key.of(bucket, bytes(call, "key")).row(bytes(call, "sort")) : Key.of(bucket, bytes(call, "key"));
  }

  private static Option[] options(JsonObject call) {
    List<Option> options = new ArrayList<>();
    call.asMap().forEach((name, value) -> {
      switch (name) {
        case "context" -> options.add(Option.replacing(value.getAsString()));
        case "if_version" -> options.add(Option.ifVersion(value.getAsString()));
        case "if_absent" -> options.add(Option.ifAbsent());
        case "ttl_ms" -> options.add(Option.ttl(Duration.ofMillis(value.getAsLong())));
        case "expires_at_ms" -> options.add(Option.expiresAt(Instant.ofEpochMilli(value.getAsLong())));
        case "content_type" -> options.add(Option.contentType(value.getAsString()));
        case "metadata" -> options.add(Option.metadata(Map.of("owner", text(value.getAsJsonObject(), "owner"))));
        case "index" -> value.getAsJsonObject().asMap()
            .forEach((index, terms) -> options.add(Option.terms(index, GSON.fromJson(terms, String[].class))));
        case "r" -> options.add(Option.r(value.getAsInt()));
        case "w" -> options.add(Option.w(value.getAsInt()));
        case "prefix" -> options.add(Option.prefix(bytes(call, name)));
        case "from" -> options.add(Option.from(bytes(call, name)));
        case "to" -> options.add(Option.to(bytes(call, name)));
        case "after" -> options.add(Option.after(value.getAsString()));
        case "term" -> options.add(Option.term(value.getAsString()));
        case "reverse" -> options.add(Option.reverse());
        case "limit" -> options.add(Option.limit(value.getAsInt()));
        case "all" -> options.add(Option.allRows());
        case "since" -> options.add(Option.since(value.getAsString()));
        case "rows" -> options.add(Option.withRows());
        default -> { }
      }
    });
    return options.toArray(Option[]::new);
  }

  private static Map<String, Object> shown(EddyException error) {
    return map("error", error.code(), "text", error.getMessage(),
        "version", error instanceof EddyException.Conflict conflict ? conflict.version() : null);
  }

  private static Map<String, Object> shown(Entry entry) {
    return map("values", entry.values().stream().map(value -> new String(value, ISO_8859_1)).toList(), "context", entry.context(),
        "version", entry.version(), "type", entry.type(),
        "key", entry.key().nameBytes(), "sort", entry.key().sortBytes(), "term", entry.term(),
        "siblings", entry.siblings().stream().map(each -> map("content_type", each.contentType(), "metadata", each.metadata(),
            "index", each.terms(), "expires_at_ms", each.expiresAt() == null ? null : each.expiresAt().toEpochMilli())).toList());
  }

  private static Map<String, Object> shown(Page<Entry> page) {
    return map("rows", page.items().stream().map(Driver::shown).toList(), "next", page.next());
  }

  private static byte[] merge(JsonObject call, Entry entry) {
    TreeSet<String> items = new TreeSet<>(List.of(text(call, "value")));
    entry.texts().forEach(value -> items.addAll(List.of(value.split(","))));
    return switch (text(call, "merge")) {
      case "increment" -> String.valueOf(Long.parseLong(entry.texts().isEmpty() ? "0" : entry.texts().get(0)) + 1).getBytes(UTF_8);
      case "union" -> String.join(",", items).getBytes(UTF_8);
      case "first" -> entry.values().get(0);
      case "delete" -> Keys.deletion();
      default -> null;
    };
  }

  private static Operation operation(String bucket, JsonObject call) {
    return switch (text(call, "op")) {
      case "get" -> Operation.get(key(bucket, call), options(call));
      case "put" -> Operation.put(key(bucket, call), bytes(call, "value"), options(call));
      default -> Operation.delete(key(bucket, call), options(call));
    };
  }

  private static Map<String, Object> run(Keys keys, JsonObject call) {
    String bucket = text(call, "bucket");
    Option[] options = options(call);
    return switch (text(call, "op")) {
      case "get" -> shown(keys.get(key(bucket, call), options));
      case "put" -> shown(keys.put(key(bucket, call), bytes(call, "value"), options));
      case "delete" -> shown(keys.delete(key(bucket, call), options));
      case "update" -> shown(keys.update(key(bucket, call), entry -> merge(call, entry), options));
      case "batch" -> map("results", keys.batch(call.getAsJsonArray("operations").asList().stream()
          .map(each -> operation(bucket, each.getAsJsonObject()))
          .toList()).stream().map(result -> result.error() == null ? shown(result.entry()) : shown(result.error())).toList());
      case "rows" -> shown(client.rows(key(bucket, call), options));
      case "find" -> shown(client.find(bucket, text(call, "name"), options));
      case "delete_rows" -> map("deleted", client.deleteRows(key(bucket, call), options));
      case "command" -> {
        List<String> words = List.of(GSON.fromJson(call.get("words"), String[].class));
        yield map("answer", client.command(key(bucket, call), words.get(0), words.subList(1, words.size()).toArray()));
      }
      case "keys" -> {
        Page<Key> page = client.keys(bucket, options);
        yield map("keys", page.items().stream().map(key -> new String(key.nameBytes(), ISO_8859_1)).toList(), "next", page.next());
      }
      case "transfer" -> map("answers", client.transact(transaction -> {
        transaction.put(key(bucket, call), String.valueOf(Long.parseLong(transaction.getText(key(bucket, call)).orElseThrow()) - 10));
        transaction.command(Key.of(bucket, text(call, "to")), "INCRBY", 10);
      }));
      case "follow" -> {
        feed = client.changes(bucket, options);
        yield map();
      }
      default -> {
        Change change = feed.poll(Duration.ofMinutes(1)).orElseThrow();
        Map<String, Object> result = change.entry() == null ? map() : shown(change.entry());
        result.putAll(map("kind", change.kind().name().toLowerCase(), "position", feed.position()));
        yield result;
      }
    };
  }

  private static Map<String, Object> answer(JsonObject call) {
    try {
      Session session = call.has("session") ? client.session(text(call, "session")) : null;
      Map<String, Object> result = run(session == null ? client : session, call);
      result.put("session", session == null ? null : session.token());
      return result;
    } catch (EddyException error) {
      return shown(error);
    }
  }

  private static void open(JsonObject call) throws Exception {
    EddyClient.Builder builder = EddyClient.builder(GSON.fromJson(call.get("nodes"), String[].class));
    if (call.has("user")) {
      builder.login(text(call, "user"), text(call, "password"));
    }
    if (call.has("timeout_ms")) {
      builder.timeout(Duration.ofMillis(call.get("timeout_ms").getAsLong()));
    }
    if (call.has("attempt_timeout_ms")) {
      builder.attemptTimeout(Duration.ofMillis(call.get("attempt_timeout_ms").getAsLong()));
    }
    if (call.has("ca")) {
      KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
      store.load(null);
      store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(new FileInputStream(text(call, "ca"))));
      TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(store);
      SSLContext tls = SSLContext.getInstance("TLS");
      tls.init(null, trust.getTrustManagers(), null);
      builder.tls(tls);
    }
    if (client != null) {
      client.close();
    }
    client = builder.build();
  }

  public static void main(String[] arguments) throws Exception {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      List<CompletableFuture<Map<String, Object>>> answers = new ArrayList<>();
      for (JsonElement call : JsonParser.parseString(line).getAsJsonArray()) {
        if (text(call.getAsJsonObject(), "op").equals("open")) {
          open(call.getAsJsonObject());
          answers.add(CompletableFuture.completedFuture(map()));
        } else {
          answers.add(client.async(_ -> answer(call.getAsJsonObject())));
        }
      }
      new PrintStream(System.out, true, UTF_8).println(GSON.toJson(answers.stream().map(CompletableFuture::join).toList()));
    }
  }
}
