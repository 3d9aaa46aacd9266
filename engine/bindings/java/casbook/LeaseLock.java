package casbook;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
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
 * <p>The lock belongs to a platform thread or a virtual thread, which re-enters a name through any
 * lock of the same client. Each waiting thread has its own place in the book's line. The locks of a
 * thread that ends are released.
 *
 * <p>A wait continues through outages. The methods that lock throw {@link CasbookException} if a
 * retry cannot help, as after the client was closed. They throw {@link LeaseLostException} if the
 * thread would re-enter a lease that has ended. Once that or {@link #isHeldByCurrentThread} has
 * reported the loss, the next call takes a new lease. A call that throws needs no {@code unlock}.
 */
public final class LeaseLock implements Lock {
  private static final long FOREVER_MS = Long.MAX_VALUE / 2;
  private static final long RELEASE_MS = 1000;

  private final Connection connection;
  private final Set<String> names;
  private final Duration ttl; // null selects the client's default
  private final String value;

  LeaseLock(Connection connection, Set<String> names, Duration ttl, String value) {
    this.connection = connection;
    this.names = names;
    this.ttl = ttl;
    this.value = Objects.requireNonNull(value, "value");
  }

  /** Returns the same lock with another {@link AcquireLease#ttl}. A re-entry keeps the first. */
  public LeaseLock withTtl(Duration ttl) {
    return new LeaseLock(connection, names, Objects.requireNonNull(ttl, "ttl"), value);
  }

  /** Returns the same lock with another {@link AcquireLease#value}. A re-entry keeps the first. */
  public LeaseLock withValue(String value) {
    return new LeaseLock(connection, names, ttl, value);
  }

  /** Waits for the lock. An interrupted thread keeps its place in the line, and its interrupt. */
  @Override
  public void lock() {
    acquire(FOREVER_MS, false).orThrow();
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
    return tryAcquire(0, false);
  }

  /**
   * Works like {@link #lockInterruptibly}, but returns false once the time is over. If the book
   * does not respond, that takes 100 ms longer, and at least a second.
   */
  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    long waitMs = Encoder.toMillis(Duration.ofNanos(unit.toNanos(time)), "time");
    if (!Thread.currentThread().isInterrupted() && tryAcquire(Math.max(waitMs, 0), true)) {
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
    Lease lease = expectLocked(connection.lockHolders().removeLast(names));
    boolean hadEnded = lease.hasEnded();
    connection.callUninterruptibly(Request.releaseLease(lease), RELEASE_MS);
    // By URL, only the release may show a revocation.
    if (hadEnded || lease.hasEnded() && lease.state() != LeaseState.RELEASED) {
      throw new LeaseLostException(lease);
    }
  }

  /** Returns whether this thread has locked, and its lease has not ended. It does not wait. */
  public boolean isHeldByCurrentThread() {
    return connection.lockHolders().reportHeld(names);
  }

  /**
   * Returns this thread's fencing token, for {@link Transfer#guard(Fence)}. A re-entry keeps it.
   *
   * @throws IllegalMonitorStateException if the thread has not locked
   * @throws IllegalStateException if the lock has several names: guard with {@link #lease} then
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
    return expectLocked(connection.lockHolders().findCurrent(names));
  }

  /** Throws UnsupportedOperationException. */
  @Override
  public Condition newCondition() {
    throw new UnsupportedOperationException("a lease has no conditions");
  }

  private Lease expectLocked(Optional<Lease> lease) {
    return lease.orElseThrow(() -> new IllegalMonitorStateException(
        "this thread has not locked " + String.join(", ", new TreeSet<>(names))));
  }

  private boolean tryAcquire(long waitMs, boolean isInterruptible) {
    Outcome<Lease> outcome = acquire(waitMs, isInterruptible);
    if (outcome.mustRetry() || isDeclined(outcome, Code.LEASE_HELD)) {
      return false;
    }
    outcome.orThrow();
    return true;
  }

  private Outcome<Lease> acquire(long waitMs, boolean isInterruptible) {
    long ttlMs = ttl == null ? Request.DEFAULT_TTL_MS : Encoder.toMillis(ttl, "ttl");
    LockHolders holders = connection.lockHolders();
    List<Fence> held = holders.beginAcquisition(names);
    try {
      Request<Lease> request = new AcquireLock(names, waitMs, ttlMs, value, held);
      Outcome<Lease> outcome = isInterruptible ? connection.call(request, null)
          : connection.callUninterruptibly(request, null);
      if (outcome instanceof Outcome.Paid<Lease> paid) {
        holders.add(names, paid.value());
      } else if (isDeclined(outcome, Code.LEASE_EXPIRED)) {
        holders.noteRefusedReentry(names);
        throw new LeaseLostException(((Outcome.Declined<Lease>) outcome).failure().message());
      }
      return outcome;
    } finally {
      holders.forgetIfIdle();
    }
  }

  private static boolean isDeclined(Outcome<Lease> outcome, Code code) {
    return outcome instanceof Outcome.Declined<Lease> declined && declined.failure().code() == code;
  }
}
