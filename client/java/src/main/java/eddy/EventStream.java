package eddy;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** The server-sent events of one response. It takes only so many lines ahead of its reader. */
final class EventStream implements Flow.Subscriber<String> {
  private static final int LINES_AHEAD = 64;

  /** An empty element is the end. */
  private final LinkedBlockingQueue<Optional<String>> lines = new LinkedBlockingQueue<>();
  private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
  private Map<String, String> event = new HashMap<>();
  private long heardAt = System.nanoTime();
  private volatile boolean hasEnded;

  @Override
  public void onSubscribe(Flow.Subscription given) {
    subscription.complete(given);
    given.request(LINES_AHEAD);
  }

  @Override
  public void onNext(String line) {
    lines.add(Optional.of(line));
  }

  @Override
  public void onError(Throwable error) {
    onComplete();
  }

  @Override
  public void onComplete() {
    lines.add(Optional.empty());
  }

  void close() {
    subscription.thenAccept(Flow.Subscription::cancel);
    onComplete();
  }

  /** Also true once it has been silent for too long. */
  boolean hasEnded() {
    return hasEnded;
  }

  /** The fields of the next event. Null: none came within `wait`, or the stream has ended. */
  Map<String, String> next(Duration wait, Duration silenceMax) throws InterruptedException {
    while (!hasEnded) {
      long untilHung = heardAt + silenceMax.toNanos() - System.nanoTime();
      Optional<String> line = lines.poll(Math.min(wait.toNanos(), untilHung), TimeUnit.NANOSECONDS);
      if (line == null || line.isEmpty()) {
        hasEnded = line != null || untilHung <= wait.toNanos();
        return null;
      }
      heardAt = System.nanoTime();
      subscription.join().request(1);
      if (line.get().isEmpty()) {
        Map<String, String> whole = event;
        event = new HashMap<>();
        return whole;
      }
      String[] field = line.get().split(":", 2);
      event.put(field[0], field.length > 1 ? field[1].strip() : "");
    }
    return null;
  }
}
