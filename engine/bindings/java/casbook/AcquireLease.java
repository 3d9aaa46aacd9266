package casbook;

import java.time.Duration;

/** The request of {@link Request#acquireLease}. */
public final class AcquireLease extends Request<Lease> {
  private final String name;
  private long waitMs;
  private long ttlMs = DEFAULT_TTL_MS;
  private long permits = 1;
  private String owner = "";
  private String value = "";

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

  /**
   * Sets an owner of up to 256 bytes. Without one, each call is a separate owner. An owner that
   * holds the lease through the same client re-enters at once, and keeps its fence, TTL and value
   * until it has closed each {@link Lease} that it got.
   */
  public AcquireLease owner(String owner) {
    this.owner = owner;
    return this;
  }

  /** Sets a text of up to 64 bytes that {@code casbook lease list} shows for the holder. */
  public AcquireLease value(String value) {
    this.value = value;
    return this;
  }

  @Override
  void write(Encoder out) {
    out.text(name, "name").signed(ttlMs).signed(waitMs).number(permits);
    out.text(owner, "owner").text(value, "value");
  }
}
