package casbook;

import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * A fair, re-entrant lock that is shared by all users of a book. Get one from {@link Client#lock}.
 *
 * <pre>{@code
 * LeaseLock lock = shop.lock("payouts");
 * lock.lock();
 * try {
 *   shop.call(payout.guard(lock.fence())).orThrow();
 * } finally {
 *   lock.unlock();
 * }
 * }</pre>
 *
 * <p>The lock belongs to a platform thread or a virtual thread, and all locks of one client that
 * have the same name are the same lock. Each waiting thread has its own place in the book's line. A
 * thread that ends without unlocking keeps the lock until the client is closed.
 *
 * <p>A wait continues through outages. The methods that lock throw {@link CasbookException} if a
 * retry cannot help, as after the client was closed. They throw {@link LeaseLostException} if the
 * thread re-enters a lock whose lease has ended. A call that throws needs no {@code unlock}.
 */
public final class LeaseLock implements Lock {
  private static final long FOREVER_MS = Long.MAX_VALUE / 2;
  // A grant must become durable, so even an attempt without a wait gets this long.
  private static final long ATTEMPT_MS_MIN = 1000;
  // The answer to a wait that has run out may take this long.
  private static final long ANSWER_MS = 100;
  private static final long RETRY_PAUSE_MS = 50;
  private static final long RELEASE_MS = 1000;

  private final Connection connection;
  private final Map<Holder, Entries> holders;
  private final String name;
  private final Duration ttl; // null selects the client's default
  private final String value;

  record Holder(Thread thread, String name) {}

  /** Counts how often a thread has locked. Only that thread uses it. */
  static final class Entries {
    private final Lease lease;
    private long count = 1;

    private Entries(Lease lease) {
      this.lease = lease;
    }
  }

  LeaseLock(Connection connection, Map<Holder, Entries> holders, String name, Duration ttl,
      String value) {
    this.connection = connection;
    this.holders = holders;
    this.name = Objects.requireNonNull(name, "name");
    this.ttl = ttl;
    this.value = Objects.requireNonNull(value, "value");
  }

  /** Returns the same lock with another {@link AcquireLease#ttl}. A re-entry keeps the first. */
  public LeaseLock withTtl(Duration ttl) {
    return new LeaseLock(connection, holders, name, Objects.requireNonNull(ttl, "ttl"), value);
  }

  /** Returns the same lock with another {@link AcquireLease#value}. A re-entry keeps the first. */
  public LeaseLock withValue(String value) {
    return new LeaseLock(connection, holders, name, ttl, value);
  }

  /** Waits for the lock. An interrupted thread keeps its place in the line, and its interrupt. */
  @Override
  public void lock() {
    boolean isLocked = tryEnter(FOREVER_MS, false);
    assert isLocked;
  }

  /** Waits for the lock. If an interrupt comes after the grant, the thread keeps both. */
  @Override
  public void lockInterruptibly() throws InterruptedException {
    boolean isLocked = tryLock(FOREVER_MS, TimeUnit.MILLISECONDS);
    assert isLocked;
  }

  /** Takes the lock if it is free. It returns false after a second if the book does not respond. */
  @Override
  public boolean tryLock() {
    return tryEnter(0, false);
  }

  /**
   * Works like {@link #lockInterruptibly}, but returns false once the time is over. If the book
   * does not respond, that takes 100 ms longer, and at least a second.
   */
  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    long waitMs = Encoder.toMillis(Duration.ofNanos(unit.toNanos(time)), "time");
    if (!Thread.currentThread().isInterrupted() && tryEnter(Math.max(waitMs, 0), true)) {
      return true;
    }
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    return false;
  }

  /**
   * Undoes one call that has locked, even if it throws. The last one releases the lease, also in an
   * interrupted thread. It waits up to a second for that, and the client then keeps trying.
   *
   * @throws LeaseLostException if the lease has ended while the thread held the lock
   * @throws IllegalMonitorStateException if the thread has not locked
   */
  @Override
  public void unlock() {
    Entries entries = findOwnEntries();
    Lease lease = entries.lease;
    boolean isLost = lease.hasEnded();
    if (--entries.count == 0) {
      holders.remove(currentHolder());
      connection.callUninterruptibly(Request.releaseLease(lease), RELEASE_MS);
      // By URL, only the release may show a revocation.
      isLost |= lease.hasEnded() && lease.state() != LeaseState.RELEASED;
    }
    if (isLost) {
      throw new LeaseLostException(lease);
    }
  }

  /** Returns whether this thread has locked, and its lease has not ended. It does not wait. */
  public boolean isHeldByCurrentThread() {
    Entries entries = holders.get(currentHolder());
    return entries != null && !entries.lease.hasEnded();
  }

  /**
   * Returns this thread's fencing token, for {@link Transfer#guard(Fence)}. A re-entry keeps it.
   *
   * @throws IllegalMonitorStateException if the thread has not locked
   */
  public Fence fence() {
    return lease().fence();
  }

  /**
   * Returns this thread's lease, so that any thread can {@link Lease#awaitLoss() await its loss}.
   *
   * @throws IllegalMonitorStateException if the thread has not locked
   */
  public Lease lease() {
    return findOwnEntries().lease;
  }

  /** Throws UnsupportedOperationException. */
  @Override
  public Condition newCondition() {
    throw new UnsupportedOperationException("a lease has no conditions");
  }

  private Holder currentHolder() {
    return new Holder(Thread.currentThread(), name);
  }

  private Entries findOwnEntries() {
    Entries entries = holders.get(currentHolder());
    if (entries == null) {
      throw new IllegalMonitorStateException("this thread has not locked " + name);
    }
    return entries;
  }

  private boolean tryEnter(long waitMs, boolean isInterruptible) {
    Holder holder = currentHolder();
    Entries entries = holders.get(holder);
    if (entries != null) {
      if (entries.lease.hasEnded()) {
        throw new LeaseLostException(entries.lease);
      }
      entries.count++;
      return true;
    }
    Outcome<Lease> outcome = acquire(waitMs, isInterruptible);
    if (outcome.mustRetry() || isHeldByAnother(outcome)) {
      return false;
    }
    holders.put(holder, new Entries(outcome.orThrow()));
    return true;
  }

  private static boolean isHeldByAnother(Outcome<Lease> outcome) {
    return outcome instanceof Outcome.Declined<Lease> declined
        && declined.failure().code() == Code.LEASE_HELD;
  }

  /** The client retries through outages by itself, but not if its queue or the book is full. */
  private Outcome<Lease> acquire(long waitMs, boolean isInterruptible) {
    long beganNs = System.nanoTime();
    long limitMs = Math.max(waitMs + ANSWER_MS, ATTEMPT_MS_MIN);
    boolean wasInterrupted = false;
    try {
      for (long spentMs = 0; ; spentMs += RETRY_PAUSE_MS) {
        long leftMs = Math.max(waitMs - spentMs, 0);
        Outcome<Lease> outcome = send(leftMs, limitMs - spentMs - leftMs, isInterruptible);
        wasInterrupted |= Thread.interrupted();
        spentMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - beganNs);
        if (!outcome.mustRetry() || spentMs >= waitMs || isInterruptible && wasInterrupted) {
          return outcome;
        }
        pause();
      }
    } finally {
      if (wasInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private Outcome<Lease> send(long waitMs, long timeoutMs, boolean isInterruptible) {
    AcquireLease claim = new AcquireLease(name).waitUpTo(Duration.ofMillis(waitMs)).value(value);
    if (ttl != null) {
      claim.ttl(ttl);
    }
    return isInterruptible ? connection.call(claim, timeoutMs)
        : connection.callUninterruptibly(claim, timeoutMs);
  }

  private static void pause() {
    try {
      Thread.sleep(RETRY_PAUSE_MS);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    }
  }
}
