package casbook;

import java.time.Duration;

/** The request of {@link Request#acquireLease}. */
public final class AcquireLease extends Request<Lease> {
  private final String name;
  private long waitMs;
  private Long ttlMs;
  private Long permits;

  AcquireLease(String name) {
    super(AnyRequest.ACQUIRE_LEASE);
    this.name = name;
  }

  /** Waits this long for the lease before it is declined with {@link Code#LEASE_HELD}. */
  public AcquireLease waitUpTo(Duration wait) {
    waitMs = Encoder.toMillis(wait, "wait");
    return this;
  }

  /** Sets how long the lease outlasts its last renewal. The default is 5 s. */
  public AcquireLease ttl(Duration ttl) {
    ttlMs = Encoder.toMillis(ttl, "ttl");
    return this;
  }

  /** Sets how many owners may hold the lease together. The default is 1. */
  public AcquireLease permits(int count) {
    permits = Encoder.checkUnsigned(count, "permits");
    return this;
  }

  @Override
  void write(Encoder out) {
    out.text(name, "name").number(waitMs).optional(ttlMs).optional(permits);
  }
}
