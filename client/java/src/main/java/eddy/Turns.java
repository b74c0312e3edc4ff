package eddy;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * Lets the updates of one key through one at a time. Correctness does not depend on it, so a caller goes ahead when its queue has
 * not moved for a while, and nested updates cannot deadlock.
 */
final class Turns {
  private static final class Queue {
    private final ReentrantLock lock = new ReentrantLock(true);
    private int callers;
    private volatile long movedAt = System.nanoTime();
  }

  private final Map<Key, Queue> queues = new HashMap<>();

  <T> T take(Key key, Duration patience, Supplier<T> work) {
    Queue queue;
    synchronized (this) {
      queue = queues.computeIfAbsent(key, _ -> new Queue());
      queue.callers++;
    }
    boolean hasTurn = false;
    try {
      do {
        hasTurn = queue.lock.tryLock(patience.toNanos(), TimeUnit.NANOSECONDS);
      } while (!hasTurn && System.nanoTime() - queue.movedAt < patience.toNanos());
      return work.get();
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      throw EddyException.unavailable("nothing written", error);
    } finally {
      if (hasTurn) {
        queue.movedAt = System.nanoTime();
        queue.lock.unlock();
      }
      synchronized (this) {
        if (--queue.callers == 0) {
          queues.remove(key);
        }
      }
    }
  }
}
