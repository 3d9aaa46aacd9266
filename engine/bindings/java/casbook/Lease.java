package casbook;

import java.lang.ref.Cleaner;
import java.lang.ref.Reference;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A lease that its client renews until it is closed. It is thread-safe. Pass it to {@link
 * Transfer#guard(Lease)}, so that a payment commits only while the lease is yours.
 *
 * <p>The lease of a lock on several names ends as soon as one of them is lost.
 *
 * <p>The client keeps a lease even if you have no reference to it, so always close it.
 */
public final class Lease implements AutoCloseable {
  private static final Cleaner CLEANER = Cleaner.create();

  private final Connection connection;
  private final NativeClient library;
  private final long address; // valid while this object is reachable
  private final List<Fence> fences;

  Lease(Connection connection, NativeClient library, long address, List<Fence> fences) {
    this.connection = connection;
    this.library = library;
    this.address = address;
    this.fences = fences;
    CLEANER.register(this, () -> library.destroyLease(address));
  }

  /**
   * Returns the name and fencing token, which another process can use as a guard.
   *
   * @throws IllegalStateException if it has several names, since one fence would guard too little
   */
  public Fence fence() {
    if (fences.size() != 1) {
      throw new IllegalStateException(
          "a lock on several names has a fence for each: pass its lease to guard, or use fences");
    }
    return fences.get(0);
  }

  /** Returns a fence for each name, in sorted order. */
  public List<Fence> fences() {
    return fences;
  }

  /** Returns the current state, without waiting. */
  public LeaseState state() {
    try {
      return LeaseState.of(library.readLeaseState(address));
    } finally {
      Reference.reachabilityFence(this);
    }
  }

  /** Returns the time for which only a revocation can end the lease, or zero if it has ended. */
  public Duration remaining() {
    try {
      return Duration.ofNanos(library.readLeaseRemainingNs(address));
    } finally {
      Reference.reachabilityFence(this);
    }
  }

  /** Waits until the lease is being revoked or has ended, also by a release or a close. */
  public void awaitLoss() throws InterruptedException {
    awaitLoss(ChronoUnit.FOREVER.getDuration());
  }

  /** Works like {@link #awaitLoss()}, and returns false if the time is over first. */
  public boolean awaitLoss(Duration wait) throws InterruptedException {
    long waitNs = TimeUnit.NANOSECONDS.convert(wait);
    return connection.awaitLoss(this, waitNs) || state() == LeaseState.REVOKING || hasEnded();
  }

  /**
   * Releases the lease, and waits for that unless the thread is interrupted. If the book does not
   * respond, the lease expires instead. Use {@link Request#releaseLease} to see the outcome.
   */
  @Override
  public void close() {
    connection.call(Request.releaseLease(this), null);
  }

  boolean hasEnded() {
    return state().compareTo(LeaseState.EXPIRED) >= 0;
  }

  boolean belongsTo(NativeClient other) {
    return library == other;
  }

  long address() {
    return address;
  }
}
