package eddy;

import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;

/** The pauses between attempts: none before the first, and then random and growing ones until the timeout. */
final class Backoff {
  private static final long PAUSE_MAX_MS = 500;

  private final long deadline;
  private long longestMs;

  Backoff(Duration timeout) {
    deadline = System.nanoTime() + timeout.toNanos();
  }

  Duration left() {
    return Duration.ofNanos(deadline - System.nanoTime());
  }

  /** Waits for the next attempt. False: no time is left, or the thread is interrupted. */
  boolean next() {
    if (longestMs == 0) {
      longestMs = 10;
      return true;
    }
    if (left().toMillis() < longestMs) {
      return false;
    }
    try {
      Thread.sleep(ThreadLocalRandom.current().nextLong(longestMs / 10, longestMs));
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return false;
    }
    longestMs = Math.min(2 * longestMs, PAUSE_MAX_MS);
    return true;
  }
}
