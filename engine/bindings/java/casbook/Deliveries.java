package casbook;

import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Completes the application's futures, whose dependent stages may block. Only the collector calls
 * these methods.
 *
 * <p>One thread normally delivers a whole batch, because waking a thread for each future would cost
 * more than the payment. Whenever the queue has hardly moved for a tick, another thread joins in.
 * A pool of fixed size would deadlock once all its threads wait for futures that are still queued.
 */
final class Deliveries {
  static final long TICK_MS = 1;

  private static final long TICK_NS = TimeUnit.MILLISECONDS.toNanos(TICK_MS);
  private static final int DELIVERIES_PER_TICK_MIN = 16;

  private final ExecutorService threads =
      Executors.newCachedThreadPool(work -> Connection.newDaemon("casbook-delivery", work));
  private final Queue<Pending<?>> queue = new ConcurrentLinkedQueue<>();
  private final AtomicLong deliveredInTick = new AtomicLong();
  private long tickStartNs;

  /** Queues a batch, which may be empty. Call it once a tick while there is a backlog. */
  void add(List<Pending<?>> batch) {
    boolean hadBacklog = hasBacklog();
    queue.addAll(batch);
    long nowNs = System.nanoTime();
    if (!hasBacklog() || hadBacklog && nowNs - tickStartNs < TICK_NS) {
      return;
    }
    tickStartNs = nowNs;
    if (deliveredInTick.getAndSet(0) < DELIVERIES_PER_TICK_MIN || !hadBacklog) {
      tryAddThread();
    }
  }

  boolean hasBacklog() {
    return !queue.isEmpty();
  }

  /** Completes the last futures, and lets the threads end. Their stages may still be running. */
  void finish(List<Pending<?>> batch) {
    add(batch);
    for (Pending<?> pending : batch) {
      while (!pending.isDone()) {
        LockSupport.parkNanos(TICK_NS);
        add(List.of());
      }
    }
    threads.shutdown();
  }

  private void tryAddThread() {
    try {
      threads.execute(this::drain);
    } catch (OutOfMemoryError noThread) {
      // The backlog remains, so the next tick tries again.
    }
  }

  private void drain() {
    for (Pending<?> next = queue.poll(); next != null; next = queue.poll()) {
      next.deliver();
      deliveredInTick.incrementAndGet();
      Thread.interrupted(); // One stage's interrupt must not cancel the calls of the next.
    }
  }
}
