package casbook;

import java.lang.ref.Cleaner;
import java.lang.ref.Reference;
import java.time.Duration;

/**
 * A lease that its client renews until it is closed. It is thread-safe. Pass it to {@link
 * Transfer#guard(Lease)}, so that a payment commits only while the lease is yours.
 *
 * <p>The client also releases a lease that has been garbage collected, so keep a reference to it.
 */
public final class Lease implements AutoCloseable {
  private static final Cleaner CLEANER = Cleaner.create();

  private final Connection connection;
  private final long address; // valid while this object is reachable
  private final Fence fence;

  Lease(Connection connection, long address, Fence fence) {
    this.connection = connection;
    this.address = address;
    this.fence = fence;
    CLEANER.register(this, () -> Native.destroyLease(address));
  }

  /** Returns the name and fencing token, which another process can use as a guard. */
  public Fence fence() {
    return fence;
  }

  /** Returns the current state, without waiting. */
  public LeaseState state() {
    try {
      return LeaseState.of(Native.readLeaseState(address));
    } finally {
      Reference.reachabilityFence(this);
    }
  }

  /** Returns the time for which only a revocation can end the lease, or zero if it has ended. */
  public Duration remaining() {
    try {
      return Duration.ofNanos(Native.readLeaseRemainingNs(address));
    } finally {
      Reference.reachabilityFence(this);
    }
  }

  /**
   * Releases the lease, and waits for that unless the thread is interrupted. If the book does not
   * respond, the lease expires instead. Use {@link Request#releaseLease} to see the outcome.
   */
  @Override
  public void close() {
    connection.call(Request.releaseLease(this), null);
  }

  void write(Encoder out) {
    out.number(address);
  }
}
