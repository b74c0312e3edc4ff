package eddy;

import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLHandshakeException;

/** Sends a request to one node after another, and tracks whether a write may have been stored. */
final class Cluster {
  private static final int LARGE_BYTES = 1 << 20;
  /** A node allows itself so long for a large value. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);
  /** After so many attempts without a response in time, a large value is a likelier cause than another hung node. */
  private static final int HASTY_ATTEMPTS = 2;

  /** A request whose later attempts may ask for less, as those of a batch do. */
  interface Conversation {
    Request next();

    /** Null if the response is final, and otherwise why the request has failed so far. */
    EddyException take(Response response);
  }

  final Duration timeout;
  final Duration attemptTimeout;
  final Turns updates = new Turns();
  private final Nodes nodes;
  private final String login;
  private final Semaphore slots;
  private final String name = UUID.randomUUID().toString();
  private final TreeSet<Long> openWrites = new TreeSet<>();
  private long lastWrite;
  private volatile boolean isClosed;
  private volatile long answeredAt = System.nanoTime();

  Cluster(Nodes nodes, String login, Duration timeout, Duration attemptTimeout, int connections) {
    this.nodes = nodes;
    this.login = login;
    this.timeout = timeout;
    this.attemptTimeout = attemptTimeout;
    this.slots = new Semaphore(connections, true);
  }

  void close() {
    isClosed = true;
    nodes.close();
  }

  /** Returns a response with the status 200 or 412. */
  Response send(Request request) {
    Response[] last = new Response[1];
    send(new Conversation() {
      @Override
      public Request next() {
        return request;
      }

      @Override
      public EddyException take(Response response) {
        last[0] = response;
        return response.status() == 200 || response.status() == 412 ? null : response.error();
      }
    });
    return last[0];
  }

  void send(Conversation conversation) {
    Attempts attempts = new Attempts(conversation);
    EddyException failure;
    try {
      // A queue that moves may be long. During an outage, its requests must not each wait for a timeout of their own.
      while (!slots.tryAcquire(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
        if (System.nanoTime() - answeredAt > timeout.toNanos()) {
          throw EddyException.unavailable("nothing sent: no node answered while the request waited for a connection", null);
        }
      }
      try {
        failure = attempts.run();
      } finally {
        slots.release();
        endWrite(attempts.number);
      }
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      failure = EddyException.unavailable("given up", error);
    }
    if (failure != null) {
      throw attempts.maybeStored && !(failure instanceof EddyException.UnknownOutcome)
          ? new EddyException.UnknownOutcome("the write may be stored; " + failure.getMessage(), failure) : failure;
    }
  }

  /** Nodes recognise a write that is repeated by this id. */
  private synchronized String idOf(Attempts attempts) {
    if (attempts.number == 0) {
      attempts.number = ++lastWrite;
      openWrites.add(attempts.number);
    }
    return name + "; seq=" + attempts.number + "; done=" + openWrites.first();
  }

  private synchronized void endWrite(long number) {
    openWrites.remove(number);
  }

  /** What the attempts of one request have shown so far. */
  private final class Attempts {
    private final Conversation conversation;
    private long began;
    private long number;
    private boolean maybeStored;
    private int late;
    private int unknown;

    Attempts(Conversation conversation) {
      this.conversation = conversation;
    }

    EddyException run() throws InterruptedException {
      began = System.nanoTime();
      EddyException failure = EddyException.unavailable("none of " + nodes + " has an address", null);
      for (Backoff backoff = new Backoff(timeout); backoff.next(); ) {
        if (isClosed) {
          return EddyException.invalid("the client is closed: build a new one");
        }
        List<Host> hosts = nodes.inTurn();
        // Waiting would not change it, and a node that is down must not hide it.
        EddyException lasting = null;
        for (Host host : hosts) {
          failure = attempt(host, backoff.left());
          if (failure == null || !failure.isWorthRetrying() || unknown > hosts.size() || backoff.left().isNegative()) {
            return failure;
          }
          if (failure.noPrimary || (failure.getCause() instanceof SSLHandshakeException && failure.getMessage().contains("certif"))) {
            lasting = failure;
          }
        }
        if (lasting != null) {
          return lasting;
        }
      }
      return failure;
    }

    private EddyException attempt(Host host, Duration left) throws InterruptedException {
      Request request = conversation.next();
      Duration silence = attemptTimeout.multipliedBy(request.once() ? 3 : 1);
      if (silence.compareTo(PATIENCE) < 0 && (request.body().length >= LARGE_BYTES || late >= HASTY_ATTEMPTS)) {
        silence = PATIENCE;
      }
      boolean wasDoubted = maybeStored;
      Response response;
      try {
        nodes.check(host);
        Map<String, String> headers = headersOf(request);
        maybeStored |= request.writes();
        response = host.exchange(request, headers, silence, left);
      } catch (IOException error) {
        if (error instanceof ConnectException || error instanceof HttpConnectTimeoutException) {
          maybeStored = wasDoubted;
        } else if (error instanceof HttpTimeoutException) {
          late++;
        }
        host.failed();
        return EddyException.unavailable(host.toString(), error);
      }
      EddyException failure = conversation.take(response);
      maybeStored = wasDoubted || failure instanceof EddyException.UnknownOutcome;
      unknown += failure instanceof EddyException.UnknownOutcome ? 1 : 0;
      if (failure != null && failure.code().equals("unavailable")) {
        host.failed();
      } else {
        host.answered();
        answeredAt = System.nanoTime();
      }
      return failure;
    }

    private Map<String, String> headersOf(Request request) {
      Map<String, String> headers = new HashMap<>();
      if (login != null) {
        headers.put("Authorization", "Basic " + Base64.getEncoder().encodeToString(Json.utf8(login)));
      }
      if (request.writes()) {
        long ageMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - began) + 1;
        headers.put("X-Eddy-Request-Id", idOf(this) + (maybeStored ? "; age=" + ageMs : ""));
      }
      return headers;
    }
  }
}
