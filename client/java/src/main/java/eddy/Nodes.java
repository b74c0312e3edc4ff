package eddy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;

/** The hosts that the listed addresses stand for. */
final class Nodes {
  private static final Map<String, Integer> PORTS = Map.of("eddy", 7480, "http", 80, "https", 443);

  private record Listed(String scheme, String name, int port, String prefix, HttpClient http) {}

  private final List<Listed> listed = new ArrayList<>();
  private final Map<Listed, List<Host>> hosts = new ConcurrentHashMap<>();
  private final Map<String, Host> known = new ConcurrentHashMap<>();
  private final AtomicInteger turn = new AtomicInteger(ThreadLocalRandom.current().nextInt());
  private final Duration silence;

  Nodes(List<String> addresses, SSLContext tls, Duration silence) {
    this.silence = silence;
    Map<String, HttpClient> clients = new HashMap<>();
    for (String address : addresses) {
      URI uri = parse(address.strip());
      if (tls != null && uri.getScheme().equals("http")) {
        throw EddyException.invalid(address + " would not use TLS: write https://");
      }
      boolean hasTls = tls != null || uri.getScheme().equals("https");
      String serverName = hasTls && !uri.getHost().matches("[0-9.]+|\\[.*") ? uri.getHost() : "";
      listed.add(new Listed(hasTls ? "https" : "http", uri.getHost(), uri.getPort() < 0 ? PORTS.get(uri.getScheme()) : uri.getPort(),
          uri.getRawPath().replaceAll("/$", ""), clients.computeIfAbsent(serverName, name -> newHttpClient(tls, name))));
    }
    if (listed.isEmpty()) {
      throw EddyException.invalid("no node to talk to: give at least one");
    }
  }

  private static URI parse(String address) {
    String advice = address + " is not an address: give HOST, HOST:PORT or a URL without a login";
    try {
      URI uri = new URI(address.contains("://") ? address : "eddy://" + address);
      if (uri.getHost() == null || uri.getUserInfo() != null || !PORTS.containsKey(uri.getScheme())) {
        throw EddyException.invalid(advice);
      }
      return uri;
    } catch (URISyntaxException error) {
      throw new EddyException("invalid-argument", advice, error);
    }
  }

  /** The certificate must have `serverName`, also where the URI has one of its addresses. */
  private HttpClient newHttpClient(SSLContext tls, String serverName) {
    HttpClient.Builder builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).proxy(HttpClient.Builder.NO_PROXY)
        .connectTimeout(silence);
    if (tls != null) {
      builder.sslContext(tls);
    }
    if (!serverName.isEmpty()) {
      SSLParameters parameters = new SSLParameters();
      parameters.setServerNames(List.of(new SNIHostName(serverName)));
      builder.sslParameters(parameters);
    }
    return builder.build();
  }

  /** The hosts that are up, beginning with another one each time, and then those that are down. */
  List<Host> inTurn() {
    List<Host> up = new ArrayList<>();
    List<Host> down = new ArrayList<>();
    for (Listed node : listed) {
      lookUp(node).forEach(host -> (host.isDown() ? down : up).add(host));
    }
    Collections.rotate(up, turn.incrementAndGet());
    up.addAll(down);
    return up;
  }

  /** The JVM caches the answers. A name keeps its hosts while the name server fails. */
  private List<Host> lookUp(Listed node) {
    List<Host> found = new ArrayList<>();
    try {
      InetAddress[] addresses = InetAddress.getAllByName(node.name());
      for (InetAddress address : addresses) {
        String ip = address.getHostAddress();
        String name = addresses.length == 1 ? node.name() : ip.contains(":") ? "[" + ip + "]" : ip;
        String url = node.scheme() + "://" + name + ":" + node.port() + node.prefix();
        found.add(known.computeIfAbsent(url, base -> new Host(node.http(), base)));
      }
    } catch (UnknownHostException _) {
      return hosts.getOrDefault(node, List.of());
    }
    hosts.put(node, found);
    return found;
  }

  /** Asks a host who it is before it gets a password or a write. A hung node so leaves no write in doubt. */
  void check(Host host) throws IOException, InterruptedException {
    host.beginAttempt(silence);
    if (host.clusterId() != null) {
      return;
    }
    Response response = host.exchange(Request.get("/livez"), Map.of(), silence, silence);
    String id = response.header("X-Eddy-Cluster-Id");
    if (id.isEmpty()) {
      throw new IOException("it answers " + response.status() + ", and is no member of a cluster yet");
    }
    if (response.header("X-Eddy-Request-Ids").isEmpty()) {
      throw new IOException("this client needs the cluster's upgrade to 0.7 to be finished");
    }
    synchronized (this) {
      // The cluster may have been rebuilt at the same addresses, but then no host of the old one answers.
      for (Host other : hosts.values().stream().flatMap(List::stream).toList()) {
        if (!id.equals(Objects.requireNonNullElse(other.clusterId(), id))) {
          throw new IOException("it belongs to another cluster than " + other + ": check the addresses");
        }
      }
      host.admit(id);
    }
  }

  /** Requests in flight still end as usual. */
  void close() {
    listed.forEach(node -> node.http().shutdown());
  }

  @Override
  public String toString() {
    return listed.stream().map(Listed::name).toList().toString();
  }
}
