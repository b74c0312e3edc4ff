package eddy;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** One network address of a listed node, and its recent failures. */
final class Host {
  private static final long DOWN_MAX_MS = 30_000;

  private final HttpClient http;
  private final String base;
  private int failures;
  private long downUntil = System.nanoTime();
  private volatile String clusterId;

  Host(HttpClient http, String base) {
    this.http = http;
    this.base = base;
  }

  /** Null until it has shown, since its last failure, that it is a node of the cluster. */
  String clusterId() {
    return clusterId;
  }

  void admit(String id) {
    clusterId = id;
  }

  synchronized boolean isDown() {
    return System.nanoTime() - downUntil < 0;
  }

  /** It is tried last for a while, and longer after each failure, so that a hung node delays few requests. */
  synchronized void failed() {
    clusterId = null;
    failures = Math.min(failures + 1, 10);
    downUntil = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(Math.min(DOWN_MAX_MS, 500L << failures));
  }

  /** After a failure, one request at a time finds out whether it works again. */
  synchronized void beginAttempt(Duration silence) {
    if (failures > 0) {
      downUntil = System.nanoTime() + silence.toNanos();
    }
  }

  synchronized void answered() {
    failures = 0;
    downUntil = System.nanoTime();
  }

  /** A response that is not a node's counts as a broken connection, because it says nothing about a key or a write. */
  Response exchange(Request request, Map<String, String> more, Duration silence, Duration whole) throws IOException, InterruptedException {
    HttpRequest.Builder sent = HttpRequest.newBuilder(URI.create(base + request.target())).timeout(silence)
        .header("Accept", Response.FRAMES)
        .method(request.method(), HttpRequest.BodyPublishers.ofByteArray(request.body()));
    try {
      request.headers().forEach(sent::header);
      more.forEach(sent::header);
    } catch (IllegalArgumentException _) {
      throw EddyException.invalid("the session's token has a character that no token has: pass it unchanged");
    }
    CompletableFuture<Response> head = new CompletableFuture<>();
    CompletableFuture<HttpResponse<byte[]>> all = http.sendAsync(sent.build(), info -> {
      if (request.stream() == null || info.statusCode() != 200 || info.headers().firstValue("X-Eddy-Reply").isEmpty()) {
        return HttpResponse.BodySubscribers.ofByteArray();
      }
      head.complete(new Response(200, info.headers(), new byte[0], this));
      return HttpResponse.BodySubscribers.fromLineSubscriber(request.stream(), _ -> new byte[0], StandardCharsets.UTF_8, "\n");
    });
    all.whenComplete((got, error) -> {
      if (error == null) {
        head.complete(new Response(got.statusCode(), got.headers(), got.body(), this));
      } else {
        head.completeExceptionally(error);
      }
    });
    Response response;
    try {
      response = head.get(Math.max(silence.toNanos(), whole.toNanos()), TimeUnit.NANOSECONDS);
    } catch (ExecutionException error) {
      throw error.getCause() instanceof IOException cause ? cause : new IOException(error.getCause());
    } catch (TimeoutException _) {
      throw new HttpTimeoutException("no response in time");
    } finally {
      if (!head.isDone()) {
        all.cancel(true);
      }
    }
    // A body that is too large for a proxy has reached no node, and would be refused again.
    if (response.header("X-Eddy-Reply").isEmpty() && response.status() != 413) {
      throw new IOException("the response " + response.status() + " is not from a node of version 0.7 or later; does the proxy reach one?");
    }
    return response;
  }

  @Override
  public String toString() {
    return base;
  }
}
