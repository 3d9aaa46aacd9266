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
 * Completes the application's futures, whose dependent stages may block. Only the collector adds
 * batches.
 *
 * <p>One thread normally delivers a whole batch, because waking a thread for each future would cost
 * more than the payment. Whenever the queue has hardly moved for a tick, another thread joins in.
 * A pool of fixed size would deadlock once all its threads wait for futures that are still queued.
 * Instead, a future counts against the client's queue until its stages have returned. That bounds
 * the threads, and every accepted future can still get one.
 *
 * <p>A thread also joins in if the others only wait for a processor. Many threads would then
 * compete for the client's few sessions, so all but the newest leave once their stages are quick.
 */
final class Deliveries {
  static final long TICK_MS = 1;

  private static final long TICK_NS = TimeUnit.MILLISECONDS.toNanos(TICK_MS);
  private static final int DELIVERIES_PER_TICK_MIN = 16;
  // A stage that starts the next request counts twice for a moment, which must not fill the queue.
  private static final int SPARE_FUTURES = 16;

  private final ExecutorService threads =
      Executors.newCachedThreadPool(work -> Connection.newDaemon("casbook-delivery", 0, work));
  private final Queue<Pending<?>> queue = new ConcurrentLinkedQueue<>();
  private final AtomicLong deliveredInTick = new AtomicLong();
  private final AtomicLong unfinished = new AtomicLong();
  private final AtomicLong busyThreads = new AtomicLong();
  private final long unfinishedMax;
  private long tickStartNs;
  private volatile Thread newest;

  Deliveries(long requestsMax) {
    unfinishedMax = requestsMax + SPARE_FUTURES;
  }

  /** Returns whether to refuse another future. Callers that race can each add one too many. */
  boolean isFull() {
    return unfinished.get() >= unfinishedMax;
  }

  void countExpected() {
    unfinished.incrementAndGet();
  }

  void countFinished() {
    unfinished.decrementAndGet();
  }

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
    if (busyThreads.get() >= Math.max(unfinishedMax, unfinished.get())) {
      return; // Some of them only wait for a processor.
    }
    try {
      threads.execute(this::drain);
      busyThreads.incrementAndGet();
    } catch (OutOfMemoryError noThread) {
      // The backlog remains, so the next tick tries again.
    }
  }

  private void drain() {
    try {
      newest = Thread.currentThread();
      boolean isNeeded = true;
      while (isNeeded) {
        long startNs = System.nanoTime();
        isNeeded = deliverSome()
            && (newest == Thread.currentThread() || System.nanoTime() - startNs >= TICK_NS);
      }
    } finally {
      busyThreads.decrementAndGet();
    }
  }

  /** Delivers what suffices for one tick. Returns false if the queue is empty before that. */
  private boolean deliverSome() {
    for (int i = 0; i < DELIVERIES_PER_TICK_MIN; i++) {
      Pending<?> next = queue.poll();
      if (next == null) {
        return false;
      }
      next.deliver();
      deliveredInTick.incrementAndGet();
      Thread.interrupted(); // One stage's interrupt must not cancel the calls of the next.
    }
    return true;
  }
}
